//! On the leader, delivers unclaimed messages: those left by a dead node, and those that no client is waiting for.

use std::time::Duration;

use tessera_core::decide::messages::outbox::{Claim, unclaimed};
use tessera_core::facts::Caller;
use tessera_core::user::TransactionId;
use tessera_raft::cluster::Role;
use tokio::task::JoinSet;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_millis(500);
/// Deliveries run concurrently, so that one unresponsive provider does not block the others.
const AT_ONCE: usize = 32;

/// Works through the outbox for as long as the node runs.
pub(crate) async fn deliver(node: Node) {
    let mut under_way: JoinSet<()> = JoinSet::new();
    loop {
        tokio::time::sleep(INTERVAL).await;
        while under_way.try_join_next().is_some() {}
        if node.store().status().role != Role::Leader {
            continue;
        }
        let free = AT_ONCE.saturating_sub(under_way.len());
        for id in unclaimed(&*node.store().view(), node.store().now()).into_iter().take(free) {
            under_way.spawn(take_over(node.clone(), id));
        }
    }
}

async fn take_over(node: Node, id: TransactionId) {
    let caller = Caller { action: "outbox".to_owned(), ..Caller::default() };
    match node.run(Claim { id }, caller).await {
        Ok(Ok(Some(message))) => {
            node.deliver(&message).await;
        }
        Ok(Ok(None)) => {}
        Ok(Err(refusal)) => tracing::warn!(error = %refusal, "failed to claim a queued message"),
        Err(error) => tracing::debug!(%error, "failed to claim a queued message, will retry"),
    }
}
