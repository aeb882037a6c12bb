//! Waits for a push confirmation, which the phone may send to any node.

use std::time::Duration;

use tessera_core::record::key;
use tessera_core::state::StateRead;
use tessera_core::user::TransactionId;
use tokio::time::{Instant, sleep};

use crate::node::Node;
use crate::request::RunError;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Node {
    /// Waits until the challenge is answered or `limit` has elapsed. Returns true if it was confirmed.
    pub async fn wait_for_confirmation(&self, id: &TransactionId, limit: Duration) -> Result<bool, RunError> {
        let (key, deadline) = (key::Challenge(id.clone()), Instant::now() + limit);
        // A follower learns of the commit before it applies the transaction, so the challenge may not be in the local
        // state yet.
        let mut state = self.store().barrier().await?;
        let mut timed_out = false;
        loop {
            let Some(challenge) = <dyn StateRead>::stored(&*state, &key) else {
                return Ok(false);
            };
            if timed_out || !challenge.open {
                return Ok(challenge.confirmed == Some(true));
            }
            drop(state);
            sleep(POLL_INTERVAL).await;
            timed_out = Instant::now() >= deadline;
            // Use a read barrier for the last check. Otherwise, a partitioned node could miss a push response that has
            // already been committed.
            state = if timed_out { self.store().barrier().await? } else { self.store().view() };
        }
    }
}
