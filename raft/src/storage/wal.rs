//! The write-ahead log, which persists the Raft log and vote.
//!
//! The data directory contains the segments in `wal/`, the high-water mark in `wal.mark`, and `wal.lock`. [`record`]
//! defines the record format, [`segment`] the files, [`writer`] the writer thread and [`recovery`] the startup checks.
//! This module is independent of openraft; `log_store.rs` is the adapter.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::JoinHandle;

use parking_lot::Mutex;
use thiserror::Error;

use self::high_water_mark::HighWaterMarkFile;
use self::segment::{ActiveSegment, SegmentHeader};
use self::writer::{Change, Request, Writer, WriterState};
use crate::diagnostics::histogram::Latency;
use crate::format::ids::{ClusterId, NodeId, check_owner};
use crate::storage::disk::io_error;

mod high_water_mark;
pub mod record;
mod recovery;
mod segment;
#[cfg(test)]
mod tests;
mod write_timing;
mod writer;

pub(crate) use self::segment::sync_dir;
pub use self::{
    record::{EntryKind, EntryRecord, LogPosition, VoteRecord},
    recovery::{Corruption, LogContents, OpenError, RECOVERY_HINT},
    segment::HeaderError,
};
pub(crate) use write_timing::{DiskActivity, latency_allowance};

/// Default segment rollover size, in bytes.
pub const SEGMENT_BYTES: u64 = 16 * 1024 * 1024;
pub(crate) const QUEUE_CAPACITY: usize = 1024;

/// Called once the request is durable or has failed permanently.
pub type Completion = Box<dyn FnOnce(Result<(), WalFailure>) + Send>;

/// A fatal error. The log rejects all further requests, and the node must stop.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("the write-ahead log failed: {0}")]
pub struct WalFailure(Arc<str>);

impl From<WalFailure> for io::Error {
    fn from(failure: WalFailure) -> Self {
        Self::other(failure)
    }
}

/// Called before each sync, so that tests can inject delays or failures.
#[derive(Clone, derive_more::Debug)]
#[debug("SyncHook")]
pub struct SyncHook(pub Arc<dyn Fn() -> io::Result<()> + Send + Sync>);

#[derive(Clone, Debug)]
pub struct WalConfig {
    /// The data directory.
    pub dir: PathBuf,
    pub cluster: ClusterId,
    pub node: NodeId,
    /// Segment rollover size, in bytes.
    pub segment_bytes: u64,
    /// A hook for injecting faults in tests.
    pub before_sync: Option<SyncHook>,
}

impl WalConfig {
    /// Creates a configuration with the default segment size.
    #[must_use]
    pub fn new(dir: &Path, cluster: ClusterId, node: NodeId) -> Self {
        Self { dir: dir.to_owned(), cluster, node, segment_bytes: SEGMENT_BYTES, before_sync: None }
    }

    fn segment_dir(&self) -> PathBuf {
        self.dir.join("wal")
    }

    fn mark_path(&self) -> PathBuf {
        self.dir.join("wal.mark")
    }

    fn segment_header(&self, number: u64, first_sequence: u64) -> SegmentHeader {
        SegmentHeader { cluster: self.cluster, node: self.node, number, first_sequence }
    }

    fn check_owner(&self, path: &Path, cluster: ClusterId, node: NodeId) -> Result<(), OpenError> {
        Ok(check_owner(path, (self.cluster, self.node), (cluster, node))?)
    }
}

#[derive(Debug, Default)]
pub struct WalMetrics {
    pub(crate) syncs: Latency,
    bytes_written: AtomicU64,
    pub(crate) activity: DiskActivity,
}

impl WalMetrics {
    /// Returns the number of fsyncs since the log was opened.
    #[must_use]
    pub fn syncs(&self) -> u64 {
        self.syncs.histogram.get_sample_count()
    }

    /// Returns the number of record bytes written since the log was opened.
    #[must_use]
    pub fn bytes_written(&self) -> u64 {
        self.bytes_written.load(Ordering::Relaxed)
    }
}

/// State shared between the handle and the writer thread.
#[derive(Debug, Default)]
struct Shared {
    committed: Mutex<Option<LogPosition>>,
    metrics: Arc<WalMetrics>,
}

impl Shared {
    fn committed(&self) -> Option<LogPosition> {
        *self.committed.lock()
    }
}

/// An open log. Dropping it flushes queued requests and stops the writer thread.
///
/// Requests are processed in order. Calls block only when the queue is full, which `log_store.rs` prevents.
#[derive(Debug)]
pub struct Wal {
    requests: SyncSender<Request>,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
    /// Held until the writer thread has exited.
    _lock: File,
}

