//! openraft type configuration.
//!
//! These types are internal. The public interface in `cluster.rs` uses types from `core` instead.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::batch::CommandReply;
use crate::snapshot::SnapshotFile;

/// Node IDs are never reused.
pub type NodeId = u64;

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

/// An encoded batch of commands.
///
/// The leader encodes it once. The log cache, write-ahead log, transport and state machine share the same bytes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload(pub Bytes);

impl Payload {
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Payload({} bytes)", self.0.len())
    }
}

/// One reply per command in a batch, in order.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BatchReply(pub Vec<CommandReply>);

/// A node's addresses for peers and clients.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeInfo {
    /// `host:port` of the node's Raft listener.
    pub raft_addr: String,
    /// Base URL of the node's web API.
    pub api_url: String,
}

impl fmt::Display for NodeInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.raft_addr, self.api_url)
    }
}

openraft::declare_raft_types!(
    pub TypeConfig:
        D = Payload,
        R = BatchReply,
        NodeId = NodeId,
        Node = NodeInfo,
        SnapshotData = SnapshotFile,
);

pub type LogId = openraft::LogId<NodeId>;
pub type Vote = openraft::Vote<NodeId>;
pub type Entry = openraft::Entry<TypeConfig>;
pub type Membership = openraft::Membership<NodeId, NodeInfo>;
pub type StoredMembership = openraft::StoredMembership<NodeId, NodeInfo>;
pub type StorageError = openraft::StorageError<NodeId>;
