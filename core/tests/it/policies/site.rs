//! Fixture for the policy tests: realms r1 (default), r2 and r12; users hans, eva and max; and hans's token H1.

use std::sync::Arc;

use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::directory::absences::LookUpNames;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decide::system::policy::SetPolicy;
use tessera_core::decide::users::resolver::SetResolver;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::{Administrator, Question};
use tessera_core::record::{AdminV1, Key, Record, ResolverKind, ResolverV1};
use tessera_core::secret::Purpose;
use tessera_core::token::init::Init;
use tessera_core::upgrade::batch::Batch;
use tessera_core::upgrade::{BEFORE_SERVING, Work};
use tessera_core::user::{AdminLogin, ResolverName};

use crate::state::TestState;
use crate::tokens::{RFC_SEED, add_provider, init, serial_request, some_string};
pub(super) use crate::tokens::{answer_request as answer, check_request as request};

/// The OTPs of H1 (RFC 4226 appendix D, then `oathtool -c 10 -w 1`).
pub(super) const HOTP_CODES: [&str; 12] = [
    "755224", "287082", "359152", "969429", "338314", "254676", "287922", "162583", "399871", "520489",
    "403154", "481090",
];

/// A builder for test policies.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TestPolicy<'a> {
    name: &'a str,
    scope: &'a str,
    action: &'a str,
    user: &'a str,
    realm: &'a str,
    client: &'a str,
    time: &'a str,
    active: &'a str,
}

/// Returns an active `authentication` policy named "P" that applies to all users.
pub(crate) const fn policy_with_action(action: &str) -> TestPolicy<'_> {
    TestPolicy {
        name: "P",
        scope: "authentication",
        action,
        user: "*",
        realm: "*",
        client: "*",
        time: "",
        active: "True",
    }
}

impl<'a> TestPolicy<'a> {
    pub(crate) const fn name(self, name: &'a str) -> Self {
        Self { name, ..self }
    }

    pub(crate) const fn scope(self, scope: &'a str) -> Self {
        Self { scope, ..self }
    }

    pub(crate) const fn user(self, user: &'a str) -> Self {
        Self { user, ..self }
    }

    pub(crate) const fn realm(self, realm: &'a str) -> Self {
        Self { realm, ..self }
    }

    pub(crate) const fn client(self, client: &'a str) -> Self {
        Self { client, ..self }
    }

    pub(crate) const fn time(self, time: &'a str) -> Self {
        Self { time, ..self }
    }

    pub(crate) const fn inactive(self) -> Self {
        Self { active: "False", ..self }
    }

    /// Stores the policy without validation, as earlier releases could.
    pub(crate) fn store(self, state: &mut TestState) {
        let Self { action, scope, realm, user, client, time, active, .. } = self;
        let [action, scope, realm, user, client, time, active] =
            [action, scope, realm, user, client, time, active].map(Box::from);
        let record = tessera_core::record::PolicyV1 { action, scope, realm, user, client, time, active };
        state.put(Key::Policy(self.name.into()), Record::Policy(record.into()));
    }

    pub(crate) fn request(self) -> SetPolicy {
        SetPolicy {
            name: some_string(self.name),
            action: some_string(self.action),
            scope: some_string(self.scope),
            realm: some_string(self.realm),
            user: some_string(self.user),
            client: some_string(self.client),
            time: some_string(self.time),
            active: some_string(self.active),
            ..SetPolicy::default()
        }
    }
}

/// The state each test starts with.
pub(super) struct Site {
    pub(super) state: TestState,
}

impl Site {
    /// Runs a conversion, and returns the number of records that it wrote.
    pub(crate) fn convert(&mut self, name: &str) -> usize {
        let conversion = BEFORE_SERVING.iter().find(|conversion| conversion.name == name).unwrap();
        let Work::Records(find, convert) = conversion.work else { panic!("{name} needs the audit log") };
        self.state.run(&Batch::new(convert, find(&self.state))).unwrap().0
    }