impl Wal {
    /// Opens or creates the log and returns its contents.
    ///
    /// Fails if the directory is locked or belongs to another node, or if the log may be incomplete.
    pub fn open(config: WalConfig) -> Result<(Self, LogContents), OpenError> {
        let dir = config.segment_dir();
        fs::create_dir_all(&dir).map_err(io_error("create", &dir))?;
        let lock = lock(&config.dir)?;
        let recovered = recovery::recover(&config)?;
        let contents = recovered.contents;
        if contents.torn_bytes > 0 {
            tracing::warn!(bytes = contents.torn_bytes, "discarded a torn, unacknowledged log write");
        }
        let position = WriterState {
            next_sequence: recovered.next_sequence,
            last: contents.last(),
            vote: contents.vote,
            last_purged: contents.purged,
            committed: contents.committed,
        };
        let mark = position.mark(config.node);
        let mark_path = config.mark_path();
        let create_mark =
            || HighWaterMarkFile::create(&mark_path, &mark).map_err(io_error("write", &mark_path));
        let (active, mark) = match recovered.newest_segment {
            Some((path, number, used, last_index)) => {
                let active = ActiveSegment::reopen(&path, number, used, last_index)
                    .map_err(io_error("repair", &path))?;
                (active, create_mark()?)
            }
            None => {
                // Create the high-water mark file first, because recovery rejects a log that has segments but no mark.
                let mark = create_mark()?;
                let header = config.segment_header(1, recovered.next_sequence);
                let active =
                    ActiveSegment::create(&dir, &header).map_err(io_error("create a segment in", &dir))?;
                (active, mark)
            }
        };
        sync_dir(&config.dir).map_err(io_error("sync", &config.dir))?;
        let shared = Arc::new(Shared::default());
        *shared.committed.lock() = position.committed;
        let (requests, receiver) = sync_channel(QUEUE_CAPACITY);
        let writer = Writer {
            config,
            requests: receiver,
            shared: Arc::clone(&shared),
            sealed: recovered.sealed,
            active: Some(active),
            mark_file: mark,
            position,
            buffer: Vec::new(),
            staged_records: 0,
        };
        let thread = std::thread::Builder::new()
            .name("wal-writer".to_owned())
            .spawn(move || writer.run())
            .map_err(io_error("start the writer thread for", &dir))?;
        Ok((Self { requests, shared, thread: Some(thread), _lock: lock }, contents))
    }

    /// Appends entries to the end of the log.
    pub fn append(&self, entries: Vec<EntryRecord>, done: Completion) {
        self.send(Request::Write(Change::Append(entries), done));
    }

    pub fn save_vote(&self, vote: VoteRecord, done: Completion) {
        self.send(Request::Write(Change::Vote(vote), done));
    }

    /// Deletes the entries starting at index `from`. `last` is the new last entry, even if it was already purged.
    pub fn truncate(&self, from: u64, last: Option<LogPosition>, done: Completion) {
        self.send(Request::Write(Change::Truncate { from, last }, done));
    }

    /// Deletes the entries up to and including `upto`, which a durable snapshot must cover.
    pub fn purge(&self, upto: LogPosition, done: Completion) {
        self.send(Request::Write(Change::Purge(upto), done));
    }

    /// Sets the committed position. It is persisted with the next write.
    pub fn set_committed(&self, position: LogPosition) {
        *self.shared.committed.lock() = Some(position);
    }

    #[must_use]
    pub fn committed(&self) -> Option<LogPosition> {
        self.shared.committed()
    }

    #[must_use]
    pub fn metrics(&self) -> Arc<WalMetrics> {
        Arc::clone(&self.shared.metrics)
    }

    fn send(&self, request: Request) {
        if let Err(unsent) = self.requests.send(request) {
            unsent.0.fail(WalFailure(Arc::from("the writer thread has exited")));
        }
    }
}

impl Drop for Wal {
    fn drop(&mut self) {
        self.send(Request::Close);
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the write-ahead log writer thread panicked");
        }
    }
}

/// Returns the log's contents without repairing it. The caller must hold the [`lock`].
pub(crate) fn read(config: &WalConfig) -> Result<LogContents, OpenError> {
    Ok(recovery::recover(config)?.contents)
}

/// Locks the data directory. Two processes sharing a log could vote twice.
pub(crate) fn lock(dir: &Path) -> Result<File, OpenError> {
    let path = dir.join("wal.lock");
    let file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(&path)
        // A disk that has become read-only can still be backed up.
        .or_else(|error| File::open(&path).map_err(|_| error))
        .map_err(io_error("open", &path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(OpenError::InUse { path: dir.to_owned() }),
        Err(TryLockError::Error(source)) => Err(io_error("lock", &path)(source).into()),
    }
}
