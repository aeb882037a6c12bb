//! Reads all stored rows after startup and once a day, because sled notices a corrupt page only when it is read.
//!
//! Rows that have disappeared are left to the repair task. A corrupt database is rewritten without the unreadable rows.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{AuditLog, AuditLogError, SALVAGE_INTERVAL};

const PASS_INTERVAL: Duration = Duration::from_secs(86_400);
/// Together, these limit a pass to 40,000 rows a second.
const STEPS_PER_CHECK: usize = 4;
const CHECK_PAUSE: Duration = Duration::from_millis(100);
const IDLE_PAUSE: Duration = Duration::from_secs(1);

impl AuditLog {
    pub(crate) async fn scrub_periodically(self: Arc<Self>) {
        let counters = &self.reader.counters;
        let (mut position, mut pass_started, mut salvaged_at) = (Some(0), Instant::now(), None::<Instant>);
        // A position at which a read has failed. It goes first, until it can be read.
        let mut suspect = None;
        loop {
            sleep(if position.is_some() && suspect.is_none() { CHECK_PAUSE } else { IDLE_PAUSE }).await;
            if position.is_none() && pass_started.elapsed() >= PASS_INTERVAL {
                (position, pass_started) = (Some(0), Instant::now());
            }
            suspect = suspect.or_else(|| counters.suspect_row.swap(0, Ordering::Relaxed).checked_sub(1));
            let Some(after) = suspect.or(position) else { continue };
            match self.run_blocking(move |audit_log| audit_log.check_after(after)).await {
                Ok(next) => {
                    counters.is_unreadable.store(false, Ordering::Relaxed);
                    if suspect.take().is_none() {
                        position = next;
                    }
                }
                Err(_) if self.reader.check_writable().is_err() => {}
                Err(error) => {
                    suspect = Some(after);
                    if !counters.is_unreadable.swap(true, Ordering::Relaxed) {
                        counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
                        tracing::error!(after, %error, "stored audit log rows are unreadable");
                    }
                    if error.is_corruption() && salvaged_at.is_none_or(|at| at.elapsed() >= SALVAGE_INTERVAL)
                    {
                        // The writer rewrites the database when it meets such an error, and returns that error.
                        let _ = self.run_blocking(|audit_log| audit_log.write(|_| Err(error))).await;
                        salvaged_at = Some(Instant::now());
                    }
                }
            }
        }
    }

    /// Reads some rows after row `last`. Returns the last of them, or `None` at the end of the contiguous rows.
    fn check_after(&self, mut last: u64) -> Result<Option<u64>, AuditLogError> {
        self.reader.check_writable()?;
        for _ in 0..STEPS_PER_CHECK {
            if last >= self.reader.status().contiguous_up_to {
                return Ok(None);
            }
            let next = self.reader.contiguous_step(last)?;
            let Some(next) =
                next.or_else(|| Some(self.reader.anchor().number).filter(|anchor| *anchor > last))
            else {
                self.reader.counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
                tracing::error!(after = last, "stored audit log rows have disappeared");
                return self.write(move |store| store.scan_after(last)).map(|()| None);
            };
            last = next;
        }
        Ok(Some(last))
    }
}
