//! Startup, fatal and readiness errors.

use tessera_raft::cluster::OpenError;

use crate::certificates::TlsError;
use crate::keys::KeyFileError;

/// A node failed to start. The messages are for operators and contain no secrets.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("failed to load the cluster key file")]
    Keys(#[from] KeyFileError),
    #[error("failed to load the node's TLS files")]
    Tls(#[from] TlsError),
    /// The data directory or the cluster listen address is unusable.
    #[error("failed to open the store")]
    Open(#[source] OpenError),
    /// The key file belongs to another cluster.
    #[error(transparent)]
    WrongKeys(#[from] Fatal),
    /// Two metrics have the same name.
    #[error("failed to set up metrics")]
    Metrics(#[from] prometheus::Error),
}

/// An error that forces a running node to stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fatal {
    /// This node's keys cannot decrypt the cluster's secrets.
    #[error("the cluster key file does not belong to this cluster: copy it from another node")]
    WrongKeys,
    /// Some secrets are encrypted with a key that this node does not have.
    #[error(
        "the cluster key file is missing a key that is still needed to decrypt secrets: copy the file from another node"
    )]
    MissingKeys,
    /// Replication has stopped permanently: the disk failed, or an invariant is broken.
    #[error("replication has stopped permanently, usually because of a disk failure: see the errors above")]
    ReplicationStopped,
    /// The cluster rejected this data directory. The message gives the reason and the remedy.
    #[error("this node cannot take part in the cluster: {0}")]
    NotAdmitted(String),
    /// The node was removed from the cluster, as requested.
    #[error("this node was removed from the cluster")]
    Removed,
}

/// The reason a node cannot serve requests at the moment.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotReady {
    #[error("the node is stopping")]
    Stopping,
    /// The node is draining before its removal.
    #[error("the node is leaving the cluster")]
    Leaving,
    #[error("the node is not a member of a cluster yet")]
    NoCluster,
    /// The node is still a learner.
    #[error("the node is catching up with the cluster and is not a voter yet")]
    NotVoter,
    /// There is no known leader and no election in progress, or the leader has lost its quorum.
    #[error("no leader with a quorum is known")]
    NoLeader,
    #[error("a write to the node's disk has stalled")]
    DiskStalled,
    #[error("the node is quarantined because its state diverged from the majority's; replace it")]
    Quarantined,
    /// The node's state is too far behind the leader's.
    #[error("the node is catching up with the leader")]
    BehindLeader,
    /// The node has just started, or the nodes' clocks disagree after a cold start.
    #[error("the cluster's time is not known yet")]
    NoClusterTime,
    /// The cluster is not bootstrapped yet, or this node has not applied the bootstrap.
    #[error("cluster bootstrap is not complete on this node")]
    Bootstrapping,
    #[error(
        "the cluster is too old for a rolling upgrade: start most nodes with this version, and no older one"
    )]
    OldCluster,
    #[error("the stored data is being converted")]
    Converting,
    /// The node has failed and is about to stop.
    #[error(transparent)]
    Failed(#[from] Fatal),
}
