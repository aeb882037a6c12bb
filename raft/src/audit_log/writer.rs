//! The thread that writes the audit log, and retries failed writes.
//!
//! Applied rows stay in memory until they are synced: at [`SYNC_BYTES`], after [`SYNC_INTERVAL`], or on `Flush`. No
//! snapshot is stored before a `Flush` has succeeded, so the Raft log has those rows. Without work, the thread sleeps.

use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender};
use std::time::{Duration, Instant};

use super::row_store::RowStore;
use super::unsynced::memory_of;
use super::{AuditLogError, ChainedRow, Request, SYNC_BYTES, receive_until};
use crate::diagnostics::{format_with_source, root_cause};

const SYNC_INTERVAL: Duration = Duration::from_secs(60);
const SYNC_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The pause between two steps of tidying.
const STEP_INTERVAL: Duration = Duration::from_millis(20);
const TIDY_RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// If more rows than this cannot be written, the writer exits and the node stops. A restart replays them from the log.
const UNSYNCED_BYTES_MAX: usize = if cfg!(test) { 1 << 20 } else { 64 << 20 };

pub(super) struct Writer {
    store: RowStore,
    indexer: SyncSender<Vec<ChainedRow>>,
    /// Appended rows that could not be checked yet, because reading the stored ones failed.
    unchecked: Vec<ChainedRow>,
    unchecked_bytes: usize,
    sync_at: Option<Instant>,
    tidy_at: Option<Instant>,
}

impl Writer {
    pub(super) fn new(store: RowStore, indexer: SyncSender<Vec<ChainedRow>>) -> Self {
        let tidy_at = Some(Instant::now());
        Self { store, indexer, unchecked: Vec::new(), unchecked_bytes: 0, sync_at: None, tidy_at }
    }

    /// Here and below, `sync` and `fail` have already reported the errors that are ignored.
    pub(super) fn run(mut self, requests: &Receiver<Request>) {
        while !(self.is_failing() && self.unsynced_bytes() > UNSYNCED_BYTES_MAX) {
            self.schedule_sync();
            match receive_until(requests, self.sync_at.into_iter().chain(self.tidy_at).min()) {
                Ok(Request::Close) | Err(RecvTimeoutError::Disconnected) => break,
                Ok(Request::Wake) | Err(RecvTimeoutError::Timeout) => {}
                Ok(Request::Append(rows)) => self.append(rows),
                Ok(Request::Call(call, reply)) => {
                    // The caller may have stopped waiting for the result.
                    let _ = reply.send(call(&mut self));
                }
            }
            if self.sync_at.is_some_and(|at| at <= Instant::now()) {
                let _ = self.sync();
            }
            if self.tidy_at.is_some_and(|at| at <= Instant::now()) {
                self.tidy();
            }
        }
        let _ = self.sync();
    }

    fn is_failing(&self) -> bool {
        self.store.reader.check_writable().is_err()
    }

    fn unsynced_bytes(&self) -> usize {
        self.unchecked_bytes + self.store.reader.counters.unsynced.lock().bytes()
    }

    fn schedule_sync(&mut self) {
        let bytes = self.unsynced_bytes();
        if bytes >= SYNC_BYTES && !self.is_failing() {
            self.sync_at = Some(Instant::now());
        } else if bytes > 0 {
            self.sync_at.get_or_insert_with(|| Instant::now() + SYNC_INTERVAL);
        }
    }

    fn append(&mut self, mut rows: Vec<ChainedRow>) {
        let is_retrying = !self.unchecked.is_empty();
        self.unchecked_bytes += rows.iter().map(memory_of).sum::<usize>();
        self.unchecked.append(&mut rows);
        if !is_retrying && let Err(error) = self.check_rows() {
            self.fail(&error);
        }
    }

    fn check_rows(&mut self) -> Result<(), AuditLogError> {
        while !self.unchecked.is_empty() {
            match self.store.accept(&self.unchecked, false) {
                Ok(()) => (self.unchecked, self.unchecked_bytes) = (Vec::new(), 0),
                Err(AuditLogError::CorruptRow(number)) => self.store.discard_damaged(number)?,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    pub(super) fn sync(&mut self) -> Result<(), AuditLogError> {
        let synced = self.check_rows().and_then(|()| self.store.sync());
        let rows = synced.inspect_err(|error| self.fail(error))?;
        self.sync_at = None;
        if self.store.reader.counters.write_failure.lock().take().is_some() {
            tracing::info!(rows = rows.len(), "writing to the audit log has resumed");
        }
        if !rows.is_empty() {
            self.changed(rows);
        }
        Ok(())
    }

    /// Runs `action`, unless applied rows are waiting for a retry.
    pub(super) fn write(
        &mut self,
        action: impl FnOnce(&mut RowStore) -> Result<(), AuditLogError>,
    ) -> Result<(), AuditLogError> {
        self.store.reader.check_writable()?;
        let anchor = self.store.reader.anchor();
        let result = action(&mut self.store);
        if let Err(AuditLogError::CorruptRow(number)) = result {
            // This lets the caller's next attempt succeed.
            self.store.discard_damaged(number)?;
        }
        if self.store.reader.anchor() != anchor {
            self.changed(Vec::new());
        }
        result
    }

    /// Starts the work that follows from stored `rows`, a new anchor or new gaps.
    pub(super) fn changed(&mut self, rows: Vec<ChainedRow>) {
        self.tidy_at.get_or_insert_with(Instant::now);
        // An indexer that is too far behind reads the rows from their files.
        let _ = self.indexer.try_send(rows);
    }

    fn tidy(&mut self) {
        let pause = match self.store.tidy() {
            Ok(has_more) => has_more.then_some(STEP_INTERVAL),
            Err(error) => {
                tracing::warn!(error = %format_with_source(&error), "failed to clean up the audit log, will retry");
                Some(TIDY_RETRY_INTERVAL)
            }
        };
        self.tidy_at = pause.map(|pause| Instant::now() + pause);
    }

    fn fail(&mut self, error: &AuditLogError) {
        self.sync_at = Some(Instant::now() + SYNC_RETRY_INTERVAL);
        let (counters, cause) = (&self.store.reader.counters, root_cause(error));
        if counters.write_failure.lock().replace(cause.clone()) != Some(cause) {
            tracing::error!(
                error = %format_with_source(error),
                "failed to write to the audit log; keeping the rows and retrying"
            );
        }
        counters.failures.fetch_add(1, Ordering::SeqCst);
    }
}
