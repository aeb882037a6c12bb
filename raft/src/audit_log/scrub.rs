//! Reads all stored rows after startup and once a day, because a damaged block is noticed only when it is read.
//!
//! Its segment is then rewritten without it, and the repair task fetches the rows.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use super::{AuditLog, AuditLogError};

const PASS_INTERVAL: Duration = Duration::from_secs(86_400);
/// Together, these limit a pass to 40,000 rows a second.
const ROWS_PER_CHECK: usize = 4000;
const CHECK_PAUSE: Duration = Duration::from_millis(100);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl AuditLog {
    pub(crate) async fn scrub_periodically(self: Arc<Self>) {
        let counters = &self.reader.counters;
        let (mut position, mut pass_started) = (Some(0), Instant::now());
        // A position at which a read has failed. It goes first, until it can be read.
        let mut suspect = None;
        loop {
            sleep(if counters.is_unreadable.load(Ordering::Relaxed) { RETRY_PAUSE } else { CHECK_PAUSE })
                .await;
            suspect = suspect.or_else(|| counters.suspect_row.swap(0, Ordering::Relaxed).checked_sub(1));
            let Some(after) = suspect.or(position) else {
                if timeout_at(pass_started + PASS_INTERVAL, counters.has_suspect.notified()).await.is_err() {
                    (position, pass_started) = (Some(0), Instant::now());
                }
                continue;
            };
            match self.run_blocking(move |audit_log| audit_log.check_after(after)).await {
                Ok(next) => {
                    counters.is_unreadable.store(false, Ordering::Relaxed);
                    if suspect.take().is_none() {
                        position = next;
                    }
                }
                Err(error) => {
                    suspect = Some(after);
                    if !counters.is_unreadable.swap(true, Ordering::Relaxed) {
                        counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
                        tracing::error!(after, %error, "stored audit log rows are unreadable");
                    }
                }
            }
        }
    }

    /// Reads some rows after row `last`. Returns where to continue, or `None` at the end.
    fn check_after(&self, last: u64) -> Result<Option<u64>, AuditLogError> {
        let first = last.max(self.reader.anchor().number).saturating_add(1);
        loop {
            match self.reader.segments.range(first, u64::MAX, ROWS_PER_CHECK) {
                Err(AuditLogError::CorruptRow(row)) => self.write(move |store| store.discard_damaged(row))?,
                rows => return Ok(rows?.last().map(|row| row.number)),
            }
        }
    }
}
