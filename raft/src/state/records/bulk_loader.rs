//! Bulk-loads a snapshot's records and indexes. This accounts for most of a large node's startup time.

use std::collections::BTreeMap;
use std::mem::take;
use std::ops::Range;

use tessera_core::record::{IndexKey, Key, Record};
use tessera_core::state::txn::Revision;

use super::reply_queue::{ReplyId, ReplyQueue};
use super::{Records, encode_index_key, encode_key};
use crate::format::codec::zero_copy::Reader;
use crate::format::codec::{self, CodecError};
use crate::format::format_level::REPLY_QUEUE_LEVEL;
use crate::state::btree::MapBuilder;

/// Builds `Records` from a snapshot. Add all records first, then the index revisions.
#[derive(Default)]
pub(crate) struct RecordLoader {
    records: Records,
    slots: MapBuilder,
    index_meta: MapBuilder,
    /// Index members, grouped by index kind (the first byte). Most groups arrive sorted, so sorting takes one pass.
    unsorted_members: BTreeMap<Option<u8>, PackedKeys>,
    buffer: Vec<u8>,
}

/// Keys packed into one buffer, which avoids millions of allocations.
#[derive(Default)]
struct PackedKeys {
    bytes: Vec<u8>,
    ranges: Vec<Range<usize>>,
}

impl RecordLoader {
    pub(crate) fn new(format_level: u32) -> Self {
        let replies = (format_level >= REPLY_QUEUE_LEVEL).then(ReplyQueue::default);
        Self { records: Records { replies, ..Records::default() }, ..Self::default() }
    }

    /// Adds a record in its snapshot encoding: key, revision, creation number and record.
    pub(crate) fn add_record(&mut self, encoded: &[u8]) -> Result<(), CodecError> {
        let mut reader = Reader::new(encoded);
        if let Ok(key) = reader.next()
            && let (slot, Ok((Revision(_), 0_u64.., record))) = (reader.rest(), reader.next())
            && reader.rest().is_empty()
        {
            self.insert(key, &record, slot);
        } else {
            // Unlike the fast decoder, the general-purpose decoder reports why decoding failed.
            let (key, slot): (Key, (Revision, u64, Record)) = codec::decode_plain(encoded)?;
            self.insert(key, &slot.2, &codec::encode_plain(&slot)?);
        }
        Ok(())
    }

    fn insert(&mut self, key: Key, record: &Record, slot: &[u8]) {
        let key_bytes = encode_key(&key);
        if let (Some(replies), Some(id)) = (&mut self.records.replies, ReplyId::of(&key)) {
            return replies.push(id, record.expires_at().unwrap_or_default(), &key_bytes, slot);
        }
        for index in record.indexes(&key) {
            self.buffer.clear();
            index.write_ordered(&mut self.buffer);
            self.buffer.extend_from_slice(&key_bytes);
            let PackedKeys { bytes, ranges } =
                self.unsorted_members.entry(self.buffer.first().copied()).or_default();
            ranges.push(bytes.len()..bytes.len() + self.buffer.len());
            bytes.extend_from_slice(&self.buffer);
        }
        self.slots.push(&key_bytes, slot);
        self.records.expiries.extend(record.expires_at().map(|at| (at, key)));
    }

    pub(crate) fn add_index(&mut self, index: &IndexKey, revision: Revision) -> Result<(), CodecError> {
        self.sort_members();
        let prefix = encode_index_key(index);
        let count = self.records.members_of(&prefix).count() as u64;
        if count > 0 {
            self.buffer.clear();
            codec::write_plain(&(revision, count, index), &mut self.buffer)?;
            self.index_meta.push(&prefix, &self.buffer);
            if matches!(index, IndexKey::Configuration) {
                self.records.configuration = revision;
            }
        }
        Ok(())
    }

    fn sort_members(&mut self) {
        if self.unsorted_members.is_empty() {
            return;
        }
        let mut members = MapBuilder::default();
        for PackedKeys { bytes, mut ranges } in take(&mut self.unsorted_members).into_values() {
            let key = |range: &Range<usize>| bytes.get(range.clone()).unwrap_or_default();
            ranges.sort_by_key(key);
            ranges.iter().for_each(|range| members.push(key(range), &[]));
        }
        self.records.members = members.finish();
    }

    pub(in crate::state) fn finish(mut self) -> Records {
        self.sort_members();
        Records { slots: self.slots.finish(), index_meta: self.index_meta.finish(), ..self.records }
    }
}
