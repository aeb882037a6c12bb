//! The per-request context for making a decision.
//!
//! It reads the state through a [`view`], which turns every read into a precondition. The other modules describe a
//! login's circumstances: its entry point, its client's rules, its network, and what a dry run assumes.

pub mod assumption;
pub mod dyn_request;
pub(crate) mod entry_rules;
pub mod login_origin;
pub(crate) mod login_rules;
pub mod view;

use self::assumption::{Assumption, TokenlessRule};
use self::login_origin::LoginObservations;
use self::login_rules::LoginRules;
use self::view::View;
use crate::algo::radius::nas_identifier::NasKey;
use crate::audit::reason::FailureReason;
use crate::audit::{AuditLogRow, AuditRowV1};
use crate::decision::availability::{Availability, Outage};
use crate::decision::facts::{
    Answer, Facts, LongList, ProviderTest, Question, RemoteReply, ResolverTest, SerialPage,
};
use crate::decision::{Defect, Effect, LoginSubject, Refusal, Stop};
use crate::policy::catalogue::access::SystemRight;
use crate::record::{Key, TokenV1};
use crate::resolver::failure::ResolverFailure;
use crate::resolver::roster::Roster;
use crate::secret::random::Random;
use crate::secret::{Purpose, SealError, Sealed, SecretText};
use crate::user::{Owner, Serial, TransactionId, UserEntry};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub trait Request: Send + Sync {
    type Reply: Send;

    const AUDITED: bool = true;

    /// Whether the request scans records without recording each read. Such requests need a read barrier first.
    const NEEDS_READ_BARRIER: bool = false;

    /// Whether the request fetches long lists from resolvers and so needs a longer timeout.
    const NEEDS_LONG_TIMEOUT: bool = false;

    /// Whether the request is part of [`crate::upgrade`]. It then runs while others wait, and nothing follows from its writes.
    const IS_CONVERSION: bool = false;

    /// Maximum number of external queries (`Question`s) per request. The limit guarantees that the request terminates.
    const QUESTIONS_MAX: usize = 1024;

    /// The system permission that the caller needs. Realm-level permissions are checked by the request itself.
    ///
    /// The route table also declares a permission for each endpoint. This is a second check, inside the transaction;
    /// debug builds panic if the two permissions differ.
    const REQUIRED_RIGHT: Option<SystemRight> = None;

    /// Requests with the same key run sequentially on a node to avoid conflicts. This is only an optimization. Returns
    /// `None` for requests that do not conflict with each other.
    fn queue_key(&self) -> Option<String> {
        None
    }

    /// Overrides [`Self::NEEDS_LONG_TIMEOUT`] where it depends on the parameters.
    fn needs_long_timeout(&self) -> bool {
        Self::NEEDS_LONG_TIMEOUT
    }

    /// Updates the reply when message delivery has failed and the corresponding challenge has been removed.
    fn on_delivery_failure(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        let _ = challenge;
        reply
    }

    /// Decides the request. Returns [`Stop`] to request external data (a `Question`), refuse the request or report a
    /// broken invariant.
    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop>;
}

/// Why a request changes tokens, where its writes alone do not show it. The steps of `follow_writes` go by this.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// An owner who loses a token keeps needing a second factor, and a key continues from its earlier use with the same
    /// serial or owner.
    Unstated,
    /// An administrator enrolls a token. A published test key starts over.
    Enrollment,
    /// An administrator asks for the keys to start over.
    CounterReset,
    /// Imports describe real devices, so a key also continues from any removed token.
    Import,
    /// Like an import, from another server. Owners get no notice, and its administrators keep the scopes that had no
    /// policy there.
    Migration,
    /// The new token replaces this one.
    Replacement(Serial),
    /// An assigned token may become valid in all realms.
    AllRealms,
    /// The caller removes tokens, unassigns them or takes them out of realms on purpose.
    Removal,
    /// The request takes back an earlier change.
    Undo,
    /// The owners stay the same people under another resolver or ID, so they get no notice.
    Move,
    /// Like `Move`, but the old accounts also leave their realms, which ends their sessions at the next use. Reading
    /// the sessions would make the request conflict with every sign-in.
    ResolverReplacement,
    /// A restore or recovery advances all counters itself.
    Restore,
}

impl Intent {
    pub(crate) const fn is_move(&self) -> bool {
        matches!(self, Self::Move | Self::ResolverReplacement)
    }
}

