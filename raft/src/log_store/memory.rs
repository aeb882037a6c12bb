//! An in-memory log for tests with a paused clock. Writes complete immediately.

use super::*;

/// All clones share the same log, so a test can keep one to preserve the log across a simulated crash.
#[derive(Clone)]
pub(crate) struct MemoryLog {
    pub(crate) reader: LogReader,
    committed: Arc<Mutex<Option<LogId>>>,
}

impl MemoryLog {
    pub(crate) fn new(node: NodeId) -> Self {
        Self { reader: LogReader { node, cache: Arc::default() }, committed: Arc::default() }
    }

    /// Returns the log as [`LogStore::open`] would find it after a crash.
    pub(crate) fn reopened(&self) -> Self {
        let vote = &mut locked(&self.reader.cache).vote;
        *vote = vote.map(|vote| vote_from_record(uncommit_own_vote(self.reader.node, vote_record(&vote))));
        self.clone()
    }

    pub(crate) fn committed(&self) -> Option<LogId> {
        *locked(&self.committed)
    }

    /// Returns the membership entries, oldest first.
    pub(crate) fn memberships(&self) -> Vec<(LogId, Membership)> {
        let membership = |entry: &Entry| match &entry.payload {
            EntryPayload::Membership(members) => Some((entry.log_id, members.clone())),
            EntryPayload::Blank | EntryPayload::Normal(_) => None,
        };
        locked(&self.reader.cache).entries.iter().filter_map(membership).collect()
    }
}

impl RaftLogReader<TypeConfig> for MemoryLog {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, StorageError> {
        self.reader.try_get_log_entries(range).await
    }
}

impl RaftLogStorage<TypeConfig> for MemoryLog {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, StorageError> {
        Ok(LogState { last_purged_log_id: None, last_log_id: self.reader.last_log_id() })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        locked(&self.reader.cache).vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(locked(&self.reader.cache).vote)
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), StorageError> {
        *locked(&self.committed) = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, StorageError> {
        Ok(self.committed())
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<TypeConfig>) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
    {
        for entry in entries {
            locked(&self.reader.cache).push(entry).unwrap();
        }
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, log_id: LogId) -> Result<(), StorageError> {
        assert!(self.committed().is_none_or(|id| id.index < log_id.index), "truncated a committed entry");
        locked(&self.reader.cache).truncate(log_id.index);
        Ok(())
    }

    async fn purge(&mut self, _: LogId) -> Result<(), StorageError> {
        unreachable!("the simulation never builds snapshots")
    }
}
