//! The state of a new cluster with default settings, and tokens to log in with.

use std::collections::BTreeMap;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha512};
use tessera_core::configuration::Configuration;
use tessera_core::context::Request;
use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::decide;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::validate::Check;
use tessera_core::decision::facts::{Answer, Caller, Facts, Question};
use tessera_core::decision::{Decision, Step};
use tessera_core::record::{
    ApplicationV1, ConnectionV1, IndexKey, Key, RealmV1, Record, ResolverKind, ResolverV1, UsageV1,
};
use tessera_core::secret::{KeyId, Keyring};
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::{Outcome, Txn, TxnId};
use tessera_core::time::UnixMillis;
use tessera_core::token::init::{Init, SeedSource};
use tessera_core::user::{ResolverSpec, UserEntry};
use tessera_raft::format::batch::{Command, CommandReply};
use tessera_raft::state::State;

use crate::reference::Hash;

pub(crate) const NOW: UnixMillis = UnixMillis(1_795_293_000_000);

/// A resolver that answers immediately.
#[derive(Clone, Copy)]
pub(crate) struct Directory {
    pub(crate) kind: ResolverKind,
    pub(crate) spec: &'static str,
    pub(crate) answer: fn(&Question) -> Answer,
}

pub(crate) struct Token {
    pub(crate) serial: String,
    owner: UserParams,
    hash: Hash,
    key: Vec<u8>,
}

impl Token {
    pub(crate) fn otp(&self, counter: u64) -> String {
        self.hash.otp(&self.key, counter)
    }

    /// Returns a login by the owner, which does not name the token.
    pub(crate) fn login(&self, pin: &str, counter: u64) -> Check {
        let pass = format!("{pin}{}", self.otp(counter));
        Check { user: self.owner.clone(), pass: Some(pass.as_str().into()), ..Check::default() }
    }
}

pub(crate) struct Fixture {
    pub(crate) state: State,
    pub(crate) keyring: Keyring,
    configuration: Arc<Configuration>,
    directory: Directory,
    pub(crate) caller: Caller,
    sequence: u64,
}

impl Fixture {
    pub(crate) fn new() -> Self {
        let spec = "useridresolver.PasswdIdResolver.IdResolver.file";
        Self::with_directory(Directory { kind: ResolverKind::Passwd, spec, answer: find_anyone })
    }

    pub(crate) fn with_directory(directory: Directory) -> Self {
        let mut state = State::default();
        let open = Command::OpenSession { node: 1, incarnation: [1; 16] };
        assert_eq!(state.apply(NOW, open, &mut Vec::new()), CommandReply::Session(1));
        let mut fixture = Self {
            configuration: Arc::new(Configuration::load(&state)),
            state,
            keyring: Keyring::new(KeyId(1), &[7; 32]),
            directory,
            caller: Caller { action: "validate/check".to_owned(), ..Caller::default() },
            sequence: 0,
        };
        fixture.run(&Bootstrap::default());
        let resolver = ResolverV1 { kind: directory.kind, parameters: BTreeMap::new(), readonly: false };
        let spec = ResolverSpec::from(directory.spec);
        let realm = RealmV1 { resolvers: vec![spec.clone()] };
        let networks = vec!["0.0.0.0/0".into(), "::/0".into()];
        let callers = ApplicationV1::linotp(ConnectionV1 { networks, ..ConnectionV1::default() });
        let writes = vec![
            (Key::Policy("self_enrollment_portal".into()), None),
            (Key::Application("linotp".into()), Some(Record::application(callers))),
            (Key::Realm("bench".into()), Some(Record::Realm(Arc::new(realm)))),
            (Key::Resolver(spec.resolver()), Some(Record::Resolver(Arc::new(resolver)))),
        ];
        fixture.commit(Txn { writes, ..Txn::default() });
        fixture
    }

    /// Enrolls a token with a key of its own.
    pub(crate) fn enroll(&mut self, user: &str, token_type: &str, hash: Hash, pin: &str) -> Token {
        let serial = format!("B{:07}", self.sequence);
        let key = Sha512::digest(&serial).as_slice()[..hash.key_len].to_vec();
        let owner = UserParams { user: user.to_owned(), realm: Some("bench".to_owned()), res_conf: None };
        self.run(&Init {
            serial: Some(serial.clone()),
            token_type: Some(token_type.to_owned()),
            hashlib: Some(hash.name.to_owned()),
            seed: SeedSource { provided: Some(HEXLOWER.encode(&key).as_str().into()), generate: false },
            pin: (!pin.is_empty()).then(|| pin.into()),
            user: owner.clone(),
            ..Init::default()
        });
        Token { serial, owner, hash, key }
    }

    pub(crate) fn usage(&self, token: &Token) -> Arc<UsageV1> {
        let stored = self.state.record(&Key::Usage(token.serial.as_str().into())).unwrap();
        let Record::Usage(usage) = stored.record else { panic!("{} has no usage record", token.serial) };
        usage
    }

    /// Runs `decide` once.
    pub(crate) fn step<R: Request>(&self, request: &R, answers: &[(Question, Answer)]) -> Step<R::Reply> {
        let mut entropy = [0; 32];
        entropy[..8].copy_from_slice(&self.sequence.to_le_bytes());
        let facts =
            Facts { now: NOW, entropy: &entropy, keyring: &self.keyring, caller: &self.caller, answers };
        decide(&self.state, self.configuration.clone(), facts, request)
    }

    pub(crate) fn answer(&self, questions: Vec<Question>) -> impl Iterator<Item = (Question, Answer)> {
        questions.into_iter().map(|question| {
            let reply = (self.directory.answer)(&question);
            (question, reply)
        })
    }

    pub(crate) fn decide<R: Request>(&self, request: &R) -> Decision<R::Reply> {
        let mut answers = Vec::new();
        loop {
            match self.step(request, &answers) {
                Step::Done(decision) => return decision,
                Step::Ask(questions) => answers.extend(self.answer(questions)),
                Step::Defect(defect) => panic!("{defect}"),
            }
        }
    }

    pub(crate) fn commit(&mut self, txn: Txn) {
        self.sequence += 1;
        let id = TxnId { session: 1, sequence: self.sequence };
        let command = Command::Txn { id, acked_below: self.sequence, txn };
        let reply = self.state.apply(NOW, command, &mut Vec::new());
        assert!(matches!(reply, CommandReply::Txn(Outcome::Committed(_))), "{reply:?}");
        if self.configuration.revision != self.state.index_revision(&IndexKey::Configuration) {
            self.configuration = Arc::new(Configuration::load(&self.state));
        }
    }

    pub(crate) fn run<R: Request>(&mut self, request: &R) -> R::Reply {
        let decision = self.decide(request);
        self.commit(decision.txn);
        decision.reply.unwrap()
    }
}

/// A user's ID is the login.
fn find_anyone(question: &Question) -> Answer {
    let login = if let Question::UserByLogin { login, .. } = question {
        login.as_str()
    } else if let Question::UserById { user_id, .. } = question {
        user_id.as_str()
    } else {
        panic!("unexpected question {question:?}")
    };
    Answer::User(Some(Arc::new(UserEntry::new(login.into(), login.to_owned(), BTreeMap::new()))))
}
