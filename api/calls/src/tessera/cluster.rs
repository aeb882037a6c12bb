//! `/cluster`: cluster management. Tessera extension.
//!
//! All endpoints require an administrator. No endpoint waits for a membership change to complete: the leader carries
//! out the change, and `/cluster/status` shows the progress.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use http::HeaderValue;
use tessera_api_http::endpoint_doc::{Content, Doc};
use tessera_api_ops::cluster::{
    known_keys, leave_cluster, leave_cluster_on_stop, remove_node, rotate_key, transfer_leadership,
};
use tessera_api_ops::doctor::warning_line;
use tessera_core::decide::cluster::node_registry::{AuditClusterCommand, InviteNode};
use tessera_core::decide::cluster::setup_issuers::keys_without_node;
use tessera_core::secret::KeyId;
use tessera_node::{KeyStatus, MembershipState, TaskError};
use tessera_proto as proto;

use crate::prelude::*;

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

pub(crate) async fn join_token(
    call: Call,
    request: proto::IssueJoinToken,
) -> Result<proto::JoinToken, Failure> {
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

pub(crate) async fn key_status(call: Call, _: proto::GetKeyStatus) -> Result<proto::KeyStatus, Failure> {
    Ok(render_keys(&call.shared.node.key_status().await?))
}

/// Switches to a key that all nodes hold. The leader then re-encrypts existing secrets; [`status`] shows the progress.
/// Idempotent.
pub(crate) async fn rotate_keys(call: Call, request: proto::RotateKey) -> Result<proto::KeySwitch, Failure> {
    let (from, to) = rotate_key(&call, request.key).await?;
    Ok(proto::KeySwitch { from: from.0, to: to.0 })
}

fn render_keys(status: &KeyStatus) -> proto::KeyStatus {
    let check_values: BTreeMap<KeyId, &str> =
        status.nodes.values().flatten().flatten().map(|(id, check)| (*id, check.as_str())).collect();
    let key_usage = &status.usage;
    let required: BTreeSet<KeyId> = key_usage.required_keys().chain(status.current).collect();
    let key = |id: &KeyId| proto::KeyState {
        id: id.0,
        check: check_values.get(id).copied().unwrap_or_default().to_owned(),
        sealed: key_usage.sealed.get(id).copied().unwrap_or_default(),
        pins: key_usage.pin_counts_by_key.get(id).copied().unwrap_or_default(),
        pin_key_stored: key_usage.pin_keys.contains(id),
        needed: required.contains(id),
    };
    let node_keys = |(id, keys): (&u64, &Option<Vec<(KeyId, String)>>)| proto::KeyHolder {
        id: *id,
        reachable: keys.is_some(),
        keys: keys.iter().flatten().map(|(id, _)| id.0).collect(),
    };
    proto::KeyStatus {
        current: status.current.map(|id| id.0),
        stale: status.stale_count(),
        keys: known_keys(status).iter().map(key).collect(),
        nodes: status.nodes.iter().map(node_keys).collect(),
    }
}

/// The content type; readers also recognise the archive by its first bytes.
const ARCHIVE: HeaderValue = HeaderValue::from_static("application/vnd.tessera.archive");

pub(crate) const BACKUP: Doc =
    Doc::new("Streams a backup of the entire state.", &[Content::Other("application/vnd.tessera.archive")])
        .notes(
            "`tessera backup create` encrypts this stream into a file. The stream is incomplete without its \
     last part. A node serves one backup at a time.",
        )
        .strict();

/// Streams the full state. The archive itself is not encrypted, except in transit, but the secrets in it stay encrypted
/// with the cluster key.
pub(crate) async fn backup(call: Call) -> Result<Reply, Failure> {
    match call.shared.node.backup(call.caller.clone()).await {
        Ok(stream) => Ok(Reply::from_receiver(ARCHIVE, stream)),
        Err(TaskError::Refused(refusal)) => Err(Failure::Unaudited(refusal)),
        Err(TaskError::Run(error)) => Err(Failure::Run(error)),
    }
}
