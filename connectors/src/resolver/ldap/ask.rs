//! Searches for single users, on a shared connection.

use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::error::DirectoryError;
use super::search::{self, FoundEntries, Query};
use super::server::{Blame, Connection};
use super::{LdapResolver, PAGE_MAX};
use crate::resolver::in_turn::in_turn;

/// Delay before a search on a recently used connection is repeated on a new one. Must leave enough time for the retry,
/// which may reach a healthier server.
const PATIENCE: Duration = Duration::from_millis(1800);
/// The delay for a connection that may be stale.
const DOUBTFUL_PATIENCE: Duration = Duration::from_millis(1200);
/// A timeout counts against the server only if it had this much time, or the configured timeout if that is shorter.
const FAIR_TIME: Duration = Duration::from_millis(900);

impl LdapResolver {
    /// Returns the first matching entry, or every match if `all` is set.
    ///
    /// A broken connection is replaced once. If a response is slow, a new connection is tried in parallel. A search
    /// with `all` (for a user's groups) follows another search and gets only the remaining time, so its timeout does
    /// not count against the server.
    pub(super) async fn ask(
        &self,
        query: &Query<'_>,
        end: Instant,
        all: bool,
    ) -> Result<FoundEntries, DirectoryError> {
        let kept = self.servers.service(end).await?;
        let asked = Instant::now();
        let patience = match (all, kept.is_doubtful()) {
            (true, _) => Duration::MAX,
            (false, true) => DOUBTFUL_PATIENCE,
            (false, false) => PATIENCE,
        };
        // The outer error triggers a retry; the inner result is final.
        let attempt = async |anew: bool| -> Result<Result<FoundEntries, DirectoryError>, DirectoryError> {
            let mut connection = kept.clone();
            if anew {
                let left = end.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    return Err(DirectoryError::silence());
                }
                let another = timeout(left, self.another(&kept, asked, end)).await;
                connection = another.unwrap_or_else(|_| Err(DirectoryError::silence()))?;
            }
            let begun = Instant::now();
            let time = query.patience.min(end.saturating_duration_since(begun));
            let query = Query { patience: time, ..query.clone() };
            let answer = if all {
                search::all(&mut connection.ldap, &query, PAGE_MAX).await
            } else {
                search::first(&mut connection.ldap, &query).await
            };
            if let Err(lost @ DirectoryError::Lost { silent, .. }) = answer {
                let is_fair = silent && !all && time >= FAIR_TIME.min(self.config().response_timeout);
                let blame = match (is_fair, anew) {
                    (false, _) => Blame::Nobody,
                    (true, false) => Blame::Connection,
                    (true, true) => Blame::Server,
                };
                self.servers.give_up(&connection, blame, begun).await;
                // Retrying a search for all entries would time out again.
                return if silent && all { Ok(Err(lost)) } else { Err(lost) };
            }
            self.servers.heard(&connection);
            Ok(answer)
        };
        match in_turn(vec![(patience, attempt(false)), (Duration::MAX, attempt(true))]).await {
            Ok(answer) => answer,
            Err(mut problems) => Err(problems.pop().unwrap_or_else(DirectoryError::silence)),
        }
    }

    /// Replaces a slow connection. A broken one has already been discarded.
    async fn another(
        &self,
        kept: &Connection,
        asked: Instant,
        end: Instant,
    ) -> Result<Connection, DirectoryError> {
        self.servers.give_up(kept, Blame::Connection, asked).await;
        self.servers.service(end).await
    }
}
