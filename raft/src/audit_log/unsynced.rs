//! The rows that are accepted but not yet stored. Readers see them, and the Raft log keeps them durable.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::{AuditLogHead, ChainedRow, next_chain_hash};

#[derive(Debug, Default)]
pub(super) struct Unsynced {
    rows: BTreeMap<u64, ChainedRow>,
    bytes: usize,
    /// The last row of the whole audit log.
    tail: AuditLogHead,
}

pub(super) const fn memory_of(row: &ChainedRow) -> usize {
    size_of::<ChainedRow>() + row.bytes.len()
}

impl Unsynced {
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) const fn tail(&self) -> AuditLogHead {
        self.tail
    }

    pub(super) fn advance_tail(&mut self, position: AuditLogHead) {
        if position.number > self.tail.number {
            self.tail = position;
        }
    }

    /// Returns true if `row` continues the hash chain at its end.
    pub(super) fn is_next(&self, row: &ChainedRow) -> bool {
        self.tail.number.checked_add(1) == Some(row.number)
            && next_chain_hash(&self.tail.hash, row.number, &row.bytes) == row.hash
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        self.rows.contains_key(&number)
    }

    pub(super) fn range(&self, from: u64, to: u64, limit: usize) -> Vec<ChainedRow> {
        self.rows.range(from..=to).take(limit).map(|(_, row)| row.clone()).collect()
    }

    pub(super) fn insert(&mut self, rows: impl IntoIterator<Item = ChainedRow>) {
        for row in rows {
            self.advance_tail(AuditLogHead { number: row.number, hash: row.hash });
            if let Entry::Vacant(entry) = self.rows.entry(row.number) {
                self.bytes += memory_of(entry.insert(row));
            }
        }
    }

    pub(super) fn remove(&mut self, rows: &[ChainedRow]) {
        for row in rows {
            self.bytes -= self.rows.remove(&row.number).as_ref().map_or(0, memory_of);
        }
    }
}
