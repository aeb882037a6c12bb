//! Expiring records: challenges, revoked sessions and stored replies to idempotent requests.

use serde::{Deserialize, Serialize};

use super::token::TokenType;
use crate::secret::PinHash;
use crate::time::UnixMillis;
use crate::user::{Serial, TransactionId};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeV1 {
    pub serial: Serial,
    /// The prompt, URL or message returned to the client.
    pub message: Box<str>,
    /// Data specific to the token type, as JSON.
    pub data: Box<str>,
    pub created_at: UnixMillis,
    /// When the record may be removed. Whether the challenge is still valid depends on the current configuration.
    pub expires_at: UnixMillis,
    /// Whether the challenge can still be answered.
    pub open: bool,
    /// Whether the user approved or declined the challenge, for token types that support this.
    pub confirmed: Option<bool>,
    /// The number of responses received so far, whether correct or not.
    pub received_count: u32,
    pub received: bool,
    /// Whether the last response was correct.
    pub valid: bool,
}

impl ChallengeV1 {
    /// Returns true if both challenges have the same token, data and creation time.
    #[must_use]
    pub fn is_copy_of(&self, other: &Self) -> bool {
        (&self.serial, &self.data, self.created_at) == (&other.serial, &other.data, other.created_at)
    }
}

/// A session token that was revoked by a logout before it expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationV1 {
    /// When the session token expires. After that, the revocation record is no longer needed.
    pub expires_at: UnixMillis,
}

/// The stored reply to a request with an `Idempotency-Key`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyV1 {
    /// A keyed hash of the request, which ensures that the reply is only reused for an identical request.
    pub request: PinHash,
    /// When the record may be removed; it is not used after that.
    pub expires_at: UnixMillis,
    pub accepted: bool,
    /// The lengths of the PIN and the OTP, in the order they were sent. Only set if the client requested them.
    pub auth_info: Option<Vec<(Box<str>, u32)>>,
    /// The root transaction, if several tokens were challenged.
    pub root: Option<TransactionId>,
    pub challenges: Vec<IssuedChallengeV1>,
    /// Additional reply details as JSON, if a policy allows the client to see them.
    pub detail: Option<Box<str>>,
}

impl ReplyV1 {
    /// Returns an empty reply, for use as a marker that nodes of every version can apply and expire.
    pub(crate) const fn marker(request: PinHash, expires_at: UnixMillis) -> Self {
        Self {
            request,
            expires_at,
            accepted: false,
            auth_info: None,
            root: None,
            challenges: Vec::new(),
            detail: None,
        }
    }
}

/// The part of a stored reply that describes one challenge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuedChallengeV1 {
    /// The ID that the client's response must include.
    pub transaction_id: TransactionId,
    /// Prompt, or payload for the authenticator.
    pub message: Box<str>,
    pub serial: Serial,
    pub token_type: TokenType,
    pub description: Box<str>,
    /// Additional attributes specific to the token type.
    pub attributes: Vec<(Box<str>, ChallengeAttributeV1)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChallengeAttributeV1 {
    Text(Box<str>),
    /// A string that is also shown as a QR code.
    Code(Box<str>),
    /// Any other JSON value, as JSON text.
    Json(Box<str>),
}

/// Returns the part of a transaction ID before the dot.
pub(crate) fn root_transaction_id(id: &TransactionId) -> TransactionId {
    match id.as_str().split_once('.') {
        Some((root, _)) => TransactionId::from(root),
        None => id.clone(),
    }
}
