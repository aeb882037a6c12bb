//! Records of the configuration history.

use serde::{Deserialize, Serialize};

use crate::secret::Sealed;
use crate::time::UnixMillis;

/// The range of retained changes, which are numbered `oldest + 1` to `current`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigHistoryV1 {
    /// The oldest version that can be reconstructed.
    pub oldest: u64,
    pub current: u64,
    /// The total size of the retained changes' details.
    pub bytes: u64,
}

/// What one transaction changed in the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigChangeV1 {
    pub at: UnixMillis,
    /// The name used in the audit log. Empty for a change that Tessera made itself.
    pub administrator: Box<str>,
    pub client: Box<str>,
    pub action: Box<str>,
    /// The paths of the first few changed items, so that a list needs no decryption.
    pub first_items: Vec<Box<str>>,
    pub item_count: u64,
    /// The old and new items as encrypted JSON, or `None` if they were too large to keep.
    pub details: Option<Sealed>,
}
