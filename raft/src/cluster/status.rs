//! Status and metrics types.

use std::collections::BTreeMap;

use crate::consensus::divergence_check::StateCheckpoint;
use crate::diagnostics::histogram::Distribution;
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
    pub revision: u64,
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

/// Counters and gauges for monitoring. Counters are cumulative since startup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoreMetrics {
    /// Batches proposed by this node as leader.
    pub batches: u64,
    /// Total number of commands in the proposed batches.
    pub batch_commands: u64,
    /// Total size of the proposed batches.
    pub batch_bytes: u64,
    /// Number of commands waiting in the proposal queue.
    pub queued: u64,
    /// Commands rejected because the queue was full.
    pub refused: u64,
    /// Commands whose batch had an unknown outcome.
    pub unknown_outcomes: u64,
    /// Time from proposing the last batch to receiving its replies.
    pub last_batch_micros: u64,
    /// Maximum batch latency since the metrics were last read.
    pub batch_max_micros: u64,
    /// Number of commits requested on this node.
    pub commits: u64,
    /// Commits rejected because their read set had changed.
    pub conflicts: u64,
    pub commit_failures: u64,
    /// Duration of the last log fsync.
    pub last_sync_micros: u64,
    /// Maximum fsync duration since the metrics were last read.
    pub sync_max_micros: u64,
    /// Number of log fsyncs.
    pub syncs: u64,
    /// Bytes written to the write-ahead log.
    pub log_bytes_written: u64,
    /// Log entries that have not been purged.
    pub log_entries: u64,
    /// Total size of the unpurged log entries.
    pub log_bytes: u64,
    pub applied_index: u64,
    /// Index of the last entry in the newest snapshot.
    pub snapshot_index: u64,
    pub records: u64,
    pub audit_rows: u64,
    /// Retried commits that were answered from the session's outcome cache.
    pub duplicates: u64,
    /// Forwarded commands for which the leader returned a result.
    pub forwarded: u64,
    pub forward_refused: u64,
    pub forward_outcome_unknown: u64,
    pub snapshots_built: u64,
    /// Snapshots received from the leader.
    pub snapshots_received: u64,
    /// Time taken to build the last local snapshot.
    pub snapshot_micros: u64,
    /// Size of the last locally built snapshot.
    pub snapshot_bytes: u64,
    /// The last audit log row removed by retention.
    pub audit_anchor: u64,
    /// Number of the last audit log row before the first gap.
    pub audit_contiguous_up_to: u64,
    /// Audit log rows rejected because they did not match the hash chain.
    pub audit_chain_mismatches: u64,
    /// Failed audit log writes. They are retried.
    pub audit_failures: u64,
    /// Index of the newest checkpoint for which this node has a digest.
    pub checkpoint_index: u64,
    /// Time taken to compute the last digest, including pauses.
    pub digest_micros: u64,
    /// Number of members whose state differed from this node's in the last comparison.
    pub diverged_nodes: u64,
    /// Number of state digest comparisons that found a mismatch.
    pub divergences: u64,
}

/// Histograms for monitoring, cumulative since startup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreDistributions {
    /// End-to-end latency of commits requested on this node.
    pub commit_micros: Distribution,
    /// Time from proposing a batch to receiving its replies.
    pub batch_micros: Distribution,
    /// Commands per batch.
    pub batch_commands: Distribution,
    /// Log fsync latency.
    pub sync_micros: Distribution,
}
