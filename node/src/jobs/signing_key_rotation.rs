//! On the leader, replaces the keys that sign ID tokens, and removes the expired ones.

use std::time::Duration;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

#[derive(Default)]
pub(crate) struct SigningKeyRotation;

impl LeaderJob for SigningKeyRotation {
    const INTERVAL: Duration = Duration::from_secs(5);
    const RETRY_DELAY: Duration = Duration::from_secs(60);

    async fn step(&mut self, node: &Node) -> StepResult {
        if !node.local_signing_keys().all().is_empty() {
            let result = node.maintain_signing_keys().await;
            result.map_err(|error| Failure::warning("failed to rotate the signing keys", &error))?;
        }
        Ok(Progress::Idle)
    }
}
