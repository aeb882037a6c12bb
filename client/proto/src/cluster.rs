//! Membership, snapshots, cluster keys and the comparison of states.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};
use crate::secret::{Secret, plain};

/// Shows the members of the cluster.
///
/// Reports this node's view, and also works without quorum.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetClusterStatus;

operation!(GetClusterStatus, Route::get("/cluster/status"), ClusterStatus);

/// Issues a join token for a new node.
///
/// The token is shown only once. Each call allocates a new node ID.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct IssueJoinToken {
    /// The member that the new node replaces.
    #[arg(skip)]
    pub replaces: Option<u64>,
    /// The lifetime of the join token in seconds; an hour by default, and a week at most.
    #[arg(long, value_name = "SECONDS")]
    pub lifetime: Option<u64>,
}

operation!(IssueJoinToken, Route::post("/cluster/token"), JoinToken);

/// Removes a member from the cluster.
///
/// Returns once the removal has started, and `/cluster/status` shows its progress. A removal that would lose quorum is
/// error -311. The call is safe to repeat: `begun` is `false` if the node was already removed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RemoveNode {
    /// The node's ID.
    pub node: u64,
}

operation!(RemoveNode, Route::post("/cluster/remove"), NodeRemoval);

/// Removes this node from the cluster.
///
/// The node immediately reports not ready, serves clients for another `http.drain_seconds`, and stops.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LeaveCluster {
    /// Remain a member until the node receives SIGTERM.
    #[serde(default)]
    pub on_stop: bool,
}

operation!(LeaveCluster, Route::post("/cluster/leave"), NodeRemoval);

/// Transfers leadership to a member.
///
/// Returns once the member is the leader. The call is safe to repeat.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TransferLeadership {
    /// The node's ID.
    pub node: u64,
}

operation!(TransferLeadership, Route::post("/cluster/transfer"), LeaderTransfer);

/// Triggers a snapshot on cluster members.
///
/// Returns once the snapshots have started. The call is safe to repeat.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct TakeSnapshot {
    /// The node's ID; all nodes if omitted.
    #[arg(value_name = "ID")]
    pub node: Option<u64>,
}

operation!(TakeSnapshot, Route::post("/cluster/snapshot"), Vec<SnapshotBegun>);

/// Compares state across all nodes.
///
/// Creates a checkpoint and waits for each node's digest. `complete` is true if all nodes have answered.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CompareStates {
    /// For how many seconds to wait for slow nodes, from 1 to 15.
    pub limit: Option<u64>,
}

operation!(CompareStates, Route::post("/cluster/compare").repeatable(), StateComparison);

/// Records that a backup has just been stored and verified.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ConfirmBackup;

operation!(ConfirmBackup, Route::post("/cluster/backup/verified"), bool);

/// Lists the cluster keys and their usage.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetKeyStatus;

operation!(GetKeyStatus, Route::get("/cluster/keys"), KeyStatus);

/// Rotates to a new cluster key.
///
/// All members must be reachable and have the key. Poll `/cluster/keys` until `stale`, the number of secrets under other
/// keys, is 0. The call is safe to repeat.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RotateKey {
    /// The key's ID; by default, this node's newest key.
    pub key: Option<u32>,
}

