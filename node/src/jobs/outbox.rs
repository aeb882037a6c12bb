//! On the leader, delivers unclaimed messages: messages left behind by a failed node, and messages that no client is
//! waiting for.
//!
//! A message that its request delivers does not wake this job. Its claim outlasts a sweep, which finds it in time.

use std::collections::BTreeMap;
use std::time::Duration;

use tessera_core::decide::messages::outbox::{ClaimMessage, unclaimed_messages};
use tessera_core::user::TransactionId;
use tessera_raft::cluster::Topic;
use tokio::task::{AbortHandle, JoinSet};

use crate::jobs::leader_loop::{LeaderJob, Progress, StepResult};
use crate::node::Node;

/// Deliveries run concurrently, so that one unresponsive provider does not block the others.
const MAX_CONCURRENT_DELIVERIES: usize = 32;
/// A message whose claim has failed counts as in flight for this long.
const CLAIM_RETRY_DELAY: Duration = Duration::from_millis(500);

#[derive(Default)]
pub(crate) struct Outbox {
    /// Dropping the set aborts the deliveries.
    tasks: JoinSet<()>,
    in_flight: BTreeMap<TransactionId, AbortHandle>,
}

impl LeaderJob for Outbox {
    const TOPICS: &[Topic] = &[Topic::BackgroundMessages];

    async fn step(&mut self, node: &Node) -> StepResult {
        let Self { tasks, in_flight } = self;
        while tasks.try_join_next().is_some() {}
        in_flight.retain(|_, task| !task.is_finished());
        let (state, now) = (node.store().view(), node.store().now());
        for id in unclaimed_messages(&*state, now) {
            if in_flight.len() >= MAX_CONCURRENT_DELIVERIES {
                break;
            }
            in_flight.entry(id.clone()).or_insert_with(|| tasks.spawn(claim_and_deliver(node.clone(), id)));
        }
        Ok(Progress::until_due(now, |at| !unclaimed_messages(&*state, at).is_empty()))
    }
}

async fn claim_and_deliver(node: Node, id: TransactionId) {
    match node.run_internal("outbox", ClaimMessage { id }).await {
        Ok(Ok(Some(message))) => {
            node.deliver(&message).await;
            return;
        }
        Ok(Ok(None)) => return,
        Ok(Err(refusal)) => tracing::warn!(error = %refusal, "failed to claim a queued message"),
        Err(error) => tracing::debug!(%error, "failed to claim a queued message, will retry"),
    }
    tokio::time::sleep(CLAIM_RETRY_DELAY).await;
}
