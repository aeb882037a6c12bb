//! Why a node does not start, must stop, or is not ready.

use tessera_raft::cluster::OpenError;

use crate::keys::KeyFileError;
use crate::tls::TlsError;

/// Why a node does not start. The texts are for operators and contain no secret.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The cluster key file.
    #[error("the cluster key file cannot be used")]
    Keys(#[from] KeyFileError),
    /// The TLS files of the node.
    #[error("the TLS files of the node cannot be used")]
    Tls(#[from] TlsError),
    /// The data folder, or the address for other nodes.
    #[error("the store cannot be opened")]
    Open(#[source] OpenError),
    /// The key file is not that of this cluster.
    #[error(transparent)]
    WrongKeys(#[from] Fatal),
    /// Two metrics have the same name.
    #[error("the metrics cannot be set up")]
    Metrics(#[from] prometheus::Error),
}

/// Why a running node must stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fatal {
    /// The secrets of the cluster do not open with this node's keys.
    #[error("the cluster key file is not that of this cluster: use the file of the other nodes")]
    WrongKeys,
    /// Secrets of the cluster are sealed under a key that this node does not hold.
    #[error(
        "the cluster key file lacks a key that secrets of the cluster are still sealed under: use the file of the \
         other nodes"
    )]
    MissingKeys,
    /// Replication has stopped for good: the disk failed, or an invariant is broken.
    #[error("replication has stopped for good: see the errors above, most often the disk")]
    ReplicationStopped,
    /// The cluster does not admit this data directory; the text says why and what to do.
    #[error("this node cannot take part in the cluster: {0}")]
    NotAdmitted(String),
    /// The node was removed from the cluster, as requested.
    #[error("this node was removed from the cluster")]
    Removed,
}

/// Why a node cannot serve requests now.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotReady {
    /// It is being stopped.
    #[error("the node is stopping")]
    Stopping,
    /// It is about to be removed from the cluster.
    #[error("the node is leaving the cluster")]
    Leaving,
    /// It is not a member of a cluster yet.
    #[error("the node is not a member of a cluster yet")]
    NoCluster,
    /// It has not caught up yet, and does not vote.
    #[error("the node is catching up with the cluster and has no vote yet")]
    NoVote,
    /// No leader is known or about to be elected, or the leader has lost its majority.
    #[error("no leader with a majority is known")]
    NoLeader,
    /// A write to its log does not finish.
    #[error("a write to the node's disk does not finish")]
    DiskStalled,
    /// Its state is too far behind the leader's.
    #[error("the node is catching up with the leader")]
    Behind,
    /// It has just started, or the clocks of the nodes contradict each other at a cold start.
    #[error("the cluster's time is not known yet")]
    NoTime,
    /// The first start of the cluster is not complete, or the node has not caught up with it.
    #[error("the first start of the cluster is not complete on this node")]
    FirstStart,
    /// It cannot serve any more and is about to stop.
    #[error(transparent)]
    Failed(#[from] Fatal),
}
