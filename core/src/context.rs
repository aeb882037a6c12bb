//! The context in which requests are decided.

use crate::audit::AuditRowV1;
use crate::audit::HistoryRow;
use crate::audit::reason::FailureReason;
use crate::decision::{Defect, Effect, LoginSubject, Stop};
use crate::facts::RemoteReply;
use crate::facts::ResolverTest;
use crate::facts::{Answer, Facts, FoundPage, LongList, ProviderTest, Question, Random};
use crate::policy::catalogue::access::SystemRight;
use crate::record::{Key, Record};
use crate::resolver_failure::ResolverFailure;
use crate::secret::SecretText;
use crate::user::UserEntry;
use crate::user::{Owner, Serial, TransactionId};
use crate::view::View;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A request that can be decided.
pub trait Request: Send + Sync {
    /// What the caller gets.
    type Reply: Send;

    /// Whether the request is written to the audit trail.
    const AUDITED: bool = true;

    /// Whether the request lists records without recording each one: a read barrier must then bring the state up to
    /// date before deciding.
    const LISTS: bool = false;

    /// Whether it asks user stores for long lists, which may take longer than an ordinary request.
    const SLOW: bool = false;

    /// How many questions it may ask, so that it cannot ask for ever.
    const QUESTIONS_MAX: usize = 512;

    /// The configuration right an administrator needs for it. Requests check rights in realms themselves.
    ///
    /// The route table names the right each call of the web interface needs. This one is also checked, in the same
    /// transaction, and a debug build panics if the two differ.
    const RIGHT: Option<SystemRight> = None;

    /// A node decides requests with the same lane one after the other, so that they do not overtake each other. Purely
    /// an optimisation; `None` for requests that do not compete.
    fn lane(&self) -> Option<String> {
        None
    }

    /// The reply if an accompanying message could not be delivered and its challenge is gone.
    fn undelivered(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        let _ = challenge;
        reply
    }

    /// Decides the request.
    ///
    /// # Errors
    /// To ask a question, to refuse, or when an invariant is broken.
    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop>;
}

/// What a request is decided with.
#[derive(Debug)]
pub struct Context<'a> {
    /// The state; everything read through it becomes a precondition.
    pub view: View<'a>,
    /// Time, keys, caller, answers.
    pub facts: Facts<'a>,
    /// Random bytes of this attempt.
    pub random: Random,
    /// The audit row of this request, filled on the way.
    pub audit: AuditRowV1,
    /// Further audit rows, for requests that concern many tokens and write one for each.
    pub rows: Vec<AuditRowV1>,
    /// What is added to the history besides the audit trail.
    pub history: Vec<HistoryRow>,
    /// What to do after the commit.
    pub effects: Vec<Effect>,
    /// As in [`crate::decision::Decision::about`].
    pub about: BTreeSet<LoginSubject>,
    /// Whose credential was verified: a token's answer or a password. A login that a policy waives verifies none.
    pub verified: Option<LoginSubject>,
    /// Whether the decision is committed; see [`Self::skip_commit`].
    pub(crate) commits: bool,
    /// Whether a user store did not answer: it may know a user who seems to be unknown or to have no token.
    pub store_is_silent: bool,
    /// The client's address that policies see instead of the caller's, for questions about somebody else's login.
    pub(crate) imagined_client: Option<String>,
    /// The self-service session that makes the request. It survives the changes of tokens that it makes.
    pub(crate) session: Option<Key>,
    /// What is asked together with the question that the decision stops at.
    pub(crate) beside: Vec<Question>,
}

