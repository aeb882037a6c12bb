//! openraft type configuration.

use serde::{Deserialize, Serialize};

use crate::batch::CommandReply;
use crate::codec::MembershipV1;
use crate::snapshot::SnapshotFile;

pub use crate::batch::Payload;
pub use crate::ids::{ClusterId, LogId, NodeId};

/// One reply per command in a batch, in order.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BatchReply(pub Vec<CommandReply>);

/// A node's addresses for peers and clients.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Member {
    /// `host:port` of the node's Raft listener.
    pub raft_addr: String,
    /// Base URL of the node's web API.
    pub api_url: String,
}

openraft::declare_raft_types!(
    pub TypeConfig:
        D = Payload,
        R = BatchReply,
        NodeId = NodeId,
        Node = Member,
        SnapshotData = SnapshotFile,
);

pub type Vote = openraft::Vote<NodeId>;
pub type Entry = openraft::Entry<TypeConfig>;
pub type Membership = openraft::Membership<NodeId, Member>;
pub type StoredMembership = openraft::StoredMembership<NodeId, Member>;
pub type StorageError = openraft::StorageError<NodeId>;

impl From<&Membership> for MembershipV1 {
    fn from(membership: &Membership) -> Self {
        Self {
            configs: membership.get_joint_config().iter().map(|set| set.iter().copied().collect()).collect(),
            nodes: membership
                .nodes()
                .map(|(id, info)| (*id, info.raft_addr.clone(), info.api_url.clone()))
                .collect(),
        }
    }
}

impl From<MembershipV1> for Membership {
    fn from(stored: MembershipV1) -> Self {
        let configs = stored.configs.into_iter().map(|ids| ids.into_iter().collect()).collect();
        let nodes: std::collections::BTreeMap<u64, Member> = stored
            .nodes
            .into_iter()
            .map(|(id, raft_addr, api_url)| (id, Member { raft_addr, api_url }))
            .collect();
        Self::new(configs, nodes)
    }
}
