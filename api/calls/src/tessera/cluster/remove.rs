//! `POST /cluster/remove` and `POST /cluster/leave`: permanently remove a member.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::cluster::{leave_cluster, node_param, remove_node};

use super::NODE;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Leaving")]
struct RemovalStatus {
    node: u64,
    /// False if the node was already removed.
    begun: bool,
}

pub(crate) const REMOVE: Doc =
    Doc::new("Removes a member from the cluster.", &[value::<RemovalStatus>()]).with_params(&[&[NODE]]);

/// Removes a member, unless the reachable nodes would then lose quorum. A leader transfers leadership first.
pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    let node = node_param(&call)?;
    let started = remove_node(&call, node).await?;
    Ok(reply::value(RemovalStatus { node, begun: started }))
}

pub(crate) const LEAVE: Doc = Doc::new("Removes this node from the cluster.", &[value::<RemovalStatus>()]);

/// Drains this node's clients, then removes and stops the node.
pub(crate) async fn leave(call: Call) -> Result<Reply, Failure> {
    let node = call.shared.node.config().node.id;
    leave_cluster(&call).await?;
    Ok(reply::value(RemovalStatus { node, begun: true }))
}
