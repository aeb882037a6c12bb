//! Failover between servers that verify OTPs: the order in which they are tried, and which reply wins.
//!
//! An OTP works only once, and a slow server may have consumed it in a backend shared with the next server. So an
//! accept is always final, but a reject is final only once no earlier server can still accept.
//!
//! An unresponsive server is tried last until it responds again. It is never skipped, because some logins have no other
//! server. After several consecutive timeouts, logins that have only this server use a shorter timeout.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tessera_core::secret::SecretText;
use tokio::time::timeout;

use crate::server_list::ServerList;

/// A server counts as unresponsive if it has not replied within this time, which is longer than the one second by which
/// `FreeRADIUS` delays rejections. A refused connection fails immediately and does not mark the server as unresponsive.
pub(crate) const UNRESPONSIVE_AFTER: Duration = Duration::from_millis(1200);
/// The number of consecutive timeouts after which a server is considered down. A single timeout may just be a dropped
/// request.
const TIMEOUTS_UNTIL_DOWN: u32 = 3;
/// The timeout count resets after this long.
const RESET_AFTER: Duration = Duration::from_secs(20);
/// The shorter timeout used for servers that are marked as down. Most servers respond within this time once they have
/// recovered.
const SHORT_TIMEOUT: Duration = Duration::from_millis(1500);
/// The slow servers are forgotten once there are this many.
const SLOW_SERVERS_MAX: usize = 1000;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct ServerKey {
    /// Host and port, which are safe to show.
    address: String,
    /// The address and a digest of the shared secret, because RADIUS servers ignore requests with a wrong secret.
    id: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerReply<T> {
    /// The server accepted the OTP. This result is final.
    Accept(T),
    /// The server rejected the OTP. This result is final, unless a server that was tried earlier subsequently accepts
    /// the OTP.
    Reject(T),
    /// An inconclusive reply; the next server is tried.
    Inconclusive(T),
}

/// Server health observed since this node started.
#[derive(derive_more::Debug)]
#[debug("ServerHealth")]
pub(crate) struct ServerHealth {
    timeouts: ServerList,
    /// The servers that have ever been slow to respond.
    slow: Mutex<BTreeSet<String>>,
    /// Randomly keyed, so that a digest cannot be used to guess the secret.
    digest_hasher: RandomState,
}

impl Default for ServerHealth {
    fn default() -> Self {
        let timeouts = ServerList::new(|_| RESET_AFTER);
        Self { timeouts, slow: Mutex::default(), digest_hasher: RandomState::new() }
    }
}

impl ServerHealth {
    pub(crate) fn key(&self, address: String, secret: Option<&SecretText>) -> ServerKey {
        let digest = self.digest_hasher.hash_one(secret.map(SecretText::expose));
        ServerKey { id: format!("{address} {digest}"), address }
    }

    /// Sorts servers into the order in which to try them. Unresponsive servers come last, oldest timeout first.
    pub(crate) fn sort_by_health<S>(&self, mut servers: Vec<(ServerKey, S)>) -> Vec<(ServerKey, S)> {
        servers.sort_by_cached_key(|(name, _)| self.timeouts.failed_at(&name.id));
        servers
    }

    /// Returns how long a login waits for these servers. The timeout is short if all of the servers are down and none
    /// of them has ever been slow to respond.
    pub(crate) fn login_timeout<S>(&self, servers: &[(ServerKey, S)], now: Instant) -> Duration {
        let is_down = |(name, _): &(ServerKey, S)| {
            self.timeouts.recent_failures(&name.id, now) >= TIMEOUTS_UNTIL_DOWN
                && !self.slow.lock().contains(&name.id)
        };
        if servers.iter().all(is_down) { SHORT_TIMEOUT } else { Duration::MAX }
    }

    pub(crate) fn down_count(&self, now: Instant) -> usize {
        self.timeouts.count(TIMEOUTS_UNTIL_DOWN, now)
    }

    /// Tries the servers in order until one gives a final reply, and records timeouts.
    ///
    /// The next attempt starts when a reply is inconclusive or the latest attempt's delay has elapsed. Earlier attempts
    /// keep running, so each needs its own timeout. With `try_all`, the remaining servers are tried even after a
    /// reject, because only the server that issued a challenge knows about it.
    ///
    /// Returns the conclusive reply or, failing that, the last one received. Returns `None` if there are no servers.
    pub(crate) async fn query<T, F>(
        &self,
        attempts: Vec<(&ServerKey, Duration, F)>,
        try_all: bool,
        is_response: fn(&T) -> bool,
    ) -> Option<T>
    where
        F: Future<Output = ServerReply<T>>,
    {
        let mut attempts = attempts.into_iter();
        let (mut in_flight, mut pending) = (FuturesUnordered::new(), BTreeMap::new());
        let (mut started, mut reject, mut last) = (0_usize, None, None);
        loop {
            let mut limit = Duration::MAX;
            if (reject.is_none() || try_all)
                && let Some((name, max_wait, attempt)) = attempts.next()
            {
                started += 1;
                let number = started;
                pending.insert(number, (name, Instant::now()));
                in_flight.push(async move { (number, attempt.await) });
                limit = max_wait;
            }
            let (number, response) = match timeout(limit, in_flight.next()).await {
                Ok(Some(ended)) => ended,
                Ok(None) => break,
                Err(_) => continue,
            };
            let (ServerReply::Accept(reply) | ServerReply::Reject(reply) | ServerReply::Inconclusive(reply)) =
                &response;
            if let Some((name, sent_at)) = pending.remove(&number) {
                self.record_result(name, sent_at, is_response(reply));
            }
            match response {
                ServerReply::Accept(reply) => {
                    (reject, last) = (None, Some(reply));
                    break;
                }
                ServerReply::Reject(reply) => reject = reject.or(Some((number, reply))),
                ServerReply::Inconclusive(reply) => last = Some(reply),
            }
            if !try_all
                && reject.as_ref().is_some_and(|(number, _)| pending.keys().all(|other| other > number))
            {
                break;
            }
        }
        for (name, sent_at) in pending.into_values() {
            self.record_result(name, sent_at, false);
        }
        reject.map(|(_, reply)| reply).or(last)
    }

    fn record_result(&self, name: &ServerKey, sent_at: Instant, has_responded: bool) {
        let now = Instant::now();
        if has_responded {
            self.record_response(name, sent_at, now);
        } else if now >= sent_at + UNRESPONSIVE_AFTER {
            self.record_timeout(name, sent_at, now);
        }
    }

    fn record_response(&self, name: &ServerKey, sent_at: Instant, now: Instant) {
        self.timeouts.clear(&name.id);
        if now >= sent_at + SHORT_TIMEOUT {
            let mut slow = self.slow.lock();
            if slow.len() >= SLOW_SERVERS_MAX {
                slow.clear();
            }
            slow.insert(name.id.clone());
        }
    }

    fn record_timeout(&self, name: &ServerKey, sent_at: Instant, now: Instant) {
        if !self.timeouts.is_failing(&name.id, sent_at) {
            self.timeouts.clear(&name.id);
        }
        if self.timeouts.record_failure(&name.id, sent_at, now) == Some(TIMEOUTS_UNTIL_DOWN) {
            let server = &name.address;
            tracing::warn!(server, "server is unresponsive, using a shorter timeout until it recovers");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::sync::Notify;

    use super::*;

    const LONG_DELAY: Duration = Duration::from_secs(3600);

    fn names(health: &ServerHealth) -> [ServerKey; 3] {
        ["a", "b", "c"].map(|address| health.key(address.to_owned(), None))
    }

    fn server_order(health: &ServerHealth) -> String {
        let servers = names(health).map(|name| (name, ()));
        health.sort_by_health(servers.into()).into_iter().map(|(name, ())| name.address).collect()
    }

    #[test]
    fn unresponsive_server_is_tried_last_until_it_responds() {
        let (health, start) = (ServerHealth::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        let [a, b, _] = names(&health);
        assert_eq!(server_order(&health), "abc");
        health.record_timeout(&a, start, after(2));
        assert_eq!(server_order(&health), "bca");
        health.record_timeout(&b, after(2), after(3));
        assert_eq!(server_order(&health), "cab");
        health.record_response(&b, after(4), after(5));
        assert_eq!(server_order(&health), "bca", "timeouts affect the order regardless of their age");
    }

    #[test]
    fn consecutive_timeouts_shorten_the_login_timeout() {
        let (health, start) = (ServerHealth::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        let [a, b, _] = names(&health);
        let is_short = |names: &[&ServerKey], second| {
            let servers: Vec<_> = names.iter().map(|name| (ServerKey::clone(name), ())).collect();
            health.login_timeout(&servers, after(second)) == SHORT_TIMEOUT
        };
        for (second, is_down) in [(2, false), (4, false), (6, true)] {
            health.record_timeout(&a, after(second - 1), after(second));
            // Timeouts of concurrent requests count as a single timeout.
            health.record_timeout(&a, start, after(second));
            assert_eq!(is_short(&[&a], second), is_down);
        }
        assert!(!is_short(&[&a, &b], 6), "the other server may respond");
        assert_eq!((health.down_count(after(6)), health.down_count(after(26))), (1, 0));
        health.record_timeout(&a, after(27), after(29));
        assert!(!is_short(&[&a], 29), "the count should reset after a while");

        // A slow server still needs the full timeout once it has recovered.
        health.record_response(&a, after(30), after(32));
        health.record_response(&a, after(33), after(33));
        for second in [35, 37, 39] {
            health.record_timeout(&a, after(second - 1), after(second));
        }
        assert_eq!((is_short(&[&a], 39), health.down_count(after(39))), (false, 1));
    }

    /// If the key omitted the secret, one token with a wrong secret would slow down logins for all other tokens.
    #[test]
    fn server_key_includes_the_secret() {
        let health = ServerHealth::default();
        let name = |secret: &str| health.key("a".to_owned(), Some(&secret.into()));
        assert!(name("right") == name("right") && name("right") != name("wrong"));
    }

    #[tokio::test]
    async fn immediate_failure_is_not_a_timeout() {
        let health = ServerHealth::default();
        let names = names(&health);
        let refuse = async |reply: u8| ServerReply::Inconclusive(reply);
        for _ in 0..TIMEOUTS_UNTIL_DOWN {
            let attempts =
                names.iter().zip(1..).map(|(name, reply)| (name, LONG_DELAY, refuse(reply))).collect();
            assert_eq!(health.query(attempts, false, |_| false).await, Some(3));
        }
        assert_eq!((server_order(&health).as_str(), health.down_count(Instant::now())), ("abc", 0));
    }

    #[tokio::test]
    async fn next_server_is_tried_only_if_needed() {
        for (response, expected, sent_at) in [
            (vec![ServerReply::Accept(1), ServerReply::Accept(2)], Some(1), 1),
            (vec![ServerReply::Reject(1), ServerReply::Accept(2)], Some(1), 1),
            (vec![ServerReply::Inconclusive(1), ServerReply::Reject(2), ServerReply::Accept(3)], Some(2), 2),
            (vec![ServerReply::Inconclusive(1), ServerReply::Inconclusive(2)], Some(2), 2),
            (vec![], None, 0),
        ] {
            let (health, started) = (ServerHealth::default(), AtomicUsize::new(0));
            let names = names(&health);
            let attempt = async |response: ServerReply<u8>| {
                started.fetch_add(1, Ordering::Relaxed);
                response
            };
            let attempts = names
                .iter()
                .zip(&response)
                .map(|(name, response)| (name, LONG_DELAY, attempt(*response)))
                .collect();
            assert_eq!(health.query(attempts, false, |_| true).await, expected);
            assert_eq!(started.load(Ordering::Relaxed), sent_at);
        }
    }

    /// The first server replies later than the second. The servers may share a backend, so the second may reject the
    /// OTP only because the first has already consumed it.
    #[tokio::test]
    async fn rejection_waits_for_replies_from_earlier_servers() {
        for (first, expected) in
            [(ServerReply::Accept(1), 1), (ServerReply::Reject(1), 2), (ServerReply::Inconclusive(1), 2)]
        {
            let (health, has_answered) = (ServerHealth::default(), Notify::new());
            let [a, b, c] = names(&health);
            let attempt = async |number: u8| match number {
                1 => {
                    has_answered.notified().await;
                    first
                }
                2 => {
                    has_answered.notify_one();
                    ServerReply::Reject(2)
                }
                _ => panic!("no further server should be tried after a reject"),
            };
            let attempts = vec![
                (&a, Duration::ZERO, attempt(1)),
                (&b, LONG_DELAY, attempt(2)),
                (&c, LONG_DELAY, attempt(3)),
            ];
            assert_eq!(health.query(attempts, false, |_| true).await, Some(expected));
        }
    }
}
