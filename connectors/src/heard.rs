//! Failover between servers that verify OTPs: the order in which they are tried, and which reply wins.
//!
//! An OTP works only once, and a slow server may have consumed it in a backend shared with the next server. So an
//! accept is always final, but a reject is final only once no earlier server can still accept.
//!
//! An unresponsive server is tried last until it responds again. It is never skipped, because some logins have no other
//! server. After several consecutive timeouts, logins that depend on it alone use a shorter timeout.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tessera_core::secret::SecretText;
use tokio::time::timeout;

/// A server counts as unresponsive after this long. Exceeds the one-second reject delay of `FreeRADIUS`. Refused
/// connections fail immediately and do not count.
pub(crate) const SILENCE: Duration = Duration::from_millis(1200);
/// Consecutive timeouts after which a server counts as down. A single one may just be a dropped request.
const TIMES: u32 = 3;
/// The timeout count resets after this long.
const PAUSE: Duration = Duration::from_secs(20);
/// Timeout for servers that are down. Most respond within this time once they have recovered.
const BRIEFLY: Duration = Duration::from_millis(1500);
/// Limit on tracked servers. Above it, servers without a recent timeout are evicted.
const SERVERS_MAX: usize = 1000;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Name {
    /// Host and port, which are safe to show.
    place: String,
    /// Digest of the shared secret, if any: a RADIUS server does not answer clients with a wrong one.
    digest: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Said<T> {
    /// Final immediately.
    Yes(T),
    /// Final unless an earlier server accepts.
    No(T),
    /// The next server is tried.
    Nothing(T),
}

#[derive(Clone, Copy, Debug, Default)]
struct Record {
    /// Time of the last timeout, or `None` if the server has responded since.
    silent: Option<Instant>,
    times: u32,
    /// Whether it has ever been slow to answer.
    is_slow: bool,
}

/// Server health observed since this node started. Servers that have always been fast are not tracked.
#[derive(Default)]
pub(crate) struct Heard {
    known: Mutex<HashMap<Name, Record>>,
    /// Randomly keyed, so that a digest cannot be used to guess the secret.
    digests: RandomState,
}

impl fmt::Debug for Heard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Heard").finish_non_exhaustive()
    }
}

impl Heard {
    pub(crate) fn name(&self, place: String, secret: Option<&SecretText>) -> Name {
        Name { place, digest: self.digests.hash_one(secret.map(SecretText::expose)) }
    }

    /// Sorts servers into the order in which to try them. Unresponsive servers come last, oldest timeout first.
    pub(crate) fn in_order<S>(&self, mut servers: Vec<(Name, S)>) -> Vec<(Name, S)> {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        servers.sort_by_key(|(name, _)| known.get(name).and_then(|record| record.silent));
        servers
    }

    /// Returns how long a login waits for these servers. The timeout is short if all are down and none was ever slow.
    pub(crate) fn patience<S>(&self, servers: &[(Name, S)], now: Instant) -> Duration {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let is_hopeless = |(name, _): &(Name, S)| {
            known.get(name).is_some_and(|record| record.is_down(now) && !record.is_slow)
        };
        if servers.iter().all(is_hopeless) { BRIEFLY } else { Duration::MAX }
    }

    /// Returns the number of servers that are down.
    pub(crate) fn count_down(&self, now: Instant) -> usize {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        known.values().filter(|record| record.is_down(now)).count()
    }

