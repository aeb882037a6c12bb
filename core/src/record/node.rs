//! The registry of assigned and retired node IDs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;

/// All node IDs ever assigned. They share one record, so concurrent changes conflict instead of reusing an ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodesV1 {
    /// The highest ID ever assigned; it never decreases. An ID at or below it counts as retired if it has no entry.
    pub last_id: u64,
    pub nodes: BTreeMap<u64, NodeEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeEntry {
    /// An initial node, listed in the bootstrap node's configuration. It may register once, without a join token.
    Expected,
    /// An invited node, which may register once by presenting its join token.
    Invited(InvitationV1),
    /// A registered node, tied to one data directory.
    Member(NodeMemberV1),
    /// A permanently retired ID, whose node was removed or never joined.
    Retired(UnixMillis),
}

/// A one-time token that lets a node join under a reserved ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvitationV1 {
    /// SHA-256 of the token.
    pub token_hash: [u8; 32],
    pub expires_at: UnixMillis,
    pub replaces: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeMemberV1 {
    /// The data directory's random ID. Wiping the directory changes the ID, so the node is then rejected.
    pub incarnation: [u8; 16],
    /// The `host:port` for cluster traffic.
    pub raft_addr: Box<str>,
    pub api_url: Box<str>,
    pub joined_at: UnixMillis,
    /// The member to remove once this one becomes a voter.
    pub replaces: Option<u64>,
    /// Whether this is an initial node. Initial nodes become voters as soon as they catch up.
    pub first: bool,
}
