//! The outcome of evaluating a request: either further [`Question`]s that the node must answer first, or a reply with
//! its transaction and side effects.
//!
//! The answers come back as [`facts`], in which [`availability`] keeps an outage apart from a "no".

pub mod availability;
pub mod facts;
pub mod reservation;
pub(crate) mod upstream_reply;
pub mod upstream_request;

use std::collections::BTreeSet;

pub use tessera_proto::ErrorKind;
use tessera_texts::{Text, text};

use self::facts::Question;
use crate::algo::seed::SeedError;
use crate::message::OutgoingMessage;
use crate::resolver::failure::ResolverFailure;
use crate::state::txn::Txn;
use crate::user::{Owner, Serial, TransactionId};

/// The result of one call to `decide`.
#[derive(Debug)]
pub enum Step<R> {
    /// Ask these questions concurrently, then decide again with the answers. Never empty.
    Ask(Vec<Question>),
    Done(Decision<R>),
    /// An invariant was violated, for example a secret failed to decrypt. The request must not be answered.
    Defect(Defect),
}

/// A decision, which takes effect when its transaction is committed.
#[derive(Debug)]
pub struct Decision<R> {
    /// The reply to the caller once the transaction is committed.
    pub reply: Result<R, Refusal>,
    pub txn: Txn,
    /// Whether the decision must be committed. If false, the transaction is empty and is not written to the Raft log.
    /// The reply is then valid only if it was computed from the latest committed state.
    pub commits: bool,
    /// Side effects to run after the commit.
    pub effects: Vec<Effect>,
    /// The users or tokens that the login resolved to, if any. Failed attempts are counted against these, regardless of
    /// how the client spelled the name.
    pub subjects: BTreeSet<LoginSubject>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoginSubject {
    /// A user or an administrator, with all their tokens.
    User(Owner),
    /// An unassigned token.
    Token(Serial),
}

/// A side effect that runs after the commit and before the reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Delivers a message. The node then runs [`crate::decide::messages::outbox::FinishDelivery`].
    Deliver(Box<OutgoingMessage>),
    /// Waits for the delivery result of a challenge message that an earlier attempt of this request already sent.
    AwaitDelivery(TransactionId),
}

#[derive(Debug)]
pub enum Stop {
    /// The request needs external data (a `Question`) before it can be decided.
    Ask(Question),
    /// The request is refused. Its writes are discarded and the refusal is audited.
    Refuse(Refusal),
    /// An invariant was violated.
    Defect(Defect),
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refuse(refusal)
    }
}

impl From<Defect> for Stop {
    fn from(defect: Defect) -> Self {
        Self::Defect(defect)
    }
}

