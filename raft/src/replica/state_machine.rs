//! The Raft state machine: applies committed entries to the [`State`], publishes each version, and handles snapshots.
//!
//! The state is kept in memory and rebuilt at startup from the latest snapshot and the log. Readers use the immutable
//! published version while the next one is being built.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use std::{io, thread};

use arc_swap::ArcSwap;
use futures::{Stream, TryStreamExt as _};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::{SnapshotMetaOf, SnapshotOf};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder, SnapshotMeta};
use parking_lot::Mutex;
use tessera_core::state::txn::Revision;
use tokio::sync::{Notify, oneshot, watch};

use crate::audit_log::ChainedRow;
use crate::concurrency::blocking::{lower_priority, run_blocking_if_large};
use crate::diagnostics::fault_injection::{self, Step};
use crate::diagnostics::format_with_source;
use crate::format::batch::{Batch, Command, CommandReply, ParsedCommand};
use crate::format::format_level;
use crate::format::type_config::{BatchReply, Entry, LogId, Payload, StoredMembership, TypeConfig};
use crate::replica::subscription::Subscribers;
use crate::snapshot::{SnapshotDir, SnapshotError, SnapshotFile, state_snapshot};
use crate::state::State;
use crate::state::topic::Topics;
use crate::storage::log_store;

/// Delay before retrying a snapshot that failed for lack of disk space or file descriptors.
const SNAPSHOT_RETRY_DELAY: Duration = Duration::from_secs(5);

pub(crate) type Snapshot = SnapshotOf<TypeConfig, SnapshotFile>;

/// Receives the audit log rows of applied transactions, in order; called again with the same rows after a restart.
pub type RowSink = Box<dyn Fn(Vec<ChainedRow>) + Send + Sync>;

/// The state machine's position in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppliedPosition {
    /// The last applied entry.
    pub log_id: Option<LogId>,
    /// The state's revision after that entry.
    pub revision: Revision,
}

/// Read access to the state machine: the latest state and the applied position.
#[derive(Debug)]
pub struct PublishedState {
    state: ArcSwap<State>,
    applied: watch::Sender<AppliedPosition>,
    pub(crate) subscribers: Subscribers,
    format_level: AtomicU32,
    pub(crate) snapshots: SnapshotCounters,
    snapshot: Mutex<Option<SnapshotFile>>,
    pub(crate) checkpoint: CheckpointSlot,
}

/// Snapshot statistics since startup.
#[derive(Debug, Default)]
pub(crate) struct SnapshotCounters {
    pub(crate) built: AtomicU64,
    pub(crate) received: AtomicU64,
    pub(crate) last_duration_micros: AtomicU64,
    pub(crate) last_bytes: AtomicU64,
}

impl PublishedState {
    /// Returns the latest applied state.
    #[must_use]
    pub fn state(&self) -> Arc<State> {
        self.state.load_full()
    }

    /// Subscribes to the applied position. [`Self::state`] is always updated before subscribers are notified.
    #[must_use]
    pub fn applied(&self) -> watch::Receiver<AppliedPosition> {
        self.applied.subscribe()
    }

    pub(crate) fn applied_index(&self) -> Option<u64> {
        self.applied.borrow().log_id.map(|id| id.index)
    }

    #[must_use]
    pub fn snapshot(&self) -> Option<SnapshotFile> {
        self.snapshot.lock().clone()
    }

    pub(crate) fn format_level(&self) -> u32 {
        self.format_level.load(Ordering::Relaxed)
    }

    fn set_snapshot(&self, file: SnapshotFile) {
        *self.snapshot.lock() = Some(file);
    }
}

/// Implements openraft's `RaftStateMachine`.
#[derive(derive_more::Debug)]
#[debug("StateMachine({last_applied:?})")]
pub struct StateMachine {
    state: State,
    last_applied: Option<LogId>,
    membership: StoredMembership,
    published: Arc<PublishedState>,
    snapshots: SnapshotDir,
    row_sink: RowSink,
    supported_level: u32,
}

