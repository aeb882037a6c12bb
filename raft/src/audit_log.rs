//! The audit log: hash-chained audit and reporting rows in [`segments`], with a [search index](search_index) in sled.
//!
//! Rows derive from the Raft log, so no snapshot is stored before [`AuditLog::flush`] has made them durable. The
//! replicated state numbers and chains every row: a missing or modified row is detected and can be fetched from a peer.
//! A row that conflicts with the chain is never silently overwritten.
//!
//! Retention removes rows up to the *anchor*, the number and hash of the last removed row. The anchor is replicated, so
//! every node removes the same rows and can still verify the rest.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;
use std::time::Instant;

use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tessera_core::audit::{AuditLogRow, AuditProblem, GenericAuditLogRow};
use thiserror::Error;
use tokio::sync::Notify;

use self::login_rollup::RollupCache;
use self::row_store::RowStore;
use self::search_index::Index;
use self::segments::Segments;
use self::unsynced::Unsynced;
use self::writer::Writer;
use crate::concurrency::blocking::run_blocking;
use crate::format::codec;
use crate::format::codec::zero_copy::Reader;
use crate::storage::disk::{FileError, io_error};

mod block;
mod conversion;
mod database;
mod distinct_logins;
mod files;
mod gaps;
mod index_store;
mod indexer;
mod login_rollup;
mod old_database;
mod row_store;
mod scrub;
mod search;
mod search_index;
mod segment_file;
mod segments;
#[cfg(test)]
mod tests;
mod unsynced;
mod verify;
mod writer;

pub use self::gaps::Gaps;
pub use self::login_rollup::HourlyLogins;
pub use self::search::{MAX_SORTED_ROWS, SearchResult};
pub use self::verify::{ChainError, VerifyResult};

/// Cumulative hash of all rows up to and including a given row.
pub type ChainHash = [u8; 32];

/// Minimum number of rows (about 100 MB) to keep when disk space is low. Pruning further would free little space.
pub const RETAINED_ROWS_MIN: u64 = 1_000_000;
const QUEUE_CAPACITY: usize = 256;
/// Number of rows per read.
const BATCH_ROWS: usize = 1000;
/// The writer syncs once this many bytes of rows are in memory.
const SYNC_BYTES: usize = 512 * 1024;
/// Beyond this, applied rows go through the writer's queue, so that a slow disk slows down the node.
const BACKLOG_BYTES: usize = 16 * SYNC_BYTES;
/// How many syncs the indexer may fall behind before it has to read the rows.
const INDEX_QUEUE_CAPACITY: usize = 8;

/// A row with its position in the hash chain. Rows are numbered from 1.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
// Audit data must stay out of the application log.
#[debug("history row {number} ({} bytes)", bytes.len())]
pub struct ChainedRow {
    pub number: u64,
    /// The encoded row.
    pub bytes: Vec<u8>,
    /// The result of [`next_chain_hash`] for the previous hash and this row.
    pub hash: ChainHash,
}

impl ChainedRow {
    pub fn decode(&self) -> Result<AuditLogRow, AuditLogError> {
        codec::decode_plain(&self.bytes).map_err(|_| AuditLogError::CorruptRow(self.number))
    }

    /// Like [`Self::decode`], but does not copy the strings of an audit row.
    pub fn decode_borrowed(&self) -> Result<GenericAuditLogRow<&str>, AuditLogError> {
        Reader::new(&self.bytes).decode_exact().map_err(|_| AuditLogError::CorruptRow(self.number))
    }
}

/// Encodes a row and computes its chain hash.
pub fn chain_row(previous: &ChainHash, number: u64, row: &AuditLogRow) -> Result<ChainHash, AuditLogError> {
    let bytes = codec::encode_plain(row).map_err(|_| AuditLogError::CorruptRow(number))?;
    Ok(next_chain_hash(previous, number, &bytes))
}

/// A position in the hash chain.
/// Stored in snapshots, so the fields and their order must not change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct AuditLogHead {
    /// Row number, starting at 1. 0 is the position before the first row.
    pub number: u64,
    /// `hash(n) = SHA-256(hash(n - 1) || n as u64 BE || row)`, `hash(0)` is zero.
    pub hash: ChainHash,
}