impl Context<'_> {
    /// Whether remembered answers of the user stores suffice. Only for administrators, who have already been let in:
    /// anybody else is about to log in and must exist at this moment. So must those whose login is explained.
    #[must_use]
    pub const fn may_remember(&self) -> bool {
        self.facts.caller.administrator.is_some() && self.imagined_client.is_none()
    }

    /// Notes that a login uses this token: a guess at it is a guess at its owner.
    pub fn note_login_with(&mut self, serial: &Serial) {
        let subject = self.subject_of(serial);
        self.about.extend(subject);
    }

    /// Notes that a token has answered correctly.
    pub(crate) fn note_verified(&mut self, serial: &Serial) {
        self.verified = self.subject_of(serial);
    }

    fn subject_of(&mut self, serial: &Serial) -> Option<LoginSubject> {
        let token = self.view.token(serial)?;
        Some(token.owner.clone().map_or_else(|| LoginSubject::Token(serial.clone()), LoginSubject::User))
    }

    /// Whether the decision writes more than its audit row and the copy of its reply.
    #[must_use]
    pub fn changes_state(&self) -> bool {
        self.view.written_keys().any(|key| !matches!(key, Key::Reply(_)))
    }

    /// Whether the decision issues a challenge.
    #[must_use]
    pub fn issues_challenge(&self) -> bool {
        let is_new = |key: &Key| self.view.unrecorded().record(key).is_none();
        self.view.written_keys().any(|key| matches!(key, Key::Challenge(_)) && is_new(key))
    }

    /// Keeps the decision out of the log, with its audit row, unless it [changes the state](Self::changes_state). The node then
    /// decides on the newest committed state instead.
    pub const fn skip_commit(&mut self) {
        self.commits = false;
    }

    /// The answer to a question, or the instruction to get it.
    ///
    /// # Errors
    /// [`Stop::Ask`] until the question is answered.
    pub fn ask(&self, question: Question) -> Result<&Answer, Stop> {
        match self.facts.answers.iter().find(|(asked, _)| *asked == question) {
            Some((_, answer)) => Ok(answer),
            None => Err(Stop::Ask(question)),
        }
    }

    /// Makes sure that all of these questions are answered. They are asked concurrently, so together they take no
    /// longer than the slowest.
    ///
    /// # Errors
    /// As [`Self::ask`].
    pub fn ask_together(&mut self, questions: Vec<Question>) -> Result<(), Stop> {
        let mut open: Vec<Question> = Vec::with_capacity(questions.len());
        for question in questions {
            if !open.contains(&question) && self.facts.answers.iter().all(|(asked, _)| *asked != question) {
                open.push(question);
            }
        }
        let Some(last) = open.pop() else { return Ok(()) };
        self.beside = open;
        Err(Stop::Ask(last))
    }

    /// Whether this request may make such a list.
    #[must_use]
    pub(crate) fn has_turn(&self, wanted: LongList) -> bool {
        let is_it = |question: &Question| matches!(question, Question::Turn { list, .. } if *list == wanted);
        self.facts.answers.iter().any(|(asked, _)| is_it(asked))
    }

    /// Waits until this request may make a long list. Whoever needs both turns takes the one for tokens first.
    ///
    /// # Errors
    /// As [`Self::ask`].
    pub(crate) fn wait_turn(&self, list: LongList, page: Option<&Arc<FoundPage>>) -> Result<(), Stop> {
        if self.has_turn(list) {
            Ok(())
        } else {
            Err(Stop::Ask(Question::Turn { list, page: page.cloned() }))
        }
    }

    /// Asks a yes-or-no question. If no answer is available, that counts as no and is noted in the audit row.
    ///
    /// # Errors
    /// As [`Self::ask`]; a defect if the answer is of another kind.
    pub fn ask_verdict(&mut self, question: Question) -> Result<bool, Stop> {
        let owner = if let Question::CheckPassword { resolver, user_id, .. } = &question {
            Some(Owner { resolver: resolver.spec.clone(), user_id: user_id.clone() })
        } else {
            None
        };
        let problem = match self.ask(question)?.verdict()? {
            Ok(false) => return Ok(false),
            Ok(true) => {
                self.verified = owner.map(LoginSubject::User).or(self.verified.take());
                return Ok(true);
            }
            Err(problem) => problem.to_owned(),
        };
        self.note(&problem);
        Ok(false)
    }

    /// Asks whether something external can be used; returns the problem if it cannot.
    ///
    /// # Errors
    /// As [`Self::ask`]; a defect, which names what was asked, if the answer is of another kind.
    pub fn ask_usable(&self, question: Question, asked: &'static str) -> Result<Result<(), String>, Stop> {
        let answer = self.ask(question)?;
        if matches!(answer, Answer::Loaded) {
            return Ok(Ok(()));
        }
        Ok(Err(answer.problem(asked)?.to_owned()))
    }

    /// Records why a login failed in the audit row's `action_detail`, after any notes from the user look-up.
    pub(crate) fn note_failure(&mut self, reason: FailureReason) {
        self.note_failure_with(reason, "");
    }

    /// Like [`Self::note_failure`], for a reason whose sentence has a variable part.
    pub(crate) fn note_failure_with(&mut self, reason: FailureReason, value: &str) {
        self.audit.action_detail =
            format!("{}{}", self.audit.action_detail, reason.sentence_with(value)).into();
    }

    /// Adds a sentence to the audit row's `info`.
    pub fn note(&mut self, text: &str) {
        let info = &self.audit.info;
        self.audit.info = if info.is_empty() { text.into() } else { format!("{info}; {text}").into() };
    }
}