impl StateMachine {
    /// Loads the latest valid snapshot, or starts empty.
    ///
    /// The caller must check that the log continues from the snapshot. A format level above `supported_level` is an
    /// error, both here and when applying entries.
    pub fn open(
        snapshots: SnapshotDir,
        row_sink: RowSink,
        supported_level: u32,
    ) -> Result<Self, SnapshotError> {
        let snapshot = snapshots.newest()?;
        let load = |file| state_snapshot::load(&snapshots, file, supported_level);
        let loaded = snapshot.as_ref().map(load).transpose()?;
        let (state, last_applied, membership) = loaded.unwrap_or_default();
        let applied = AppliedPosition { log_id: last_applied, revision: state.revision() };
        let published = Arc::new(PublishedState {
            state: ArcSwap::from_pointee(state.clone()),
            applied: watch::Sender::new(applied),
            subscribers: Subscribers::default(),
            format_level: AtomicU32::new(state.format_level()),
            snapshots: SnapshotCounters::default(),
            snapshot: Mutex::new(snapshot),
            checkpoint: CheckpointSlot::default(),
        });
        Ok(Self { state, last_applied, membership, published, snapshots, row_sink, supported_level })
    }

    #[must_use]
    pub fn published_state(&self) -> Arc<PublishedState> {
        self.published.clone()
    }

    /// Returns the last applied log ID, which initially comes from the snapshot.
    #[must_use]
    pub const fn last_applied(&self) -> Option<LogId> {
        self.last_applied
    }

    fn apply_entries(&mut self, entries: Vec<Entry>) -> io::Result<Vec<BatchReply>> {
        fault_injection::maybe_panic(Step::Apply);
        let mut replies = Vec::new();
        let mut rows = Vec::new();
        for entry in entries {
            let log_id = entry.log_id;
            let reply = match &entry.payload {
                EntryPayload::Blank => BatchReply::default(),
                EntryPayload::Normal(payload) => {
                    let applied = self.apply_payload(log_id.index, payload, &mut rows);
                    applied.inspect_err(|error| log_apply_error(log_id, error))?
                }
                EntryPayload::Membership(membership) => {
                    self.membership = StoredMembership::new(Some(log_id), membership.clone());
                    BatchReply::default()
                }
            };
            replies.push(reply);
            self.last_applied = Some(log_id);
        }
        if !rows.is_empty() {
            (self.row_sink)(rows);
        }
        let changes = self.state.take_changes();
        self.publish(changes);
        Ok(replies)
    }

    fn apply_payload(
        &mut self,
        index: u64,
        payload: &Payload,
        rows: &mut Vec<ChainedRow>,
    ) -> io::Result<BatchReply> {
        let payload = payload.expanded().map_err(io::Error::other)?;
        let (time, commands) = Batch::read(&payload).map_err(io::Error::other)?;
        // Decode all commands before applying any. An unknown command must stop the node rather than be skipped.
        let commands: Result<Vec<_>, _> = commands.into_iter().map(ParsedCommand::from_log).collect();
        let commands = commands.map_err(|source| {
            io::Error::other(format!(
                "the log contains a command that this version cannot read ({source}); a newer version wrote it, so \
                 upgrade this node"
            ))
        })?;
        let mut checkpoint = false;
        let mut replies = Vec::with_capacity(commands.len());
        for parsed in commands {
            let is_checkpoint = matches!(parsed.command, Command::Checkpoint);
            let reply = self.state.apply_parsed(time, parsed, rows);
            replies.push(if is_checkpoint { CommandReply::Checkpoint(index) } else { reply });
            checkpoint |= is_checkpoint;
        }
        let level = self.state.format_level();
        if level > self.supported_level {
            return Err(io::Error::other(format_level::unsupported_level_message(
                level,
                self.supported_level,
            )));
        }
        if checkpoint {
            self.published.checkpoint.put(index, self.state.clone());
        }
        Ok(BatchReply(replies))
    }

    fn publish(&self, changes: Topics) {
        self.published.format_level.store(self.state.format_level(), Ordering::Relaxed);
        self.published.state.store(Arc::new(self.state.clone()));
        let applied = AppliedPosition { log_id: self.last_applied, revision: self.state.revision() };
        self.published.applied.send_replace(applied);
        self.published.subscribers.notify(changes);
    }
}

fn log_apply_error(log_id: LogId, error: &io::Error) {
    tracing::error!(index = log_id.index, error = %error, "failed to apply a log entry; stopping the node");
}

/// Runs `work` on a dedicated low-priority thread. Writing a large state takes many seconds and is not urgent.
async fn run_low_priority<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    thread::Builder::new().name("snapshot".to_owned()).spawn(move || {
        lower_priority();
        // The receiver is gone if Raft has stopped.
        let _ = done.send(work());
    })?;
    result.await.map_err(io::Error::other)
}

