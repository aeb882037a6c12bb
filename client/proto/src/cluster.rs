//! Membership, snapshots, cluster keys and the comparison of states.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::secret::{Secret, plain};

/// The node id and single-use token that a new node uses to join the cluster.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
pub struct JoinToken {
    /// The new node's ID, which must appear in its certificate.
    pub node: u64,
    /// The join token. It is shown only once.
    #[serde(with = "plain")]
    #[schemars(with = "String")]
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
