//! Records that expire: challenges, revoked sessions, replies kept for repeated requests.

use serde::{Deserialize, Serialize};

use super::token::TokenType;
use crate::secret::PinHash;
use crate::time::UnixMillis;
use crate::user::{Serial, TransactionId};

/// A challenge sent to a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeV1 {
    /// The token that was challenged.
    pub serial: Serial,
    /// The prompt, URL or message returned to the client.
    pub message: Box<str>,
    /// Type-specific data, JSON text.
    pub data: Box<str>,
    /// When it was created.
    pub created_at: UnixMillis,
    /// When the record may be removed. The configuration decides at reading time whether it can still be answered.
    pub expires_at: UnixMillis,
    /// Whether it can still be answered.
    pub open: bool,
    /// The user confirmed (`true`) or refused (`false`) it, for types that support this.
    pub confirmed: Option<bool>,
    /// Number of answers so far, right or wrong.
    pub received_count: u32,
    /// An answer has arrived.
    pub received: bool,
    /// The last answer was right.
    pub valid: bool,
}

impl ChallengeV1 {
    /// Returns true if both ask the same token the same thing at the same time, as the copy of a challenge does.
    #[must_use]
    pub fn asks_the_same(&self, other: &Self) -> bool {
        (&self.serial, &self.data, self.created_at) == (&other.serial, &other.data, other.created_at)
    }
}

/// A session token that was logged out before it expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationV1 {
    /// When the session token expires; afterwards it is refused anyway.
    pub expires_at: UnixMillis,
}

/// The answer to a check that its client may repeat (`Idempotency-Key`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyV1 {
    /// Keyed hash of the request, so that no other request gets the answer.
    pub request: PinHash,
    /// When the record may be removed; it is not used after that.
    pub expires_at: UnixMillis,
    /// Whether the login was accepted.
    pub accepted: bool,
    /// Lengths of PIN and OTP in the order they were sent, if the client wanted them.
    pub auth_info: Option<Vec<(Box<str>, u32)>>,
    /// The root transaction, if several tokens were challenged.
    pub root: Option<TransactionId>,
    /// The tokens that were challenged.
    pub challenges: Vec<ChallengedV1>,
    /// What else policies let the client know, as JSON text.
    pub detail: Option<Box<str>>,
}

/// What a client was told about one challenged token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengedV1 {
    /// The id to answer.
    pub transaction_id: TransactionId,
    /// Prompt, or payload for the authenticator.
    pub message: Box<str>,
    /// The token.
    pub serial: Serial,
    /// Its type.
    pub token_type: TokenType,
    /// Its description.
    pub description: Box<str>,
    /// What else its type told the client, by name.
    pub attributes: Vec<(Box<str>, ChallengeAttributeV1)>,
}

/// A further member of what a client was told about a challenge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChallengeAttributeV1 {
    /// A text.
    Text(Box<str>),
    /// A text that is also shown as a QR code.
    Code(Box<str>),
    /// Any other JSON value, as JSON text.
    Json(Box<str>),
}

/// The root of a transaction id: the part before the dot.
pub(crate) fn root(id: &TransactionId) -> TransactionId {
    match id.as_str().split_once('.') {
        Some((root, _)) => TransactionId::from(root),
        None => id.clone(),
    }
}
