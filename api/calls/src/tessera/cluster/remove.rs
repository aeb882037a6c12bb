//! `POST /cluster/remove` and `POST /cluster/leave`: remove a member for good. For administrators.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::cluster::{leave_cluster, node_param, remove_node};

use super::NODE;

#[derive(Serialize, JsonSchema)]
struct Leaving {
    node: u64,
    /// False if it had been removed before.
    begun: bool,
}

pub(crate) const REMOVE: Doc =
    Doc::new("Removes a member from the cluster.", &[value::<Leaving>()]).takes(&[&[NODE]]);

/// Removes the member `node`. Refused if no majority of responding nodes would remain. A leader hands over first.
pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    let node = node_param(&call)?;
    let begun = remove_node(&call, node).await?;
    Ok(reply::value(Leaving { node, begun }))
}

pub(crate) const LEAVE: Doc = Doc::new("Removes the asked node from the cluster.", &[value::<Leaving>()]);

/// Removes the asked node: its clients are sent elsewhere first, then it is removed and stops.
pub(crate) async fn leave(call: Call) -> Result<Reply, Failure> {
    let node = call.shared.node.config().node.id;
    leave_cluster(&call).await?;
    Ok(reply::value(Leaving { node, begun: true }))
}
