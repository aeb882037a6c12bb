//! Node-to-node transport: gRPC over mutual TLS.
//!
//! A node's certificate carries the DNS name `node-<id>.<cluster id>.tessera`. The client requires the exact name of
//! its target, so a node that takes over another's address cannot vote in its place. The server accepts only names from
//! this cluster, and takes the sender's ID from the certificate rather than the message.
//!
//! A leader keeps two streams open to each follower. The `link` carries entries, forwarded requests and the replies to
//! both. Heartbeats have their own, so that they overtake entries, and also carry the time and the members' status.
//!
//! Below format level 8, a peer may run the previous release. Heartbeats are then single `Append` calls, each series of
//! entries has its own stream, and followers open a `Forward` stream. Only the caller looks at the level
//! (`Peers::shares_streams`): every node answers both ways, so the nodes need not switch at the same moment.
//!
//! After a change to `raft/proto/raft.proto`, run `cargo run -p tessera-raft-codegen --features generate` and commit
//! the result.

pub(crate) mod client;
mod dialer;
pub(crate) mod forward_client;
mod heartbeat;
pub(crate) mod join_queue;
pub(crate) mod link;
pub(crate) mod local_node;
mod member_reports;
mod pipeline;
pub(crate) mod protobuf;
mod raft_network;
mod rollbacks;
pub(crate) mod tls;

use std::time::Duration;

use tonic::Status;

use crate::format::ids::log_id;
use crate::format::type_config::{LogId, NodeId, Vote};
use crate::proto;

pub(crate) use pipeline::MAX_IN_FLIGHT_REQUESTS;
pub(crate) use raft_network::Network;
#[cfg(test)]
pub(crate) use raft_network::{disown_vote, withhold_membership};

/// Maximum message size in bytes. Append requests are capped at 256 KiB and batches at 128 KiB, unless a single entry
/// or command is larger.
pub(crate) const MAX_MESSAGE_BYTES: usize = 16 * 1024 * 1024;
/// Size limit for the forwarded requests, or their replies, in one message. A single larger one is still sent.
pub(crate) const FORWARDED_BYTES_MAX: usize = 256 * 1024;
/// Maximum number of forwarded requests, or their replies, in one message.
pub(crate) const FORWARDED_ITEMS_MAX: usize = 1024;
/// Per-stream flow control window. Must be large enough to send a batch without waiting for the receiver.
pub(crate) const STREAM_WINDOW: u32 = 4 * 1024 * 1024;
/// Per-connection flow control window.
pub(crate) const CONNECTION_WINDOW: u32 = 8 * 1024 * 1024;
pub(crate) const SNAPSHOT_CHUNK_BYTES: usize = 256 * 1024;
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);
/// HTTP/2 keep-alive interval and timeout.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(2);

/// Returns the DNS name in a node's certificate.
#[must_use]
pub fn node_name(cluster: &str, node: NodeId) -> String {
    format!("node-{node}.{cluster}.tessera")
}

/// Returns the DNS name shared by all node certificates. Joining nodes use it because they know no peer IDs yet.
#[must_use]
pub fn member_name(cluster: &str) -> String {
    format!("member.{cluster}.tessera")
}

/// Parses the node ID from a certificate name, if the name belongs to this cluster.
pub(crate) fn parse_node_name(name: &str, cluster: &str) -> Option<NodeId> {
    let node = name.strip_prefix("node-")?.split_once('.')?.0.parse().ok()?;
    (name == node_name(cluster, node)).then_some(node)
}

impl From<LogId> for proto::LogId {
    fn from(id: LogId) -> Self {
        Self { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<proto::LogId> for LogId {
    fn from(id: proto::LogId) -> Self {
        log_id(id.term, id.node, id.index)
    }
}

impl From<Vote> for proto::VoteValue {
    fn from(vote: Vote) -> Self {
        Self { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<proto::VoteValue> for Vote {
    fn from(vote: proto::VoteValue) -> Self {
        Self { committed: vote.committed, ..Self::new(vote.term, vote.node) }
    }
}

/// Unwraps a required protobuf field.
pub(crate) fn required<T>(part: Option<T>, name: &'static str) -> Result<T, Status> {
    part.ok_or_else(|| Status::invalid_argument(format!("missing {name} in message")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::ids::{ClusterId, parse_cluster_id};

    const CLUSTER: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";

    #[test]
    fn node_name_round_trips() {
        for node in [0, 1, 17, u64::MAX] {
            assert_eq!(parse_node_name(&node_name(CLUSTER, node), CLUSTER), Some(node));
        }
    }

    #[test]
    fn invalid_node_names_are_rejected() {
        for name in [
            "node-1.0f8fad5b-d9cb-469f-a165-70867728950f.tessera",
            "node-1.tessera",
            "node-.0f8fad5b-d9cb-469f-a165-70867728950e.tessera",
            "node-01.0f8fad5b-d9cb-469f-a165-70867728950e.tessera",
            "node-+1.0f8fad5b-d9cb-469f-a165-70867728950e.tessera",
            "node-1.x0f8fad5b-d9cb-469f-a165-70867728950e.tessera",
            "node-1.0f8fad5b-d9cb-469f-a165-70867728950e.tessera.evil.example",
            "client-1.0f8fad5b-d9cb-469f-a165-70867728950e.tessera",
            "node-18446744073709551616.0f8fad5b-d9cb-469f-a165-70867728950e.tessera",
            "",
        ] {
            assert_eq!(parse_node_name(name, CLUSTER), None, "{name}");
        }
    }

    #[test]
    fn cluster_id_is_a_uuid() {
        assert_eq!(parse_cluster_id(CLUSTER), Some(ClusterId(0x0f8f_ad5b_d9cb_469f_a165_7086_7728_950e)));
        for text in
            ["", "0f8fad5b", "0f8fad5b-d9cb-469f-a165-70867728950g", "+f8fad5bd9cb469fa16570867728950e"]
        {
            assert_eq!(parse_cluster_id(text), None, "{text}");
        }
    }
}
