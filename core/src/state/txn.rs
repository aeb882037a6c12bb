//! Transactions, the payload of the Raft log.
//!
//! A transaction is pure data: a read set, writes and audit log rows. Applying it only compares revisions and stores
//! records, without keys, clocks or knowledge of tokens. Nodes of different versions therefore apply it identically.

use crate::audit::AuditLogRow;
use serde::{Deserialize, Serialize};

use crate::record::{IndexKey, Key, Record};
use crate::time::UnixMillis;

pub const TXN_BYTES_MAX: usize = 4 << 20;
/// Replacing a resolver moves all its tokens at once. Members that support that also accept this size.
pub const LARGE_TXN_BYTES_MAX: usize = 15 << 20;

/// The sequence number of a committed change. 0 means that the record does not exist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Revision(pub u64);

/// A record or index that a decision depends on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Dependency {
    /// The record with this key, whether or not it exists.
    Record(Key),
    Index(IndexKey),
}

/// A precondition: a dependency and the revision at which it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectation {
    pub dependency: Dependency,
    /// 0 if the record was absent or the index had never been populated.
    pub revision: Revision,
}

/// A transaction, proposed by the node that processed the request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Txn {
    /// Cluster time of the decision.
    pub now: UnixMillis,
    /// Everything the decision read. The transaction is applied only if all of it is unchanged.
    pub expects: Vec<Expectation>,
    /// Records to store, or to remove where the record is `None`. A key occurs at most once.
    pub writes: Vec<(Key, Option<Record>)>,
    pub audit_rows: Vec<AuditLogRow>,
}

impl Txn {
    /// Returns the limit on the encoded size.
    #[must_use]
    pub fn bytes_max(&self) -> usize {
        let replaces_resolver = self.writes.iter().any(|(key, _)| *key == Key::ResolverLinks);
        if replaces_resolver { LARGE_TXN_BYTES_MAX } else { TXN_BYTES_MAX }
    }
}

/// Uniquely identifies a transaction by a node's session and a sequence number. If the outcome is unknown, the
/// transaction is retried under the same ID and applied at most once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TxnId {
    /// The Raft client session ID, allocated by the state machine.
    pub session: u64,
    /// The transaction's sequence number within the session, starting at 1.
    pub sequence: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Applied at this revision.
    Committed(Revision),
    /// Not applied, because this dependency has changed since it was read.
    Conflict(Dependency, Revision),
    /// The transaction was already processed. Holds its original outcome.
    Duplicate(Box<Outcome>),
    /// Not applied, because the session is unknown or has expired.
    UnknownSession,
}

impl Outcome {
    /// Unwraps [`Self::Duplicate`] to the original outcome.
    #[must_use]
    pub fn unwrap_duplicate(self) -> Self {
        match self {
            Self::Duplicate(first) => *first,
            other @ (Self::Committed(_) | Self::Conflict(..) | Self::UnknownSession) => other,
        }
    }
}
