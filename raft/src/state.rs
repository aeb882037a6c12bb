//! The replicated state: records, revisions, indexes, sessions and the head of the audit log.
//!
//! [`State::apply`] is the only writer. It compares revisions and stores records, with no knowledge of token types,
//! policies or clocks. It is infallible and deterministic, so all nodes reach the same state. The maps are persistent
//! data structures, so a clone is a cheap immutable snapshot.

use std::sync::Arc;

use imbl::OrdMap;
use tessera_core::record::{IndexKey, Key, Record};
use tessera_core::state::txn::{Dependency, Expectation, Outcome, Revision, Txn, TxnId};
use tessera_core::state::{ScanVisitor, Slot, StateRead, TokenScanVisitor, level_of};
use tessera_core::time::UnixMillis;

use crate::audit_log::{ChainedRow, Gaps, next_chain_hash};
use crate::diagnostics::fault_injection;
use crate::format::batch::{Command, CommandReply, ParsedCommand};
use crate::format::codec;
use crate::format::format_level::REPLY_QUEUE_LEVEL;
use records::Records;
use topic::{Topic, Topics};

pub use crate::audit_log::AuditLogHead;

pub(crate) use digest::DIGEST_VERSION;
pub use digest::StateDigest;
pub use outcome_cache::Session;
pub(crate) use records::{EncodedRecord, RecordLoader};

/// The replicated state at one log position.
#[derive(Clone, Debug, Default)]
pub struct State {
    records: Records,
    sessions: OrdMap<u64, Session>,
    counters: Counters,
    audit_head: AuditLogHead,
    /// What has changed since [`Self::take_changes`]. It is local, so neither snapshots nor digests contain it.
    changes: Topics,
}

/// This struct is stored in snapshots, so its fields and their order must not change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Counters {
    /// Revision of the newest change.
    pub revision: u64,
    /// Number of records ever created.
    pub created: u64,
    /// Number of sessions ever opened, which is also the latest session ID.
    pub sessions: u64,
    /// The latest timestamp of any applied batch. Only [`Command::SetTimeBack`] decreases it.
    pub time: UnixMillis,
}

impl State {
    /// Applies a command from a batch that the leader stamped with `time`. Appends new audit log rows to `rows`.
    pub fn apply(
        &mut self,
        time: UnixMillis,
        mut command: Command,
        rows: &mut Vec<ChainedRow>,
    ) -> CommandReply {
        let encoded = if let Command::Txn { txn, .. } = &mut command { take_rows(txn) } else { Vec::new() };
        self.apply_parsed(
            time,
            ParsedCommand { command, rows: encoded.iter().map(Vec::as_slice).collect() },
            rows,
        )
    }

    /// Like [`Self::apply`], for a command whose audit log rows are already encoded.
    pub(crate) fn apply_parsed(
        &mut self,
        time: UnixMillis,
        parsed: ParsedCommand<'_>,
        rows: &mut Vec<ChainedRow>,
    ) -> CommandReply {
        self.set_time(self.counters.time.max(time));
        match parsed.command {
            Command::Txn { id, acked_below, txn } => {
                let outcome = self.apply_once(id, acked_below, txn);
                self.append_audit_rows(&outcome, &parsed.rows, rows);
                CommandReply::Txn(outcome)
            }
            Command::OpenSession { node, incarnation } => {
                CommandReply::Session(self.open_session(node, incarnation))
            }
            Command::ExpireSessions { idle_since } => {
                for (id, session) in &self.sessions.clone() {
                    if session.last_used < idle_since {
                        self.sessions.remove(id);
                    }
                }
                CommandReply::Done
            }
            Command::SetTimeBack { time } => {
                self.set_time_back(time);
                CommandReply::Done
            }
            // A no-op here. The state machine captures the state after this entry to compute its digest.
            Command::Checkpoint => CommandReply::Done,
        }
    }

    fn set_time(&mut self, time: UnixMillis) {
        self.counters.time = time;
        self.records.set_time(time);
    }

    fn set_time_back(&mut self, time: UnixMillis) {
        self.set_time(self.counters.time.min(time));
        // Rewind the session timestamps too. Sessions last used "in the future" would otherwise expire far too late.
        for (_, session) in &mut self.sessions {
            session.last_used = session.last_used.min(time);
        }
    }

