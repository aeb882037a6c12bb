//! Waiting for a phone, which may answer at any node.

use std::time::Duration;

use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead as _;
use tessera_core::user::TransactionId;
use tokio::time::{Instant, sleep};

use crate::node::Node;
use crate::run::RunError;

/// How often a login that waits for a phone looks whether it was confirmed.
const POLL: Duration = Duration::from_millis(50);

impl Node {
    /// Waits until a challenge is answered, and tells whether it was accepted on a phone.
    ///
    /// # Errors
    /// When the cluster cannot say.
    pub async fn is_confirmed(&self, id: &TransactionId, limit: Duration) -> Result<bool, RunError> {
        let (key, deadline) = (Key::Challenge(id.clone()), Instant::now() + limit);
        // A follower hears that its transaction is committed before it has applied it: the challenge may not be here yet.
        let mut state = self.store().barrier().await?;
        let mut is_over = false;
        loop {
            let Some(Record::Challenge(challenge)) = state.record(&key).map(|slot| slot.record) else {
                return Ok(false);
            };
            if is_over || !challenge.open {
                return Ok(challenge.confirmed == Some(true));
            }
            drop(state);
            sleep(POLL).await;
            is_over = Instant::now() >= deadline;
            // A node that is cut off must not take its own ignorance for a silent phone.
            state = if is_over { self.store().barrier().await? } else { self.store().view() };
        }
    }
}
