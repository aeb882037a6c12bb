//! On the leader, removes expired records.

use std::time::Duration;

use tessera_core::decide::cluster::expired_records::RemoveExpired;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

/// Maximum number of records to remove in one transaction.
const EXPIRY_BATCH_SIZE: usize = 256;

#[derive(Default)]
pub(crate) struct RecordExpiry;

impl LeaderJob for RecordExpiry {
    const INTERVAL: Duration = Duration::from_secs(5);

    async fn step(&mut self, node: &Node) -> StepResult {
        const FAILED: &str = "failed to remove expired records";
        let store = node.store();
        let keys = store.view().expired_keys(store.now(), EXPIRY_BATCH_SIZE);
        if keys.is_empty() {
            return Ok(Progress::Idle);
        }
        let full = keys.len() >= EXPIRY_BATCH_SIZE;
        let removed = node
            .run_internal("janitor", RemoveExpired { keys })
            .await
            .map_err(|error| Failure::debug(FAILED, &error))?
            .map_err(|refusal| Failure::warning(FAILED, &refusal))?;
        node.metrics().expired.inc_by(u64::from(removed));
        Ok(if full && removed > 0 { Progress::More } else { Progress::Idle })
    }
}