/// Computes `SHA-256(previous || number as u64 big endian || row)`. The initial hash is all zeros.
#[must_use]
pub fn next_chain_hash(previous: &ChainHash, number: u64, row: &[u8]) -> ChainHash {
    let mut hasher = Sha256::new();
    hasher.update(previous);
    hasher.update(number.to_be_bytes());
    hasher.update(row);
    hasher.finalize().into()
}

#[derive(Debug, Error)]
pub enum AuditLogError {
    #[error(transparent)]
    Io(#[from] FileError),
    #[error("failed to access the audit log: {0}")]
    Store(sled::Error),
    #[error("the disk is full")]
    DiskFull,
    /// The writer has not yet recovered from a failure with this cause.
    #[error("this node cannot write its audit log: {0}")]
    Unwritable(String),
    /// sled panicked, as it does on some kinds of database corruption.
    #[error("the audit log database is corrupt")]
    Panicked,
    /// A stored row is truncated or incomplete.
    #[error("audit log row {0} is corrupt")]
    CorruptRow(u64),
    /// A row conflicts with its neighbours or with the stored row of the same number.
    #[error("audit log row {0} does not match the hash chain")]
    ChainMismatch(u64),
    /// A row cannot be verified because its predecessor is not stored.
    #[error("cannot verify audit log row {0}: the previous row is missing")]
    Unverifiable(u64),
    /// The page offset is too large for a search that sorts by a text column.
    #[error("cannot sort more than {MAX_SORTED_ROWS} rows by this column")]
    TooManyToSort,
    /// The writer thread has exited.
    #[error("the audit log is closed")]
    Closed,
}

impl From<sled::Error> for AuditLogError {
    fn from(error: sled::Error) -> Self {
        Self::Store(error)
    }
}

impl AuditLogError {
    /// Returns true if the error indicates corruption rather than a permission problem, a held lock or a full disk.
    pub(crate) fn is_corruption(&self) -> bool {
        if let Self::Store(sled::Error::Io(error)) = self {
            return matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::InvalidData);
        }
        matches!(self, Self::Store(_) | Self::Panicked | Self::CorruptRow(_))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct AuditLogStatus {
    /// Highest row number up to which every row is readable, removed or recorded as lost.
    pub contiguous_up_to: u64,
    /// Number of rows rejected because they did not match the hash chain.
    pub chain_mismatches: u64,
    /// Number of failed attempts to write.
    pub failures: u64,
}

#[derive(Debug, Default)]
struct Counters {
    unsynced: Mutex<Unsynced>,
    /// Changes only while `unsynced` is locked.
    last_contiguous_row: AtomicU64,
    anchor: Mutex<AuditLogHead>,
    chain_mismatches: AtomicU64,
    failures: AtomicU64,
    /// The cause, for as long as rows cannot be written.
    write_failure: Mutex<Option<String>>,
    gaps: Mutex<Gaps>,
    /// A row at which a read failed and which the scrub should check, or 0.
    suspect_row: AtomicU64,
    has_suspect: Notify,
    is_unreadable: AtomicBool,
    has_old_database: AtomicBool,
    /// The first row that the last repair failed to fetch, or 0.
    unavailable_row: AtomicU64,
}

type Call = Box<dyn FnOnce(&mut Writer) -> Result<(), AuditLogError> + Send>;

enum Request {
    /// Rows that have yet to be checked against the stored ones.
    Append(Vec<ChainedRow>),
    /// The next sync may be due earlier.
    Wake,
    Call(Call, SyncSender<Result<(), AuditLogError>>),
    Close,
}

/// Waits for a message, without any timer if there is no `deadline`.
fn receive_until<T>(receiver: &Receiver<T>, deadline: Option<Instant>) -> Result<T, RecvTimeoutError> {
    match deadline {
        Some(deadline) => receiver.recv_timeout(deadline.saturating_duration_since(Instant::now())),
        None => Ok(receiver.recv()?),
    }
}

/// A read-only handle to the audit log. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RowReader {
    segments: Arc<Segments>,
    counters: Arc<Counters>,
    index: Arc<Index>,
    rollups: Arc<RollupCache>,
}

/// The local audit log store. Owns the writer and indexer threads.
#[derive(Debug)]
pub struct AuditLog {
    reader: RowReader,
    requests: SyncSender<Request>,
    /// The writer, and then the indexer, which exits after it.
    threads: Vec<JoinHandle<()>>,
}

impl AuditLog {
    /// Opens the audit log in `dir`, and [converts](conversion) that of an earlier release. Corrupt rows are left out,
    /// because they can be fetched from peers.
    pub fn open(dir: &Path) -> Result<Self, AuditLogError> {
        let store = RowStore::open(dir)?;
        let (requests, receiver) = sync_channel(QUEUE_CAPACITY);
        let (index_sender, stored_rows) = sync_channel(INDEX_QUEUE_CAPACITY);
        let mut audit_log = Self { reader: store.reader.clone(), requests, threads: Vec::new() };
        let (reader, thread) =
            (audit_log.reader(), |name: &str| std::thread::Builder::new().name(name.to_owned()));
        let writer = thread("history-writer").spawn(move || Writer::new(store, index_sender).run(&receiver));
        audit_log.threads.push(writer.map_err(io_error("start the writer for", dir))?);
        let indexer = thread("history-index").spawn(move || indexer::run(reader, &stored_rows));
        audit_log.threads.push(indexer.map_err(io_error("start the indexer for", dir))?);
        Ok(audit_log)
    }

