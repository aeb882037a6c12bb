//! Node removal, leadership transfer and cluster key rotation.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::cluster::key_rotation::SwitchKey;
use tessera_core::decide::cluster::node_registry::{AuditClusterCommand, RetireNode, nodes};
use tessera_core::decision::Refusal;
use tessera_core::secret::KeyId;
use tessera_core::text::localized;
use tessera_node::KeyStatus;
use tessera_texts::Language;

/// Reads the required `node` parameter.
pub fn node_param(call: &Call) -> Result<u64, Failure> {
    Ok(call.params.number("node")?.ok_or(Refusal::MissingParameter("node"))?)
}

/// Switches to the requested key. Returns the old and new key IDs.
pub async fn rotate_key(call: &Call, requested: Option<u32>) -> Result<(KeyId, KeyId), Failure> {
    let node = &call.shared.node;
    let to = requested.map_or_else(|| node.newest_key(), KeyId);
    node.check_key_on_all_nodes(to)
        .await
        .map_err(|problem| Failure::Unaudited(Refusal::Conflict(problem.into())))?;
    Ok((call.run(SwitchKey { to }).await?, to))
}

/// Removes a member. Returns false if it was already removed.
pub async fn remove_node(call: &Call, node: u64) -> Result<bool, Failure> {
    call.shared.node.check_may_remove(node).await.map_err(|reason| node_failure(call, node, reason))?;
    call.run(RetireNode { node }).await
}

/// Starts removing this node.
pub async fn leave_cluster(call: &Call) -> Result<(), Failure> {
    let node = &call.shared.node;
    node.check_may_remove(node.config().node.id).await.map_err(audited_failure)?;
    node.leave_cluster(call.caller.clone());
    Ok(())
}

/// Makes this node leave the cluster when it is next stopped.
pub async fn leave_cluster_on_stop(call: &Call) -> Result<(), Failure> {
    let node = &call.shared.node;
    let id = node.config().node.id;
    node.check_may_remove(id).await.map_err(audited_failure)?;
    call.run(AuditClusterCommand { description: format!("node {id} will leave when it is stopped") }).await?;
    node.leave_on_stop(call.caller.clone());
    Ok(())
}

/// Transfers leadership to a member and returns how long it took.
pub async fn transfer_leadership(call: &Call, node: u64) -> Result<Duration, Failure> {
    call.shared.node.check_may_lead(node).await.map_err(|reason| node_failure(call, node, reason))?;
    call.run(AuditClusterCommand { description: format!("leadership handed over to node {node}") }).await?;
    let started = Instant::now();
    call.shared.node.store().request_leadership_transfer(node).await.map_err(audited_failure)?;
    Ok(started.elapsed())
}

/// Like [`audited_failure`], for a node that the caller named and that may not exist.
fn node_failure(call: &Call, node: u64, reason: impl std::fmt::Display) -> Failure {
    if nodes(&*call.shared.node.store().view()).nodes.contains_key(&node) {
        return audited_failure(reason);
    }
    Refusal::NotFound(reason.to_string().into()).about("node").into()
}

/// Wraps a reason in a refusal that will be audited.
fn audited_failure(reason: impl std::fmt::Display) -> Failure {
    Refusal::Conflict(reason.to_string().into()).into()
}

/// Formats a list of node IDs: "node 3", "nodes 1 and 3".
#[must_use]
pub fn node_list(language: Language, nodes: &[u64]) -> String {
    language.localize(&localized::node_list(nodes))
}

/// Returns the cluster keys that are present on a node or still referenced.
#[must_use]
pub fn known_keys(status: &KeyStatus) -> BTreeSet<KeyId> {
    let present = status.nodes.values().flatten().flatten().map(|(key, _)| key);
    let referenced = status.usage.sealed.keys().chain(status.usage.pin_counts_by_key.keys());
    present.chain(referenced).chain(&status.current).copied().collect()
}
