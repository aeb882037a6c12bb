//! Background jobs: removing expired records, and monitoring the store and clock.

use std::time::Duration;

use tessera_core::decide::cluster::expired_records::RemoveExpired;

use crate::announcements::disk_and_clock::NodeHealth;
use crate::node::{Fatal, Node};

const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of records to remove in one transaction.
const EXPIRY_BATCH_SIZE: usize = 256;
const STORE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Removes expired records while this node is the leader.
pub(crate) async fn remove_expired(node: Node) {
    loop {
        tokio::time::sleep(EXPIRY_INTERVAL).await;
        while node.is_leader() && remove_batch(&node).await {}
    }
}

/// Removes one batch of expired records. Returns true if there may be more.
async fn remove_batch(node: &Node) -> bool {
    let store = node.store();
    let keys = store.view().expired_keys(store.now(), EXPIRY_BATCH_SIZE);
    if keys.is_empty() {
        return false;
    }
    let full = keys.len() >= EXPIRY_BATCH_SIZE;
    match node.run_internal("janitor", RemoveExpired { keys }).await {
        Ok(Ok(removed)) => {
            node.metrics().expired.inc_by(u64::from(removed));
            full && removed > 0
        }
        Ok(Err(refusal)) => {
            tracing::warn!(error = %refusal, "failed to remove expired records");
            false
        }
        Err(error) => {
            tracing::debug!(error = %error, "failed to remove expired records");
            false
        }
    }
}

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
        tokio::time::sleep(STORE_CHECK_INTERVAL).await;
    }
}