/// The inputs and accumulated outputs of one decision.
#[derive(Debug)]
pub struct Context<'a> {
    /// The replicated state. Every read through this view becomes a precondition of the transaction.
    pub view: View<'a>,
    pub facts: Facts<'a>,
    pub random: Random,
    /// The request's audit row, filled in as the decision proceeds.
    pub audit: AuditRowV1,
    /// Additional audit rows, for bulk requests that write one row per token.
    pub rows: Vec<AuditRowV1>,
    /// Rows for the audit log that are stored as they are, after the request's own.
    pub extra_rows: Vec<AuditLogRow>,
    /// Side effects to run after the commit.
    pub effects: Vec<Effect>,
    /// See [`crate::decision::Decision::subjects`].
    pub subjects: BTreeSet<LoginSubject>,
    /// The subject whose token or password was verified. Stays `None` if a policy waives authentication.
    pub verified_subject: Option<LoginSubject>,
    pub login: LoginObservations,
    /// Whether the decision is committed; see [`Self::skip_commit`].
    pub(crate) commits: bool,
    /// Whether the writes are discarded once every guard has accepted them.
    pub(crate) is_preview: bool,
    /// Maps the new names of renamed resolvers to the old ones, for the configuration history.
    pub(crate) renamed_resolvers: BTreeMap<String, String>,
    /// Set if a resolver did not respond, in which case "unknown user" and "no token" results are unreliable.
    pub resolver_unavailable: bool,
    /// The resolver outages that this request has met.
    pub(crate) outages: Vec<Outage>,
    /// Overrides the client address that policies see, for simulating another user's login.
    pub(crate) simulated_client: Option<String>,
    pub(crate) intent: Intent,
    /// The NAS-Identifier that policies see.
    pub(crate) nas: Option<NasKey>,
    /// The self-service session that sent the request. It stays valid when this request changes the user's tokens.
    pub(crate) session: Option<Key>,
    /// Sessions whose proof has ended. They are deleted even if the request is refused.
    pub(crate) ended_sessions: Vec<Key>,
    /// Accounts that a session check has found disabled. All their sessions end likewise.
    pub(crate) disabled_accounts: BTreeSet<Owner>,
    /// The permissions that admitted the request, each with its alternatives. They must cover its token writes.
    pub(crate) token_permissions: BTreeSet<Vec<String>>,
    /// Whether definitions are restored exactly, and keep nothing of the ones that they replace.
    pub(crate) is_rollback: bool,
    /// Additional questions to run concurrently with the one that the decision is waiting for.
    pub(crate) concurrent_questions: Vec<Question>,
    /// Private, so that a context that is committed can never have one.
    assumption: Option<Box<Assumption>>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(view: View<'a>, facts: Facts<'a>) -> Self {
        Self {
            view,
            facts,
            random: Random::new(facts.entropy),
            audit: AuditRowV1::default(),
            rows: Vec::new(),
            extra_rows: Vec::new(),
            effects: Vec::new(),
            subjects: BTreeSet::new(),
            verified_subject: None,
            login: LoginObservations::default(),
            commits: true,
            renamed_resolvers: BTreeMap::new(),
            resolver_unavailable: false,
            outages: Vec::new(),
            simulated_client: None,
            intent: Intent::Unstated,
            nas: None,
            session: None,
            ended_sessions: Vec::new(),
            disabled_accounts: BTreeSet::new(),
            is_preview: false,
            token_permissions: BTreeSet::new(),
            is_rollback: false,
            concurrent_questions: Vec::new(),
            assumption: None,
        }
    }

    /// Creates the context of a dry run, which takes credentials to be correct and is never committed.
    pub(crate) fn assuming(view: View<'a>, facts: Facts<'a>, assumption: Assumption) -> Self {
        Self { assumption: Some(Box::new(assumption)), ..Self::new(view, facts) }
    }

    /// Returns `None` unless this is a dry run.
    pub(crate) fn assumption(&mut self) -> Option<&mut Assumption> {
        self.assumption.as_deref_mut()
    }

    pub(crate) const fn is_dry_run(&self) -> bool {
        self.assumption.is_some()
    }

    /// Tells a dry run that a rule applies.
    pub(crate) fn record_rule(&mut self, rule: TokenlessRule) {
        if let Some(assumption) = self.assumption() {
            assumption.rules.push(rule);
        }
    }

    /// Returns true if cached resolver results may be used.
    ///
    /// Only requests from authenticated administrators may use the cache. A real or simulated login must check that the
    /// user still exists.
    #[must_use]
    pub const fn may_use_cache(&self) -> bool {
        self.facts.caller.administrator.is_some() && self.simulated_client.is_none()
    }

    /// Runs `step` as if for a login from `client`: policies see that address, and resolvers bypass their caches.
    pub(crate) fn as_login_from<T>(&mut self, client: &str, step: impl FnOnce(&mut Self) -> T) -> T {
        let previous = self.simulated_client.replace(client.to_owned());
        let result = step(self);
        self.simulated_client = previous;
        result
    }

    /// Returns the rules of the login's client, which are computed once.
    pub(crate) fn login_rules(&mut self) -> &LoginRules {
        let rules = match self.login.rules.take() {
            Some(rules) => rules,
            None => LoginRules::new(self.login.application(), &self.view.configuration()),
        };
        self.login.rules.insert(rules)
    }

    /// Runs `step`, and returns whether it met a resolver outage. The request as a whole does not learn of it.
    pub(crate) fn isolating_outages<T>(
        &mut self,
        step: impl FnOnce(&mut Self) -> Result<T, Stop>,
    ) -> Result<(T, bool), Stop> {
        let was_unavailable = std::mem::take(&mut self.resolver_unavailable);
        let result = step(self);
        let is_unavailable = std::mem::replace(&mut self.resolver_unavailable, was_unavailable);
        Ok((result?, is_unavailable))
    }

    /// Runs `step` without the resolvers' caches.
    pub(crate) fn uncached<T>(&mut self, step: impl FnOnce(&mut Self) -> T) -> T {
        let caller = self.facts.caller;
        self.as_login_from(&caller.client, step)
    }

    /// Records that a login uses this token, so that failed attempts count against its owner.
    pub fn record_login_token(&mut self, serial: &Serial) {
        let subject = self.subject_of(serial);
        self.subjects.extend(subject);
    }

    pub(crate) fn record_verified(&mut self, serial: &Serial) {
        self.verified_subject = self.subject_of(serial);
        self.login.verified_token = Some(serial.clone());
    }

    fn subject_of(&mut self, serial: &Serial) -> Option<LoginSubject> {
        let token = self.view.token(serial)?;
        Some(token.owner.clone().map_or_else(|| LoginSubject::Token(serial.clone()), LoginSubject::User))
    }

    /// Returns true if the decision writes anything besides its audit row and stored reply.
    #[must_use]
    pub fn changes_state(&self) -> bool {
        self.view.written_keys().any(|key| !matches!(key, Key::Reply(_)))
    }

    #[must_use]
    pub fn issues_challenge(&self) -> bool {
        let is_new = |key: &Key| self.view.untracked_state().record(key).is_none();
        self.view.written_keys().any(|key| matches!(key, Key::Challenge(_)) && is_new(key))
    }

    /// Skips the commit, including the audit row, unless the decision [changes the state](Self::changes_state). Instead
    /// of committing, the node evaluates the request against the latest committed state.
    pub const fn skip_commit(&mut self) {
        self.commits = false;
    }

    #[must_use]
    pub const fn skips_commit(&self) -> bool {
        !self.commits
    }

    /// Returns the answer to `question`, or [`Stop::Ask`] if it has not been answered yet.
    pub fn ask(&self, question: Question) -> Result<&'a Answer, Stop> {
        match self.facts.answers.iter().find(|(asked, _)| *asked == question) {
            Some((_, answer)) => Ok(answer),
            None => Err(Stop::Ask(question)),
        }
    }

    /// Like [`Self::ask`], but asks all unanswered questions concurrently.
    pub fn ask_all(&mut self, questions: Vec<Question>) -> Result<(), Stop> {
        let mut open: Vec<Question> = Vec::with_capacity(questions.len());
        for question in questions {
            if !open.contains(&question) && self.facts.answers.iter().all(|(asked, _)| *asked != question) {
                open.push(question);
            }
        }
        let Some(last) = open.pop() else { return Ok(()) };
        self.concurrent_questions = open;
        Err(Stop::Ask(last))
    }

    /// Returns true if this request holds a permit to build this kind of list.
    #[must_use]
    pub(crate) fn has_permit(&self, kind: LongList) -> bool {
        let is_permit =
            |question: &Question| matches!(question, Question::ListPermit { list, .. } if *list == kind);
        self.facts.answers.iter().any(|(asked, _)| is_permit(asked))
    }

    /// Waits for a permit to build a long list. A request that needs two permits must acquire the permit for the token
    /// list first.
    pub(crate) fn acquire_permit(&self, list: LongList, page: Option<&Arc<SerialPage>>) -> Result<(), Stop> {
        if self.has_permit(list) {
            Ok(())
        } else {
            Err(Stop::Ask(Question::ListPermit { list, page: page.cloned() }))
        }
    }

    /// Describes the outages that may have left the reply incomplete.
    pub(crate) fn outage_warnings(&self) -> Vec<String> {
        self.outages.iter().map(|outage| format!("{outage}, so users or their details are missing")).collect()
    }

    /// Discards the writes and effects of the request so far. The audit row is kept.
    pub(crate) fn discard_changes(&mut self) {
        self.view.discard_writes();
        self.rows.clear();
        self.extra_rows.clear();
        self.effects.clear();
    }

    /// Encrypts a secret with a fresh nonce, bound to its purpose and to the record named by `identity`.
    pub(crate) fn seal(
        &mut self,
        purpose: Purpose,
        identity: &str,
        secret: &[u8],
    ) -> Result<Sealed, SealError> {
        self.facts.keyring.seal(purpose, identity, secret, self.random.bytes())
    }

    /// Looks up a token. If it does not exist, rejects the request and records the serial in the audit row.
    pub(crate) fn existing_token(&mut self, serial: &Serial) -> Result<Arc<TokenV1>, Refusal> {
        self.view.token(serial).ok_or_else(|| {
            self.audit.serial = serial.as_str().into();
            Refusal::UnknownSerial(serial.to_string())
        })
    }

    /// Appends the reason for a failed login to the audit row's `action_detail`, after any notes from the user lookup.
    pub(crate) fn record_failure_reason(&mut self, reason: FailureReason) {
        self.record_failure_with(reason, "");
    }

    /// Like [`Self::record_failure_reason`], for a reason whose message has a placeholder.
    pub(crate) fn record_failure_with(&mut self, reason: FailureReason, value: &str) {
        self.login.failure = Some(reason);
        self.audit.action_detail =
            format!("{}{}", self.audit.action_detail, reason.message_with_value(value)).into();
    }

    /// Records a login whose user was not found: as an outage if a resolver did not answer, and otherwise as `reason`.
    pub(crate) fn record_failed_lookup(&mut self, reason: FailureReason) {
        self.record_failure_reason(if self.resolver_unavailable {
            FailureReason::ResolverUnavailable
        } else {
            reason
        });
    }

    /// Like [`Self::note`], unless the row already has this note.
    pub(crate) fn note_once(&mut self, text: &str) {
        if !self.audit.info.contains(text) {
            self.note(text);
        }
    }

    /// Appends a note to the audit row's `info`.
    pub fn note(&mut self, text: &str) {
        let info = &self.audit.info;
        self.audit.info = if info.is_empty() { text.into() } else { format!("{info}; {text}").into() };
    }
}

