//! The thread that writes the audit log, and recovers from failed writes.
//!
//! Applied rows stay in memory until they are synced. Each write wakes sled's thread pool, so it gets them only just before
//! that, or when a reader waits for them. sled never forgets an error, so after a failure the database is
//! reopened and those rows are written again. Meanwhile `Flush` fails, which keeps their entries in the Raft log.

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, TryRecvError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::row_store::RowStore;
use super::{AuditLogError, BATCH_ROWS, ChainedRow, Request, RowReader, SALVAGE_INTERVAL, open};
use crate::diagnostics::{format_with_source, root_cause};
use crate::storage::disk::{DiskSpace, MIN_FREE_BYTES, io_error, is_fd_exhaustion};

/// The pause between two steps of a scan or a deletion.
const STEP_INTERVAL: Duration = Duration::from_millis(20);
/// Interval between syncs, and between attempts to recover.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// sled overwrites a 512 KiB segment a few segments after it has moved its pages elsewhere. Syncing after this many
/// bytes of rows makes the moved pages durable first.
const SYNC_BYTES: usize = 96 * 1024;
/// If more rows than this cannot be written, the writer exits and the node stops. A restart replays them from the log.
const UNSYNCED_BYTES_MAX: usize = if cfg!(test) { 1 << 20 } else { 64 << 20 };

enum Recovery {
    /// The database is usable once there is disk space or a free file descriptor.
    Wait,
    Reopen {
        is_corrupt: bool,
    },
    /// Opening a large database is slow, so another thread does it while this one keeps accepting rows.
    Reopening(JoinHandle<Result<RowReader, AuditLogError>>),
}

pub(super) struct Writer {
    dir: PathBuf,
    reader: RowReader,
    store: RowStore,
    requests: Receiver<Request>,
    unsynced: Vec<ChainedRow>,
    unsynced_bytes: usize,
    /// How many of the unsynced rows sled already has.
    stored: usize,
    synced_at: Instant,
    salvaged_at: Option<Instant>,
    /// `None` while writes succeed.
    recovery: Option<Recovery>,
}

impl Writer {
    pub(super) fn new(
        dir: PathBuf,
        reader: RowReader,
        requests: Receiver<Request>,
    ) -> Result<Self, AuditLogError> {
        Ok(Self {
            store: RowStore::new(reader.clone())?,
            dir,
            reader,
            requests,
            unsynced: Vec::new(),
            unsynced_bytes: 0,
            stored: 0,
            synced_at: Instant::now(),
            salvaged_at: None,
            recovery: None,
        })
    }

    pub(super) fn run(mut self) {
        while self.unsynced_bytes <= UNSYNCED_BYTES_MAX {
            let idle = SYNC_INTERVAL.saturating_sub(self.synced_at.elapsed());
            let wait = if self.store.has_background_work() { STEP_INTERVAL.min(idle) } else { idle };
            match self.requests.try_recv() {
                Ok(request) => {
                    if !self.handle(request) {
                        break;
                    }
                }
                // Blocking on the queue would wake this thread for every log entry. Senders unpark it if necessary.
                Err(TryRecvError::Empty) => thread::park_timeout(wait),
                Err(TryRecvError::Disconnected) => break,
            }
            // Here and below, `write` has already reported the errors that are ignored.
            if self.store.has_background_work() {
                let _ = self.write(RowStore::background_step);
            }
            if self.synced_at.elapsed() >= SYNC_INTERVAL {
                // The rows that arrived during the pause belong to this sync.
                if let Ok(request) = self.requests.try_recv()
                    && !self.handle(request)
                {
                    break;
                }
                if let Err(error) = self.recover() {
                    self.fail(&error);
                }
                let _ = self.sync();
                self.synced_at = Instant::now();
            }
        }
        let _ = self.sync();
        if let Some(Recovery::Reopening(thread)) = self.recovery {
            // The directory must be free when the audit log is closed.
            drop(thread.join());
        }
    }

    /// Handles a request. Returns false after `Close`.
    fn handle(&mut self, request: Request) -> bool {
        let (result, reply) = match request {
            Request::Append(rows) => return self.append(rows).is_none_or(|next| self.handle(next)),
            Request::Write(action, reply) => {
                self.store_pending();
                (self.write(action), reply)
            }
            Request::Drain(reply) => {
                self.store_pending();
                (Ok(()), reply)
            }
            Request::Flush(reply) => (self.sync(), reply),
            Request::Close => return false,
        };
        // The caller may have stopped waiting for the result.
        let _ = reply.send(result);
        true
    }

    /// Accepts `rows` and any appends queued after them. Returns the non-append request that ended the batch, if any.
    fn append(&mut self, mut rows: Vec<ChainedRow>) -> Option<Request> {
        let mut deferred = None;
        while rows.len() < BATCH_ROWS && deferred.is_none() {
            match self.requests.try_recv() {
                Ok(Request::Append(more)) => rows.extend(more),
                Ok(other) => deferred = Some(other),
                Err(_) => break,
            }
        }
        self.unsynced_bytes +=
            rows.iter().map(|row| size_of::<ChainedRow>() + row.bytes.len()).sum::<usize>();
        self.unsynced.append(&mut rows);
        if self.unsynced_bytes >= SYNC_BYTES {
            let _ = self.sync();
        }
        deferred
    }

