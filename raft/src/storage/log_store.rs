//! Implements openraft's log storage on top of the write-ahead log.
//!
//! All live entries are kept in memory, so replication and the state machine never read from disk. The on-disk format
//! is independent of openraft's types, which may change between releases.
//!
//! The leader replicates entries while writing them, so after a crash its followers may have an entry that the leader
//! itself lacks. If the leader resumed its term, it would reuse that log ID. A node's vote for itself is
//! therefore never stored as committed, which forces a new election.

#[cfg(test)]
pub(crate) mod memory;

use std::collections::VecDeque;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use bytes::Bytes;
use futures::{Stream, stream};
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{EntryPayload, LogIdOptionExt as _, LogState, OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use thiserror::Error;
use tokio::sync::{Semaphore, oneshot, watch};

use crate::diagnostics::fault_injection::{self, Step};
use crate::format::codec::{self, CodecError, EnvelopeKind, MembershipV1};
use crate::format::type_config::{Entry, LogId, Membership, NodeId, Payload, TypeConfig, Vote};
use crate::storage::wal::{
    Completion, EntryKind, EntryRecord, OpenError, QUEUE_CAPACITY, VoteRecord, Wal, WalConfig, WalFailure,
    WalMetrics,
};

/// Maximum payload size per message. The link must be able to transfer this much within two seconds, or the keep-alive
/// pings that are queued behind the message time out.
pub(crate) const MAX_READ_BYTES: usize = 256 * 1024;
/// Approximate per-entry overhead in a message, in bytes.
const ENTRY_OVERHEAD: usize = 64;
/// Approximate size of a membership entry, in bytes.
const MEMBERSHIP_ENTRY_BYTES: usize = 4096;

#[derive(Debug, Error)]
pub enum LogOpenError {
    #[error(transparent)]
    Wal(#[from] OpenError),
    #[error("failed to decode the membership in log entry {index}")]
    UndecodableMembership { index: u64, source: CodecError },
}

#[derive(Debug, Error)]
enum LogStoreError {
    #[error("entry {found} cannot follow entry {last}")]
    Gap { last: u64, found: u64 },
    #[error("entry {index} is not in the log, which contains entries {first:?} to {last:?}")]
    MissingEntry { index: u64, first: Option<u64>, last: Option<u64> },
    #[error("cannot truncate the log at index {from}: entries up to {purged_index} are already purged")]
    TruncatePurged { from: u64, purged_index: u64 },
}

/// Size of the log in memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LogStats {
    /// Number of live entries.
    pub entries: usize,
    /// Approximate total size of the entries.
    pub bytes: usize,
}

#[derive(Debug, Default)]
struct Cache {
    entries: VecDeque<Entry>,
    bytes: usize,
    purged: Option<LogId>,
    vote: Option<Vote>,
}

/// Returns the approximate size of an entry in bytes.
pub(crate) fn size(entry: &Entry) -> usize {
    ENTRY_OVERHEAD
        + match &entry.payload {
            EntryPayload::Blank => 0,
            EntryPayload::Normal(payload) => payload.0.len(),
            EntryPayload::Membership(_) => MEMBERSHIP_ENTRY_BYTES,
        }
}

impl Cache {
    fn last(&self) -> Option<LogId> {
        self.entries.back().map(|entry| entry.log_id).or(self.purged)
    }

    /// Returns the current vote if `node` is the elected leader.
    fn leader_vote(&self, node: NodeId) -> Option<Vote> {
        self.vote.filter(|vote| vote.committed && vote.leader_id.node_id == node)
    }

    fn push(&mut self, entry: Entry) -> Result<(), LogStoreError> {
        let found = entry.log_id.index;
        match self.last() {
            Some(last) if found != last.index.saturating_add(1) => {
                Err(LogStoreError::Gap { last: last.index, found })
            }
            _ => {
                self.bytes += size(&entry);
                self.entries.push_back(entry);
                Ok(())
            }
        }
    }

    fn truncate(&mut self, from: u64) {
        while let Some(entry) = self.entries.pop_back_if(|entry| entry.log_id.index >= from) {
            self.bytes = self.bytes.saturating_sub(size(&entry));
        }
    }

    fn purge(&mut self, upto: LogId) {
        self.purged = Some(upto);
        while let Some(entry) = self.entries.pop_front_if(|entry| entry.log_id.index <= upto.index) {
            self.bytes = self.bytes.saturating_sub(size(&entry));
        }
    }

    /// Iterates over the existing entries in `start..end`.
    fn range(&self, start: u64, end: u64) -> impl Iterator<Item = &Entry> {
        let first = self.entries.front().map_or(0, |entry| entry.log_id.index);
        let skip = usize::try_from(start.saturating_sub(first)).unwrap_or(usize::MAX);
        self.entries.iter().skip(skip).take_while(move |entry| entry.log_id.index < end)
    }
}

/// Reads log entries from the in-memory cache.
#[derive(Clone, Debug)]
pub struct LogReader {
    node: NodeId,
    cache: Arc<Mutex<Cache>>,
    /// The entries below this index are on disk.
    synced_below: watch::Sender<u64>,
}

/// The Raft log and vote of this node.
#[derive(Debug)]
pub struct LogStore {
    wal: Wal,
    reader: LogReader,
    /// Limits unsynced appends. openraft does not wait for them, and a full queue would block the runtime's thread.
    append_permits: Arc<Semaphore>,
}

impl LogStore {
    /// Opens the write-ahead log and loads its entries. See [`Wal::open`].
    pub fn open(config: WalConfig) -> Result<Self, LogOpenError> {
        let node = config.node;
        let (wal, contents) = Wal::open(config)?;
        let mut cache = Cache {
            purged: contents.purged.map(LogId::from),
            vote: contents.vote.map(|vote| vote_from_record(uncommit_own_vote(node, vote))),
            ..Cache::default()
        };
        for record in contents.entries {
            let index = record.position.index;
            let entry = entry_from_record(record)
                .map_err(|source| LogOpenError::UndecodableMembership { index, source })?;
            cache.bytes += size(&entry);
            cache.entries.push_back(entry);
        }
        let reader = LogReader::new(node, cache);
        Ok(Self { wal, reader, append_permits: Arc::new(Semaphore::new(QUEUE_CAPACITY / 2)) })
    }

    /// Deletes the uncommitted entries if the log contradicts the snapshot that ends at `snapshot`.
    ///
    /// A crash between receiving and installing a snapshot leaves such a log, and openraft would refuse to start.
    pub async fn discard_conflict_with(&mut self, snapshot: LogId) -> io::Result<()> {
        let own = self.reader.try_get_log_entries(snapshot.index..=snapshot.index).await?;
        if own.iter().all(|entry| entry.log_id == snapshot) {
            return Ok(());
        }
        let committed = self.read_committed().await?.filter(|id| id.index < snapshot.index);
        let purged = self.reader.cache.lock().purged;
        self.truncate_after(committed.max(purged)).await
    }

    #[must_use]
    pub fn metrics(&self) -> Arc<WalMetrics> {
        self.wal.metrics()
    }

    #[must_use]
    pub fn reader(&self) -> LogReader {
        self.reader.clone()
    }
}

impl LogReader {
    fn new(node: NodeId, cache: Cache) -> Self {
        let synced_below = watch::Sender::new(cache.last().next_index());
        Self { node, cache: Arc::new(Mutex::new(cache)), synced_below }
    }

    fn entries(&self, range: &impl RangeBounds<u64>) -> Vec<Entry> {
        let start = match range.start_bound() {
            Bound::Included(start) => *start,
            Bound::Excluded(start) => start.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(end) => end.saturating_add(1),
            Bound::Excluded(end) => *end,
            Bound::Unbounded => u64::MAX,
        };
        self.cache.lock().range(start, end).cloned().collect()
    }

    #[must_use]
    pub fn stats(&self) -> LogStats {
        let cache = self.cache.lock();
        LogStats { entries: cache.entries.len(), bytes: cache.bytes }
    }

    /// Returns the last index to purge so that the log shrinks to `bytes`, or `None` if there is nothing to purge. The
    /// result never exceeds `snapshot_index`, the last index in the snapshot.
    pub(crate) fn purge_target(&self, bytes: u64, snapshot_index: u64) -> Option<u64> {
        let cache = self.cache.lock();
        let mut surplus = cache.bytes.saturating_sub(usize::try_from(bytes).unwrap_or(usize::MAX));
        let mut last = None;
        for entry in cache.entries.iter().take_while(|entry| entry.log_id.index <= snapshot_index) {
            if surplus == 0 {
                break;
            }
            surplus = surplus.saturating_sub(size(entry));
            last = Some(entry.log_id.index);
        }
        last
    }

    /// Returns the last log ID, even if that entry has been purged.
    #[must_use]
    pub fn last_log_id(&self) -> Option<LogId> {
        self.cache.lock().last()
    }

    /// Returns true if there is a membership entry after `index`.
    pub(crate) fn has_membership_after(&self, index: u64) -> bool {
        let cache = self.cache.lock();
        let mut later = cache.range(index.saturating_add(1), u64::MAX);
        later.any(|entry| matches!(entry.payload, EntryPayload::Membership(_)))
    }
}

impl RaftLogReader<TypeConfig> for LogReader {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        Ok(self.entries(&range))
    }

    /// Feeds the state machine, and waits for the local sync. Otherwise a crash could leave the audit log ahead of the Raft
    /// log, and the cluster could not be recovered from this node.
    async fn entries_stream<RB>(&mut self, range: RB) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let entries = self.entries(&range);
        let end = entries.last().map(|entry| entry.log_id).next_index();
        // The wait cannot fail, because `self` holds a sender.
        let _ = self.synced_below.subscribe().wait_for(|synced| *synced >= end).await;
        stream::iter(entries.into_iter().map(Ok))
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.cache.lock().vote)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        if start >= end {
            return Ok(Vec::new());
        }
        let cache = self.cache.lock();
        let mut budget = MAX_READ_BYTES;
        let mut found: Vec<Entry> = Vec::new();
        for entry in cache.range(start, end) {
            let size = size(entry);
            if !found.is_empty() && size > budget {
                break;
            }
            budget = budget.saturating_sub(size);
            found.push(entry.clone());
        }
        if found.first().is_none_or(|entry| entry.log_id.index != start) {
            // A replication task that outlives this node's leadership may request deleted entries. Returning an error
            // in that case would stop the node.
            if cache.leader_vote(self.node).is_none() {
                return Ok(Vec::new());
            }
            let error = LogStoreError::MissingEntry {
                index: start,
                first: cache.entries.front().map(|entry| entry.log_id.index),
                last: cache.last().map(|last| last.index),
            };
            return Err(io::Error::other(error));
        }
        Ok(found)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let cache = self.reader.cache.lock();
        Ok(LogState { last_purged_log_id: cache.purged, last_log_id: cache.last() })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let record = uncommit_own_vote(self.reader.node, vote_record(vote));
        write_durably(|done| self.wal.save_vote(record, done)).await?;
        self.reader.cache.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        if let Some(committed) = committed {
            self.wal.set_committed(committed.into());
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.wal.committed().map(LogId::from))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        fault_injection::maybe_panic(Step::Append);
        let permit = self.append_permits.clone().acquire_owned().await.map_err(io::Error::other)?;
        let mut records = Vec::new();
        {
            let mut cache = self.reader.cache.lock();
            for entry in entries {
                records.push(entry_record(&entry).map_err(io::Error::other)?);
                cache.push(entry).map_err(io::Error::other)?;
            }
        }
        let (synced_below, end) = (self.reader.synced_below.clone(), self.reader.last_log_id().next_index());
        let done: Completion = Box::new(move |outcome| {
            if outcome.is_ok() {
                synced_below.send_replace(end);
            }
            drop(permit);
            callback.io_completed(outcome.map_err(io::Error::from));
        });
        self.wal.append(records, done);
        Ok(())
    }

    async fn truncate_after(&mut self, keep: Option<LogId>) -> io::Result<()> {
        let from = keep.next_index();
        let last = {
            let mut cache = self.reader.cache.lock();
            if let Some(purged) = cache.purged.filter(|purged| from <= purged.index) {
                return Err(io::Error::other(LogStoreError::TruncatePurged {
                    from,
                    purged_index: purged.index,
                }));
            }
            cache.truncate(from);
            cache.last()
        };
        write_durably(|done| self.wal.truncate(from, last.map(Into::into), done)).await?;
        self.reader.synced_below.send_replace(last.next_index());
        Ok(())
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        {
            let mut cache = self.reader.cache.lock();
            if cache.purged.is_some_and(|purged| purged.index >= log_id.index) {
                return Ok(());
            }
            cache.purge(log_id);
        }
        // A purge need not be durable, because entries that reappear are purged again. A failure is fatal to the log
        // and is reported by the next write.
        self.wal.purge(log_id.into(), Box::new(|_| {}));
        Ok(())
    }
}

