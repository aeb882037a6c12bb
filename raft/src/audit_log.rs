//! The audit log: hash-chained audit and reporting rows, kept in sled.
//!
//! Rows derive from the Raft log, so no snapshot is stored before [`AuditLog::flush`] has made them durable. The
//! replicated state numbers and chains every row: a missing or modified row is detected and can be fetched from a peer.
//! A row that conflicts with the chain is never silently overwritten.
//!
//! Retention removes rows up to the *anchor*, the number and hash of the last removed row. The anchor is replicated, so
//! every node removes the same rows and can still verify the rest.

use std::io;
use std::ops::RangeInclusive;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tessera_core::audit::{AuditLogRow, AuditProblem, GenericAuditLogRow};
use thiserror::Error;

use self::block::{key, read_block, row_number};
use self::database::Database;
use self::login_rollup::RollupCache;
use self::row_store::RowStore;
use self::search_index::Index;
use self::writer::Writer;
use crate::concurrency::blocking::{lower_priority, run_blocking};
use crate::format::codec;
use crate::format::codec::zero_copy::Reader;
use crate::storage::disk::{FileError, io_error};

mod block;
mod database;
mod distinct_logins;
mod gaps;
mod login_rollup;
mod open;
mod row_store;
mod scrub;
mod search;
mod search_index;
#[cfg(test)]
mod tests;
mod verify;
mod writer;

pub use self::gaps::Gaps;
pub use self::login_rollup::HourlyLogins;
pub use self::search::{MAX_SORTED_ROWS, SearchResult};
pub use self::verify::{ChainError, VerifyResult};

/// Cumulative hash of all rows up to and including a given row.
pub type ChainHash = [u8; 32];

const QUEUE_CAPACITY: usize = 256;
/// Number of rows per read or write batch.
const BATCH_ROWS: usize = 1000;
/// Number of rows per step when looking for missing rows.
const SCAN_ROWS: u64 = 1000;
/// Minimum time between two rewrites of a corrupt database, because each leaves a copy behind.
const SALVAGE_INTERVAL: Duration = Duration::from_secs(3600);
/// Interval between background indexing runs. A search first indexes any rows added since the last run.
const INDEX_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of retries for a read that races with the removal of old rows.
const MAX_READ_RETRIES: usize = 16;
/// Key in the metadata tree that stores the highest row number up to which no rows are missing.
const CONTIGUOUS_KEY: &[u8] = b"complete";
/// The key in the `meta` tree that stores the number and hash of the last removed row.
const ANCHOR_KEY: &[u8] = b"anchor";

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
    /// Highest row number up to which every row is stored, removed or recorded as lost.
    pub contiguous_up_to: u64,
    /// Number of rows rejected because they did not match the hash chain.
    pub chain_mismatches: u64,
    /// Number of failed attempts to write.
    pub failures: u64,
}

#[derive(Debug, Default)]
struct Counters {
    last_contiguous_row: AtomicU64,
    anchor: Mutex<AuditLogHead>,
    chain_mismatches: AtomicU64,
    failures: AtomicU64,
    /// The cause, for as long as rows cannot be written.
    write_failure: Mutex<Option<String>>,
    gaps: Mutex<Gaps>,
    /// A row at which a read failed and which the scrub should check, or 0.
    suspect_row: AtomicU64,
    is_unreadable: AtomicBool,
    /// The first row that the last repair failed to fetch, or 0.
    unavailable_row: AtomicU64,
}

type WriteAction = Box<dyn FnOnce(&mut RowStore) -> Result<(), AuditLogError> + Send>;

enum Request {
    Append(Vec<ChainedRow>),
    Write(WriteAction, SyncSender<Result<(), AuditLogError>>),
    Drain(SyncSender<Result<(), AuditLogError>>),
    Flush(SyncSender<Result<(), AuditLogError>>),
    Close,
}

