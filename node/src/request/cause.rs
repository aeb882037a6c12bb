//! Why a node could not serve a request.

use tessera_connectors::admission::Bottleneck;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    NoQuorum,
    SlowDisk,
    /// The node is starting, stopping, catching up or quarantined.
    NotReady,
    Overload,
    Directory,
    Hashing,
    Contention,
}

impl Cause {
    pub const ALL: [Self; 7] = [
        Self::NoQuorum,
        Self::SlowDisk,
        Self::NotReady,
        Self::Overload,
        Self::Directory,
        Self::Hashing,
        Self::Contention,
    ];

    /// Returns the name in replies, logs and metrics.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::NoQuorum => "no_quorum",
            Self::SlowDisk => "slow_disk",
            Self::NotReady => "not_ready",
            Self::Overload => "overload",
            Self::Directory => "busy_directory",
            Self::Hashing => "hashing",
            Self::Contention => "contention",
        }
    }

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
