//! On the leader, replaces the keys that sign ID tokens, and removes the expired ones.

use std::time::Duration;

use futures::future::BoxFuture;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(crate) struct SigningKeyRotation;

impl LeaderJob for SigningKeyRotation {
    fn interval(&self) -> Duration {
        CHECK_INTERVAL
    }

    fn retry_delay(&self) -> Duration {
        RETRY_DELAY
    }

    fn step<'a>(&'a mut self, node: &'a Node) -> BoxFuture<'a, StepResult> {
        Box::pin(async move {
            if !node.local_signing_keys().all().is_empty() {
                let result = node.maintain_signing_keys().await;
                result.map_err(|error| Failure::warning("failed to rotate the signing keys", &error))?;
            }
            Ok(Progress::Idle)
        })
    }
}
