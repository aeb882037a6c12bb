//! On the leader, delivers unclaimed messages: messages left behind by a failed node, and messages that no client is
//! waiting for.

use std::time::Duration;

use tessera_core::decide::messages::outbox::{ClaimMessage, unclaimed_messages};
use tessera_core::user::TransactionId;
use tokio::task::JoinSet;

use crate::jobs::leader_loop::{LeaderJob, Progress, StepResult};
use crate::node::Node;

/// Deliveries run concurrently, so that one unresponsive provider does not block the others.
const MAX_CONCURRENT_DELIVERIES: usize = 32;

#[derive(Default)]
pub(crate) struct OutboxPoller {
    in_flight: JoinSet<()>,
}

impl LeaderJob for OutboxPoller {
    const INTERVAL: Duration = Duration::from_millis(500);

    async fn step(&mut self, node: &Node) -> StepResult {
        while self.in_flight.try_join_next().is_some() {}
        let free = MAX_CONCURRENT_DELIVERIES.saturating_sub(self.in_flight.len());
        for id in unclaimed_messages(&*node.store().view(), node.store().now()).into_iter().take(free) {
            self.in_flight.spawn(claim_and_deliver(node.clone(), id));
        }
        Ok(Progress::Idle)
    }
}

async fn claim_and_deliver(node: Node, id: TransactionId) {
    match node.run_internal("outbox", ClaimMessage { id }).await {
        Ok(Ok(Some(message))) => {
            node.deliver(&message).await;
        }
        Ok(Ok(None)) => {}
        Ok(Err(refusal)) => tracing::warn!(error = %refusal, "failed to claim a queued message"),
        Err(error) => tracing::debug!(%error, "failed to claim a queued message, will retry"),
    }
}
