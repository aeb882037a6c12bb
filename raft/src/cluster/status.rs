//! Status types.

use std::collections::BTreeMap;

use crate::consensus::divergence_check::StateCheckpoint;
use crate::format::type_config::Member;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Leader,
    /// A follower or a candidate.
    Follower,
    /// A non-voting member, or a node that is not in a cluster.
    Learner,
}

/// The local node's view of itself and the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalStatus {
    pub node_id: u64,
    pub role: Role,
    /// The leader, as far as this node knows.
    pub leader: Option<u64>,
    pub term: u64,
    pub last_log_index: u64,
    pub applied_index: u64,
    /// Index of the last entry in this node's newest snapshot.
    pub snapshot_index: u64,
    pub voters: Vec<u64>,
    /// All members, including learners.
    pub members: BTreeMap<u64, Member>,
    /// Whether the cluster is in joint consensus.
    pub in_joint_consensus: bool,
    /// Whether a quorum has recently acknowledged the leader, as far as this node knows.
    pub has_quorum: bool,
    /// Whether a log write has been in progress for at least half the commit timeout.
    pub stalled: bool,
    /// Whether the state machine lags by at least half the commit timeout, or has not caught up since startup.
    pub is_lagging: bool,
    /// Entries not yet applied, including committed ones that this node has not received.
    pub lag: u64,
    pub clock_synced: bool,
    /// Whether an election is in progress and the last leader contact was within the commit timeout.
    pub electing: bool,
    /// Whether Raft is running. It stops permanently after a storage error.
    pub running: bool,
    /// The latest state digest.
    pub checkpoint: Option<StateCheckpoint>,
    /// Members whose state differed from this node's in the last comparison. Should always be empty.
    pub diverged_from: Vec<u64>,
    /// The highest format level this node supports.
    pub supported_level: u32,
    /// The cluster's active format level, according to the local state.
    pub format_level: u32,
}

/// A member's status, as collected by another node.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct NodeStatus {
    pub id: u64,
    /// The self-reported role, or `None` if unreachable.
    pub role: Option<Role>,
    pub voter: bool,
    pub term: u64,
    pub last_log_index: u64,
    pub applied_index: u64,
    pub snapshot_index: u64,
    /// Number of unapplied entries, relative to the longest log in the cluster.
    pub lag: u64,
    /// The Tessera version, or empty if unreachable.
    pub version: String,
    /// Whether the member responded within one second.
    pub reachable: bool,
    /// Why the member is unreachable.
    pub error: Option<String>,
    /// See [`LocalStatus::stalled`].
    pub stalled: bool,
    /// The latest state digest.
    pub checkpoint: Option<StateCheckpoint>,
    /// See [`LocalStatus::diverged_from`].
    pub diverged_from: Vec<u64>,
    /// Whether the member is quarantined, or its state differs from another's and no majority confirms it.
    pub diverged: bool,
    /// See [`crate::integrity::quarantine`].
    pub quarantined: bool,
    /// Whether the member needs a snapshot, does not hear from the leader, or applies entries too slowly.
    pub behind: bool,
    /// Whether the member recently lost entries that it had acknowledged.
    pub rolled_back: bool,
    /// The highest format level that the node supports, or 0 if the node is unreachable.
    pub supported_level: u32,
    pub raft_addr: String,
    pub api_url: String,
    /// The value set by [`crate::cluster::Store::set_announcement`], or empty if the node is unreachable.
    pub announcement: String,
    /// `None` if the node has no zone label or is unreachable.
    pub zone: Option<String>,
}

impl NodeStatus {
    /// Returns true if the member can contribute to a quorum: it is reachable and its disk is not stalled.
    #[must_use]
    pub const fn is_live(&self) -> bool {
        self.reachable && !self.stalled
    }

    /// Returns true if the member could take over from one that fails.
    #[must_use]
    pub const fn is_healthy(&self) -> bool {
        self.is_live() && !self.diverged && !self.behind
    }
}
