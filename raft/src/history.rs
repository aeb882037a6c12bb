//! The history on disk: audit and reporting rows in sled, hash-chained.
//!
//! sled neither syncs to the medium nor notices all damage. That is acceptable here, and only here: the replicated
//! state numbers and chains every row, so a lost tail, a gap or a changed row is noticed and fetched again from a peer.
//! Nothing that contradicts the chain is ever overwritten silently.
//!
//! Old rows can be removed. What remains begins after the *anchor*: number and hash of the last row removed. The anchor
//! is part of the replicated state, so every node removes the same rows and can still verify the rest.

use std::{
    fmt, io,
    ops::RangeInclusive,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
        mpsc::{RecvTimeoutError, SyncSender, TrySendError, sync_channel},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use sha2::{Digest, Sha256};
use tessera_core::audit::HistoryRow;
use thiserror::Error;

use crate::lock::locked;
use crate::{apart::apart, codec, priority};

mod block;
mod index;
mod open;
mod search;
#[cfg(test)]
mod tests;
mod verify;
mod writer;

use self::block::{key, number_of, read_block};
use self::index::Index;
use self::open::Opened;
pub use self::search::{SORTED_MAX, SearchResult};
pub use self::verify::{HistoryFault, Verified};
use self::writer::Writer;

/// Hash over all rows up to one.
pub type ChainHash = [u8; 32];

const QUEUE: usize = 256;
/// Rows written, or read, in one batch.
const BATCH_ROWS: usize = 1000;
/// Rows wait this long for more, so that blocks fill up under load.
const LINGER: Duration = Duration::from_millis(20);
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// How often new rows are indexed; a search first indexes what has arrived since.
const INDEX_INTERVAL: Duration = Duration::from_millis(500);
/// A reader is not expected to run into more removals than this in a row.
const REMOVALS_MAX: usize = 16;
/// Key of the meta tree: number up to which no row is missing.
const COMPLETE: &[u8] = b"complete";
/// Key of the meta tree: number and hash of the last row removed.
const ANCHOR: &[u8] = b"anchor";

/// A row with its place in the chain. Rows are numbered from 1.
#[derive(Clone, PartialEq, Eq)]
pub struct ChainedRow {
    /// Its number.
    pub number: u64,
    /// The encoded row.
    pub bytes: Vec<u8>,
    /// [`chain`] of the previous hash and this row.
    pub hash: ChainHash,
}

impl fmt::Debug for ChainedRow {
    /// Leaves out the row itself: the audit trail does not belong in the program's log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "history row {} ({} bytes)", self.number, self.bytes.len())
    }
}

impl ChainedRow {
    /// Decodes the row.
    ///
    /// # Errors
    /// [`HistoryError::Row`] when it is damaged.
    pub fn read(&self) -> Result<HistoryRow, HistoryError> {
        codec::decode_plain(&self.bytes).map_err(|_| HistoryError::Row(self.number))
    }
}

/// The hash of a row, from its number and the hash before it.
///
/// # Errors
/// [`HistoryError::Row`] when the row cannot be encoded.
pub fn chain_row(previous: &ChainHash, number: u64, row: &HistoryRow) -> Result<ChainHash, HistoryError> {
    let bytes = codec::encode_plain(row).map_err(|_| HistoryError::Row(number))?;
    Ok(chain(previous, number, &bytes))
}

/// A place in the chain: the number of rows up to it, and the hash over all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryHead {
    /// Number of the row; rows count from 1, 0 stands for the place before the first.
    pub number: u64,
    /// `hash(n) = SHA-256(hash(n - 1) || n as u64 BE || row)`, `hash(0)` is zero.
    pub hash: ChainHash,
}

/// `SHA-256(previous || number as u64 big endian || row)`; the hash before the first row is zero.
#[must_use]
pub fn chain(previous: &ChainHash, number: u64, row: &[u8]) -> ChainHash {
    let mut hasher = Sha256::new();
    hasher.update(previous);
    hasher.update(number.to_be_bytes());
    hasher.update(row);
    hasher.finalize().into()
}