    /// Tries the servers in order until one gives a final reply, and records timeouts.
    ///
    /// The next attempt starts when a reply is inconclusive or the latest attempt's delay has elapsed. Earlier attempts
    /// keep running, so each needs its own timeout. With `try_all`, the remaining servers are tried even after a
    /// reject, because only the server that issued a challenge knows about it.
    ///
    /// Returns the final reply, otherwise the last one, or `None` if there are no servers.
    pub(crate) async fn ask<T, F>(
        &self,
        attempts: Vec<(&Name, Duration, F)>,
        asks_all: bool,
        was_heard: fn(&T) -> bool,
    ) -> Option<T>
    where
        F: Future<Output = Said<T>>,
    {
        let mut attempts = attempts.into_iter();
        let (mut under_way, mut open) = (FuturesUnordered::new(), BTreeMap::new());
        let (mut begun, mut no, mut last) = (0_usize, None, None);
        loop {
            let mut limit = Duration::MAX;
            if (no.is_none() || asks_all)
                && let Some((name, patience, attempt)) = attempts.next()
            {
                begun += 1;
                let number = begun;
                open.insert(number, (name, Instant::now()));
                under_way.push(async move { (number, attempt.await) });
                limit = patience;
            }
            let (number, said) = match timeout(limit, under_way.next()).await {
                Ok(Some(ended)) => ended,
                Ok(None) => break,
                Err(_) => continue,
            };
            let (Said::Yes(reply) | Said::No(reply) | Said::Nothing(reply)) = &said;
            if let Some((name, asked)) = open.remove(&number) {
                self.note(name, asked, was_heard(reply));
            }
            match said {
                Said::Yes(reply) => {
                    (no, last) = (None, Some(reply));
                    break;
                }
                Said::No(reply) => no = no.or(Some((number, reply))),
                Said::Nothing(reply) => last = Some(reply),
            }
            if !asks_all && no.as_ref().is_some_and(|(number, _)| open.keys().all(|other| other > number)) {
                break;
            }
        }
        for (name, asked) in open.into_values() {
            self.note(name, asked, false);
        }
        no.map(|(_, reply)| reply).or(last)
    }

    fn note(&self, name: &Name, asked: Instant, was_heard: bool) {
        let now = Instant::now();
        if was_heard {
            self.was_heard(name, asked, now);
        } else if now >= asked + SILENCE {
            self.was_silent(name, asked, now);
        }
    }

    fn was_heard(&self, name: &Name, asked: Instant, now: Instant) {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let before = known.remove(name).unwrap_or_default();
        if before.is_slow || now >= asked + BRIEFLY {
            known.insert(name.clone(), Record { is_slow: true, ..Record::default() });
        }
    }

    /// Records that a request sent at `sent_at` timed out. Concurrent requests count as one.
    fn was_silent(&self, name: &Name, asked: Instant, now: Instant) {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= SERVERS_MAX {
            known.retain(|_, record| record.is_recent(now));
        }
        let before = known.get(name).copied().unwrap_or_default();
        if before.silent.is_some_and(|noticed| asked < noticed) {
            return;
        }
        let times = if before.is_recent(asked) { before.times.saturating_add(1) } else { 1 };
        if times == TIMES {
            let server = &name.place;
            tracing::warn!(server, "server is unresponsive, using a shorter timeout until it recovers");
        }
        known.insert(name.clone(), Record { silent: Some(now), times, ..before });
    }
}

impl Record {
    fn is_recent(&self, now: Instant) -> bool {
        self.silent.is_some_and(|noticed| now < noticed + PAUSE)
    }