    fn open_session(&mut self, node: u64, incarnation: [u8; 16]) -> u64 {
        let same = |session: &Session| session.node == node && session.incarnation == incarnation;
        if let Some((id, _)) = self.sessions.iter().find(|(_, session)| same(session)) {
            return *id;
        }
        self.counters.sessions = self.counters.sessions.saturating_add(1);
        let last_used = self.counters.time;
        let session = Session { node, incarnation, floor: 0, outcomes: Arc::default(), last_used };
        self.sessions.insert(self.counters.sessions, session);
        self.counters.sessions
    }

    fn apply_once(&mut self, id: TxnId, acked_below: u64, txn: Txn) -> Outcome {
        match self.sessions.get(&id.session) {
            None => return Outcome::UnknownSession,
            Some(session) => {
                if let Some(first) =
                    session.outcome(id.sequence).filter(|_| !fault_injection::current().drop_replies)
                {
                    return Outcome::Duplicate(Box::new(first.clone()));
                }
                if id.sequence < session.floor {
                    return Outcome::UnknownSession;
                }
            }
        }
        let outcome = self.apply_txn(txn);
        let time = self.counters.time;
        if let Some(session) = self.sessions.get_mut(&id.session) {
            session.record_outcome(id.sequence, outcome.clone(), acked_below, time);
        }
        outcome
    }

    fn apply_txn(&mut self, txn: Txn) -> Outcome {
        for Expectation { dependency, revision } in txn.expects {
            let current = self.revision_of(&dependency);
            if current != revision && !fault_injection::current().skip_revision_check {
                return Outcome::Conflict(dependency, current);
            }
        }
        if !txn.writes.is_empty() {
            self.counters.revision = self.counters.revision.saturating_add(1);
        }
        let revision = Revision(self.counters.revision);
        let configuration = self.records.index_revision(&IndexKey::Configuration);
        for (key, record) in txn.writes {
            if let Some(topic) = Topic::of_write(&key, record.as_ref()) {
                self.changes = self.changes.with(topic);
            }
            self.write(&key, record, revision);
        }
        if self.records.index_revision(&IndexKey::Configuration) != configuration {
            self.changes = self.changes.with(Topic::Configuration);
        }
        Outcome::Committed(revision)
    }

    /// Returns the topics of the writes since the last call.
    pub(crate) fn take_changes(&mut self) -> Topics {
        std::mem::take(&mut self.changes)
    }

    fn revision_of(&self, dependency: &Dependency) -> Revision {
        match dependency {
            Dependency::Record(key) => self.records.revision(key),
            Dependency::Index(index) => self.records.index_revision(index),
        }
    }

    fn write(&mut self, key: &Key, record: Option<Record>, revision: Revision) {
        if record.as_ref().is_some_and(|record| self.records.replace_usage(key, record, revision)) {
            return;
        }
        let old = self.records.get(key);
        let new = record.map(|record| {
            let record = record.written_over(old.as_ref().map(|slot| &slot.record));
            let created = old.as_ref().map_or_else(
                || {
                    self.counters.created = self.counters.created.saturating_add(1);
                    self.counters.created
                },
                |slot| slot.created,
            );
            Slot { revision, created, record }
        });
        self.records.replace(key, old.as_ref(), new.as_ref(), revision);
        if matches!(key, Key::FormatLevel) {
            if self.format_level() >= REPLY_QUEUE_LEVEL {
                self.records.start_reply_queue(self.counters.time);
            } else {
                self.records.end_reply_queue();
            }
        }
    }

    /// Appends the transaction's rows to the hash chain if it was newly committed.
    fn append_audit_rows(
        &mut self,
        outcome: &Outcome,
        encoded: &[impl AsRef<[u8]>],
        rows: &mut Vec<ChainedRow>,
    ) {
        if !matches!(outcome, Outcome::Committed(_)) {
            return;
        }
        for bytes in encoded.iter().map(AsRef::as_ref) {
            let number = self.audit_head.number.saturating_add(1);
            let hash = next_chain_hash(&self.audit_head.hash, number, bytes);
            self.audit_head = AuditLogHead { number, hash };
            rows.push(ChainedRow { number, bytes: bytes.to_vec(), hash });
        }
    }

    /// Returns the keys of up to `limit` expired records, oldest first.
    #[must_use]
    pub fn expired_keys(&self, now: UnixMillis, limit: usize) -> Vec<Key> {
        self.records.expired_keys(now).take(limit).cloned().collect()
    }

    #[must_use]
    pub const fn revision(&self) -> Revision {
        Revision(self.counters.revision)
    }

    #[must_use]
    pub const fn audit_head(&self) -> AuditLogHead {
        self.audit_head
    }

