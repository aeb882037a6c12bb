//! Monitors this node's store, disk and clock.

use tessera_raft::concurrency::ticks::{TICK, next_tick};

use crate::announcements::disk_and_clock::NodeHealth;
use crate::node::{Fatal, Node};

/// Publishes disk, clock and certificate metrics, logs warnings, and stops the node if replication has stopped for good.
pub(crate) async fn watch_store(node: Node) {
    let mut previous_alarms = (false, false);
    loop {
        let store = node.store();
        if !store.is_running() {
            tracing::error!("{}", Fatal::ReplicationStopped);
            return node.fail(Fatal::ReplicationStopped);
        }
        let health = NodeHealth::measure(store);
        node.metrics().set_clock_offset(health.clock_offset_ms);
        node.metrics().set_time_ahead(store.time_ahead_ms());
        node.metrics().certificate_days_left.set(node.certificates().days_left(store.now()));
        if let Some(space) = health.disk {
            node.metrics().set_disk_space(space);
        }
        let alarms = health.disk_and_clock_alarms();
        if alarms != previous_alarms {
            health.warnings().iter().for_each(|warning| tracing::warn!("{warning}"));
        }
        previous_alarms = alarms;
        next_tick(TICK).await;
    }
}