    #[must_use]
    pub fn reader(&self) -> RowReader {
        self.reader.clone()
    }

    /// Queues rows for checking and writing, blocking while the queue is full. Rows that are already stored are
    /// skipped, so log replay is safe. They are readable after [`Self::drain`].
    pub fn append(&self, rows: Vec<ChainedRow>) -> Result<(), AuditLogError> {
        match self.requests.try_send(Request::Append(rows)) {
            Ok(()) => Ok(()),
            Err(TrySendError::Full(request)) => run_blocking(|| self.send(request)),
            Err(TrySendError::Disconnected(_)) => Err(AuditLogError::Closed),
        }
    }

    /// Like [`Self::append`], for consecutive rows that this node's state has just chained. If the first one continues
    /// the audit log, the others are not hashed again, and all are readable at once without waking the writer.
    pub(crate) fn append_applied(&self, rows: Vec<ChainedRow>) -> Result<(), AuditLogError> {
        let Counters { unsynced, last_contiguous_row, .. } = &*self.reader.counters;
        let mut unsynced = unsynced.lock();
        let (bytes, tail) = (unsynced.bytes(), unsynced.tail().number);
        if bytes >= BACKLOG_BYTES || rows.first().is_some_and(|first| !unsynced.is_next(first)) {
            drop(unsynced);
            return self.append(rows);
        }
        unsynced.insert(rows);
        if last_contiguous_row.load(Ordering::Acquire) >= tail {
            last_contiguous_row.fetch_max(unsynced.tail().number, Ordering::Release);
        }
        let needs_writer = [1, SYNC_BYTES].iter().any(|limit| bytes < *limit && *limit <= unsynced.bytes());
        drop(unsynced);
        if needs_writer {
            // If the queue is full, the writer is awake anyway.
            let _ = self.requests.try_send(Request::Wake);
        }
        Ok(())
    }

    fn send(&self, request: Request) -> Result<(), AuditLogError> {
        self.requests.send(request).map_err(|_| AuditLogError::Closed)
    }

    /// Verifies rows from a peer against the hash chain and stores them synchronously. If any row fails, none is
    /// stored.
    pub fn insert_verified(&self, rows: Vec<ChainedRow>) -> Result<(), AuditLogError> {
        self.call(move |writer| writer.write(|store| store.accept(&rows, true)).and_then(|()| writer.sync()))
    }

    /// Removes the rows up to `anchor`. They become invisible immediately and are deleted right afterwards.
    ///
    /// Fails without removing anything if the stored row's hash differs from the anchor's.
    pub fn trim(&self, anchor: AuditLogHead) -> Result<(), AuditLogError> {
        self.write(move |store| store.trim(anchor))
    }