    fn is_down(&self, now: Instant) -> bool {
        self.times >= TIMES && self.is_recent(now)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::sync::Notify;

    use super::*;

    const PATIENT: Duration = Duration::from_secs(3600);

    fn names(heard: &Heard) -> [Name; 3] {
        ["a", "b", "c"].map(|place| heard.name(place.to_owned(), None))
    }

    fn order(heard: &Heard) -> String {
        let servers = names(heard).map(|name| (name, ()));
        heard.in_order(servers.into()).into_iter().map(|(name, ())| name.place).collect()
    }

    #[test]
    fn who_was_silent_is_asked_last_until_it_is_heard() {
        let (heard, begin) = (Heard::default(), Instant::now());
        let after = |seconds| begin + Duration::from_secs(seconds);
        let [a, b, _] = names(&heard);
        assert_eq!(order(&heard), "abc");
        heard.was_silent(&a, begin, after(2));
        assert_eq!(order(&heard), "bca");
        heard.was_silent(&b, after(2), after(3));
        assert_eq!(order(&heard), "cab");
        heard.was_heard(&b, after(4), after(5));
        assert_eq!(order(&heard), "bca", "timeouts affect the order regardless of their age");
    }

    #[test]
    fn logins_wait_briefly_after_several_silences_in_a_row() {
        let (heard, begin) = (Heard::default(), Instant::now());
        let after = |seconds| begin + Duration::from_secs(seconds);
        let [a, b, _] = names(&heard);
        let is_brief = |names: &[&Name], second| {
            let servers: Vec<_> = names.iter().map(|name| (Name::clone(name), ())).collect();
            heard.patience(&servers, after(second)) == BRIEFLY
        };
        for (second, is_down) in [(2, false), (4, false), (6, true)] {
            heard.was_silent(&a, after(second - 1), after(second));
            // Concurrent requests count as one.
            heard.was_silent(&a, begin, after(second));
            assert_eq!(is_brief(&[&a], second), is_down);
        }
        assert!(!is_brief(&[&a, &b], 6), "the other server may respond");
        assert_eq!((heard.count_down(after(6)), heard.count_down(after(26))), (1, 0));
        heard.was_silent(&a, after(27), after(29));
        assert!(!is_brief(&[&a], 29), "the count should reset after a while");

        // A slow server still needs the full timeout once it has recovered.
        heard.was_heard(&a, after(30), after(32));
        heard.was_heard(&a, after(33), after(33));
        for second in [35, 37, 39] {
            heard.was_silent(&a, after(second - 1), after(second));
        }
        assert_eq!((is_brief(&[&a], 39), heard.count_down(after(39))), (false, 1));
    }

    /// Otherwise one token with a wrong secret would slow down all others.
    #[test]
    fn a_server_is_known_by_its_secret_too() {
        let heard = Heard::default();
        let name = |secret: &str| heard.name("a".to_owned(), Some(&secret.into()));
        assert!(name("right") == name("right") && name("right") != name("wrong"));
    }

    #[tokio::test]
    async fn what_takes_no_time_is_no_silence() {
        let heard = Heard::default();
        let names = names(&heard);
        let refuse = async |reply: u8| Said::Nothing(reply);
        for _ in 0..TIMES {
            let attempts =
                names.iter().zip(1..).map(|(name, reply)| (name, PATIENT, refuse(reply))).collect();
            assert_eq!(heard.ask(attempts, false, |_| false).await, Some(3));
        }
        assert_eq!((order(&heard).as_str(), heard.count_down(Instant::now())), ("abc", 0));
    }

    #[tokio::test]
    async fn the_next_one_is_asked_only_if_it_has_to_be() {
        for (said, expected, asked) in [
            (vec![Said::Yes(1), Said::Yes(2)], Some(1), 1),
            (vec![Said::No(1), Said::Yes(2)], Some(1), 1),
            (vec![Said::Nothing(1), Said::No(2), Said::Yes(3)], Some(2), 2),
            (vec![Said::Nothing(1), Said::Nothing(2)], Some(2), 2),
            (vec![], None, 0),
        ] {
            let (heard, begun) = (Heard::default(), AtomicUsize::new(0));
            let names = names(&heard);
            let attempt = async |said: Said<u8>| {
                begun.fetch_add(1, Ordering::Relaxed);
                said
            };
            let attempts =
                names.iter().zip(&said).map(|(name, said)| (name, PATIENT, attempt(*said))).collect();
            assert_eq!(heard.ask(attempts, false, |_| true).await, expected);
            assert_eq!(begun.load(Ordering::Relaxed), asked);
        }
    }

    /// The first server replies after the second. They may share a backend, in which the OTP is already consumed.
    #[tokio::test]
    async fn a_no_waits_for_those_who_were_asked_before() {
        for (first, expected) in [(Said::Yes(1), 1), (Said::No(1), 2), (Said::Nothing(1), 2)] {
            let (heard, has_answered) = (Heard::default(), Notify::new());
            let [a, b, c] = names(&heard);
            let attempt = async |number: u8| match number {
                1 => {
                    has_answered.notified().await;
                    first
                }
                2 => {
                    has_answered.notify_one();
                    Said::No(2)
                }
                _ => panic!("no further server should be tried after a reject"),
            };
            let attempts =
                vec![(&a, Duration::ZERO, attempt(1)), (&b, PATIENT, attempt(2)), (&c, PATIENT, attempt(3))];
            assert_eq!(heard.ask(attempts, false, |_| true).await, Some(expected));
        }
    }
}