impl Answer {
    /// Returns the failure that this answer reports. Any other answer yields a `Defect`.
    fn outage<T>(&self, expected: &'static str) -> Result<Availability<T>, Defect> {
        let failure = self.resolver_failure().ok_or(Defect::UnexpectedAnswer(expected))?;
        Ok(Availability::Unavailable(Outage(failure.message)))
    }

    pub(crate) fn verdict(&self) -> Result<Availability<bool>, Defect> {
        if matches!(self, Self::PasswordRefused(_)) {
            return Ok(Availability::Available(false));
        }
        if let Self::PasswordCheckRefused(code) = self {
            return Ok(Availability::Unavailable(Outage(format!("password not checked: {code}"))));
        }
        if let Self::Verdict(value) = self {
            Ok(Availability::Available(*value))
        } else {
            self.outage("a boolean")
        }
    }

    pub(crate) fn users(&self) -> Result<Availability<&Vec<Arc<UserEntry>>>, Defect> {
        if let Self::Users(users) | Self::TruncatedUsers(users) = self {
            return Ok(Availability::Available(users));
        }
        self.outage("a list of users")
    }

    pub(crate) fn resolver_test(&self) -> Result<Result<ResolverTest, ResolverFailure>, Defect> {
        if let Self::ResolverTested(result) = self {
            return Ok(Ok(result.clone()));
        }
        self.resolver_failure().map(Err).ok_or(Defect::UnexpectedAnswer("a resolver test result"))
    }

    /// Returns the resolver's failure, if any. The node itself answers `Unavailable` on a timeout.
    #[must_use]
    pub fn resolver_failure(&self) -> Option<ResolverFailure> {
        if let Self::ResolverFailed(failure) = self {
            return Some(failure.clone());
        }
        if let Self::Unavailable(problem) = self { Some(ResolverFailure::no_response(problem)) } else { None }
    }
}

/// Generates accessors for an [`Answer`] that return the expected value or the outage. An answer of any other
/// kind indicates a bug.
macro_rules! answers {
    ($($name:ident: $variant:ident($type:ty) = $asked:literal;)*) => {
        impl Answer {
            $(pub(crate) fn $name(&self) -> Result<Availability<&$type>, Defect> {
                if let Self::$variant(value) = self { Ok(Availability::Available(value)) } else { self.outage($asked) }
            })*
        }
    };
}

answers! {
    user: User(Option<Arc<UserEntry>>) = "a user";
    roster: Roster(Arc<Roster>) = "a roster";
    hash: Hash(SecretText) = "a hash";
    signing_key: SigningKey(SecretText) = "a key";
    remote: Remote(RemoteReply) = "a server reply";
    provider_tested: ProviderTested(ProviderTest) = "a provider test result";
}
