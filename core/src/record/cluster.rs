//! Records for cluster housekeeping: audit log retention, deleted reports and data migrations.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::RealmName;

/// The start of the retained audit log. All nodes have removed every row up to and including row `number`, and the hash
/// chain continues from that row's hash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditAnchorV1 {
    /// Number of the last row removed.
    pub number: u64,
    pub hash: [u8; 32],
    pub at: UnixMillis,
}

/// Marks reports as deleted. Their rows are hidden but kept, because the hash chain cannot have gaps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportFloorsV1 {
    /// Number of the last row deleted, by realm and status.
    pub deleted: BTreeMap<(RealmName, Box<str>), u64>,
}

/// The progress of [`crate::upgrade`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradesV1 {
    /// Names of the completed conversions.
    pub done: BTreeSet<Box<str>>,
}
