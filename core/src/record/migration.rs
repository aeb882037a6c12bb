//! Records of a migration from another server.

use serde::{Deserialize, Serialize};

use crate::secret::KeyId;
use crate::time::UnixMillis;

/// A truncated keyed hash, which detects that a value has changed without revealing it.
pub type Fingerprint = [u8; 8];

/// The state of a token when a migration last wrote it. The record outlives the token, so that a repeated migration
/// does not bring a deleted token back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigratedTokenV1 {
    /// The cluster key whose PIN key was used for the fingerprints.
    pub key: KeyId,
    /// Fingerprint of the seed on the old server.
    pub source_seed: Fingerprint,
    /// Fingerprint of the PIN as it was on the old server.
    pub source_pin: Fingerprint,
    pub source_fail_count: u32,
    /// One fingerprint for each field of the stored token, in a fixed order.
    pub fields: Vec<Fingerprint>,
}

/// Like [`MigratedTokenV1`], for an administrator or a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigratedItemV1 {
    pub key: KeyId,
    /// Fingerprint of the item as it was on the old server.
    pub source: Fingerprint,
    /// The fingerprint of the item as Tessera stored it.
    pub stored: Fingerprint,
}

/// Counts one user's logins that the old server accepted under `forward_learn`. A single cluster-wide record would make
/// all logins conflict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LearnedLoginsV1 {
    /// The user as `login@realm`.
    pub user: Box<str>,
    /// Logins that Tessera would have accepted.
    pub matched: u64,
    /// Logins that Tessera would have rejected.
    pub unmatched: u64,
    /// Logins that Tessera could not check.
    pub unchecked: u64,
    /// Whether Tessera would have rejected the latest login.
    pub is_latest_unmatched: bool,
    pub expires_at: UnixMillis,
}