/// A read-only handle to the audit log. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RowReader {
    /// `None` while the database is being reopened.
    database: Arc<Mutex<Option<Arc<Database>>>>,
    counters: Arc<Counters>,
    index: Arc<Index>,
    rollups: Arc<RollupCache>,
}

/// The local audit log store. Owns the writer and indexer threads.
#[derive(Debug)]
pub struct AuditLog {
    reader: RowReader,
    requests: SyncSender<Request>,
    /// Roughly how many rows have been queued since an append last woke the writer.
    backlog: AtomicUsize,
    thread: Option<JoinHandle<()>>,
    indexer: Option<(SyncSender<()>, JoinHandle<()>)>,
}

/// Runs a call into sled and turns a panic into an error.
fn catch_sled_panic<T>(call: impl FnOnce() -> Result<T, AuditLogError>) -> Result<T, AuditLogError> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or(Err(AuditLogError::Panicked))
}

impl AuditLog {
    /// Opens the audit log in `dir`. A corrupt database is moved aside, because its rows can be fetched from peers.
    pub fn open(dir: &Path) -> Result<Self, AuditLogError> {
        let reader = open::open(dir, false)?;
        let (requests, receiver) = sync_channel(QUEUE_CAPACITY);
        let writer = Writer::new(dir.to_owned(), reader.clone(), receiver)?;
        let thread = std::thread::Builder::new()
            .name("history-writer".to_owned())
            .spawn(move || writer.run())
            .map_err(io_error("start the writer for", dir))?;
        let indexer = Some(spawn_indexer(reader.clone(), dir)?);
        Ok(Self { reader, requests, backlog: AtomicUsize::new(0), thread: Some(thread), indexer })
    }

    #[must_use]
    pub fn reader(&self) -> RowReader {
        self.reader.clone()
    }

    /// Queues rows for writing, blocking while the queue is full. Rows that are already stored are skipped, so log
    /// replay is safe. They become readable within a second, or after [`Self::drain`].
    pub fn append(&self, rows: Vec<ChainedRow>) -> Result<(), AuditLogError> {
        // Wake the writer for a full batch, or when the queue is half full.
        let weight = rows.len().max(2 * BATCH_ROWS / QUEUE_CAPACITY);
        let is_due = self.backlog.fetch_add(weight, Ordering::Relaxed) + weight >= BATCH_ROWS;
        match self.requests.try_send(Request::Append(rows)) {
            Ok(()) if is_due => {
                self.backlog.store(0, Ordering::Relaxed);
                self.wake_writer();
                Ok(())
            }
            Ok(()) => Ok(()),
            Err(TrySendError::Full(request)) => run_blocking(|| self.send_and_wake(request)),
            Err(TrySendError::Disconnected(_)) => Err(AuditLogError::Closed),
        }
    }

    /// Sends a request to the writer thread, and wakes the thread if it is waiting for more rows.
    fn send_and_wake(&self, request: Request) -> Result<(), AuditLogError> {
        // Wake the writer once to make room in the queue, and again to handle the request.
        self.wake_writer();
        self.requests.send(request).map_err(|_| AuditLogError::Closed)?;
        self.wake_writer();
        Ok(())
    }

    fn wake_writer(&self) {
        if let Some(writer) = &self.thread {
            writer.thread().unpark();
        }
    }

    /// Verifies rows from a peer against the hash chain and stores them synchronously. If any row fails, none is
    /// stored.
    pub fn insert_verified(&self, rows: Vec<ChainedRow>) -> Result<(), AuditLogError> {
        self.write(move |store| store.store(&rows, true).and_then(|()| store.sync()))
    }

    /// Removes the rows up to `anchor`. They become invisible immediately and are deleted incrementally.
    ///
    /// Fails without removing anything if the stored row's hash differs from the anchor's.
    pub fn trim(&self, anchor: AuditLogHead) -> Result<(), AuditLogError> {
        self.write(move |store| store.trim(anchor))
    }

