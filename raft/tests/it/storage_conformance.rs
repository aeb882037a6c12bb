//! Runs openraft's storage test suite against the log store and state machine.

use std::io;
use std::sync::{Arc, Mutex};

use futures::{FutureExt as _, StreamExt as _};
use openraft::{
    EntryPayload, LogState, OptionalSend, RaftLogReader, StorageError,
    storage::{IOFlushed, RaftLogStorage},
    testing::log::{StoreBuilder, Suite},
};
use tempfile::TempDir;
use tessera_raft::format::type_config::{
    ClusterId, Entry, LogId, Member, Membership, Payload, TypeConfig, Vote,
};
use tessera_raft::replica::state_machine::StateMachine;
use tessera_raft::snapshot::SnapshotDir;
use tessera_raft::storage::log_store::{LogReader, LogStore};
use tessera_raft::storage::wal::{SyncHook, VoteRecord, Wal, WalConfig};

const CLUSTER: ClusterId = ClusterId(1);

/// Adapts the log store for the suite.
///
/// `get_initial_state_membership_from_log_and_sm` appends an entry at an index that has just been purged. The store
/// would reject that as a gap, so this wrapper drops the entry. The resulting log is the same.
struct SuiteLog(LogStore);

impl RaftLogStorage<TypeConfig> for SuiteLog {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        self.0.get_log_state().await
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.0.get_log_reader().await
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.0.save_vote(vote).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.0.save_committed(committed).await
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        self.0.read_committed().await
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let purged = self.0.get_log_state().await?.last_purged_log_id.map(|id| id.index);
        let live = entries.into_iter().filter(|entry| Some(entry.log_id.index) > purged);
        let live: Vec<_> = live.collect();
        self.0.append(live, callback).await
    }

    async fn truncate_after(&mut self, keep: Option<LogId>) -> io::Result<()> {
        self.0.truncate_after(keep).await
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        self.0.purge(log_id).await
    }
}

struct Builder {
    /// The default size, or one small enough to make the suite span several segments.
    segment_bytes: u64,
}

impl StoreBuilder<TypeConfig, SuiteLog, StateMachine, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, SuiteLog, StateMachine), StorageError<TypeConfig>> {
        let temporary = tempfile::tempdir().unwrap();
        let config =
            WalConfig { segment_bytes: self.segment_bytes, ..WalConfig::new(temporary.path(), CLUSTER, 0) };
        let log = LogStore::open(config).unwrap();
        let dir = SnapshotDir::open(&temporary.path().join("snapshots"), CLUSTER).unwrap();
        let machine = StateMachine::open(dir, Box::new(|_| {}), 1).unwrap();
        Ok((temporary, SuiteLog(log), machine))
    }
}

#[tokio::test]
async fn openraft_suite_passes() {
    Suite::test_all(Builder { segment_bytes: tessera_raft::storage::wal::SEGMENT_BYTES }).await.unwrap();
}

#[tokio::test]
async fn openraft_suite_passes_with_one_segment_per_write() {
    Suite::test_all(Builder { segment_bytes: 1 }).await.unwrap();
}

/// Opens the log, runs `work` on a new runtime, and closes the log.
fn with_log<T>(dir: &TempDir, work: impl AsyncFnOnce(&mut LogStore) -> T) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let mut log = LogStore::open(WalConfig::new(dir.path(), CLUSTER, 0)).unwrap();
    runtime.block_on(work(&mut log))
}

fn entry(index: u64, payload: EntryPayload<Payload, Membership>) -> Entry {
    Entry { log_id: openraft::testing::log_id::<TypeConfig>(1, 0, index), payload }
}

fn normal_entry(index: u64, length: usize) -> Entry {
    let bytes = vec![u8::try_from(index).unwrap(); length];
    entry(index, EntryPayload::Normal(Payload(bytes.into())))
}

#[test]
fn entries_vote_and_membership_survive_reopen() {
    use openraft::storage::RaftLogStorageExt;

    let dir = tempfile::tempdir().unwrap();
    let node = |id: u64| Member { raft_addr: format!("node{id}:7000"), api_url: format!("https://node{id}") };
    let nodes: std::collections::BTreeMap<u64, Member> = (1..=4).map(|id| (id, node(id))).collect();
    let voters = vec![[1, 2, 3].into(), [2, 3, 4].into()];
    let members = Membership::new(voters, nodes).unwrap();
    let entries = [
        entry(0, EntryPayload::Membership(members)),
        entry(1, EntryPayload::Blank),
        normal_entry(2, 100),
        normal_entry(3, 0),
    ];
    let vote = Vote::new_committed(4, 2);
    with_log(&dir, async |log| {
        log.blocking_append(entries.clone()).await.unwrap();
        log.save_vote(&vote).await.unwrap();
        log.save_committed(Some(entries[2].log_id)).await.unwrap();
    });
    with_log(&dir, async |log| {
        assert_eq!(log.reader().try_get_log_entries(..).await.unwrap(), entries);
        assert_eq!(log.reader().read_vote().await.unwrap(), Some(vote));
        assert_eq!(log.read_committed().await.unwrap(), Some(entries[2].log_id));
    });
}