/// Why the history could not be read or written.
#[derive(Debug, Error)]
pub enum HistoryError {
    /// The directory cannot be opened.
    #[error("cannot {action} history directory {}", path.display())]
    Io {
        /// What was attempted.
        action: &'static str,
        /// The directory.
        path: PathBuf,
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// sled reported an error.
    #[error("cannot access the history")]
    Store(#[from] sled::Error),
    /// sled panicked, which it does on some damage.
    #[error("the history database is damaged")]
    Panicked,
    /// A stored row is cut short or lacks a part.
    #[error("history row {0} is damaged")]
    Row(u64),
    /// A row does not fit its neighbours or the row already stored under its number.
    #[error("history row {0} contradicts the hash chain")]
    Contradiction(u64),
    /// A row cannot be verified because its predecessor is not stored.
    #[error("history row {0} cannot be verified: the row before it is missing")]
    Unverifiable(u64),
    /// The page lies too far down a list sorted by a text column.
    #[error("more than {SORTED_MAX} rows cannot be sorted by this column")]
    TooManyToSort,
    /// The writer thread has ended.
    #[error("the history is closed")]
    Closed,
}

/// What the writer noticed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HistoryStatus {
    /// Number up to which no row is missing.
    pub complete: u64,
    /// Rows refused because they contradicted the chain.
    pub contradictions: u64,
    /// Number of the last row refused; 0 if none.
    pub last_contradiction: u64,
    /// Batches that could not be written.
    pub failures: u64,
}

#[derive(Debug, Default)]
struct Counters {
    complete: AtomicU64,
    anchor: Mutex<HistoryHead>,
    contradictions: AtomicU64,
    last_contradiction: AtomicU64,
    failures: AtomicU64,
}

enum Request {
    Append(Vec<ChainedRow>),
    Insert(Vec<ChainedRow>, SyncSender<Result<(), HistoryError>>),
    Trim(HistoryHead, SyncSender<Result<(), HistoryError>>),
    Settle(SyncSender<Result<(), HistoryError>>),
    Flush(SyncSender<Result<(), HistoryError>>),
    Close,
}

/// Reads rows. Cheap to clone.
#[derive(Clone, Debug)]
pub struct HistoryReader {
    rows: sled::Tree,
    counters: Arc<Counters>,
    index: Arc<Index>,
}

/// The history of this node, with the thread that writes it.
#[derive(Debug)]
pub struct History {
    reader: HistoryReader,
    requests: SyncSender<Request>,
    thread: Option<JoinHandle<()>>,
    indexer: Option<(SyncSender<()>, JoinHandle<()>)>,
    moved_aside: Option<PathBuf>,
}

/// Runs a call into sled and turns a panic into an error.
fn shielded<T>(call: impl FnOnce() -> Result<T, HistoryError>) -> Result<T, HistoryError> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or(Err(HistoryError::Panicked))
}

impl History {
    /// Opens the history of a directory. A damaged one is moved aside, because its rows can be fetched from peers.
    ///
    /// # Errors
    /// When the directory cannot be created, read or locked.
    pub fn open(dir: &Path) -> Result<Self, HistoryError> {
        let Opened { db, reader, meta, moved_aside } = open::open(dir)?;
        let tail = reader.tail()?;
        let (requests, receiver) = sync_channel(QUEUE);
        let writer = Writer {
            tail,
            remove_below: reader.anchor().number.saturating_add(1),
            refused_anchor: 0,
            db,
            meta,
            reader: reader.clone(),
            requests: receiver,
            unflushed: false,
            flushed_at: Instant::now(),
        };
        let thread = std::thread::Builder::new()
            .name("history-writer".to_owned())
            .spawn(move || writer.run())
            .map_err(|source| io_error("start the writer of", dir, source))?;
        let indexer = Some(follow(reader.clone(), dir)?);
        Ok(Self { reader, requests, thread: Some(thread), indexer, moved_aside })
    }

    /// Where a damaged history was moved at start, if there was one.
    #[must_use]
    pub fn moved_aside(&self) -> Option<&Path> {
        self.moved_aside.as_deref()
    }

    /// A reader.
    #[must_use]
    pub fn reader(&self) -> HistoryReader {
        self.reader.clone()
    }

    /// Hands rows to the writer. A row that is already stored is skipped, so the log may be applied again. Blocks while
    /// [`QUEUE`] requests are waiting.
    ///
    /// # Errors
    /// When the writer has ended.
    pub fn append(&self, rows: Vec<ChainedRow>) -> Result<(), HistoryError> {
        match self.requests.try_send(Request::Append(rows)) {
            Ok(()) => Ok(()),
            Err(TrySendError::Full(request)) => apart(|| self.urge(request)),
            Err(TrySendError::Disconnected(_)) => Err(HistoryError::Closed),
        }
    }