    /// Returns the last audit log row removed by retention, or row 0 if none.
    #[must_use]
    pub fn audit_anchor(&self) -> AuditLogHead {
        match self.records.get(&Key::AuditAnchor).map(|slot| slot.record) {
            Some(Record::AuditAnchor(anchor)) => AuditLogHead { number: anchor.number, hash: anchor.hash },
            _ => AuditLogHead::default(),
        }
    }

    /// Returns the ranges of audit log rows that are recorded as lost.
    #[must_use]
    pub fn audit_gaps(&self) -> Gaps {
        match self.records.get(&Key::AuditGaps) {
            Some(Slot { revision, record: Record::AuditGaps(list), .. }) => Gaps { revision, list },
            _ => Gaps::default(),
        }
    }

    /// Returns the cluster's active format level.
    #[must_use]
    pub fn format_level(&self) -> u32 {
        level_of(self)
    }

    /// Returns the number of records.
    #[must_use]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.len() == 0
    }

    pub fn sessions(&self) -> impl Iterator<Item = (&u64, &Session)> {
        self.sessions.iter()
    }

    pub(crate) const fn counters(&self) -> Counters {
        self.counters
    }

    /// Iterates over the records in key order, and then over the stored replies of logins.
    pub(crate) fn records(&self) -> impl Iterator<Item = EncodedRecord<'_>> {
        self.records.iter()
    }

    /// Iterates over the non-empty indexes in key order.
    pub(crate) fn index_revisions(&self) -> impl Iterator<Item = (IndexKey, Revision)> {
        self.records.indexes()
    }

    /// Creates an empty state to be populated from a snapshot.
    pub(crate) fn restore(counters: Counters, audit_head: AuditLogHead) -> Self {
        Self { counters, audit_head, ..Self::default() }
    }

    /// Restores a record and its index entries. Call [`Self::restore_index`] afterwards to set the index revisions.
    pub(crate) fn restore_record(&mut self, key: &Key, slot: &Slot) {
        self.records.replace(key, None, Some(slot), slot.revision);
    }

    /// Replaces all records with those of a snapshot.
    pub(crate) fn load_records(&mut self, loader: RecordLoader) {
        self.records = loader.finish();
        self.records.set_time(self.counters.time);
    }

    pub(crate) fn restore_index(&mut self, index: &IndexKey, revision: Revision) {
        self.records.restore_index(index, revision);
    }

    /// Applies a transaction outside the log, while restoring from a backup.
    pub(crate) fn apply_during_restore(&mut self, mut txn: Txn, rows: &mut Vec<ChainedRow>) -> Outcome {
        // Set the time even if it moves backwards, because the backup may come from a cluster whose clock was ahead.
        self.set_time(txn.now);
        let encoded = take_rows(&mut txn);
        let outcome = self.apply_txn(txn);
        // A restore drops all replies, but cannot scan for those in the queue.
        self.records.end_reply_queue();
        self.append_audit_rows(&outcome, &encoded, rows);
        outcome
    }

    pub(crate) fn restore_session(&mut self, id: u64, session: Session) {
        self.sessions.insert(id, session);
    }
}

/// Takes the audit log rows out of the transaction and encodes them. Encoding cannot fail, but if it did, an empty row
/// would be used and the hash chain would stay intact.
fn take_rows(txn: &mut Txn) -> Vec<Vec<u8>> {
    txn.audit_rows.drain(..).map(|row| codec::encode_plain(&row).unwrap_or_default()).collect()
}

impl StateRead for State {
    fn last_audit_row(&self) -> u64 {
        self.audit_head().number
    }

    fn record(&self, key: &Key) -> Option<Slot> {
        self.records.get(key)
    }

    fn record_revision(&self, key: &Key) -> Revision {
        self.records.revision(key)
    }

    fn index(&self, index: &IndexKey) -> (Revision, Vec<Key>) {
        self.records.index(index)
    }

    fn index_revision(&self, index: &IndexKey) -> Revision {
        self.records.index_revision(index)
    }

    fn index_len(&self, index: &IndexKey) -> usize {
        self.records.index_len(index)
    }

    fn scan(&self, from: &Key, step: ScanVisitor<'_>) {
        self.records.scan(from, step);
    }

    fn tokens<'s>(&'s self, from: &str, step: TokenScanVisitor<'_, 's>) {
        self.records.tokens(from, step);
    }

    fn time(&self) -> UnixMillis {
        self.counters.time
    }
}

pub(crate) mod btree;
mod digest;
mod outcome_cache;
mod records;
#[cfg(test)]
mod reply_tests;
#[cfg(test)]
pub(crate) mod tests;
pub mod topic;