/// Retries `work` on transient errors while the store is open, because returning an error would stop the node.
fn retry_transient<T>(
    published: &Weak<PublishedState>,
    verb: &str,
    work: impl Fn() -> Result<T, SnapshotError>,
) -> Result<T, SnapshotError> {
    loop {
        match work() {
            Err(error) if error.is_transient() && published.strong_count() > 0 => {
                tracing::warn!(error = %format_with_source(&error), "failed to {verb} a snapshot; retrying");
                fault_injection::pause(SNAPSHOT_RETRY_DELAY);
            }
            done => return done,
        }
    }
}

/// Wraps a snapshot file in openraft's `Snapshot`.
pub(crate) fn to_raft_snapshot(file: SnapshotFile) -> Snapshot {
    let header = &file.header;
    let membership =
        StoredMembership::new(header.membership_log_id.map(LogId::from), header.membership.clone().into());
    let meta = SnapshotMeta { last_log_id: header.last_log_id.map(LogId::from), last_membership: membership };
    Snapshot { meta, snapshot: file }
}

/// Builds a snapshot from an immutable copy of the state.
#[derive(Debug)]
pub struct SnapshotBuilder {
    state: State,
    last_applied: Option<LogId>,
    membership: StoredMembership,
    snapshots: SnapshotDir,
    published_state: Arc<PublishedState>,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotFile;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let started = Instant::now();
        let state = std::mem::take(&mut self.state);
        let (snapshots, last_applied, membership) =
            (self.snapshots.clone(), self.last_applied, self.membership.clone());
        let open = Arc::downgrade(&self.published_state);
        let store = move || state_snapshot::store(&snapshots, &state, last_applied, &membership);
        let result = run_low_priority(move || retry_transient(&open, "build", store)).await;
        let file = result?.map_err(io::Error::other)?;
        let counters = &self.published_state.snapshots;
        counters.built.fetch_add(1, Ordering::Relaxed);
        let micros = u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX);
        counters.last_duration_micros.store(micros, Ordering::Relaxed);
        let bytes = std::fs::metadata(&file.path).map_or(0, |metadata| metadata.len());
        counters.last_bytes.store(bytes, Ordering::Relaxed);
        self.published_state.set_snapshot(file.clone());
        Ok(to_raft_snapshot(file))
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.last_applied, self.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let (entries, responders): (Vec<Entry>, Vec<_>) = entries.try_collect().await?;
        let bytes = entries.iter().map(log_store::size).sum();
        // An error stops the node at once. openraft would notice a panic only at the next commit.
        let apply = AssertUnwindSafe(|| run_blocking_if_large(bytes, || self.apply_entries(entries)));
        let replies = catch_unwind(apply).map_err(|_| io::Error::other("the state machine panicked"))??;
        // Reply only now that the state is published, so that a proposer on this node sees its own write.
        for (responder, reply) in responders.into_iter().zip(replies) {
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder {
            state: self.state.clone(),
            last_applied: self.last_applied,
            membership: self.membership.clone(),
            snapshots: self.snapshots.clone(),
            published_state: self.published.clone(),
        }
    }

    async fn install_snapshot(
        &mut self,
        _meta: &SnapshotMetaOf<TypeConfig>,
        snapshot: SnapshotFile,
    ) -> io::Result<()> {
        let (snapshots, file, level) = (self.snapshots.clone(), snapshot.clone(), self.supported_level);
        let open = Arc::downgrade(&self.published);
        let load = move || retry_transient(&open, "read", || state_snapshot::load(&snapshots, &file, level));
        let loaded = tokio::task::spawn_blocking(load).await.map_err(io::Error::other)?;
        let loaded = loaded.map_err(io::Error::other)?;
        let old = std::mem::take(&mut self.state);
        (self.state, self.last_applied, self.membership) = loaded;
        self.published.snapshots.received.fetch_add(1, Ordering::Relaxed);
        self.published.set_snapshot(snapshot);
        self.publish(Topics::ALL);
        // Freeing a large state is slow, so do it on a blocking thread to avoid delaying the next log entries.
        drop(tokio::task::spawn_blocking(move || drop(old)));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.published.snapshot().map(to_raft_snapshot))
    }
}

/// Passes the state at a checkpoint from the state machine to the digest task. Only the most recent state is kept.
#[derive(Debug, Default)]
pub(crate) struct CheckpointSlot {
    state: Mutex<Option<(u64, State)>>,
    filled: Notify,
}

impl CheckpointSlot {
    pub(crate) fn put(&self, index: u64, state: State) {
        *self.state.lock() = Some((index, state));
        self.filled.notify_one();
    }

