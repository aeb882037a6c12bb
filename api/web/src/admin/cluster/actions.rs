//! Handlers for the node actions on the cluster page.

use std::time::Duration;

use tessera_api_ops::cluster::{self, leave_cluster, node_param, remove_node};
use tessera_core::decide::cluster::node_registry::AuditClusterCommand;
use tessera_node::RunError;

use super::PAGE;
use super::handler::render_page;
use crate::admin::flash::Flash;
use crate::components::form_problem;
use crate::prelude::*;

const COMPARE_TIMEOUT: Duration = Duration::from_secs(8);

/// `POST /manage/cluster/remove`: removes a node or cancels a pending join.
pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("cluster/remove");
    let node = node_param(&call)?;
    let removed = match node == call.shared.node.config().node.id {
        // When removing itself, this node first drains its client connections.
        true => leave_cluster(&call).await,
        false => remove_node(&call, node).await.map(drop),
    };
    report_result(&call, removed, "leave", node).await
}

/// `POST /manage/cluster/transfer`: transfers leadership to a node.
pub(crate) async fn transfer_leadership(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("cluster/transfer");
    let node = node_param(&call)?;
    let result = cluster::transfer_leadership(&call, node).await.map(drop);
    report_result(&call, result, "lead", node).await
}

/// `POST /manage/cluster/snapshot`: triggers a snapshot on a node.
pub(crate) async fn snapshot(call: Call) -> Result<Reply, Failure> {
    let node = node_param(&call)?;
    let request = AuditClusterCommand { description: "snapshot ordered".to_owned() };
    call.run_as_action("cluster/snapshot", request).await?;
    let started = call.shared.node.store().trigger_snapshot_on(node).await;
    let started = started.map_err(|error| Refusal::Unavailable(error.to_string().into()).into());
    report_result(&call, started, "snapshot", node).await
}

/// `POST /manage/cluster/compare`: compares the data of all nodes.
pub(crate) async fn compare_node_data(call: Call) -> Result<Reply, Failure> {
    let comparisons =
        call.shared.node.store().compare_states(COMPARE_TIMEOUT).await.map_err(RunError::from)?;
    let (reached, unreachable): (Vec<_>, Vec<_>) =
        comparisons.into_iter().partition(|state| state.checkpoint.is_some());
    // On a mismatch, redirect to the cluster page, which shows which nodes have diverged.
    if reached.iter().any(|state| !state.equal) {
        return Ok(see_other(PAGE));
    }
    let subject =
        if unreachable.is_empty() { msg::cluster_all_nodes } else { msg::cluster_all_reachable_nodes };
    Ok(Flash::new("compare", call.page_request.language.say(subject)).redirect_to(&call, PAGE))
}

/// Redirects with a flash message on success, or renders the page with the error.
async fn report_result(
    call: &Call,
    result: Result<(), Failure>,
    action: &str,
    node: u64,
) -> Result<Reply, Failure> {
    match result {
        Ok(()) => {
            let target = say!(call.page_request.language, cluster_node_node, node);
            Ok(Flash::new(action, &target).redirect_to(call, PAGE))
        }
        Err(failure) => render_page(call, Some(&form_problem(call, failure)?)).await,
    }
}