    /// Waits until all queued rows are readable, unless they cannot be written.
    pub fn drain(&self) -> Result<(), AuditLogError> {
        self.call(Request::Drain)
    }

    /// Succeeds only if all rows appended so far would survive a power cut.
    pub fn flush(&self) -> Result<(), AuditLogError> {
        self.call(Request::Flush)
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
        self.thread.as_ref().is_some_and(|thread| !thread.is_finished())
    }

    fn write(
        &self,
        action: impl FnOnce(&mut RowStore) -> Result<(), AuditLogError> + Send + 'static,
    ) -> Result<(), AuditLogError> {
        self.call(|reply| Request::Write(Box::new(action), reply))
    }

    fn call(
        &self,
        request: impl FnOnce(SyncSender<Result<(), AuditLogError>>) -> Request,
    ) -> Result<(), AuditLogError> {
        let (sender, receiver) = sync_channel(1);
        self.send_and_wake(request(sender))?;
        receiver.recv().map_err(|_| AuditLogError::Closed)?
    }
}

impl Drop for AuditLog {
    fn drop(&mut self) {
        self.reader.index.stop();
        if let Some((stop_tx, thread)) = self.indexer.take() {
            drop(stop_tx);
            if thread.join().is_err() {
                tracing::error!("the audit log indexer panicked");
            }
        }
        // This fails only when the thread has already exited.
        let _ = self.send_and_wake(Request::Close);
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the audit log writer panicked");
        }
    }
}

/// Starts the background thread that keeps the search index up to date, so that few rows still need to be indexed when
/// a search runs.
fn spawn_indexer(reader: RowReader, dir: &Path) -> Result<(SyncSender<()>, JoinHandle<()>), AuditLogError> {
    let (stop_tx, stop_rx) = sync_channel(0);
    let work = move || {
        lower_priority();
        while stop_rx.recv_timeout(INDEX_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let result = reader.index.catch_up(&reader).and_then(|()| reader.index.maintain_files(&reader));
            if let Err(error) = result.and_then(|()| reader.maintain_rollups()) {
                tracing::debug!(error = %error, "failed to update the audit log index");
            }
        }
    };
    let thread = std::thread::Builder::new().name("history-index".to_owned()).spawn(work);
    Ok((stop_tx, thread.map_err(io_error("start the indexer for", dir))?))
}

impl RowReader {
    fn database(&self) -> Result<Arc<Database>, AuditLogError> {
        let database = self.database.lock().clone();
        database.ok_or_else(|| self.check_writable().err().unwrap_or(AuditLogError::Closed))
    }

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

