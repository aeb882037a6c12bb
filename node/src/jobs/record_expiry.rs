//! On the leader, removes expired records.

use std::time::Duration;

use tessera_core::decide::cluster::expired_records::RemoveExpired;

use crate::node::Node;

const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of records to remove in one transaction.
const EXPIRY_BATCH_SIZE: usize = 256;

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
