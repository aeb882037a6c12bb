//! Counts the time in which this process has run, without waking a healthy node.
//!
//! A heartbeat wakes the node anyway, so it serves as a tick. The timer fires only if the next heartbeat is a whole
//! interval late, and from then on at every interval.

use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

pub(super) struct Ticker<'a> {
    interval: Duration,
    heartbeat: &'a Notify,
    follows_heartbeat: bool,
}

impl<'a> Ticker<'a> {
    pub(super) const fn new(interval: Duration, heartbeat: &'a Notify) -> Self {
        Self { interval, heartbeat, follows_heartbeat: false }
    }

    /// Waits for the next tick, but at most for `limit`. Returns the time waited, less any delay of the timer.
    pub(super) async fn next(&mut self, limit: Duration) -> Duration {
        let step = limit.min(if self.follows_heartbeat { self.interval * 2 } else { self.interval });
        let started = Instant::now();
        self.follows_heartbeat = timeout(step, self.heartbeat.notified()).await.is_ok();
        started.elapsed().min(step)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[tokio::test(start_paused = true)]
    async fn heartbeats_replace_the_timer_and_a_frozen_process_counts_one_tick() {
        let heartbeat = Notify::new();
        let mut ticker = Ticker::new(ms(100), &heartbeat);
        let beat = async {
            advance(ms(30)).await;
            heartbeat.notify_waiters();
        };
        assert_eq!(tokio::join!(biased; ticker.next(Duration::MAX), beat).0, ms(30));
        for (limit, expected) in [(900, 200), (900, 100), (40, 40)] {
            assert_eq!(ticker.next(ms(limit)).await, ms(expected));
        }
        assert_eq!(tokio::join!(biased; ticker.next(Duration::MAX), advance(ms(5000))).0, ms(100));
    }
}
