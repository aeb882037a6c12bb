//! The outcome of evaluating a request: either further [`Question`]s that the node must answer first, or a reply with
//! its transaction and side effects.
//!
//! The answers come back as [`facts`], in which [`availability`] keeps an outage apart from a "no".

pub mod availability;
mod error_kind;
pub mod facts;
pub mod reservation;
pub(crate) mod upstream_reply;
pub mod upstream_request;

use std::collections::BTreeSet;

pub use self::error_kind::ErrorKind;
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
pub enum Refusal {
    #[error("Missing parameter: '{0}'")]
    MissingParameter(&'static str),
    #[error("parameter '{name}': {problem}")]
    InvalidParameter { name: String, problem: String },
    /// A well-formed value that cannot be used, such as a name that is taken.
    #[error("parameter '{name}': {problem}")]
    UnusableParameter { kind: ErrorKind, name: String, problem: String },
    #[error("no usable parameter given: expected one of {0}")]
    Usage(&'static str),
    #[error("specify either 'otpkey' or 'genkey', not both")]
    SeedAndGenkey,
    #[error("no token with serial {0}")]
    UnknownSerial(String),
    #[error("more than one token matches {0}")]
    AmbiguousSerial(String),
    #[error("several tokens match this OTP")]
    SeveralTokens,
    #[error(
        "no domain is configured for passkeys: set the public URL, selfservice.url, to an https:// URL with a domain name, or fido2_rp_id in an enrollment policy"
    )]
    NoRelyingParty,
    #[error("unknown token type '{0}'")]
    UnknownTokenType(String),
    #[error("token {serial} already exists with type {stored} and cannot be changed to {requested}")]
    TokenTypeMismatch { serial: String, stored: String, requested: String },
    /// The user given at enrollment or assignment does not exist.
    #[error("user {login} not found in realm {realm}")]
    UnknownOwner {
        /// The login as the client sent it.
        login: String,
        /// The requested or default realm.
        realm: String,
    },
    #[error("user {0} not found in any resolver")]
    UnknownUser(String),
    #[error("the login {0} matches several users")]
    AmbiguousUser(String),
    #[error("resolver {0} not found")]
    UnknownResolver(String),
    /// Neither user nor serial was given where one is required.
    #[error("Missing parameter: 'serial' or 'user'")]
    NoSelection,
    #[error("{operation} is not supported by tokens of type {token_type}")]
    Unsupported { operation: &'static str, token_type: &'static str },
    /// The client's `Idempotency-Key` was used for another request.
    #[error("the Idempotency-Key was used for another request within the last {0} seconds")]
    IdempotencyKeyReused(u32),
    #[error("resolver {0} already exists")]
    ResolverExists(String),
    /// LinOTP's frontend matches this text exactly, including the double space.
    #[error("The token you want to assign is not contained in your realm!")]
    TokenInOtherRealm,
    /// LinOTP's frontend matches on this exact message.
    #[error("The token is already assigned to another user.")]
    TokenAlreadyAssigned,
    #[error("audit/search failed: {0}")]
    AuditSearchFailed(String),
    #[error("{0}")]
    InvalidSeed(SeedError),
    #[error("{0}")]
    ResolverFailed(ResolverFailure),
    /// [`ErrorKind::Denied`] with the generic error code.
    #[error("{0}")]
    Denied(String),
    /// [`ErrorKind::Invalid`] with the generic error code.
    #[error("{0}")]
    Invalid(String),
    /// [`ErrorKind::Conflict`] with the generic error code.
    #[error("{0}")]
    Conflict(String),
    /// [`ErrorKind::NotFound`] with the generic error code.
    #[error("{0}")]
    NotFound(String),
    /// [`ErrorKind::Unavailable`] with the generic error code.
    #[error("{0}")]
    Unavailable(String),
    /// [`ErrorKind::UpgradePending`] with the generic error code.
    #[error("{0}")]
    UpgradePending(String),
    /// [`ErrorKind::Internal`] with the generic error code.
    #[error("{0}")]
    Internal(String),
    /// [`ErrorKind::Unauthenticated`] with the generic error code.
    #[error("{0}")]
    Unauthenticated(String),
    /// [`ErrorKind::RateLimited`] with the generic error code.
    #[error("{0}")]
    RateLimited(String),
    /// The result of [`Self::about`] and [`Self::reworded`]. To cover it, match on [`Self::kind`].
    #[error("{message}")]
    Detailed { kind: ErrorKind, parameter: Option<String>, message: String },
    /// Denied by a policy.
    #[error("{0}")]
    NotAllowed(String),
    #[error("{0}")]
    TooManyTokens(String),
    #[error("{0}")]
    TooManyTokensOfType(String),
    /// The realm has reached a policy's token limit. Administrators get [`Self::NotAllowed`] instead.
    #[error("{0}")]
    RealmFull(String),
    /// The limit on prompts or messages for this user has been reached.
    #[error("too many {0} were sent to this user; try again later")]
    QuotaExceeded(&'static str),
    /// The session is missing or does not permit this action.
    #[error("No valid session")]
    NoSession,
    #[error("The policy settings do not allow you to do this until you verify your second factor again")]
    StepUpRequired,
    /// The session's second factor is too weak for this change. The text describes one that would do.
    #[error("The policy settings do not allow you to do this until you verify {0}")]
    OtherFactorRequired(String),
    #[error("Error: {0}")]
    InvalidPin(String),
    #[error("'{0}' is not a valid policy name: only letters, digits and '_' are allowed")]
    InvalidPolicyName(String),
}

impl Refusal {
    /// Rejects a change that does not fit into one log entry.
    #[must_use]
    pub fn too_large() -> Self {
        Self::Invalid("the change is too large for one transaction; reduce the number of tokens or items that it affects".into())
    }

    #[must_use]
    pub fn invalid(name: impl Into<String>, problem: impl Into<String>) -> Self {
        Self::InvalidParameter { name: name.into(), problem: problem.into() }
    }

    #[must_use]
    pub fn unusable(kind: ErrorKind, name: &str, problem: String) -> Self {
        Self::UnusableParameter { kind, name: name.to_owned(), problem }
    }

    /// Names the request parameter at fault, and keeps the kind and text. The result has the generic error code.
    #[must_use]
    pub fn about(self, parameter: &str) -> Self {
        Self::Detailed { kind: self.kind(), parameter: Some(parameter.to_owned()), message: self.to_string() }
    }

    /// Replaces the text, and keeps only the kind. The result has the generic error code.
    #[must_use]
    pub const fn reworded(&self, message: String) -> Self {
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
        self.reworded(format!("{start}…{end}"))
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

/// Returns a parameter's value, or an error if it is missing or empty.
pub(crate) fn required<'a>(value: Option<&'a str>, name: &'static str) -> Result<&'a str, Refusal> {
    value.filter(|text| !text.is_empty()).ok_or(Refusal::MissingParameter(name))
}