    /// Records which of `res1` and `res2` lack the name, as the leader does for token owners.
    pub(crate) fn look_up_everywhere(&mut self, name: &str) -> &mut Self {
        let resolvers = ["res1", "res2"].map(TestState::spec).to_vec();
        assert!(self.state.run(&LookUpNames { resolvers, names: vec![name.to_owned()] }).unwrap());
        self
    }

    pub(super) fn new() -> Self {
        let mut state = TestState::new();
        state.add_realm("r1", &["res1"]);
        state.add_realm("r2", &["res2"]);
        state.add_realm("r12", &["res1", "res2"]);
        state.set("DefaultRealm", "r1");
        state.caller.client = "127.0.0.1".to_owned();
        let mut site = Self { state };
        site.add_user("res1", "hans", &[("mobile", "+49 170 111"), ("email", "hans@example.org")]);
        site.add_user("res1", "eva", &[]);
        site.add_user("res2", "max", &[]);
        site.enroll("H1", "1234", "hans", "");
        site.as_admin("superadmin");
        site
    }

    /// Sends subsequent requests as the given administrator from the `local_admins` resolver.
    pub(super) fn as_admin(&mut self, login: &str) -> &mut Self {
        let spec = "useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins";
        let resolver = ResolverV1 { kind: ResolverKind::Sql, parameters: Default::default(), readonly: true };
        let name = ResolverName::from("LinOTP_local_admins");
        self.state.put(Key::Resolver(name), Record::Resolver(resolver.into()));
        let password = self.state.keyring.seal(Purpose::Administrator, login, b"hash", [1; 12]).unwrap();
        self.state.put(Key::Admin(AdminLogin::from(login)), Record::Admin(AdminV1 { password }.into()));
        self.state.caller.administrator = Some(Administrator {
            login: login.to_owned(),
            lowercase_login: None,
            realm: "linotp_admins".to_owned(),
            resolver: spec.into(),
        });
        self
    }

    /// Adds a user whose password is `pw-<login>`.
    pub(super) fn add_user(&mut self, resolver: &str, login: &str, attributes: &[(&str, &str)]) {
        self.state.add_user(resolver, login, &format!("id-{login}"));
        let user = self.state.directory.last_mut().unwrap();
        user.password = format!("pw-{login}");
        if let Some((_, names)) = attributes.iter().find(|(name, _)| *name == "groups") {
            user.set_groups(&Vec::from_iter(names.split(", ")));
        }
        let entry = Arc::make_mut(&mut user.entry);
        for (name, value) in attributes {
            entry.attributes.insert((*name).to_owned(), (*value).to_owned());
        }
    }

    /// Enrolls an event-based token with the seed of H1.
    #[track_caller]
    pub(super) fn enroll(&mut self, serial: &str, pin: &str, user: &str, realm: &str) {
        // A request from an address, without an administrator, would count as the owner's.
        let client = std::mem::take(&mut self.state.caller.client);
        self.init(&init_request(serial, pin, user, realm)).unwrap();
        self.state.caller.client = client;
    }

    pub(super) fn init(&mut self, request: &Init) -> Result<String, Refusal> {
        let action = std::mem::replace(&mut self.state.caller.action, "admin/init".to_owned());
        let enrolled = self.state.run(request);
        self.state.caller.action = action;
        enrolled.map(|enrolled| enrolled.serial.to_string())
    }

    #[track_caller]
    pub(super) fn add_provider(&mut self, channel: &str, name: &str) {
        add_provider(&mut self.state, channel, name);
    }

    /// Stores a policy and asserts that it is accepted.
    #[track_caller]
    pub(super) fn policy(&mut self, policy: TestPolicy<'_>) -> &mut Self {
        self.set(policy).unwrap_or_else(|refusal| panic!("{policy:?}: {refusal}"));
        self
    }

    pub(super) fn invalid_policy(&mut self, policy: TestPolicy<'_>) -> &mut Self {
        policy.store(&mut self.state);
        self
    }

    pub(super) fn set(&mut self, policy: TestPolicy<'_>) -> Result<String, Refusal> {
        self.state.run(&policy.request())
    }