    /// Hands the writer a request that should not wait while it gathers rows.
    fn urge(&self, request: Request) -> Result<(), HistoryError> {
        let wake = || self.thread.iter().for_each(|writer| writer.thread().unpark());
        // First for room in the queue, then for the request itself.
        wake();
        self.requests.send(request).map_err(|_| HistoryError::Closed)?;
        wake();
        Ok(())
    }

    /// Stores rows fetched from a peer, after checking them against the chain, and waits until that is done.
    ///
    /// # Errors
    /// When a row contradicts the chain or cannot be verified; then none of the rows is stored.
    pub fn insert_verified(&self, rows: Vec<ChainedRow>) -> Result<(), HistoryError> {
        self.ask(|answer| Request::Insert(rows, answer))
    }

    /// Removes the rows up to an anchor from the replicated state. The anchor takes effect at once; the rows are
    /// deleted little by little.
    ///
    /// # Errors
    /// [`HistoryError::Contradiction`] when the row stored here has another hash; then nothing is removed.
    pub fn trim(&self, anchor: HistoryHead) -> Result<(), HistoryError> {
        self.ask(|answer| Request::Trim(anchor, answer))
    }

    /// Waits until everything handed over so far can be read.
    ///
    /// # Errors
    /// When the writer has ended.
    pub fn settle(&self) -> Result<(), HistoryError> {
        self.ask(Request::Settle)
    }

    /// Writes everything handed over so far to the file system.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn flush(&self) -> Result<(), HistoryError> {
        self.ask(Request::Flush)
    }

    fn ask(
        &self,
        request: impl FnOnce(SyncSender<Result<(), HistoryError>>) -> Request,
    ) -> Result<(), HistoryError> {
        let (answer, answered) = sync_channel(1);
        self.urge(request(answer))?;
        answered.recv().map_err(|_| HistoryError::Closed)?
    }
}

impl Drop for History {
    fn drop(&mut self) {
        self.reader.index.stop();
        if let Some((running, thread)) = self.indexer.take() {
            drop(running);
            if thread.join().is_err() {
                tracing::error!("the indexer of the history panicked");
            }
        }
        // This fails only when the thread has already ended.
        let _ = self.urge(Request::Close);
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the history writer panicked");
        }
    }
}

/// Starts the thread that keeps the index up to date, so that a search has little left to index.
fn follow(reader: HistoryReader, dir: &Path) -> Result<(SyncSender<()>, JoinHandle<()>), HistoryError> {
    let (running, ended) = sync_channel(0);
    let work = move || {
        priority::lower();
        while ended.recv_timeout(INDEX_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let done = reader.index.catch_up(&reader).and_then(|()| reader.index.complete_files(&reader));
            if let Err(error) = done {
                tracing::debug!(error = %error, "the history is not indexed yet");
            }
        }
    };
    let thread = std::thread::Builder::new().name("history-index".to_owned()).spawn(work);
    Ok((running, thread.map_err(|source| io_error("start the indexer of", dir, source))?))
}

impl HistoryReader {
    /// What the writer noticed.
    #[must_use]
    pub fn status(&self) -> HistoryStatus {
        HistoryStatus {
            complete: self.counters.complete.load(Ordering::Acquire),
            contradictions: self.counters.contradictions.load(Ordering::Relaxed),
            last_contradiction: self.counters.last_contradiction.load(Ordering::Relaxed),
            failures: self.counters.failures.load(Ordering::Relaxed),
        }
    }

    /// The last row removed; number 0 if none ever was.
    #[must_use]
    pub fn anchor(&self) -> HistoryHead {
        *locked(&self.counters.anchor)
    }

