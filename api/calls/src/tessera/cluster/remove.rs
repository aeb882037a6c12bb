//! `POST /cluster/remove` and `POST /cluster/leave`: permanently remove a member.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::cluster::{leave_cluster, leave_cluster_on_stop, remove_node};
use tessera_proto as proto;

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
