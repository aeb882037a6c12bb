//! Records in memory, which the login code reads in place of a cluster's.

use std::collections::{BTreeMap, BTreeSet};

use tessera_core::record::{IndexKey, Key, Record, TokenHead, UsageV1};
use tessera_core::state::txn::Revision;
use tessera_core::state::{ScanVisitor, Slot, StateRead, TokenScanVisitor};
use tessera_core::time::UnixMillis;

/// Nothing runs concurrently, so all records have the same revision.
const REVISION: Revision = Revision(1);

#[derive(Clone, Default)]
pub(super) struct MemoryState {
    slots: BTreeMap<Key, Slot>,
    indexes: BTreeMap<IndexKey, BTreeSet<Key>>,
}

impl MemoryState {
    /// `None` deletes the record.
    pub(super) fn write(&mut self, key: Key, record: Option<Record>) {
        for index in self.slots.remove(&key).iter().flat_map(|old| old.record.indexes(&key)) {
            self.indexes.entry(index).or_default().remove(&key);
        }
        let Some(record) = record else { return };
        for index in record.indexes(&key) {
            self.indexes.entry(index).or_default().insert(key.clone());
        }
        self.slots.insert(key, Slot { revision: REVISION, created: 1, record });
    }
}

impl StateRead for MemoryState {
    fn record(&self, key: &Key) -> Option<Slot> {
        self.slots.get(key).cloned()
    }

    fn index(&self, index: &IndexKey) -> (Revision, Vec<Key>) {
        (REVISION, self.indexes.get(index).into_iter().flatten().cloned().collect())
    }

    fn index_revision(&self, _: &IndexKey) -> Revision {
        REVISION
    }

    fn index_len(&self, index: &IndexKey) -> usize {
        self.indexes.get(index).map_or(0, BTreeSet::len)
    }

    fn scan(&self, from: &Key, step: ScanVisitor<'_>) {
        let _ = self.slots.range(from..).try_for_each(|(key, slot)| step(key, slot));
    }

    fn tokens<'s>(&'s self, from: &str, step: TokenScanVisitor<'_, 's>) {
        for (key, slot) in self.slots.range(Key::Token(from.into())..) {
            let (Key::Token(serial), Record::Token(token)) = (key, &slot.record) else { return };
            let usage = &mut || UsageV1::clone(&self.usage(serial));
            if step(serial.as_str(), slot.created, TokenHead::from(&**token), usage).is_break() {
                return;
            }
        }
    }

    fn time(&self) -> UnixMillis {
        UnixMillis(0)
    }
}
