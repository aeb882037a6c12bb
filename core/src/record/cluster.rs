//! Records for cluster housekeeping: the retention and gaps of the audit log, deleted reports and data migrations.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use data_encoding::HEXLOWER;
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

/// A signed statement that no member has the rows `first..=last` any more.
///
/// The record pins the rows on both sides, so that the gap cannot grow and they cannot
/// change unnoticed. It does not prove that they were genuine when it was made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditGapV1 {
    pub recorded_at: UnixMillis,
    pub first: u64,
    pub last: u64,
    /// The rows from here to the gap have lost the signature that covered them. Equals `first` if there are none.
    pub unsigned_from: u64,
    /// The time of the row before the gap, if there was one.
    pub since: Option<UnixMillis>,
    /// The time of the row after the gap.
    pub until: UnixMillis,
    /// The chain hash of the row before the gap.
    pub previous_hash: [u8; 32],
    /// The row after the gap, hashed with its own chain hash in place of the lost one before it.
    pub next_digest: [u8; 32],
    /// Ed25519 signature of [`Self::message`].
    pub signature: Box<[u8]>,
}

impl AuditGapV1 {
    #[must_use]
    pub const fn contains(&self, row: u64) -> bool {
        self.first <= row && row <= self.last
    }

    #[must_use]
    pub const fn rows(&self) -> u64 {
        self.last.saturating_sub(self.first).saturating_add(1)
    }

    /// Returns the message to sign, which covers all other fields.
    #[must_use]
    pub fn message(&self) -> String {
        let Self {
            recorded_at, first, last, unsigned_from, since, until, previous_hash, next_digest, ..
        } = self;
        format!(
            "audit gap {first} {last} {unsigned_from} {} {} {} {} {}",
            since.map_or_else(|| "-".to_owned(), |since| since.0.to_string()),
            until.0,
            HEXLOWER.encode(previous_hash),
            HEXLOWER.encode(next_digest),
            recorded_at.0
        )
    }
}

impl fmt::Display for AuditGapV1 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |at: UnixMillis| at.format("%F %T");
        let since = self.since.map_or_else(|| "before".to_owned(), |since| format!("{} to", time(since)));
        write!(f, "rows {} to {} are lost ({since} {} UTC); ", self.first, self.last, time(self.until))?;
        if self.unsigned_from < self.first {
            write!(f, "rows {} to {} and ", self.unsigned_from, self.first - 1)?;
        }
        write!(f, "row {} cannot be verified", self.last.saturating_add(1))
    }
}