impl From<crate::secret::SealError> for Stop {
    fn from(error: crate::secret::SealError) -> Self {
        Self::Defect(Defect::Seal(error))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Defect {
    /// A secret could not be decrypted with this node's keys.
    #[error("failed to decrypt a secret")]
    Seal(#[from] crate::secret::SealError),
    /// The answer's type does not match the question.
    #[error("unexpected answer type, expected {0}")]
    UnexpectedAnswer(&'static str),
    /// The request succeeded but produced no reply.
    #[error("the decision produced no reply")]
    NoReply,
}

/// The reason for refusing a request. The `api` crate maps each variant to the error code that clients see.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(self))]
pub enum Refusal {
    MissingParameter(&'static str),
    InvalidParameter {
        name: String,
        problem: Text,
    },
    /// A well-formed value that cannot be used, such as a name that is taken.
    UnusableParameter {
        kind: ErrorKind,
        name: String,
        problem: Text,
    },
    Usage(&'static str),
    SeedAndGenkey,
    UnknownSerial(String),
    AmbiguousSerial(String),
    SeveralTokens,
    NoRelyingParty,
    UnknownTokenType(String),
    TokenTypeMismatch {
        serial: String,
        stored: String,
        requested: String,
    },
    /// The user given at enrollment or assignment does not exist.
    UnknownOwner {
        /// The login as the client sent it.
        login: String,
        /// The requested or default realm.
        realm: String,
    },
    UnknownUser(String),
    AmbiguousUser(String),
    UnknownResolver(String),
    /// Neither user nor serial was given where one is required.
    NoSelection,
    Unsupported {
        operation: &'static str,
        token_type: &'static str,
    },
    /// The client's `Idempotency-Key` was used for another request.
    IdempotencyKeyReused(u32),
    ResolverExists(String),
    /// LinOTP's frontend matches this text exactly, including the double space.
    TokenInOtherRealm,
    /// LinOTP's frontend matches on this exact message.
    TokenAlreadyAssigned,
    AuditSearchFailed(String),
    InvalidSeed(SeedError),
    ResolverFailed(ResolverFailure),
    /// [`ErrorKind::Denied`] with the generic error code.
    Denied(Text),
    /// [`ErrorKind::Invalid`] with the generic error code.
    Invalid(Text),
    /// [`ErrorKind::Conflict`] with the generic error code.
    Conflict(Text),
    /// [`ErrorKind::NotFound`] with the generic error code.
    NotFound(Text),
    /// [`ErrorKind::Unavailable`] with the generic error code.
    Unavailable(Text),
    /// [`ErrorKind::UpgradePending`] with the generic error code.
    UpgradePending(Text),
    /// [`ErrorKind::Internal`] with the generic error code.
    Internal(Text),
    /// [`ErrorKind::Unauthenticated`] with the generic error code.
    Unauthenticated(Text),
    /// [`ErrorKind::RateLimited`] with the generic error code.
    RateLimited(Text),
    /// The result of [`Self::about`] and [`Self::reworded`]. To cover it, match on [`Self::kind`].
    Detailed {
        kind: ErrorKind,
        parameter: Option<String>,
        message: Text,
    },
    /// Denied by a policy.
    NotAllowed(Text),
    TooManyTokens(Text),
    TooManyTokensOfType(Text),
    /// The realm has reached a policy's token limit. Administrators get [`Self::NotAllowed`] instead.
    RealmFull(Text),
    /// The limit on prompts or messages for this user has been reached.
    QuotaExceeded(&'static str),
    /// The session is missing or does not permit this action.
    NoSession,
    StepUpRequired,
    /// The session's second factor is too weak for this change. The text describes one that would do.
    OtherFactorRequired(String),
    InvalidPin(Text),
    InvalidPolicyName(String),
}

impl From<&Refusal> for Text {
    fn from(refusal: &Refusal) -> Self {
        match refusal {
            Refusal::MissingParameter(name) => text!(error_missing_parameter_name, name),
            Refusal::InvalidParameter { name, problem }
            | Refusal::UnusableParameter { name, problem, .. } => {
                text!(error_parameter_name_problem, name, problem)
            }
            Refusal::Usage(names) => text!(error_no_usable_parameter_given, names),
            Refusal::SeedAndGenkey => text!(error_specify_either_otpkey_or),
            Refusal::UnknownSerial(serial) => text!(error_no_token_with_serial, serial),
            Refusal::AmbiguousSerial(serial) => text!(error_more_than_one_token, serial),
            Refusal::SeveralTokens => text!(error_several_tokens_match_otp),
            Refusal::NoRelyingParty => text!(error_no_domain_configured_for),
            Refusal::UnknownTokenType(name) => text!(error_unknown_token_type_name, name),
            Refusal::TokenTypeMismatch { serial, stored, requested } => {
                text!(error_token_serial_already_exists, serial, stored, requested)
            }
            Refusal::UnknownOwner { login, realm } => text!(error_user_login_not_found, login, realm),
            Refusal::UnknownUser(login) => text!(error_user_login_not_found_in, login),
            Refusal::AmbiguousUser(login) => text!(error_login_login_matches_several, login),
            Refusal::UnknownResolver(name) => text!(error_resolver_name_not_found, name),
            Refusal::NoSelection => text!(error_missing_parameter_serial_or),
            Refusal::Unsupported { operation, token_type } => {
                text!(error_operation_not_supported_by, operation, token_type)
            }
            Refusal::IdempotencyKeyReused(seconds) => text!(error_idempotency_key_used_for, seconds),
            Refusal::ResolverExists(name) => text!(error_resolver_name_already_exists, name),
            Refusal::TokenInOtherRealm => text!(error_token_want_assign_not),
            Refusal::TokenAlreadyAssigned => text!(error_token_already_assigned_another),
            Refusal::AuditSearchFailed(cause) => text!(error_audit_search_failed_cause, cause),
            Refusal::InvalidSeed(error) => error.into(),
            Refusal::ResolverFailed(failure) => failure.to_string().into(),
            Refusal::Denied(text)
            | Refusal::Invalid(text)
            | Refusal::Conflict(text)
            | Refusal::NotFound(text)
            | Refusal::Unavailable(text)
            | Refusal::UpgradePending(text)
            | Refusal::Internal(text)
            | Refusal::Unauthenticated(text)
            | Refusal::RateLimited(text)
            | Refusal::NotAllowed(text)
            | Refusal::TooManyTokens(text)
            | Refusal::TooManyTokensOfType(text)
            | Refusal::RealmFull(text)
            | Refusal::Detailed { message: text, .. } => text.clone(),
            Refusal::QuotaExceeded(messages) => text!(error_too_many_messages_sent, messages),
            Refusal::NoSession => text!(error_no_valid_session),
            Refusal::StepUpRequired => text!(error_policy_settings_do_not_allow_do),
            Refusal::OtherFactorRequired(factor) => {
                text!(error_policy_settings_do_not_allow_do_until, factor)
            }
            Refusal::InvalidPin(problem) => text!(error_error_problem, problem),
            Refusal::InvalidPolicyName(name) => text!(error_name_not_valid_policy, name),
        }
    }
}

impl Refusal {
    /// Rejects a change that does not fit into one log entry.
    #[must_use]
    pub fn too_large() -> Self {
        Self::Invalid(text!(error_change_too_large_for))
    }

    #[must_use]
    pub fn invalid(name: impl Into<String>, problem: impl Into<Text>) -> Self {
        Self::InvalidParameter { name: name.into(), problem: problem.into() }
    }

    #[must_use]
    pub fn unusable(kind: ErrorKind, name: &str, problem: Text) -> Self {
        Self::UnusableParameter { kind, name: name.to_owned(), problem }
    }

    /// Names the request parameter at fault, and keeps the kind and text. The result has the generic error code.
    #[must_use]
    pub fn about(self, parameter: &str) -> Self {
        Self::Detailed { kind: self.kind(), parameter: Some(parameter.to_owned()), message: (&self).into() }
    }

    /// Replaces the text, and keeps only the kind. The result has the generic error code.
    #[must_use]
    pub const fn reworded(&self, message: Text) -> Self {
        Self::Detailed { kind: self.kind(), parameter: None, message }
    }

    /// Cuts out the middle of a text that repeats oversized input.
    pub(crate) fn shortened(self) -> Self {
        const TEXT_BYTES_MAX: usize = 16 * 1024;
        const KEPT_BYTES: usize = 200;
        let text = self.to_string();
        if text.len() <= TEXT_BYTES_MAX {
            return self;
        }
        let (start, _) = text.split_at(text.floor_char_boundary(KEPT_BYTES));
        let (_, end) = text.split_at(text.floor_char_boundary(text.len() - KEPT_BYTES));
        self.reworded(format!("{start}…{end}").into())
    }

    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::MissingParameter(_)
            | Self::InvalidParameter { .. }
            | Self::Usage(_)
            | Self::SeedAndGenkey
            | Self::AmbiguousSerial(_)
            | Self::UnknownTokenType(_)
            | Self::NoSelection
            | Self::Unsupported { .. }
            | Self::InvalidSeed(_)
            | Self::InvalidPin(_)
            | Self::InvalidPolicyName(_)
            | Self::Invalid(_) => ErrorKind::Invalid,
            Self::UnknownSerial(_)
            | Self::UnknownOwner { .. }
            | Self::UnknownUser(_)
            | Self::UnknownResolver(_)
            | Self::NotFound(_) => ErrorKind::NotFound,
            Self::SeveralTokens
            | Self::NoRelyingParty
            | Self::TokenTypeMismatch { .. }
            | Self::AmbiguousUser(_)
            | Self::IdempotencyKeyReused(_)
            | Self::ResolverExists(_)
            | Self::TokenAlreadyAssigned
            | Self::Conflict(_) => ErrorKind::Conflict,
            Self::TokenInOtherRealm
            | Self::NotAllowed(_)
            | Self::OtherFactorRequired(_)
            | Self::TooManyTokens(_)
            | Self::TooManyTokensOfType(_)
            | Self::RealmFull(_)
            | Self::Denied(_) => ErrorKind::Denied,
            Self::QuotaExceeded(_) | Self::RateLimited(_) => ErrorKind::RateLimited,
            Self::NoSession | Self::Unauthenticated(_) => ErrorKind::Unauthenticated,
            Self::StepUpRequired => ErrorKind::SecondFactorRequired,
            Self::ResolverFailed(_) | Self::AuditSearchFailed(_) | Self::Unavailable(_) => {
                ErrorKind::Unavailable
            }
            Self::UpgradePending(_) => ErrorKind::UpgradePending,
            Self::Internal(_) => ErrorKind::Internal,
            Self::UnusableParameter { kind, .. } | Self::Detailed { kind, .. } => *kind,
        }
    }

    /// Returns the name of the request parameter at fault, if there is exactly one.
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "most refusals concern no single parameter")]
    pub fn parameter(&self) -> Option<&str> {
        match self {
            Self::MissingParameter(name) => Some(name),
            Self::InvalidParameter { name, .. } | Self::UnusableParameter { name, .. } => Some(name),
            Self::Detailed { parameter, .. } => parameter.as_deref(),
            Self::UnknownOwner { .. } | Self::UnknownUser(_) | Self::AmbiguousUser(_) => Some("user"),
            Self::UnknownTokenType(_) | Self::TokenTypeMismatch { .. } => Some("type"),
            Self::AmbiguousSerial(_)
            | Self::UnknownSerial(_)
            | Self::TokenAlreadyAssigned
            | Self::TokenInOtherRealm => Some("serial"),
            Self::InvalidSeed(_) => Some("otpkey"),
            Self::InvalidPolicyName(_) | Self::ResolverExists(_) => Some("name"),
            _ => None,
        }
    }
}

/// Turns a refusal into `None`. A question or a defect still stops the request.
pub(crate) fn unless_refused<T>(result: Result<T, Stop>) -> Result<Option<T>, Stop> {
    match result {
        Err(Stop::Refuse(_)) => Ok(None),
        result => result.map(Some),
    }
}

/// Returns a parameter's value, or an error if it is missing or empty.
pub(crate) fn required<'a>(value: Option<&'a str>, name: &'static str) -> Result<&'a str, Refusal> {
    value.filter(|text| !text.is_empty()).ok_or(Refusal::MissingParameter(name))
}