#[test]
fn own_vote_is_never_stored_or_loaded_as_committed() {
    let dir = tempfile::tempdir().unwrap();
    let own_vote = Vote::new_committed(4, 0);
    with_log(&dir, async |log| {
        log.save_vote(&own_vote).await.unwrap();
        assert_eq!(log.reader().read_vote().await.unwrap(), Some(own_vote));
    });
    let (wal, contents) = Wal::open(WalConfig::new(dir.path(), CLUSTER, 0)).unwrap();
    assert_eq!(contents.vote, Some(VoteRecord { term: 4, node: 0, committed: false }));
    wal.save_vote(VoteRecord { term: 5, node: 0, committed: true }, Box::new(Result::unwrap));
    drop(wal);
    assert_eq!(with_log(&dir, async |log| log.reader().read_vote().await.unwrap()), Some(Vote::new(5, 0)));
}

#[test]
fn replication_read_is_size_limited_and_non_empty_on_leader() {
    use openraft::storage::RaftLogStorageExt;

    let dir = tempfile::tempdir().unwrap();
    let entries: Vec<_> = [100_000, 100_000, 100_000, 3_000_000, 10]
        .iter()
        .zip(0..)
        .map(|(len, index)| normal_entry(index, *len))
        .collect();
    with_log(&dir, async |log| {
        log.blocking_append(entries).await.unwrap();
        let count = async |start| log.reader().limited_get_log_entries(start, 5).await.unwrap().len();
        assert_eq!(count(0).await, 2, "two 100 kB entries fit into 256 KiB");
        assert_eq!(count(2).await, 1);
        assert_eq!(count(3).await, 1, "an oversized entry is sent alone");
        assert_eq!(count(4).await, 1);
        log.save_vote(&Vote::new_committed(4, 0)).await.unwrap();
        assert!(
            log.reader().limited_get_log_entries(5, 6).await.is_err(),
            "missing entries are an error on a leader"
        );
        log.save_vote(&Vote::new(5, 2)).await.unwrap();
        assert_eq!(
            log.reader().limited_get_log_entries(5, 6).await.unwrap(),
            [],
            "no error on a deposed leader"
        );
        assert!(log.blocking_append([normal_entry(7, 1)]).await.is_err(), "a gap must be rejected");
    });
}

#[test]
fn uncommitted_entries_are_discarded_only_if_they_contradict_the_snapshot() {
    use openraft::storage::RaftLogStorageExt;

    let id = |term, index| openraft::testing::log_id::<TypeConfig>(term, 0, index);
    for (snapshot, last) in [(id(1, 3), 5), (id(2, 9), 5), (id(2, 3), 1)] {
        let dir = tempfile::tempdir().unwrap();
        with_log(&dir, async |log| {
            log.blocking_append((0..=5).map(|index| normal_entry(index, 1))).await.unwrap();
            log.save_committed(Some(id(1, 1))).await.unwrap();
            log.discard_conflict_with(snapshot).await.unwrap();
        });
        assert_eq!(with_log(&dir, async |log| log.reader().last_log_id()), Some(id(1, last)));
    }
}

#[tokio::test]
async fn entry_is_replicated_before_its_sync_and_applied_after_it() {
    let (dir, (release, gate)) = (tempfile::tempdir().unwrap(), std::sync::mpsc::channel::<()>());
    let gate = Mutex::new(gate);
    let hook = SyncHook(Arc::new(move || gate.lock().unwrap().recv().or(Ok(()))));
    let mut log =
        LogStore::open(WalConfig { before_sync: Some(hook), ..WalConfig::new(dir.path(), CLUSTER, 0) })
            .unwrap();
    let mut reader = log.reader();
    log.append([normal_entry(0, 1)], IOFlushed::noop()).await.unwrap();
    let replicated = reader.limited_get_log_entries(0, 1).await;
    let is_held_back = reader.entries_stream(0..1).now_or_never().is_none();
    drop(release);
    assert_eq!(replicated.unwrap().len(), 1);
    assert!(is_held_back);
    assert_eq!(reader.entries_stream(0..1).await.count().await, 1);
}
