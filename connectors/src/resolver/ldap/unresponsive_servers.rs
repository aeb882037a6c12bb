//! Tracks the addresses of directory servers that timed out recently, so that they are tried last.
//!
//! They are never skipped: a server may have recovered while all others are down.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long a timeout is remembered.
const RESET_AFTER: Duration = Duration::from_secs(20);
/// Expired records are evicted once this many servers are tracked.
const SERVERS_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct UnresponsiveServers {
    records: Mutex<HashMap<String, TimeoutRecord>>,
}

#[derive(Clone, Copy, Debug)]
struct TimeoutRecord {
    since: Instant,
    count: u32,
}

/// Attempts in progress. On drop, overdue attempts are recorded as timeouts, even if the request was cancelled.
#[derive(Debug)]
pub(super) struct PendingAttempts<'a> {
    unresponsive: &'a UnresponsiveServers,
    started: Mutex<BTreeMap<String, (Instant, Duration)>>,
}

impl<'a> PendingAttempts<'a> {
    pub(super) fn new(tracker: &'a UnresponsiveServers) -> Self {
        Self { unresponsive: tracker, started: Mutex::default() }
    }

    /// Records the start and time limit of an attempt.
    pub(super) fn begin(&self, server: &str, max_wait: Duration) {
        let mut sent_at = self.started.lock().unwrap_or_else(PoisonError::into_inner);
        sent_at.insert(server.to_owned(), (Instant::now(), max_wait));
    }

    /// Records the outcome of an attempt to reach a server.
    pub(super) fn end(&self, server: &str, failed: bool) {
        let started = self.started.lock().unwrap_or_else(PoisonError::into_inner).remove(server);
        match started {
            Some((sent_at, _)) if failed => self.unresponsive.record_timeout(server, sent_at, Instant::now()),
            Some(_) | None => self.unresponsive.record_response(server),
        }
    }
}

impl Drop for PendingAttempts<'_> {
    fn drop(&mut self) {
        let now = Instant::now();
        let sent_at = std::mem::take(self.started.get_mut().unwrap_or_else(PoisonError::into_inner));
        for (server, (sent_at, max_wait)) in sent_at {
            if now.saturating_duration_since(sent_at) >= max_wait {
                self.unresponsive.record_timeout(&server, sent_at, now);
            }
        }
    }
}

impl UnresponsiveServers {
    fn records(&self) -> MutexGuard<'_, HashMap<String, TimeoutRecord>> {
        self.records.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves unresponsive servers to the end of the list.
    pub(super) fn sort_by_health<S>(&self, servers: Vec<(String, S)>, now: Instant) -> Vec<(String, S)> {
        let records = self.records();
        let mut all = servers;
        all.sort_by_key(|(name, _)| consecutive_timeouts(&records, name, now));
        all
    }

    pub(super) fn is_unresponsive(&self, server: &str, now: Instant) -> bool {
        consecutive_timeouts(&self.records(), server, now) > 0
    }

    fn record_response(&self, server: &str) {
        self.records().remove(server);
    }

    /// Records that a request sent at `sent_at` timed out. Timeouts of concurrent requests count as a single timeout.
    pub(super) fn record_timeout(&self, server: &str, sent_at: Instant, now: Instant) {
        let mut records = self.records();
        if records.len() >= SERVERS_MAX {
            records.retain(|_, record| now < record.since + RESET_AFTER);
        }
        let before = records.get(server).copied();
        if before.is_some_and(|record| sent_at < record.since) {
            return;
        }
        let times = before.map_or(0, |record| record.count).saturating_add(1);
        // Debug level only, because another server takes over.
        tracing::debug!(server, times, "a directory server's address is unresponsive and will be tried last");
        records.insert(server.to_owned(), TimeoutRecord { since: now, count: times });
    }
}

fn consecutive_timeouts(records: &HashMap<String, TimeoutRecord>, name: &str, now: Instant) -> u32 {
    records.get(name).filter(|record| now < record.since + RESET_AFTER).map_or(0, |record| record.count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unresponsive_servers_are_temporarily_tried_last() {
        let (tracker, start) = (UnresponsiveServers::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        for second in 1..=3 {
            tracker.record_timeout("a", after(second), after(second));
        }
        tracker.record_timeout("b", after(3), after(3));
        let servers = || ["a", "b", "c"].map(|name| (name.to_owned(), ()));
        let order = |now| -> String {
            tracker.sort_by_health(servers().into(), now).into_iter().map(|(name, ())| name).collect()
        };
        assert_eq!((order(after(4)).as_str(), order(after(24)).as_str()), ("cba", "abc"));
        assert!(tracker.is_unresponsive("b", after(4)) && !tracker.is_unresponsive("c", after(4)));
    }

    /// If these timeouts were not recorded, the next request would wait for the same slow servers.
    #[test]
    fn overdue_attempts_count_as_timeouts_on_cancellation() {
        let tracker = UnresponsiveServers::default();
        let waiting = PendingAttempts::new(&tracker);
        waiting.begin("a", Duration::ZERO);
        waiting.begin("b", Duration::from_secs(3600));
        drop(waiting);
        let now = Instant::now();
        assert!(tracker.is_unresponsive("a", now) && !tracker.is_unresponsive("b", now));
    }
}