    pub(super) fn rename_resolver(&mut self, old: &str, new: &str) -> &mut Self {
        let [name, previous_name, kind] = [new, old, "passwdresolver"].map(|text| Some(text.to_owned()));
        let parameters = [("fileName".to_owned(), "/users".to_owned())].into();
        self.state.run(&SetResolver { name, previous_name, kind, parameters, readonly: None }).unwrap();
        for user in self.state.directory.iter_mut().filter(|user| user.resolver == TestState::spec(old)) {
            user.resolver = TestState::spec(new);
        }
        self
    }

    pub(super) fn with_client(&mut self, client: &str) -> &mut Self {
        self.state.caller.client = client.to_owned();
        self
    }

    pub(super) fn verdict(&mut self, user: &str, pass: &str) -> Verdict {
        self.state.run(&request(user, pass)).unwrap()
    }

    /// Asserts the result of a login, both in the reply and in the audit log.
    #[track_caller]
    pub(super) fn check(&mut self, user: &str, pass: &str, accepted: bool) -> &mut Self {
        let verdict = self.verdict(user, pass);
        let row = self.state.last_audit();
        assert_eq!(verdict.accepted(), accepted, "{user} {pass}: {} {}", row.action_detail, row.info);
        assert_eq!(row.success, accepted, "{user} {pass}");
        self
    }

    /// Asserts that a login triggers one challenge, and returns its ID.
    #[track_caller]
    pub(super) fn challenge(&mut self, request: &Check) -> String {
        let verdict = self.state.run(request).unwrap();
        assert!(!verdict.accepted());
        match verdict.challenge {
            Some(ChallengeReply::One(token)) => token.transaction_id.to_string(),
            other => panic!("{request:?}: {other:?}, {}", self.reason()),
        }
    }

    /// Asserts that a login is rejected without a challenge.
    #[track_caller]
    pub(super) fn assert_no_challenge(&mut self, request: &Check) -> &mut Self {
        let verdict = self.state.run(request).unwrap();
        assert_eq!((verdict.accepted(), &verdict.challenge), (false, &None), "{request:?}");
        self
    }

    pub(super) fn check_s(&mut self, serial: &str, pass: &str) -> Result<bool, Refusal> {
        let request = serial_request(serial, pass);
        self.state.run(&request).map(|verdict| verdict.accepted())
    }

    /// Returns the fail counter of a token.
    pub(super) fn failures(&self, serial: &str) -> u32 {
        self.state.usage(serial).fail_count
    }

    /// Returns the `action_detail` of the last audit row.
    pub(super) fn reason(&self) -> &str {
        self.state.last_audit().action_detail.as_ref()
    }

    /// Returns the number of password checks sent to resolvers.
    pub(super) fn password_checks(&self) -> usize {
        let is_password = |question: &&Question| matches!(question, Question::CheckPassword { .. });
        self.state.questions.iter().filter(is_password).count()
    }
}

pub(super) fn with_option(check: Check, name: &str, value: &str) -> Check {
    let mut options = check.options.clone();
    options.insert(name.to_owned(), value.to_owned());
    Check { options, ..check }
}

pub(super) fn init_request(serial: &str, pin: &str, user: &str, realm: &str) -> Init {
    let user = UserParams { user: user.to_owned(), realm: Some(realm.to_owned()), res_conf: None };
    Init { user, ..init(serial, RFC_SEED, pin, "") }
}

/// Returns an active `enrollment` policy named `E` that applies to all users.
pub(super) const fn enrollment_policy(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).name("E").scope("enrollment")
}

/// Returns the PIN and OTP that `hans` types to log in with `H1` at this counter.
pub(super) fn pin_and_otp(counter: usize) -> String {
    format!("1234{}", HOTP_CODES[counter])
}

/// Builds an enrollment request for this token type, in the default realm.
pub(super) fn init_request_with_type(token_type: &str, serial: &str, pin: &str, user: &str) -> Init {
    Init { token_type: some_string(token_type), ..init_request(serial, pin, user, "") }
}
