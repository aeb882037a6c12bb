//! Identifiers of clusters, nodes and log entries.

use std::fmt;
use std::path::{Path, PathBuf};

use openraft::impls::leader_id_adv::LeaderId;
use serde::{Deserialize, Serialize};

/// The ID of a cluster node. IDs are never reused.
pub type NodeId = u64;

pub type LogId = openraft::LogId<LeaderId<u64, NodeId>>;

pub(crate) fn log_id(term: u64, node_id: NodeId, index: u64) -> LogId {
    LogId::new(LeaderId { term, node_id }, index)
}

/// Random cluster ID, generated when the cluster is initialized.
///
/// It is stored in the data files, so that a disk attached to the wrong machine is detected before the node votes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ClusterId(pub u128);

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// Parses a cluster ID of 32 hex digits, ignoring dashes.
pub(crate) fn parse_cluster_id(text: &str) -> Option<ClusterId> {
    let digits: String = text.chars().filter(|c| *c != '-').collect();
    let is_hex = digits.len() == 32 && digits.bytes().all(|b| b.is_ascii_hexdigit());
    if is_hex { u128::from_str_radix(&digits, 16).ok().map(ClusterId) } else { None }
}

/// A log ID as stored in the log and in snapshots, independent of openraft's types.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct LogPosition {
    /// Term of the leader that proposed the entry.
    pub term: u64,
    /// ID of the leader that proposed the entry.
    pub node: u64,
    pub index: u64,
}

impl From<LogId> for LogPosition {
    fn from(id: LogId) -> Self {
        Self { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<LogPosition> for LogId {
    fn from(id: LogPosition) -> Self {
        log_id(id.term, id.node, id.index)
    }
}

/// The directory belongs to another cluster or node.
#[derive(Debug, thiserror::Error)]
#[error(
    "{} belongs to node {found_node} of cluster {found_cluster}, but this is node {node} of cluster {cluster}: \
     correct the configuration or the mount; do not copy data directories between nodes", path.display()
)]
pub struct WrongOwner {
    path: PathBuf,
    cluster: ClusterId,
    pub(crate) node: NodeId,
    found_cluster: ClusterId,
    pub(crate) found_node: NodeId,
}

type Owner = (ClusterId, NodeId);

pub(crate) fn check_owner(path: &Path, expected: Owner, found: Owner) -> Result<(), WrongOwner> {
    if found == expected {
        return Ok(());
    }
    let ((cluster, node), (found_cluster, found_node)) = (expected, found);
    Err(WrongOwner { path: path.to_owned(), cluster, node, found_cluster, found_node })
}
