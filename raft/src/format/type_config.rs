//! openraft type configuration.

use std::collections::{BTreeMap, BTreeSet};

use openraft::impls::leader_id_adv::LeaderId;
use openraft::type_config::alias::{EntryOf, StoredMembershipOf};
use serde::{Deserialize, Serialize};

use crate::format::batch::CommandReply;
use crate::format::codec::MembershipV1;

pub use crate::format::batch::Payload;
pub use crate::format::ids::{ClusterId, LogId, NodeId};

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
);

pub type Vote = openraft::Vote<LeaderId<u64, NodeId>>;
pub type Entry = EntryOf<TypeConfig>;
pub type Membership = openraft::Membership<NodeId, Member>;
pub type StoredMembership = StoredMembershipOf<TypeConfig>;

/// Builds a membership. A voter that `nodes` lacks gets empty addresses.
pub(crate) fn membership(configs: Vec<BTreeSet<NodeId>>, mut nodes: BTreeMap<NodeId, Member>) -> Membership {
    for voter in configs.iter().flatten() {
        nodes.entry(*voter).or_default();
    }
    // The only error is a voter without a node.
    Membership::new(configs, nodes).unwrap_or_default()
}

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
        let nodes: BTreeMap<u64, Member> = stored
            .nodes
            .into_iter()
            .map(|(id, raft_addr, api_url)| (id, Member { raft_addr, api_url }))
            .collect();
        membership(configs, nodes)
    }
}