    pub(crate) async fn take(&self) -> (u64, State) {
        loop {
            if let Some(checkpoint) = self.state.lock().take() {
                return checkpoint;
            }
            self.filled.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tessera_core::record::{Key, Record};
    use tessera_core::state::txn::{Txn, TxnId};

    use super::*;
    use crate::format::batch::encode_command;
    use crate::format::ids::log_id;
    use crate::format::type_config::ClusterId;
    use crate::state::topic::Topic;

    fn store(dir: &tempfile::TempDir) -> StateMachine {
        let snapshots = SnapshotDir::open(dir.path(), ClusterId(7)).unwrap();
        StateMachine::open(snapshots, Box::new(|_| {}), 1).unwrap()
    }

    fn entry(index: u64, commands: Vec<bytes::Bytes>) -> Entry {
        let batch = Batch { commands, ..Batch::default() };
        let log_id = log_id(1, 1, index);
        Entry { log_id, payload: EntryPayload::Normal(batch.encode().unwrap()) }
    }

    fn set_level_commands(level: u32) -> Vec<bytes::Bytes> {
        write_commands(1, Key::FormatLevel, Some(Record::FormatLevel(level)))
    }

    fn write_commands(sequence: u64, key: Key, record: Option<Record>) -> Vec<bytes::Bytes> {
        let txn = Txn { writes: vec![(key, record)], ..Txn::default() };
        let id = TxnId { session: 1, sequence };
        let commands = [
            Command::OpenSession { node: 1, incarnation: [1; 16] },
            Command::Txn { id, acked_below: 0, txn },
        ];
        commands.iter().map(|command| encode_command(command).unwrap()).collect()
    }

    #[test]
    fn unknown_command_fails_before_entry_is_applied() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = store(&dir);
        let mut commands = set_level_commands(1);
        // No `Command` variant has this index.
        commands.push(bytes::Bytes::from_static(&[250]));
        let error = store.apply_entries(vec![entry(1, commands)]).unwrap_err().to_string();
        assert!(error.contains("cannot read") && error.contains("upgrade this node"), "{error}");
        assert!(store.state.is_empty() && store.last_applied().is_none());
    }

    #[test]
    fn unsupported_level_fails_and_is_not_published() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = store(&dir);
        let error = store.apply_entries(vec![entry(1, set_level_commands(2))]).unwrap_err().to_string();
        assert!(error.contains("format level 2") && error.contains("only level 1"), "{error}");
        assert_eq!(
            (store.published_state().format_level(), store.published_state().state().format_level()),
            (1, 1)
        );
    }

    #[test]
    fn write_wakes_only_the_subscribers_of_its_topic() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = store(&dir);
        let topics = [Topic::Configuration, Topic::Upgrades, Topic::Notices];
        let mut subscriptions = topics.map(|topic| store.published.subscribers.subscribe(topic.into()));
        let writes = [
            (Key::Realm("sales".into()), Some(Record::Realm(Arc::default())), [true, false, false]),
            (Key::Usage("T1".into()), Some(Record::Usage(Arc::default())), [false; 3]),
            (Key::FormatLevel, Some(Record::FormatLevel(1)), [false, true, false]),
            (Key::Notice("1".into()), None, [false, false, true]),
            (Key::Realm("sales".into()), None, [true, false, false]),
        ];
        for (index, (key, record, expected)) in (1..).zip(writes) {
            store.apply_entries(vec![entry(index, write_commands(index, key, record))]).unwrap();
            let woken = subscriptions.each_mut().map(|changes| changes.changed().now_or_never().is_some());
            assert_eq!(woken, expected, "write {index}");
        }
    }

    #[tokio::test]
    async fn installed_snapshot_wakes_subscribers() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = store(&dir);
        store.apply_entries(vec![entry(1, set_level_commands(1))]).unwrap();
        let Snapshot { meta, snapshot } = store.get_snapshot_builder().await.build_snapshot().await.unwrap();
        let mut subscription = store.published.subscribers.subscribe(Topic::Notices.into());
        store.install_snapshot(&meta, snapshot).await.unwrap();
        assert!(subscription.changed().now_or_never().is_some());
    }

    #[tokio::test]
    async fn checkpoint_returns_index_and_captures_state_after_entry() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = store(&dir);
        let checkpoint = encode_command(&Command::Checkpoint).unwrap();
        let mut commands = vec![checkpoint];
        commands.extend(set_level_commands(1));
        let replies = store.apply_entries(vec![entry(5, commands)]).unwrap();
        assert_eq!(replies[0].0[0], CommandReply::Checkpoint(5));
        let (index, state) = store.published_state().checkpoint.take().await;
        assert_eq!((index, state.digest()), (5, store.state.digest()));
    }
}
