//! Why a node could not serve a request.

use tessera_connectors::admission::Bottleneck;
use tessera_core::named_enum;

named_enum! {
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
