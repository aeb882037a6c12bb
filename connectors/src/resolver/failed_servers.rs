//! Remembers the directory and database servers whose last call failed. They are tried last, and never skipped.

use std::time::{Duration, Instant};

use crate::server_list::ServerList;

/// How often a failed server is probed while other servers take its calls.
const PROBE_INTERVAL: Duration = Duration::from_secs(20);
/// A server that has not been tried for this long may have recovered or been removed, so it is not reported.
const REPORT_PERIOD: Duration = Duration::from_secs(120);

#[derive(Debug)]
pub(crate) struct FailedServers(ServerList);

impl Default for FailedServers {
    fn default() -> Self {
        Self(ServerList::new(|_| REPORT_PERIOD))
    }
}

impl FailedServers {
    /// Logs the start of a series of failures.
    pub(crate) fn record_failure(&self, resolver: &str, server: &str, problem: &str) {
        if self.0.record_failure(server, now(), now()) == Some(1) {
            tracing::warn!(resolver.name = %resolver, server, error = %problem, "a resolver's server has failed");
        }
    }

    pub(crate) fn record_success(&self, server: &str) {
        if self.0.clear(server) {
            tracing::info!(server, "a resolver's server responds again");
        }
    }

    /// Moves the failed servers to the end, and the latest failure last.
    pub(crate) fn sort(&self, servers: &mut [&str]) {
        servers.sort_by_cached_key(|server| self.0.failed_at(server));
    }

    /// Returns true if the caller should find out whether the server has recovered.
    pub(crate) fn claim_probe(&self, server: &str) -> bool {
        self.0.claim_probe(server, PROBE_INTERVAL, now())
    }

    pub(crate) fn count(&self) -> usize {
        self.0.count(1, now())
    }
}

/// Tokio's clock, which also runs the resolvers' timeouts.
fn now() -> Instant {
    tokio::time::Instant::now().into_std()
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
