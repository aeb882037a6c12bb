//! Audit log signatures. Each signature is itself stored as a row in the hash chain.

use serde::{Deserialize, Serialize};

use super::search::timestamp;
use crate::time::UnixMillis;

/// A signature on the head of the hash chain. Each row's hash depends on all earlier rows, so the signature covers them
/// too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealV1 {
    pub at: UnixMillis,
    /// The number of the last row that the signature covers.
    pub number: u64,
    pub hash: [u8; 32],
    /// Ed25519 signature of [`SealV1::message`].
    pub signature: Box<[u8]>,
}

impl SealV1 {
    /// Returns the message to sign. External tools can rebuild it to verify the signature.
    #[must_use]
    pub fn message(at: UnixMillis, number: u64, hash: &[u8; 32]) -> String {
        let hash = data_encoding::HEXLOWER.encode(hash);
        format!("audit trail up to row {number}, sha256 {hash}, signed {}", timestamp(at))
    }
}
