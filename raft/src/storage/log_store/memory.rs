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
        Self { reader: LogReader::new(node, Cache::default()), committed: Arc::default() }
    }

    /// Returns the log as [`LogStore::open`] would find it after a crash.
    pub(crate) fn reopened(&self) -> Self {
        let vote = &mut self.reader.cache.lock().vote;
        *vote = vote.map(|vote| vote_from_record(uncommit_own_vote(self.reader.node, vote_record(&vote))));
        self.clone()
    }

    pub(crate) fn committed(&self) -> Option<LogId> {
        *self.committed.lock()
    }

    /// Returns the membership entries, oldest first.
    pub(crate) fn memberships(&self) -> Vec<(LogId, Membership)> {
        let membership = |entry: &Entry| match &entry.payload {
            EntryPayload::Membership(members) => Some((entry.log_id, members.clone())),
            EntryPayload::Blank | EntryPayload::Normal(_) => None,
        };
        self.reader.cache.lock().entries.iter().filter_map(membership).collect()
    }
}

impl RaftLogStorage<TypeConfig> for MemoryLog {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        Ok(LogState { last_purged_log_id: None, last_log_id: self.reader.last_log_id() })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.reader.cache.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        *self.committed.lock() = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.committed())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
    {
        for entry in entries {
            self.reader.cache.lock().push(entry).unwrap();
        }
        self.reader.synced_below.send_replace(self.reader.last_log_id().next_index());
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, keep: Option<LogId>) -> io::Result<()> {
        assert!(
            self.committed().is_none_or(|id| id.index < keep.next_index()),
            "truncated a committed entry"
        );
        self.reader.cache.lock().truncate(keep.next_index());
        Ok(())
    }

    async fn purge(&mut self, _: LogId) -> io::Result<()> {
        unreachable!("the simulation never builds snapshots")
    }
}