    /// Number and hash of the stored row with the highest number; the anchor if there is none.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn tail(&self) -> Result<HistoryHead, HistoryError> {
        let block = self.undisturbed(|| self.block_at_or_before(u64::MAX))?.unwrap_or_default();
        let last = block.last().map(|row| HistoryHead { number: row.number, hash: row.hash });
        let anchor = self.anchor();
        Ok(last.filter(|last| last.number > anchor.number).unwrap_or(anchor))
    }

    /// The rows of a range in order, at most `limit`; missing and removed rows are left out.
    ///
    /// # Errors
    /// When the database cannot be read or a row is damaged.
    pub fn range(&self, from: u64, to: u64, limit: usize) -> Result<Vec<ChainedRow>, HistoryError> {
        let from = from.max(self.anchor().number.saturating_add(1));
        if from > to {
            return Ok(Vec::new());
        }
        self.undisturbed(|| {
            let mut rows = self.block_at_or_before(from)?.unwrap_or_default();
            rows.retain(|row| (from..=to).contains(&row.number));
            let mut parts = self.rows.range(key(from.saturating_add(1), 0)..=key(to, u16::MAX));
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

    /// A row, decoded; `None` if it is missing or removed.
    ///
    /// # Errors
    /// When the database cannot be read or the row is damaged.
    pub fn row(&self, number: u64) -> Result<Option<HistoryRow>, HistoryError> {
        let row = self.range(number, number, 1)?.into_iter().next();
        row.map(|row| row.read()).transpose()
    }

    /// Reads, and reads again if a block was removed between finding and reading it, which looks like damage.
    fn undisturbed<T>(&self, read: impl Fn() -> Result<T, HistoryError>) -> Result<T, HistoryError> {
        for _ in 0..REMOVALS_MAX {
            match shielded(&read) {
                Err(HistoryError::Row(number)) if number <= self.anchor().number => {}
                done => return done,
            }
        }
        shielded(read)
    }

    /// The block that begins with this row, or else the last one that begins before it.
    fn block_at_or_before(&self, number: u64) -> Result<Option<Vec<ChainedRow>>, HistoryError> {
        let last_part = self.rows.range(..=key(number, u16::MAX)).next_back().transpose()?;
        let Some(first) = last_part.and_then(|(key, _)| number_of(&key)) else {
            return Ok(None);
        };
        let mut parts = self.rows.range(key(first, 0)..=key(first, u16::MAX));
        let (first_key, value) = parts.next().ok_or(HistoryError::Row(first))??;
        read_block(&first_key, &value, &mut parts).map(Some)
    }

    /// The first gap below the head of the replicated history: rows to be fetched from a peer.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn missing(&self, head: u64) -> Result<Option<RangeInclusive<u64>>, HistoryError> {
        let complete = self.counters.complete.load(Ordering::Acquire).max(self.anchor().number);
        let first = complete.saturating_add(1);
        if first > head {
            return Ok(None);
        }
        let next = shielded(|| Ok(self.rows.range(key(first, 0)..).next().transpose()?))?;
        let next = next.and_then(|(key, _)| number_of(&key));
        let last = next.map_or(head, |next| head.min(next.saturating_sub(1)));
        // If the row has arrived meanwhile, nothing is missing before it.
        Ok((first <= last).then_some(first..=last))
    }

    /// The hash of a stored row, or of the anchor.
    ///
    /// # Errors
    /// When the database cannot be read or the row is damaged.
    pub fn hash(&self, number: u64) -> Result<Option<ChainHash>, HistoryError> {
        let anchor = self.anchor();
        if number <= anchor.number {
            return Ok((number == anchor.number).then_some(anchor.hash));
        }
        let block = self.undisturbed(|| self.block_at_or_before(number))?.unwrap_or_default();
        Ok(block.into_iter().find(|row| row.number == number).map(|row| row.hash))
    }

    /// Advances from a number for as long as the next row exists.
    fn complete_from(&self, complete: u64) -> Result<u64, HistoryError> {
        let mut complete = complete;
        loop {
            let next = complete.saturating_add(1);
            let rows = self.range(next, u64::MAX, BATCH_ROWS)?;
            let more = rows.len() == BATCH_ROWS;
            for row in rows {
                if row.number != complete.saturating_add(1) {
                    return Ok(complete);
                }
                complete = row.number;
            }
            if !more {
                return Ok(complete);
            }
        }
    }
}

fn read_anchor(value: &[u8]) -> Option<HistoryHead> {
    let (number, hash) = value.split_first_chunk::<8>()?;
    Some(HistoryHead { number: u64::from_be_bytes(*number), hash: hash.try_into().ok()? })
}

fn io_error(action: &'static str, path: &Path, source: io::Error) -> HistoryError {
    HistoryError::Io { action, path: path.to_owned(), source }
}