    /// Deletes the database that the previous release reads, if there still is one. No node may go back afterwards.
    pub(crate) fn delete_old_database(&self) -> Result<(), AuditLogError> {
        self.write(RowStore::delete_old_database)
    }

    /// Waits until all queued rows are readable, unless they cannot be checked.
    pub fn drain(&self) -> Result<(), AuditLogError> {
        self.call(|_| Ok(()))
    }

    /// Succeeds only if all rows appended so far would survive a power cut.
    pub fn flush(&self) -> Result<(), AuditLogError> {
        self.call(Writer::sync)
    }

    pub(crate) async fn run_blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> Result<T, AuditLogError> + Send + 'static,
    ) -> Result<T, AuditLogError> {
        let audit_log = self.clone();
        tokio::task::spawn_blocking(move || work(&audit_log)).await.unwrap_or(Err(AuditLogError::Closed))
    }

    /// Returns false once the writer has given up.
    pub(crate) fn is_running(&self) -> bool {
        self.threads.first().is_some_and(|writer| !writer.is_finished())
    }

    fn write(
        &self,
        action: impl FnOnce(&mut RowStore) -> Result<(), AuditLogError> + Send + 'static,
    ) -> Result<(), AuditLogError> {
        self.call(|writer| writer.write(action))
    }

    fn call(
        &self,
        call: impl FnOnce(&mut Writer) -> Result<(), AuditLogError> + Send + 'static,
    ) -> Result<(), AuditLogError> {
        let (sender, receiver) = sync_channel(1);
        self.send(Request::Call(Box::new(call), sender))?;
        receiver.recv().map_err(|_| AuditLogError::Closed)?
    }
}

impl Drop for AuditLog {
    fn drop(&mut self) {
        self.reader.index.store.close();
        // This fails only when the writer has already exited.
        let _ = self.send(Request::Close);
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a thread of the audit log panicked");
            }
        }
    }
}

impl RowReader {
    /// Fails while applied rows wait in memory because they cannot be written.
    pub fn check_writable(&self) -> Result<(), AuditLogError> {
        self.counters.write_failure.lock().clone().map(AuditLogError::Unwritable).map_or(Ok(()), Err)
    }

    #[must_use]
    pub fn problem(&self) -> Option<AuditProblem> {
        if self.check_writable().is_err() {
            Some(AuditProblem::Unwritable)
        } else if self.counters.is_unreadable.load(Ordering::Relaxed) {
            Some(AuditProblem::Unreadable)
        } else {
            self.has_unavailable_rows().then_some(AuditProblem::Incomplete)
        }
    }

    /// Returns true if rows are missing and an attempt to fetch them has failed.
    #[must_use]
    pub fn has_unavailable_rows(&self) -> bool {
        self.counters.unavailable_row.load(Ordering::Relaxed) > self.status().contiguous_up_to
    }

    /// Notes that no peer provided row `number`. Returns false if that was already known.
    pub(crate) fn mark_unavailable(&self, number: u64) -> bool {
        self.counters.unavailable_row.swap(number, Ordering::Relaxed) != number
    }

    pub(crate) fn has_old_database(&self) -> bool {
        self.counters.has_old_database.load(Ordering::Relaxed)
    }

    /// Returns the size of the segments, and of the rows that are about to be written to them.
    pub fn size_on_disk(&self) -> Result<u64, AuditLogError> {
        let unsynced = self.counters.unsynced.lock().bytes();
        Ok(self.segments.bytes() + unsynced as u64)
    }

    #[must_use]
    pub fn status(&self) -> AuditLogStatus {
        AuditLogStatus {
            contiguous_up_to: self.counters.last_contiguous_row.load(Ordering::Acquire),
            chain_mismatches: self.counters.chain_mismatches.load(Ordering::Relaxed),
            failures: self.counters.failures.load(Ordering::Relaxed),
        }
    }

    /// Returns the last removed row, or row 0 if none has been removed.
    #[must_use]
    pub fn anchor(&self) -> AuditLogHead {
        *self.counters.anchor.lock()
    }

    /// Returns the position of the last row, or the anchor if there is none.
    pub fn tail(&self) -> Result<AuditLogHead, AuditLogError> {
        Ok(self.counters.unsynced.lock().tail())
    }

