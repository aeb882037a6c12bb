//! Counts the logins that are still running. A failure is known only at a login's end, so a burst would pass the limit.
//!
//! No more logins run for a name or user than it has failures left. The others wait instead of being rejected, because
//! the running ones may all succeed. Addresses are not counted, or one hanging directory would hold up all their users.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tessera_node::UserQueues;
use tokio::sync::Notify;

use super::{FailureLimiter, LimitKey, MICROS_PER_MINUTE};

type Counts = Arc<Mutex<BTreeMap<LimitKey, Running>>>;

#[derive(Debug, Default)]
pub(super) struct InFlight {
    counts: Counts,
    /// Only the first request of a key's queue waits for a slot, so that a release wakes one request and not a flood.
    queues: UserQueues,
}

#[derive(Debug, Default)]
struct Running {
    count: u64,
    released: Option<Arc<Notify>>,
}

/// Counts a login as running until it is dropped. Record the login's failure first.
#[derive(Debug)]
pub(crate) struct Slot {
    counts: Counts,
    pub(crate) keys: Vec<LimitKey>,
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut counts = self.counts.lock();
        for key in &self.keys {
            let Some(running) = counts.get_mut(key) else { continue };
            running.count = running.count.saturating_sub(1);
            if let Some(released) = running.released.take() {
                released.notify_one();
            }
            if running.count == 0 {
                counts.remove(key);
            }
        }
    }
}

enum Reservation {
    Granted(Slot),
    Busy(LimitKey, Arc<Notify>),
    OverLimit,
}

impl FailureLimiter {
    /// Waits until the name and user can afford one more failure. Returns `None` once any key has reached its limit.
    pub(crate) async fn reserve(&self, keys: &[LimitKey]) -> Option<Slot> {
        let (mut queued_for, mut turn) = (None, None);
        loop {
            // The waits are boxed to keep the future small for logins that do not wait.
            match self.try_reserve(keys) {
                Reservation::Granted(slot) => return Some(slot),
                Reservation::OverLimit => return None,
                Reservation::Busy(key, released) if queued_for == Some(key) => {
                    Box::pin(released.notified()).await;
                }
                Reservation::Busy(key, _) => {
                    drop(turn.take());
                    turn = Some(Box::pin(self.in_flight.queues.enter(key)).await);
                    queued_for = Some(key);
                }
            }
        }
    }

    fn try_reserve(&self, keys: &[LimitKey]) -> Reservation {
        // While this is locked, a failed login is either still running or already recorded.
        let mut counts = self.in_flight.counts.lock();
        for key in keys {
            let Some(left) = self.failures_left(*key) else { continue };
            if left == 0 {
                return Reservation::OverLimit;
            }
            if let Some(running) = counts.get_mut(key).filter(|running| running.count >= left) {
                return Reservation::Busy(*key, Arc::clone(running.released.get_or_insert_default()));
            }
        }
        let keys: Vec<LimitKey> =
            keys.iter().copied().filter(|key| !matches!(key, LimitKey::Client(..))).collect();
        for key in &keys {
            counts.entry(*key).or_default().count += 1;
        }
        Reservation::Granted(Slot { counts: Arc::clone(&self.in_flight.counts), keys })
    }

    /// Returns `None` if the key has no limit, and 0 exactly when [`Self::retry_after`] reports the key.
    fn failures_left(&self, key: LimitKey) -> Option<u64> {
        let cost = self.failure_cost(key)?;
        let free_at = self.free_at.lock().get(&key).copied();
        let used = free_at.map_or(0, |free_at| free_at.saturating_sub(self.now()));
        MICROS_PER_MINUTE.saturating_sub(used).checked_div(cost)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use futures::FutureExt as _;
    use futures::future::join_all;

    use super::*;
    use crate::rate_limit::Limits;

    const ADDRESS: LimitKey = LimitKey::Client(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 32);
    const ALICE: [LimitKey; 2] = [ADDRESS, LimitKey::Name([1; 16])];

    fn limiter() -> FailureLimiter {
        FailureLimiter::new(Limits { client_refusals: 2, refusals_per_user: 1, ..Limits::default() })
    }

    /// Returns how many of 300 simultaneous logins run.
    async fn burst(limiter: &FailureLimiter, keys: &[LimitKey], fails: bool) -> usize {
        let login = |_| async move {
            let _slot = limiter.reserve(keys).await?;
            tokio::task::yield_now().await;
            if fails {
                limiter.record_failure(keys, &[]);
            }
            Some(())
        };
        join_all((0..300).map(login)).await.into_iter().flatten().count()
    }

    #[tokio::test]
    async fn a_burst_stops_at_the_limit_only_if_it_fails() {
        let limiter = limiter();
        assert_eq!(burst(&limiter, &ALICE, false).await, 300);
        assert_eq!(burst(&limiter, &ALICE, true).await, 1);
        assert!(limiter.in_flight.counts.lock().is_empty());
    }

    #[test]
    fn no_login_waits_for_its_address_or_network() {
        let limiter = limiter();
        for client in ["192.0.2.1", "2001:db8::1"] {
            let keys = limiter.client_keys(client);
            let slots: Vec<_> = (0..300).map(|_| limiter.reserve(&keys).now_or_never().flatten()).collect();
            assert!(slots.iter().all(Option::is_some), "{client}");
            drop(slots);
        }
    }

    #[test]
    fn excess_failures_lengthen_the_wait() {
        let limiter = FailureLimiter::new(Limits::default());
        for _ in 0..1000 {
            limiter.record_failure_at(&[ADDRESS], &[], 0);
        }
        // At ten a second, 400 excess failures and the next attempt take 40.1 seconds.
        assert_eq!(limiter.retry_after_at(&[ADDRESS], 0).unwrap().1.as_millis(), 40_100);
    }

    #[test]
    fn waiting_and_cancelled_logins_hold_no_slot() {
        let limiter = limiter();
        let running = limiter.reserve(&ALICE).now_or_never();
        let (mut second, mut third) = (Box::pin(limiter.reserve(&ALICE)), Box::pin(limiter.reserve(&ALICE)));
        assert!(second.as_mut().now_or_never().is_none() && third.as_mut().now_or_never().is_none());
        assert!(limiter.reserve(&[ADDRESS]).now_or_never().flatten().is_some());
        drop((running, second));
        assert!(third.now_or_never().flatten().is_some());
    }
}
