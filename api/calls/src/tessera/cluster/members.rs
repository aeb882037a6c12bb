//! The members of the cluster: their status, joining and leaving, leadership and snapshots.

use data_encoding::HEXLOWER;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::cluster::{leave_cluster, leave_cluster_on_stop, remove_node, transfer_leadership};
use tessera_api_ops::doctor::warning_line;
use tessera_core::decide::cluster::node_registry::{AuditClusterCommand, InviteNode};
use tessera_core::decide::cluster::setup_issuers::keys_without_node;
use tessera_node::MembershipState;
use tessera_proto as proto;

pub(crate) async fn status(call: Call, _: proto::GetClusterStatus) -> Result<proto::ClusterStatus, Failure> {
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
        proto::NodeStatus {
            id: node.id,
            name: members.names.get(&node.id).cloned().unwrap_or_default(),
            role: node.role.map(|role| format!("{role:?}").to_lowercase()),
            voter: node.voter,
            condition: condition.to_owned(),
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
    Ok(proto::ClusterStatus {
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
    })
}

pub(crate) async fn token(call: Call, request: proto::IssueJoinToken) -> Result<proto::JoinToken, Failure> {
    let proto::IssueJoinToken { replaces, lifetime } = request;
    let invitation = call.run(InviteNode { replaces, lifetime_seconds: lifetime }).await?;
    Ok(proto::JoinToken {
        node: invitation.node,
        token: invitation.token,
        expires: invitation.expires_at.seconds(),
        replaces,
    })
}

/// Removes a member, unless the reachable nodes would then lose quorum. A leader transfers leadership first.
pub(crate) async fn remove(call: Call, request: proto::RemoveNode) -> Result<proto::NodeRemoval, Failure> {
    Ok(proto::NodeRemoval { node: request.node, begun: remove_node(&call, request.node).await? })
}

/// Drains this node's clients, then removes and stops the node.
pub(crate) async fn leave(call: Call, request: proto::LeaveCluster) -> Result<proto::NodeRemoval, Failure> {
    let node = call.shared.node.config().node.id;
    if request.on_stop {
        leave_cluster_on_stop(&call).await?;
    } else {
        leave_cluster(&call).await?;
    }
    Ok(proto::NodeRemoval { node, begun: !request.on_stop })
}

pub(crate) async fn transfer(
    call: Call,
    request: proto::TransferLeadership,
) -> Result<proto::LeaderTransfer, Failure> {
    let elapsed = transfer_leadership(&call, request.node).await?;
    let milliseconds = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
    Ok(proto::LeaderTransfer { leader: request.node, milliseconds })
}

pub(crate) async fn snapshot(
    call: Call,
    request: proto::TakeSnapshot,
) -> Result<Vec<proto::SnapshotBegun>, Failure> {
    let store = call.shared.node.store();
    let nodes: Vec<u64> = match request.node {
        Some(node) => vec![node],
        None => store.status().members.into_keys().collect(),
    };
    call.run(AuditClusterCommand { description: "snapshot ordered".to_owned() }).await?;
    let mut started = Vec::with_capacity(nodes.len());
    for node in nodes {
        let problem = store.trigger_snapshot_on(node).await.err().map(|error| error.to_string());
        started.push(proto::SnapshotBegun { node, problem });
    }
    Ok(started)
}