impl Answer {
    /// Why nobody answered, where `asked` was expected.
    fn problem(&self, asked: &'static str) -> Result<&str, Defect> {
        if let Self::ResolverFailed(failure) = self {
            return Ok(&failure.message);
        }
        if let Self::Unavailable(problem) = self { Ok(problem) } else { Err(Defect::Answer(asked)) }
    }

    /// Why a resolver did not answer; `None` if it did. The node itself answers `Unavailable` when time runs out.
    #[must_use]
    pub fn resolver_failure(&self) -> Option<ResolverFailure> {
        if let Self::ResolverFailed(failure) = self {
            return Some(failure.clone());
        }
        if let Self::Unavailable(problem) = self { Some(ResolverFailure::no_response(problem)) } else { None }
    }
}

/// Reading an answer: what was asked for, or else why nobody answered. Another kind of answer is a defect.
macro_rules! answers {
    ($($name:ident: $variant:ident($type:ty) = $asked:literal;)*) => {
        impl Answer {
            $(pub(crate) fn $name(&self) -> Result<Result<&$type, &str>, Defect> {
                if let Self::$variant(value) = self { Ok(Ok(value)) } else { self.problem($asked).map(Err) }
            })*
        }
    };
}

answers! {
    user: User(Option<Arc<UserEntry>>) = "a user";
    users: Users(Vec<Arc<UserEntry>>) = "a list of users";
    verdict: Verdict(bool) = "yes or no";
    hash: Hash(SecretText) = "a hash";
    signing_key: SigningKey(SecretText) = "a key";
    remote: Remote(RemoteReply) = "the reply of a server";
    tested: Tested(ResolverTest) = "how a resolver works";
    provider_tested: ProviderTested(ProviderTest) = "how a provider works";
}

/// The format level. What a higher level introduced must not be stored yet, because members running an older version
/// would not understand it.
pub(crate) fn format_level(cx: &mut Context<'_>) -> u32 {
    match cx.view.get(&Key::FormatLevel) {
        Some(Record::FormatLevel(level)) => level,
        _ => 1,
    }
}

/// The format level from which the list of upgrades may be written. No member of such a cluster stores the old way.
pub const UPGRADES_LEVEL: u32 = 2;

/// The format level from which there are tokens of phones and security keys.
pub const PHONES_LEVEL: u32 = 4;

/// The format level from which users have sessions, and get e-mails without an OTP.
pub const SESSIONS_LEVEL: u32 = 4;

/// The format level from which there are RADIUS clients, and logins that may be repeated.
pub const GATEWAYS_LEVEL: u32 = 4;

/// The format level from which challenges are bound to their login, prompts and messages are counted, pairings have keys of
/// their own, and administrators can be signed out everywhere.
pub const GUARDS_LEVEL: u32 = 5;

/// Whether passwords in URLs may be sealed. Members running an older version would misread the sealed form, so until
/// all are upgraded passwords are stored the old way; [`crate::decide::cluster::upgrade::SealUrls`] seals them later.
pub(crate) fn seals_urls(cx: &mut Context<'_>) -> bool {
    format_level(cx) >= UPGRADES_LEVEL
}