    /// Returns up to `limit` rows of `from..=to` in order, skipping missing, lost and removed rows.
    pub fn range(&self, from: u64, to: u64, limit: usize) -> Result<Vec<ChainedRow>, AuditLogError> {
        let gaps = self.gaps();
        let mut from = gaps.skip(from.max(self.anchor().number.saturating_add(1)));
        let mut rows = Vec::new();
        while from <= to && rows.len() < limit {
            let gap = gaps.after(from).first();
            let last = gap.map_or(to, |gap| to.min(gap.first - 1));
            rows.append(&mut self.stored_range(from, last, limit - rows.len())?);
            let Some(gap) = gap else { break };
            from = gap.last.saturating_add(1);
        }
        Ok(rows)
    }

    /// Like [`Self::range`], but knows no gaps and no anchor.
    fn stored_range(&self, from: u64, to: u64, limit: usize) -> Result<Vec<ChainedRow>, AuditLogError> {
        if from > to {
            return Ok(Vec::new());
        }
        // Rows leave memory after they have reached their file, so this order misses none.
        let unsynced = self.counters.unsynced.lock().range(from, to, limit);
        let mut rows = self.segments.range(from, to, limit).inspect_err(|error| {
            let suspect = if let AuditLogError::CorruptRow(first) = error { *first } else { from };
            self.counters.suspect_row.store(suspect, Ordering::Relaxed);
            self.counters.has_suspect.notify_one();
        })?;
        rows.extend(unsynced);
        rows.sort_by_key(|row| row.number);
        rows.dedup_by_key(|row| row.number);
        rows.truncate(limit);
        Ok(rows)
    }

    /// Returns a decoded row, or `None` if it is missing or removed.
    pub fn row(&self, number: u64) -> Result<Option<AuditLogRow>, AuditLogError> {
        let row = self.range(number, number, 1)?.into_iter().next();
        row.map(|row| row.decode()).transpose()
    }

    /// Returns the first range of missing rows up to `head`. It does not start inside a recorded gap.
    pub fn first_gap(&self, head: u64) -> Result<Option<RangeInclusive<u64>>, AuditLogError> {
        let complete = self.counters.last_contiguous_row.load(Ordering::Acquire).max(self.anchor().number);
        let first = self.gaps().skip(complete.saturating_add(1));
        if first > head {
            return Ok(None);
        }
        let last = self.range(first, head, 1)?.first().map_or(head, |next| next.number - 1);
        // The range is empty if the row has arrived in the meantime.
        Ok((first <= last).then_some(first..=last))
    }

    /// Returns the hash of a stored row or of the anchor.
    pub fn hash(&self, number: u64) -> Result<Option<ChainHash>, AuditLogError> {
        let anchor = self.anchor();
        if number <= anchor.number {
            return Ok((number == anchor.number).then_some(anchor.hash));
        }
        if self.gaps().containing(number).is_some() {
            return Ok(None);
        }
        Ok(self.stored_range(number, number, 1)?.pop().map(|row| row.hash))
    }

    /// Finds the last contiguous row without reading any, and trusts the current one only up to row `trusted`.
    fn find_contiguous(&self, trusted: u64) {
        let (catalog, contiguous) = (self.segments.catalog(), &self.counters.last_contiguous_row);
        let unsynced = self.counters.unsynced.lock();
        let (gaps, anchor) = (self.gaps(), self.anchor().number);
        let mut last = contiguous.load(Ordering::Acquire).min(trusted).max(anchor);
        loop {
            let next = gaps.skip(catalog.first_missing(last.saturating_add(1)));
            let reached = if unsynced.contains(next) { next } else { next - 1 };
            if reached <= last {
                break;
            }
            last = reached;
        }
        contiguous.store(last, Ordering::Release);
    }
}

/// Returns the leading rows that are numbered consecutively from `first`.
#[must_use]
pub fn consecutive(rows: &[ChainedRow], first: u64) -> &[ChainedRow] {
    rows.split_at(rows.iter().zip(first..).take_while(|(row, number)| row.number == *number).count()).0
}
