//! Leaves a flood's excess with the kernel while the node is short of CPU time.
//!
//! Turning a connection away costs a quarter of a login, so at three times its capacity a node would do little else.
//! An accept queue whose requests are read late and then turned away therefore gets a short backlog, and starts a
//! connection only in return for one that was served. A slow disk or a lost quorum does not make reads late, so their
//! clients still get a 503 at once.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use crate::read_delay::ReadDelay;

/// A node with CPU time to spare reads a request sooner than this.
const LATE: Duration = Duration::from_millis(25);
/// A request that lay unread for this long was queued before the backlog was shortened.
const STALE: Duration = Duration::from_secs(1);
/// Pacing starts with this many late refusals, and ends when there has been none for `CALM`.
const REFUSALS_MIN: u32 = 32;
const CALM: Duration = Duration::from_secs(5);
/// What a start costs, and what a served connection earns. The surplus probes for more capacity.
const PRICE: u32 = 8;
const REWARD: u32 = PRICE + 1;
const CREDIT_MAX: u32 = 256 * PRICE;
/// Connections that send nothing earn nothing, and must not stop the queue.
const WAIT_MAX: Duration = Duration::from_millis(50);

/// The pace of one accept queue.
#[derive(Default)]
pub(crate) struct Pace {
    state: Mutex<State>,
    earned: Notify,
}

#[derive(Default)]
struct State {
    refusals: u32,
    last_refusal: Option<Instant>,
    credit: u32,
}

impl State {
    fn is_paced(&mut self) -> bool {
        if self.last_refusal.take_if(|at| at.elapsed() > CALM).is_some() {
            self.refusals = 0;
        }
        self.refusals >= REFUSALS_MIN
    }
}

impl Pace {
    /// Waits until the queue may start a connection. Returns whether it is being paced.
    pub(crate) async fn turn(&self) -> bool {
        loop {
            {
                let mut state = self.state.lock();
                if !state.is_paced() {
                    return false;
                }
                if let Some(rest) = state.credit.checked_sub(PRICE) {
                    state.credit = rest;
                    return true;
                }
            }
            if timeout(WAIT_MAX, self.earned.notified()).await.is_err() {
                return true;
            }
        }
    }

    /// Counts a request that was turned away. Returns true if its connection must close, so that it queues again.
    pub(crate) fn refused(&self, ReadDelay(delay): ReadDelay) -> bool {
        if delay > STALE {
            self.earn(PRICE);
        }
        let mut state = self.state.lock();
        let is_paced = state.is_paced();
        if delay > LATE {
            (state.refusals, state.last_refusal) = (state.refusals.saturating_add(1), Some(Instant::now()));
        }
        is_paced
    }

    /// Counts a connection whose first request was served.
    pub(crate) fn served(&self) {
        self.earn(REWARD);
    }

    fn earn(&self, amount: u32) {
        let mut state = self.state.lock();
        state.credit = if state.is_paced() { CREDIT_MAX.min(state.credit + amount) } else { 0 };
        self.earned.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn starts_at_once(pace: &Pace) -> usize {
        std::iter::from_fn(|| pace.turn().now_or_never()).take(1000).count()
    }

    #[tokio::test(start_paused = true)]
    async fn only_late_refusals_tie_starts_to_served_connections() {
        let pace = Pace::default();
        assert!((0..1000).all(|_| !pace.refused(ReadDelay(LATE))));
        assert_eq!(starts_at_once(&pace), 1000);

        assert!((0..REFUSALS_MIN).all(|_| !pace.refused(ReadDelay(2 * LATE))));
        assert!(pace.refused(ReadDelay(Duration::ZERO)));
        assert_eq!(starts_at_once(&pace), 0);
        (0..80).for_each(|_| pace.served());
        assert_eq!(starts_at_once(&pace), 90);
        pace.refused(ReadDelay(2 * STALE));
        assert_eq!(starts_at_once(&pace), 1);
        assert!(pace.turn().await);

        tokio::time::advance(CALM).await;
        assert_eq!(starts_at_once(&pace), 1000);
    }
}
