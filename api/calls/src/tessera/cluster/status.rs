//! `GET /cluster/status`: the status that each member reports. Works without quorum.

use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::doctor::warning_line;
use tessera_core::decide::cluster::setup_issuers::keys_without_node;
use tessera_node::MembershipState;

/// A member as seen by the responding node.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ClusterMember")]
struct Member {
    id: u64,
    /// The last known `node.name`, or else the host in `raft_addr` without its domain.
    name: String,
    /// `null` if the member is unreachable.
    role: Option<String>,
    voter: bool,
    /// The node's membership state: `settled`, `joining` or `leaving`.
    condition: &'static str,
    /// Why a departing member cannot be removed yet.
    hindrance: Option<String>,
    term: u64,
    last: u64,
    applied: u64,
    snapshot: u64,
    lag: u64,
    version: String,
    reachable: bool,
    /// The highest format level that the member supports; 0 if it is unreachable.
    supported_level: u32,
    /// The member's latest checkpoint, or `null` if it has none yet.
    checkpoint: Option<u64>,
    digest: Option<String>,
    /// The nodes whose state differed from this member's at the last comparison. Alert if this is not empty.
    diverged_from: Vec<u64>,
    /// Whether the member is quarantined, or differs from another and no majority confirms its state.
    diverged: bool,
    /// Whether the member is out of service until it is replaced, because its state differed from the majority's.
    quarantined: bool,
    raft_addr: String,
    api_url: String,
    /// The value of `node.zone`; `null` if it is not set or the node is unreachable.
    zone: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ClusterStatus")]
struct Status {
    node: u64,
    leader: Option<u64>,
    quorum: bool,
    term: u64,
    clock_offset_ms: i64,
    /// The format level the cluster writes.
    format_level: u32,
    /// Whether any two nodes hold different states, or a node is quarantined. Alert if true.
    diverged: bool,
    /// How many more voter failures the cluster tolerates; `null` if quorum is already lost.
    /// Diverged and lagging voters count as failed.
    tolerates: Option<usize>,
    nodes: Vec<Member>,
    /// Initial members that have not joined yet.
    expected: Vec<u64>,
    /// Nodes with a join token that have not joined yet.
    invited: Vec<u64>,
    /// Problems that need attention soon, such as low disk space or clock skew.
    warnings: Vec<String>,
}

pub(crate) const STATUS: Doc = Doc::new("Shows the members of the cluster.", &[value::<Status>()])
    .notes("Reports this node's view, and also works without quorum.");

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let node = &call.shared.node;
    let local = node.store().status();
    let members = node.members().await;
    let diverged = members.nodes.iter().any(|(node, _)| node.diverged || !node.diverged_from.is_empty());
    let released_keys = keys_without_node(&*node.store().view(), node.store().now());
    let warnings = members
        .nodes
        .iter()
        .flat_map(|(node, _)| tessera_node::warnings(node))
        .chain(members.zone_warnings.iter().map(ToString::to_string))
        .chain(members.voter_warnings())
        .chain(members.findings.iter().map(warning_line))
        .chain(released_keys.iter().map(|finding| finding.message.to_string()))
        .collect();
    let nodes = members.nodes.into_iter().map(|(node, condition)| {
        let (condition, blocker) = match condition {
            MembershipState::Settled => ("settled", None),
            MembershipState::Joining => ("joining", None),
            MembershipState::Leaving(blocker) => ("leaving", blocker),
        };
        Member {
            id: node.id,
            name: members.names.get(&node.id).cloned().unwrap_or_default(),
            role: node.role.map(|role| format!("{role:?}").to_lowercase()),
            voter: node.voter,
            condition,
            hindrance: blocker,
            term: node.term,
            last: node.last_log_index,
            applied: node.applied_index,
            snapshot: node.snapshot_index,
            lag: node.lag,
            version: node.version,
            reachable: node.reachable,
            supported_level: node.supported_level,
            checkpoint: node.checkpoint.map(|checkpoint| checkpoint.index),
            digest: node.checkpoint.map(|checkpoint| HEXLOWER.encode(&checkpoint.digest)),
            diverged_from: node.diverged_from,
            diverged: node.diverged,
            quarantined: node.quarantined,
            raft_addr: node.raft_addr,
            api_url: node.api_url,
            zone: node.zone,
        }
    });
    Ok(reply::value(Status {
        node: local.node_id,
        leader: local.leader,
        quorum: local.has_quorum,
        term: local.term,
        clock_offset_ms: node.store().clock_offset_ms(),
        format_level: local.format_level,
        diverged,
        tolerates: members.failure_tolerance,
        nodes: nodes.collect(),
        expected: members.expected,
        invited: members.invited_nodes,
        warnings,
    }))
}
