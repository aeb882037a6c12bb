//! Writes the summary of dropped audit rows.

use std::time::Duration;

use tessera_core::decide::protection::dropped_rows::{ACTION, SummarizeDroppedRows};
use tessera_raft::concurrency::ticks::next_tick;

use crate::node::Node;

/// Lets the first summary cover more than one row, and spaces the attempts to commit it.
const COLLECTION_PERIOD: Duration = Duration::from_secs(2);
/// The minimum time between two summaries, which bounds what a flood adds to the log.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(60);
/// A stopping node may have no quorum.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns true if a summary was committed. Otherwise the counts are kept for the next attempt.
async fn write(node: &Node) -> bool {
    let counts = node.dropped_rows().pending();
    let is_committed = !counts.is_empty()
        && matches!(node.run_internal(ACTION, SummarizeDroppedRows(counts.clone())).await, Ok(Ok(())));
    if is_committed {
        node.dropped_rows().subtract(&counts);
    }
    is_committed
}

pub(crate) async fn write_periodically(node: Node) {
    loop {
        node.dropped_rows().wait_for_rows().await;
        next_tick(COLLECTION_PERIOD).await;
        if write(&node).await {
            tokio::time::sleep(SUMMARY_INTERVAL).await;
        }
    }
}

pub(crate) async fn write_before_shutdown(node: &Node) {
    let rows: u64 = node.dropped_rows().pending().iter().map(|(_, count)| count).sum();
    if rows > 0 && tokio::time::timeout(SHUTDOWN_TIMEOUT, Box::pin(write(node))).await != Ok(true) {
        tracing::warn!(rows, "failed to commit the summary of dropped audit rows");
    }
}
