//! `POST /cluster/remove` and `POST /cluster/leave`: permanently remove a member.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::cluster::{leave_cluster, leave_cluster_on_stop, node_param, remove_node};

use super::NODE;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "NodeRemoval")]
struct RemovalStatus {
    node: u64,
    /// False if the node was already removed, or if it leaves only when it is stopped.
    begun: bool,
}

pub(crate) const REMOVE: Doc = Doc::new("Removes a member from the cluster.", &[value::<RemovalStatus>()])
    .with_params(&[&[NODE]])
    .notes(
        "Returns once the removal has started, and `/cluster/status` shows its progress. A removal that \
         would lose quorum is error -311. The call is safe to repeat: `begun` is `false` if the node was \
         already removed.",
    );

/// Removes a member, unless the reachable nodes would then lose quorum. A leader transfers leadership first.
pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    let node = node_param(&call)?;
    let started = remove_node(&call, node).await?;
    Ok(reply::value(RemovalStatus { node, begun: started }))
}

pub(crate) const LEAVE: Doc = Doc::new("Removes this node from the cluster.", &[value::<RemovalStatus>()])
    .with_params(&[&[optional("on_stop", Flag, "remain a member until the node receives SIGTERM")]])
    .notes(
        "The node immediately reports not ready, serves clients for another `http.drain_seconds`, and \
         stops.",
    );

/// Drains this node's clients, then removes and stops the node.
pub(crate) async fn leave(call: Call) -> Result<Reply, Failure> {
    let node = call.shared.node.config().node.id;
    let on_stop = call.params.flag("on_stop")?.unwrap_or(false);
    if on_stop {
        leave_cluster_on_stop(&call).await?;
    } else {
        leave_cluster(&call).await?;
    }
    Ok(reply::value(RemovalStatus { node, begun: !on_stop }))
}
