//! Single-user lookups over a shared connection.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::time::timeout;

use super::error::DirectoryError;
use super::search::{self, FoundEntries, Query};
use super::service_connection::Connection;
use super::{LdapResolver, PAGE_SIZE_MAX};
use crate::resolver::hedge::hedged;

/// Delay before a search on a recently used connection is repeated on a new connection. The delay must leave enough
/// time for the retry, which may reach a healthier server.
const HEDGE_DELAY: Duration = Duration::from_millis(1800);
/// Used instead of `HEDGE_DELAY` if the connection has been idle and may be stale.
const IDLE_CONNECTION_HEDGE_DELAY: Duration = Duration::from_millis(1200);
/// A timeout counts as a server failure only after waiting this long (or the configured timeout, if that is shorter).
const PENALTY_THRESHOLD: Duration = Duration::from_millis(900);
/// How long slow searches are not repeated after a repeat that did not help.
const REPEAT_PAUSE: Duration = Duration::from_secs(10);

/// Tells a slow server from a silent connection. Repeating its searches would double the load on a slow server.
#[derive(Debug, Default)]
pub(super) struct Repeats {
    /// When a slow search was last repeated, unless a repeat has been answered first since.
    last_in_vain: Mutex<Option<tokio::time::Instant>>,
}

impl Repeats {
    fn are_paused(&self) -> bool {
        self.last_in_vain.lock().is_some_and(|at| at.elapsed() < REPEAT_PAUSE)
    }
}

impl LdapResolver {
    /// Returns the first matching entry, or every match if `all` is set.
    pub(super) async fn lookup(
        &self,
        query: &Query<'_>,
        deadline: Instant,
        all: bool,
    ) -> Result<FoundEntries, DirectoryError> {
        self.servers.fail_over(|| self.ask_server(query, deadline, all)).await
    }

    /// If the connection is broken, the search is retried once on a new connection. If it falls silent, a new
    /// connection is tried in parallel. A search with `all` follows another search and gets only the remaining time, so
    /// its timeout does not count against the server.
    async fn ask_server(
        &self,
        query: &Query<'_>,
        deadline: Instant,
        all: bool,
    ) -> Result<FoundEntries, DirectoryError> {
        let shared = self.servers.service_connection(deadline).await?;
        let (sent_at, hedge_timer) = (Instant::now(), tokio::time::Instant::now());
        let is_paused = self.repeats.are_paused();
        let max_wait = match (all, shared.may_be_stale()) {
            (true, _) => Duration::MAX,
            (false, true) => IDLE_CONNECTION_HEDGE_DELAY,
            (false, false) => HEDGE_DELAY,
        };
        // The attempt returns a nested `Result`: an outer error triggers a retry, whereas the inner result is final.
        let attempt =
            async |reconnect: bool| -> Result<Result<FoundEntries, DirectoryError>, DirectoryError> {
                let mut connection = shared.clone();
                if reconnect {
                    let left = deadline.saturating_duration_since(Instant::now());
                    let is_slow = hedge_timer.elapsed() >= max_wait;
                    let answers_others = shared.idle_time() < PENALTY_THRESHOLD;
                    if left.is_zero() || (is_slow && (is_paused || answers_others)) {
                        return Err(DirectoryError::timeout());
                    }
                    if is_slow {
                        *self.repeats.last_in_vain.lock() = Some(tokio::time::Instant::now());
                    }
                    let replacement =
                        timeout(left, self.replace_connection(&shared, sent_at, deadline)).await;
                    connection = replacement.unwrap_or_else(|_| Err(DirectoryError::timeout()))?;
                }
                let started = Instant::now();
                let time = query.timeout.min(deadline.saturating_duration_since(started));
                let query = Query { timeout: time, time_limit: time, ..query.clone() };
                let answer = if all {
                    self.find_few(&mut connection.ldap, &query).await
                } else {
                    search::find_first(&mut connection.ldap, &query).await
                };
                if let Err(lost @ DirectoryError::ConnectionLost { timed_out: is_timeout, .. }) = answer {
                    let had_enough_time =
                        is_timeout && !all && time >= PENALTY_THRESHOLD.min(self.config().response_timeout);
                    self.servers.discard(&connection, had_enough_time.then_some(started)).await;
                    // Retrying a search for all entries would time out again.
                    return if is_timeout && all { Ok(Err(lost)) } else { Err(lost) };
                }
                if reconnect {
                    *self.repeats.last_in_vain.lock() = None;
                }
                Ok(self.servers.record_answer(&connection, query.base, answer).await)
            };
        match hedged(vec![(max_wait, attempt(false)), (Duration::MAX, attempt(true))]).await {
            Ok(answer) => answer,
            Err(mut problems) => Err(problems.pop().unwrap_or_else(DirectoryError::timeout)),
        }
    }

    /// Returns all matches. Samba reads every entry of a paged search twice, so a domain is first asked without paging.
    async fn find_few(
        &self,
        ldap: &mut ldap3::Ldap,
        query: &Query<'_>,
    ) -> Result<FoundEntries, DirectoryError> {
        if self.config().is_active_directory() {
            let found = search::search_with_limit(ldap, query, 0).await?;
            if !found.truncated {
                return Ok(found);
            }
        }
        search::find_all(ldap, query, PAGE_SIZE_MAX).await
    }

    /// Replaces a slow or broken connection. A broken connection has already been discarded by the time this is called.
    async fn replace_connection(
        &self,
        slow: &Connection,
        sent_at: Instant,
        deadline: Instant,
    ) -> Result<Connection, DirectoryError> {
        self.servers.discard(slow, Some(sent_at)).await;
        self.servers.service_connection(deadline).await
    }
}