    /// After a failure, the recovery stores the rows.
    fn store_pending(&mut self) {
        let rows = std::mem::take(&mut self.unsynced);
        if let Some(pending @ [_, ..]) = rows.get(self.stored..) {
            let _ = self.write(|store| store.store(pending, false));
        }
        (self.stored, self.unsynced) = (rows.len(), rows);
    }

    fn sync(&mut self) -> Result<(), AuditLogError> {
        self.store_pending();
        self.write(RowStore::sync)?;
        (self.unsynced, self.unsynced_bytes, self.stored) = (Vec::new(), 0, 0);
        self.synced_at = Instant::now();
        Ok(())
    }

    /// Runs `action` unless the writer is recovering, and starts to recover if the storage fails.
    fn write(
        &mut self,
        action: impl FnOnce(&mut RowStore) -> Result<(), AuditLogError>,
    ) -> Result<(), AuditLogError> {
        self.reader.check_writable()?;
        self.check_space().and_then(|()| action(&mut self.store)).inspect_err(|error| {
            if !matches!(error, AuditLogError::ChainMismatch(_) | AuditLogError::Unverifiable(_)) {
                self.fail(error);
            }
        })
    }

    /// Keeps sled away from a full disk, so that it usually stays readable and need not be reopened.
    fn check_space(&self) -> Result<(), AuditLogError> {
        let is_full = DiskSpace::for_path(&self.dir).is_ok_and(|space| space.free_bytes < MIN_FREE_BYTES / 2);
        if is_full { Err(AuditLogError::DiskFull) } else { Ok(()) }
    }

    fn fail(&mut self, error: &AuditLogError) {
        let is_shortage = matches!(error, AuditLogError::DiskFull)
            || matches!(error, AuditLogError::Io(error) if is_fd_exhaustion(&error.source));
        if is_shortage {
            self.recovery.get_or_insert(Recovery::Wait);
        } else {
            self.recovery = Some(Recovery::Reopen { is_corrupt: error.is_corruption() });
        }
        let (counters, cause) = (&self.reader.counters, root_cause(error));
        if counters.write_failure.lock().replace(cause.clone()) != Some(cause) {
            tracing::error!(
                error = %format_with_source(error),
                "failed to write to the audit log; keeping the rows and retrying"
            );
        }
        counters.failures.fetch_add(1, Ordering::SeqCst);
    }

    /// Takes the next step towards writing again.
    fn recover(&mut self) -> Result<(), AuditLogError> {
        self.check_space()?;
        let Some(recovery) = &mut self.recovery else { return Ok(()) };
        if matches!(recovery, Recovery::Reopening(thread) if !thread.is_finished()) {
            return Ok(());
        }
        match std::mem::replace(recovery, Recovery::Reopen { is_corrupt: false }) {
            Recovery::Wait => {}
            Recovery::Reopen { is_corrupt } => return self.reopen(is_corrupt),
            Recovery::Reopening(thread) => {
                self.adopt(&thread.join().map_err(|_| AuditLogError::Panicked)??)?;
            }
        }
        self.recovery = None;
        for rows in self.unsynced.chunks(BATCH_ROWS) {
            self.store.store(rows, false)?;
            self.store.sync()?;
        }
        *self.reader.counters.write_failure.lock() = None;
        tracing::info!(rows = self.unsynced.len(), "writing to the audit log has resumed");
        Ok(())
    }

    fn reopen(&mut self, is_corrupt: bool) -> Result<(), AuditLogError> {
        let salvage = is_corrupt && self.salvaged_at.is_none_or(|at| at.elapsed() >= SALVAGE_INTERVAL);
        if salvage {
            self.salvaged_at = Some(Instant::now());
        }
        let (failed, dir) = (self.reader.database.lock().take(), self.dir.clone());
        let thread = thread::Builder::new().name("history-open".to_owned()).spawn(move || {
            drop(failed.inspect(|database| database.evict_cached_pages()));
            open::open(&dir, salvage)
        });
        self.recovery = Some(Recovery::Reopening(thread.map_err(io_error("reopen", &self.dir))?));
        Ok(())
    }

    /// Switches all readers to the reopened database.
    fn adopt(&mut self, opened: &RowReader) -> Result<(), AuditLogError> {
        let counters = &self.reader.counters;
        counters.last_contiguous_row.store(opened.status().contiguous_up_to, Ordering::Release);
        *counters.anchor.lock() = opened.anchor();
        *self.reader.database.lock() = Some(opened.database()?);
        self.store = RowStore::new(self.reader.clone())?;
        Ok(())
    }
}
