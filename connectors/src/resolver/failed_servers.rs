//! Remembers the directory and database servers whose last call failed. They are tried last, and never skipped.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// How often a failed server is probed while other servers take its calls.
const PROBE_INTERVAL: Duration = Duration::from_secs(20);
/// A server that has not been tried for this long may have recovered or been removed, so it is not reported.
const REPORT_PERIOD: Duration = Duration::from_secs(120);
/// The servers that are no longer reported are forgotten once this many have failed.
const SERVERS_MAX: usize = 1000;

/// The time of each server's last failure or probe.
#[derive(Debug, Default)]
pub(crate) struct FailedServers(Mutex<BTreeMap<String, Instant>>);

impl FailedServers {
    /// Logs the start of a series of failures.
    pub(crate) fn record_failure(&self, resolver: &str, server: &str, problem: &str) {
        let mut failures = self.failures();
        if failures.len() >= SERVERS_MAX {
            failures.retain(|_, at| at.elapsed() < REPORT_PERIOD);
        }
        if failures.insert(server.to_owned(), Instant::now()).is_none() {
            tracing::warn!(resolver.name = %resolver, server, error = %problem, "a resolver's server has failed");
        }
    }

    pub(crate) fn record_success(&self, server: &str) {
        if self.failures().remove(server).is_some() {
            tracing::info!(server, "a resolver's server responds again");
        }
    }

    /// Moves the failed servers to the end, and the latest failure last.
    pub(crate) fn sort(&self, servers: &mut [&str]) {
        let failures = self.failures();
        servers.sort_by_key(|server| failures.get(*server).copied());
    }

    /// Returns true if the caller should find out whether the server has recovered.
    pub(crate) fn claim_probe(&self, server: &str) -> bool {
        let mut failures = self.failures();
        let due = failures.get_mut(server).filter(|at| at.elapsed() >= PROBE_INTERVAL);
        due.map(|at| *at = Instant::now()).is_some()
    }

    pub(crate) fn count(&self) -> usize {
        self.failures().values().filter(|at| at.elapsed() < REPORT_PERIOD).count()
    }

    fn failures(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_failed_server_stays_last_until_it_responds() {
        let failed = FailedServers::default();
        let order = || {
            let mut servers = ["a", "b", "c"];
            failed.sort(&mut servers);
            servers.concat()
        };
        failed.record_failure("staff", "b", "refused");
        advance(PROBE_INTERVAL).await;
        failed.record_failure("staff", "a", "refused");
        assert_eq!((order().as_str(), failed.count()), ("cba", 2));
        assert_eq!(
            ["a", "b", "b", "c"].map(|server| failed.claim_probe(server)),
            [false, true, false, false]
        );
        advance(REPORT_PERIOD).await;
        failed.record_success("b");
        assert_eq!((order().as_str(), failed.count()), ("bca", 0));
    }
}
