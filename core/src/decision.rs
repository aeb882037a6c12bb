//! The result of deciding: a question, or a reply with everything to be committed and done.

use std::collections::BTreeSet;

use crate::facts::Question;
use crate::message::Outgoing;
use crate::txn::Txn;
use crate::user::{Owner, Serial, TransactionId};

/// What `decide` returns.
#[derive(Debug)]
pub enum Step<R> {
    /// The outside world has to be asked all of this first, concurrently; decide again with the answers. At least one
    /// question.
    Ask(Vec<Question>),
    /// Decided.
    Done(Decision<R>),
    /// An invariant is broken (a sealed secret does not open, a record is of the wrong kind). No answer may be given.
    Defect(Defect),
}

/// A decision, which takes effect when its transaction is committed.
#[derive(Debug)]
pub struct Decision<R> {
    /// The reply to the caller once the transaction is committed.
    pub reply: Result<R, Refusal>,
    /// What has to be committed.
    pub txn: Txn,
    /// If false, the transaction is empty and stays out of the log. The reply is then valid only if it was decided on the newest
    /// committed state.
    pub commits: bool,
    /// What to do after the commit.
    pub effects: Vec<Effect>,
    /// Who or what the login was for, successful or not; empty if the request is not a login or nobody was found.
    /// Guesses can be counted by it, however the client spells a name.
    pub about: BTreeSet<LoginSubject>,
}

/// Somebody or something that a login is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoginSubject {
    /// A user or an administrator, with all their tokens.
    User(Owner),
    /// A token that belongs to nobody.
    Token(Serial),
}

/// Something done in the outside world after the commit and before the reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Deliver a message. [`crate::decide::messages::outbox::Settle`] follows.
    Deliver(Box<Outgoing>),
    /// Wait for the outcome of this challenge's message, which an earlier attempt of the same request has already sent.
    Await(TransactionId),
}

/// Why decision making stopped early.
#[derive(Debug)]
pub enum Stop {
    /// A question has to be answered first.
    Ask(Question),
    /// The request is refused; its writes are dropped, the refusal is audited.
    Refuse(Refusal),
    /// An invariant is broken.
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

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Defect {
    /// A sealed secret could not be opened with the keys of this node.
    #[error("sealed secret")]
    Seal(#[from] crate::secret::SealError),
    /// The node answered a question with an answer of another kind.
    #[error("answer of the wrong kind to a question of {0}")]
    Answer(&'static str),
    /// The rules have agreed and left no reply.
    #[error("decision without a reply")]
    NoReply,
}

/// The domain refuses an administrative request. One table in the `api` crate assigns the error numbers that clients
/// see.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// A required parameter is missing.
    #[error("Missing parameter: '{0}'")]
    MissingParameter(&'static str),
    /// A parameter has an unusable value.
    #[error("parameter '{name}': {problem}")]
    InvalidParameter {
        /// The parameter.
        name: String,
        /// What is wrong, and what would be right.
        problem: String,
    },
    /// No usable parameter was given.
    #[error("no usable parameter given: expected one of {0}")]
    Usage(&'static str),
    /// `genkey=1` and `otpkey` both given.
    #[error("either 'otpkey' or 'genkey' may be given, not both")]
    SeedGivenAndGenerated,
    /// No token with this serial.
    #[error("no token with serial {0}")]
    UnknownSerial(String),
    /// Several tokens where one is needed.
    #[error("more than one token matches {0}")]
    AmbiguousSerial(String),
    /// Several tokens have this OTP.
    #[error("several tokens have this OTP")]
    SeveralTokens,
    /// FIDO2 tokens need a domain.
    #[error(
        "a policy of scope enrollment has to say for which domain passkeys are made: fido2_rp_id, for example example.org"
    )]
    NoRelyingParty,
    /// The token type is not known.
    #[error("unknown token type '{0}'")]
    UnknownTokenType(String),
    /// The token exists with another type.
    #[error("token {serial} exists already with type {stored}, it cannot become {wanted}")]
    TokenTypeMismatch {
        /// The token.
        serial: String,
        /// Its type.
        stored: String,
        /// The type asked for.
        wanted: String,
    },
    /// The user given at enrolment or assignment does not exist.
    #[error("user {login} not found in realm {realm}")]
    UnknownOwner {
        /// Login as given.
        login: String,
        /// Realm as given or completed.
        realm: String,
    },
    /// The user does not exist in any resolver.
    #[error("user {0} not found in any resolver")]
    UnknownUser(String),
    /// Several users with different ids have this login, mostly in several resolvers.
    #[error("the login {0} is that of several users")]
    AmbiguousUser(String),
    /// There is no resolver of this name.
    #[error("there is no resolver {0}")]
    UnknownResolver(String),
    /// Neither user nor serial was given where one is required.
    #[error("Missing parameter: 'serial' or 'user'")]
    NoSelection,
    /// An operation that this token type does not support.
    #[error("{operation} is not supported by tokens of type {token_type}")]
    Unsupported {
        /// The operation.
        operation: &'static str,
        /// The token type.
        token_type: &'static str,
    },
    /// The client's `Idempotency-Key` was used for another request.
    #[error("the Idempotency-Key was used for another request within the last {0} seconds")]
    KeyReused(u32),
    /// Everything without an error number of its own.
    #[error("{0}")]
    Other(String),
    /// A policy does not allow it.
    #[error("{0}")]
    NotAllowed(String),
    /// The user has as many tokens as a policy allows.
    #[error("{0}")]
    TooManyTokens(String),
    /// The user has as many tokens of this type as a policy allows.
    #[error("{0}")]
    TooManyTokensOfType(String),
    /// The realm has as many tokens as a policy allows; administrators get [`Self::NotAllowed`] for that.
    #[error("{0}")]
    RealmFull(String),
    /// A user was sent as many prompts or messages as the settings allow.
    #[error("too many {0} were sent to this user, try again later")]
    SentTooOften(&'static str),
    /// A user has no session, or one that is not good for this.
    #[error("No valid session")]
    NoSession,
    /// A user has to show a second factor first.
    #[error(
        "The policy settings do not allow you to do this without a fresh second factor: verify a token first"
    )]
    StaleFactor,
    /// A PIN that a user has chosen breaks a rule.
    #[error("Error: {0}")]
    UnfitPin(String),
    /// The name of the policy to be deleted is not a valid policy name.
    #[error("'{0}' is not a policy name: only letters, digits and '_' are allowed")]
    PolicyName(String),
}

/// A parameter that must be present and not empty.
pub(crate) fn required<'a>(value: Option<&'a str>, name: &'static str) -> Result<&'a str, Refusal> {
    value.filter(|text| !text.is_empty()).ok_or(Refusal::MissingParameter(name))
}