    pub fn size_on_disk(&self) -> Result<u64, AuditLogError> {
        Ok(self.database()?.db.size_on_disk()?)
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

    /// Returns the position of the last stored row, or the anchor if no rows are stored.
    pub fn tail(&self) -> Result<AuditLogHead, AuditLogError> {
        let block = self.retry_if_trimmed(|| self.block_at_or_before(u64::MAX))?.unwrap_or_default();
        let last = block.last().map(|row| AuditLogHead { number: row.number, hash: row.hash });
        let anchor = self.anchor();
        Ok(last.filter(|last| last.number > anchor.number).unwrap_or(anchor))
    }

    /// Returns up to `limit` rows of `from..=to` in order, skipping missing, lost and removed rows.
    pub fn range(&self, from: u64, to: u64, limit: usize) -> Result<Vec<ChainedRow>, AuditLogError> {
        let (gaps, contiguous) = (self.gaps(), self.status().contiguous_up_to);
        let mut from = gaps.skip(from.max(self.anchor().number.saturating_add(1)));
        let mut rows = Vec::new();
        while from <= to && rows.len() < limit {
            let gap = gaps.after(from).first();
            let read =
                self.stored_range(from, gap.map_or(to, |gap| to.min(gap.first - 1)), limit - rows.len());
            if from <= contiguous && !matches!(read.as_deref(), Ok([first, ..]) if first.number == from) {
                self.counters.suspect_row.store(from, Ordering::Relaxed);
            }
            rows.append(&mut read?);
            let Some(gap) = gap else { break };
            from = gap.last.saturating_add(1);
        }
        Ok(rows)
    }

    fn stored_range(&self, from: u64, to: u64, limit: usize) -> Result<Vec<ChainedRow>, AuditLogError> {
        self.retry_if_trimmed(|| {
            let mut rows = self.block_at_or_before(from)?.unwrap_or_default();
            rows.retain(|row| (from..=to).contains(&row.number));
            let mut parts = self.database()?.rows.range(key(from.saturating_add(1), 0)..=key(to, u16::MAX));
            while rows.len() < limit {
                let Some(first) = parts.next() else { break };
                let (first_key, value) = first?;
                rows.extend(
                    read_block(&first_key, &value, &mut parts)?.into_iter().filter(|row| row.number <= to),
                );
            }
            rows.truncate(limit);
            Ok(rows)
        })
    }

    /// Returns a decoded row, or `None` if it is missing or removed.
    pub fn row(&self, number: u64) -> Result<Option<AuditLogRow>, AuditLogError> {
        let row = self.range(number, number, 1)?.into_iter().next();
        row.map(|row| row.decode()).transpose()
    }

    /// Retries `read` if retention deleted a block mid-read, which would otherwise look like corruption.
    fn retry_if_trimmed<T>(&self, read: impl Fn() -> Result<T, AuditLogError>) -> Result<T, AuditLogError> {
        for _ in 0..MAX_READ_RETRIES {
            match catch_sled_panic(&read) {
                Err(AuditLogError::CorruptRow(number)) if number <= self.anchor().number => {}
                done => return done,
            }
        }
        catch_sled_panic(read)
    }

    /// Returns the last block that starts at or before row `number`.
    fn block_at_or_before(&self, number: u64) -> Result<Option<Vec<ChainedRow>>, AuditLogError> {
        let last_part = self.database()?.rows.range(..=key(number, u16::MAX)).next_back().transpose()?;
        let Some(first) = last_part.and_then(|(key, _)| row_number(&key)) else {
            return Ok(None);
        };
        let mut parts = self.database()?.rows.range(key(first, 0)..=key(first, u16::MAX));
        let (first_key, value) = parts.next().ok_or(AuditLogError::CorruptRow(first))??;
        read_block(&first_key, &value, &mut parts).map(Some)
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
        let block = self.retry_if_trimmed(|| self.block_at_or_before(number))?.unwrap_or_default();
        Ok(block.into_iter().find(|row| row.number == number).map(|row| row.hash))
    }

    /// Returns the end of the batch or recorded gap that follows row `last`, or `None` if the next row is missing.
    fn contiguous_step(&self, last: u64) -> Result<Option<u64>, AuditLogError> {
        let next = last.saturating_add(1);
        if let Some(gap) = self.gaps().containing(next) {
            return Ok(Some(gap.last));
        }
        let rows = self.range(next, next.saturating_add(SCAN_ROWS), usize::MAX)?;
        Ok(consecutive(&rows, next).last().map(|row| row.number))
    }
}

/// Returns the leading rows that are numbered consecutively from `first`.
#[must_use]
pub fn consecutive(rows: &[ChainedRow], first: u64) -> &[ChainedRow] {
    rows.split_at(rows.iter().zip(first..).take_while(|(row, number)| row.number == *number).count()).0
}

fn encode_anchor(anchor: AuditLogHead) -> Vec<u8> {
    [anchor.number.to_be_bytes().as_slice(), &anchor.hash].concat()
}

fn read_anchor(value: &[u8]) -> Option<AuditLogHead> {
    let (number, hash) = value.split_first_chunk::<8>()?;
    Some(AuditLogHead { number: u64::from_be_bytes(*number), hash: hash.try_into().ok()? })
}
