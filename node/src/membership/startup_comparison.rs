//! Compares a state that was loaded from a snapshot with the other nodes', without waiting for the next checkpoint.

use std::time::Duration;

use tokio::time::sleep;

use crate::node::Node;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn run(node: Node) {
    while node.readiness().is_err() {
        sleep(POLL_INTERVAL).await;
    }
    let status = node.store().status();
    // The store reports and contains a difference. After a failure, the next checkpoint does the same.
    if status.snapshot_index > 0
        && status.members.len() > 1
        && let Err(error) = node.store().compare_states(TIMEOUT).await
    {
        tracing::debug!(%error, "failed to compare states after startup");
    }
}
