//! Why a request got no reply.

use tessera_connectors::admission::Bottleneck;
use tessera_core::decision::{Defect, Refusal};
use tessera_core::named_enum;

use crate::keys::entropy::NoEntropy;
use crate::keys::jose::SigningError;

/// A request failed without a reply.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// There is no leader, or the cluster was too slow. Nothing was changed.
    #[error("the cluster is not available")]
    Unavailable,
    /// The transaction may or may not have been applied.
    #[error("the outcome of the request is not known")]
    OutcomeUnknown,
    /// Too many requests are waiting, or this one conflicted too often. Nothing was changed.
    #[error("the node is busy")]
    Busy(Cause),
    /// An invariant was violated, or the request exceeded the limit on connector queries. Nothing was changed.
    #[error("internal error while processing the request")]
    Defect(#[source] RunDefect),
}

/// A backup or an import ended early. An import's batches that were already reported are committed.
#[derive(Debug, thiserror::Error)]
pub enum TaskError {
    /// The entire task was rejected.
    #[error("{0}")]
    Refused(Refusal),
    #[error(transparent)]
    Run(#[from] RunError),
}

/// An internal error that prevented a decision.
#[derive(Debug, thiserror::Error)]
pub enum RunDefect {
    /// An invariant of the replicated data is violated.
    #[error(transparent)]
    Decision(#[from] Defect),
    /// The request exceeded the limit on connector queries.
    #[error("too many external lookups in one request")]
    TooManyQuestions,
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
    #[error(transparent)]
    Signing(Box<SigningError>),
    /// The store does not know this node's session and did not open a new one.
    #[error("this node's session with the replicated store was lost")]
    Session,
    /// The transaction is larger than the log accepts.
    #[error("the transaction is too large")]
    TooLarge,
    #[error("a read-only request needs a commit")]
    ReadOnly,
}

impl From<Defect> for RunError {
    fn from(defect: Defect) -> Self {
        Self::Defect(defect.into())
    }
}

impl RunError {
    /// Returns the metric label for this error.
    pub(super) const fn label(&self) -> &'static str {
        match self {
            Self::Unavailable => "unavailable",
            Self::OutcomeUnknown => "outcome_unknown",
            Self::Busy(_) => "busy",
            Self::Defect(_) => "defect",
        }
    }
}

named_enum! {
    /// Why a node could not serve a request.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Cause {
        NoQuorum = "no_quorum",
        SlowDisk = "slow_disk",
        /// The node is starting, stopping, catching up or quarantined.
        NotReady = "not_ready",
        Overload = "overload",
        Directory = "busy_directory",
        Hashing = "hashing",
        Contention = "contention",
    }
}

impl Cause {
    #[must_use]
    pub const fn message(self) -> &'static str {
        match self {
            Self::NoQuorum => "the cluster has no quorum",
            Self::SlowDisk => "writes to the cluster's disks are slow",
            Self::NotReady => "the node is not ready",
            Self::Overload => "requests arrive faster than the cluster can commit them",
            Self::Directory => "a directory gets more calls than it can answer",
            Self::Hashing => "the node has more passwords to hash than its CPU allows",
            Self::Contention => {
                "other requests for the same user, or other long lists or imports, are still running"
            }
        }
    }
}

impl From<Bottleneck> for Cause {
    fn from(bottleneck: Bottleneck) -> Self {
        match bottleneck {
            Bottleneck::Directory => Self::Directory,
            Bottleneck::Hashing => Self::Hashing,
        }
    }
}