/// Sends a request to the writer thread and waits for its completion.
async fn write_durably(send: impl FnOnce(Completion)) -> io::Result<()> {
    let (sender, outcome) = oneshot::channel::<Result<(), WalFailure>>();
    // Ignore send errors, because the caller may have been cancelled.
    send(Box::new(|outcome| drop(sender.send(outcome))));
    Ok(outcome.await.map_err(|_| io::Error::other("the log writer thread exited without replying"))??)
}

fn vote_record(vote: &Vote) -> VoteRecord {
    VoteRecord { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
}

/// Clears the committed flag if the vote is for `node` itself.
fn uncommit_own_vote(node: NodeId, vote: VoteRecord) -> VoteRecord {
    VoteRecord { committed: vote.committed && vote.node != node, ..vote }
}

fn vote_from_record(record: VoteRecord) -> Vote {
    Vote { committed: record.committed, ..Vote::new(record.term, record.node) }
}

fn entry_record(entry: &Entry) -> Result<EntryRecord, CodecError> {
    let (kind, body) = match &entry.payload {
        EntryPayload::Blank => (EntryKind::Blank, Bytes::new()),
        EntryPayload::Normal(Payload(bytes)) => (EntryKind::Normal, bytes.clone()),
        EntryPayload::Membership(membership) => {
            let stored = MembershipV1::from(membership);
            (EntryKind::Membership, codec::encode(EnvelopeKind::Membership, &stored)?.into())
        }
    };
    Ok(EntryRecord { position: entry.log_id.into(), kind, body })
}

pub(crate) fn entry_from_record(record: EntryRecord) -> Result<Entry, CodecError> {
    let payload = match record.kind {
        EntryKind::Blank => EntryPayload::Blank,
        EntryKind::Normal => EntryPayload::Normal(Payload(record.body)),
        EntryKind::Membership => {
            let stored: MembershipV1 = codec::decode(EnvelopeKind::Membership, &record.body)?;
            EntryPayload::Membership(Membership::from(stored))
        }
    };
    Ok(Entry { log_id: record.position.into(), payload })
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::format::ids::log_id;

    #[test]
    fn purge_target_respects_size_limit_and_snapshot() {
        let mut cache = Cache::default();
        for index in 11..=20 {
            let log_id = log_id(1, 1, index);
            let payload = EntryPayload::Normal(Payload(vec![0; 1000 - ENTRY_OVERHEAD].into()));
            cache.push(Entry { log_id, payload }).unwrap();
        }
        let log = LogReader::new(1, cache);
        let table = [
            (10_000, 20, None),
            (9_999, 20, Some(11)),
            (4_000, 20, Some(16)),
            (3_999, 20, Some(17)),
            (0, 20, Some(20)),
            (4_000, 13, Some(13)),
            (4_000, 10, None),
        ];
        for (bytes, covered, expected) in table {
            assert_eq!(log.purge_target(bytes, covered), expected, "{bytes} bytes, snapshot up to {covered}");
        }
    }
}
