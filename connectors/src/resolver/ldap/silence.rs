//! Tracks directory servers and addresses that timed out recently, so that they are tried last.
//!
//! They are never skipped: a server may have recovered while all others are down.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long a timeout is remembered.
const PAUSE: Duration = Duration::from_secs(20);
/// Limit on tracked servers. Above it, expired records are evicted.
const SERVERS_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct Silence {
    known: Mutex<HashMap<String, Quiet>>,
}

#[derive(Clone, Copy, Debug)]
struct Quiet {
    since: Instant,
    times: u32,
}

/// Attempts in progress. On drop, overdue attempts are recorded as timeouts, even if the request was cancelled.
#[derive(Debug)]
pub(super) struct Waiting<'a> {
    silence: &'a Silence,
    asked: Mutex<BTreeMap<String, (Instant, Duration)>>,
}

impl<'a> Waiting<'a> {
    pub(super) fn new(silence: &'a Silence) -> Self {
        Self { silence, asked: Mutex::default() }
    }

    /// Records the start and time limit of an attempt.
    pub(super) fn begin(&self, server: &str, patience: Duration) {
        let mut asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        asked.insert(server.to_owned(), (Instant::now(), patience));
    }

    /// Records how a server's attempt ended.
    pub(super) fn end(&self, server: &str, is_silence: bool) {
        let begun = self.asked.lock().unwrap_or_else(PoisonError::into_inner).remove(server);
        match begun {
            Some((asked, _)) if is_silence => self.silence.silent(server, asked, Instant::now()),
            Some(_) | None => self.silence.heard(server),
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let now = Instant::now();
        let asked = std::mem::take(self.asked.get_mut().unwrap_or_else(PoisonError::into_inner));
        for (server, (asked, patience)) in asked {
            if now.saturating_duration_since(asked) >= patience {
                self.silence.silent(&server, asked, now);
            }
        }
    }
}

impl Silence {
    fn known(&self) -> MutexGuard<'_, HashMap<String, Quiet>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sorts the unresponsive servers last.
    pub(super) fn in_order<S>(&self, servers: Vec<(String, S)>, now: Instant) -> Vec<(String, S)> {
        let known = self.known();
        let mut all = servers;
        all.sort_by_key(|(name, _)| times(&known, name, now));
        all
    }

    pub(super) fn is_silent(&self, server: &str, now: Instant) -> bool {
        times(&self.known(), server, now) > 0
    }

    fn heard(&self, server: &str) {
        self.known().remove(server);
    }

    /// Records that a request sent at `sent_at` timed out. Concurrent requests count as one.
    pub(super) fn silent(&self, server: &str, asked: Instant, now: Instant) {
        let mut known = self.known();
        if known.len() >= SERVERS_MAX {
            known.retain(|_, quiet| now < quiet.since + PAUSE);
        }
        let before = known.get(server).copied();
        if before.is_some_and(|quiet| asked < quiet.since) {
            return;
        }
        let times = before.map_or(0, |quiet| quiet.times).saturating_add(1);
        // Debug level only, because another server takes over.
        tracing::debug!(
            server,
            times,
            "directory server or address is unresponsive and will be tried last"
        );
        known.insert(server.to_owned(), Quiet { since: now, times });
    }
}

fn times(known: &HashMap<String, Quiet>, name: &str, now: Instant) -> u32 {
    known.get(name).filter(|quiet| now < quiet.since + PAUSE).map_or(0, |quiet| quiet.times)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_ones_come_last_for_a_while() {
        let (silence, begin) = (Silence::default(), Instant::now());
        let after = |seconds| begin + Duration::from_secs(seconds);
        for second in 1..=3 {
            silence.silent("a", after(second), after(second));
        }
        silence.silent("b", after(3), after(3));
        let servers = || ["a", "b", "c"].map(|name| (name.to_owned(), ()));
        let order = |now| -> String {
            silence.in_order(servers().into(), now).into_iter().map(|(name, ())| name).collect()
        };
        assert_eq!((order(after(4)).as_str(), order(after(24)).as_str()), ("cba", "abc"));
        assert!(silence.is_silent("b", after(4)) && !silence.is_silent("c", after(4)));
    }

    /// Otherwise the next request would wait for the same servers again.
    #[test]
    fn who_had_its_time_when_the_request_was_given_up_was_silent() {
        let silence = Silence::default();
        let waiting = Waiting::new(&silence);
        waiting.begin("a", Duration::ZERO);
        waiting.begin("b", Duration::from_secs(3600));
        drop(waiting);
        let now = Instant::now();
        assert!(silence.is_silent("a", now) && !silence.is_silent("b", now));
    }
}