operation!(RotateKey, Route::post("/cluster/keys/rotate"), KeySwitch);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeRemoval {
    pub node: u64,
    /// False if the node was already removed, or if it leaves only when it is stopped.
    pub begun: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LeaderTransfer {
    pub leader: u64,
    /// Duration of the transfer, excluding the preliminary checks.
    pub milliseconds: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeySwitch {
    /// The ID of the previous key.
    pub from: u32,
    /// The ID of the new current key.
    pub to: u32,
}

/// The node id and single-use token that a new node uses to join the cluster.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
pub struct JoinToken {
    /// The new node's ID, which must appear in its certificate.
    pub node: u64,
    /// The join token. It is shown only once.
    #[serde(serialize_with = "plain")]
    pub token: Secret,
    /// Unix timestamp in seconds.
    pub expires: u64,
    /// The member that the new node replaces.
    pub replaces: Option<u64>,
}

/// One member's response to a snapshot request.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "SnapshotStarted")]
pub struct SnapshotBegun {
    /// The member's node id.
    pub node: u64,
    /// The error, or `null` if the snapshot was started.
    pub problem: Option<String>,
}

/// The reply to `/cluster/keys`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ClusterKeyStatus")]
pub struct KeyStatus {
    /// The key used to encrypt secrets.
    pub current: Option<u32>,
    /// The number of secrets still encrypted with another key.
    pub stale: u64,
    /// All keys that a node holds or that stored data depends on.
    pub keys: Vec<KeyState>,
    /// The nodes and the keys they hold.
    pub nodes: Vec<KeyHolder>,
}

/// A cluster key and the data that depends on it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ClusterKey")]
pub struct KeyState {
    /// The key id.
    pub id: u32,
    /// The key check value. Empty if no reachable node holds the key.
    pub check: String,
    /// Number of secrets sealed with this key.
    pub sealed: u64,
    /// Number of PIN hashes created with this key.
    pub pins: u64,
    /// Whether the derived PIN hashing key is stored separately, so that PINs can be verified without this key.
    pub pin_key_stored: bool,
    /// Whether the key must stay in the key files.
    pub needed: bool,
}

/// A node and the keys it holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "NodeKeys")]
pub struct KeyHolder {
    /// Node id.
    pub id: u64,
    /// Whether the node responded.
    pub reachable: bool,
    /// Ids of the keys that the node holds.
    pub keys: Vec<u32>,
}

/// The reply to `/cluster/compare`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct StateComparison {
    /// The node that ran the comparison.
    pub node: u64,
    /// Whether all responding nodes have the same state as this node.
    pub equal: bool,
    /// Whether all nodes responded.
    pub complete: bool,
    /// The result for each node.
    pub nodes: Vec<ComparedState>,
}

/// One node's state at a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "NodeComparison")]
pub struct ComparedState {
    /// Node id.
    pub id: u64,
    /// `null` if the node did not respond in time.
    pub index: Option<u64>,
    /// Digest of the node's state at the checkpoint.
    pub digest: Option<String>,
    /// Whether the digest matches that of the node that ran the comparison.
    pub equal: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ClusterStatus {
    pub node: u64,
    pub leader: Option<u64>,
    pub quorum: bool,
    pub term: u64,
    pub clock_offset_ms: i64,
    /// The format level the cluster writes.
    pub format_level: u32,
    /// Whether any two nodes hold different states, or a node is quarantined. Alert if true.
    pub diverged: bool,
    /// How many more voter failures the cluster tolerates; `null` if quorum is already lost.
    /// Diverged and lagging voters count as failed.
    pub tolerates: Option<usize>,
    pub nodes: Vec<NodeStatus>,
    /// Initial members that have not joined yet.
    pub expected: Vec<u64>,
    /// Nodes with a join token that have not joined yet.
    pub invited: Vec<u64>,
    /// Problems that need attention soon, such as low disk space or clock skew.
    pub warnings: Vec<String>,
}

/// A member as seen by the responding node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "ClusterMember")]
pub struct NodeStatus {
    pub id: u64,
    /// The last known `node.name`, or else the host in `raft_addr` without its domain.
    pub name: String,
    /// `null` if the member is unreachable.
    pub role: Option<String>,
    pub voter: bool,
    /// The node's membership state: `settled`, `joining` or `leaving`.
    pub condition: String,
    /// Why a departing member cannot be removed yet.
    pub hindrance: Option<String>,
    pub term: u64,
    pub last: u64,
    pub applied: u64,
    pub snapshot: u64,
    pub lag: u64,
    pub version: String,
    pub reachable: bool,
    /// The highest format level that the member supports; 0 if it is unreachable.
    pub supported_level: u32,
    /// The member's latest checkpoint, or `null` if it has none yet.
    pub checkpoint: Option<u64>,
    pub digest: Option<String>,
    /// The nodes whose state differed from this member's at the last comparison. Alert if this is not empty.
    pub diverged_from: Vec<u64>,
    /// Whether the member is quarantined, or differs from another and no majority confirms its state.
    pub diverged: bool,
    /// Whether the member is out of service until it is replaced, because its state differed from the majority's.
    pub quarantined: bool,
    pub raft_addr: String,
    pub api_url: String,
    /// The value of `node.zone`; `null` if it is not set or the node is unreachable.
    pub zone: Option<String>,
}

impl NodeStatus {
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.role.as_deref() == Some("leader")
    }
}
