//! Tracks how long a connection has been without a request.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

#[derive(Clone, Copy)]
pub(crate) enum Phase {
    New(Instant),
    InRequest,
    Idle(Instant),
}

pub(crate) struct Activity(pub(crate) Mutex<Phase>);

impl Activity {
    pub(crate) fn set(&self, phase: Phase) {
        *self.0.lock() = phase;
    }

    /// Completes once the connection has been idle for `limit`. Returns true if it has served a request.
    pub(crate) async fn wait_until_idle_for(&self, limit: Duration) -> bool {
        loop {
            let phase = *self.0.lock();
            let left = match phase {
                Phase::New(since) | Phase::Idle(since) => limit.saturating_sub(since.elapsed()),
                Phase::InRequest => limit,
            };
            if left.is_zero() {
                return matches!(phase, Phase::Idle(_));
            }
            tokio::time::sleep(left).await;
        }
    }
}
