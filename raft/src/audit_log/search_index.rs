//! Columnar search index for the audit log.
//!
//! Rows are grouped into segments of 65,536, and every text column is dictionary-encoded. A search matches its pattern
//! against a segment's distinct values once, then only compares IDs.
//!
//! The index is derived entirely from the rows, and its segments cover the same ranges as their files. A full segment is
//! kept in sled. If it is missing, corrupt or does not match the stored rows, whoever needs it rebuilds it first, so no
//! result is ever incomplete. The active segment is in memory and takes only contiguous rows, so log replay does not
//! affect it. Searches skip rows removed by retention, and fully expired segments are deleted.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tessera_core::audit::GenericAuditLogRow;
use tessera_core::audit::search::{Column, Condition, RowKind, TEXT_COLUMNS, text_columns};
use tessera_core::time::UnixMillis;

use super::index_store::IndexStore;
use super::segments::{row_range, segment_of};
use super::{AuditLogError, ChainHash, ChainedRow, RowReader, consecutive};
use crate::format::codec;
use crate::format::codec::zero_copy::Reader;

/// Memory budget for cached segments. The oldest are evicted first.
const CACHE_BYTES: usize = 128 * 1024 * 1024;
const ROWS_PER_READ: usize = 2048;
/// The value in [`Segment::kinds`] of a row that is recorded as lost. No search matches it.
const LOST_KIND: u8 = u8::MAX;
const ZSTD_LEVEL: i32 = 1;
/// The start of a stored segment. The last character is the format version.
const MAGIC: &[u8; 8] = b"tessidx1";

/// A dictionary-encoded column.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct TextColumn {
    /// The dictionary ID of each row's value.
    rows: Vec<u16>,
    /// The distinct values, concatenated.
    text: String,
    /// The end offset of each value in `text`.
    ends: Vec<u32>,
}

impl TextColumn {
    /// Returns the distinct values.
    pub(super) fn values(&self) -> impl Iterator<Item = &str> {
        let mut begin = 0;
        self.ends.iter().map(move |end| {
            let end = usize::try_from(*end).unwrap_or(usize::MAX);
            self.text.get(std::mem::replace(&mut begin, end)..end).unwrap_or_default()
        })
    }

    fn value(&self, id: u16) -> Option<&str> {
        let end_of = |id: u16| usize::try_from(*self.ends.get(usize::from(id))?).ok();
        self.text.get(id.checked_sub(1).map_or(Some(0), end_of)?..end_of(id)?)
    }

    /// Evaluates `condition` for each distinct value.
    pub(super) fn select(&self, condition: &Condition) -> Vec<bool> {
        condition.select(&self.text, &self.ends)
    }

    /// Returns each row's index into [`Self::values`].
    pub(super) fn rows(&self) -> &[u16] {
        &self.rows
    }
}

/// The columns for a range of consecutive rows.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Segment {
    /// The segment's first row number.
    pub(super) first: u64,
    /// Hash of the last row that is not lost.
    hash: ChainHash,
    pub(super) times: Vec<u64>,
    pub(super) kinds: Vec<u8>,
    /// The text columns, in the same order as [`TEXT_COLUMNS`].
    columns: Vec<TextColumn>,
}

impl Segment {
    /// Returns the data for `column`, or `None` if it is not a text column.
    pub(super) fn text_column(&self, column: Column) -> Option<&TextColumn> {
        self.columns.get(TEXT_COLUMNS.iter().position(|known| *known == column)?)
    }

    fn next_row(&self) -> u64 {
        self.first.saturating_add(self.times.len() as u64)
    }

    fn bytes(&self) -> usize {
        let texts: usize = self
            .columns
            .iter()
            .map(|texts| texts.text.len() + 2 * texts.rows.len() + 4 * texts.ends.len())
            .sum();
        texts + 9 * self.times.len()
    }
}

/// Returns the code stored in [`Segment::kinds`].
pub(super) const fn kind_code(kind: RowKind) -> u8 {
    match kind {
        RowKind::Audit => 0,
        RowKind::Report => 1,
        RowKind::Seal => 2,
    }
}

#[derive(Debug)]
struct SegmentBuilder {
    segment: Segment,
    /// Maps values to dictionary IDs, per column.
    value_ids: Vec<HashMap<Box<[u8]>, u16>>,
}

impl SegmentBuilder {
    fn new(first: u64) -> Self {
        let texts = TEXT_COLUMNS.iter().map(|_| TextColumn::default()).collect();
        let value_ids = TEXT_COLUMNS.iter().map(|_| HashMap::new()).collect();
        Self { segment: Segment { first, columns: texts, ..Segment::default() }, value_ids }
    }

    fn add_lost(&mut self, number: u64) {
        self.add(&ChainedRow { number, bytes: Vec::new(), hash: self.segment.hash });
        self.segment.kinds.pop();
        self.segment.kinds.push(LOST_KIND);
    }

    /// Adds the next row. An undecodable row is indexed with empty values, so that it stays visible in the audit log.
    fn add(&mut self, row: &ChainedRow) {
        let decoded = Reader::new(&row.bytes).decode_exact::<GenericAuditLogRow<&[u8]>>().ok();
        let mut count = String::new();
        let (at, values) = match &decoded {
            Some(row) => text_columns(row, &mut count),
            None => (
                UnixMillis(self.segment.times.last().copied().unwrap_or_default()),
                [&b""[..]; TEXT_COLUMNS.len()],
            ),
        };
        let kind = decoded.as_ref().map(RowKind::from_row).unwrap_or_default();
        let segment = &mut self.segment;
        segment.times.push(at.0);
        segment.kinds.push(kind_code(kind));
        segment.hash = row.hash;
        for ((texts, value_ids), value) in segment.columns.iter_mut().zip(&mut self.value_ids).zip(values) {
            // Fast path: in most columns, the value is the same as in the previous row.
            let repeated =
                texts.rows.last().filter(|last| texts.value(**last).map(str::as_bytes) == Some(value));
            let id = match repeated.or_else(|| value_ids.get(value)) {
                Some(id) => *id,
                None => {
                    // There are never more distinct values than rows, so the ID fits.
                    let id = u16::try_from(texts.ends.len()).unwrap_or(u16::MAX);
                    texts.text.push_str(std::str::from_utf8(value).unwrap_or_default());
                    texts.ends.push(u32::try_from(texts.text.len()).unwrap_or(u32::MAX));
                    value_ids.insert(value.into(), id);
                    id
                }
            };
            texts.rows.push(id);
        }
    }
}

#[derive(Debug, Default)]
struct Segments {
    /// The segment being filled, or `None` before indexing starts.
    active: Option<SegmentBuilder>,
    /// Cache of full segments.
    full_segments: BTreeMap<u64, Arc<Segment>>,
}

impl Segments {
    /// Caches a segment and evicts the oldest ones if the cache is over budget.
    fn cache(&mut self, number: u64, segment: &Arc<Segment>) {
        self.full_segments.insert(number, segment.clone());
        let mut bytes: usize = self.full_segments.values().map(|cached| cached.bytes()).sum();
        while bytes > CACHE_BYTES
            && self.full_segments.len() > 1
            && let Some((_, oldest)) = self.full_segments.pop_first()
        {
            bytes -= oldest.bytes();
        }
    }
}

#[derive(Debug)]
pub(super) struct Index {
    pub(super) store: IndexStore,
    segments: Mutex<Segments>,
}

impl Index {
    /// Creates an index in `dir`. The directory is created lazily.
    pub(super) fn new(dir: PathBuf) -> Self {
        Self { store: IndexStore::new(dir), segments: Mutex::default() }
    }

    /// Forgets the segments in memory.
    pub(super) fn clear(&self) {
        *self.segments.lock() = Segments::default();
    }

    /// Indexes the rows added since the last call.
    pub(super) fn catch_up(&self, audit_log: &RowReader) -> Result<(), AuditLogError> {
        self.feed(audit_log, &[])
    }

    /// Indexes the rows up to the last of the sorted `rows`, or all if there are none. It reads only the other rows.
    pub(super) fn feed(&self, audit_log: &RowReader, rows: &[ChainedRow]) -> Result<(), AuditLogError> {
        loop {
            self.store.check_open()?;
            let complete = audit_log.status().contiguous_up_to;
            let first_kept = audit_log.anchor().number.saturating_add(1);
            let mut segments = self.segments.lock();
            let next = segments.active.as_ref().map(|active| active.segment.next_row());
            // After a repair, the stored segments up to the last row need not be made again.
            let is_near = |next: &u64| *next >= first_kept && segment_of(*next) + 1 >= segment_of(complete);
            let next = match next.filter(is_near) {
                Some(next) => next,
                None => {
                    // Earlier segments are loaded or built on demand.
                    let first = first_kept.max(*row_range(segment_of(complete.max(1))).start());
                    segments.active = Some(SegmentBuilder::new(first));
                    first
                }
            };
            let complete = rows.last().map_or(complete, |row| row.number.min(complete));
            if next > complete {
                return Ok(());
            }
            let last = complete.min(*row_range(segment_of(next)).end());
            let Some(active) = &mut segments.active else { return Ok(()) };
            add_rows(active, audit_log, rows, last)?;
            if active.segment.next_row() > *row_range(segment_of(next)).end() {
                let full = SegmentBuilder::new(active.segment.next_row());
                let full = Arc::new(std::mem::replace(active, full).segment);
                self.write(segment_of(next), &full);
                segments.cache(segment_of(next), &full);
            }
        }
    }

    /// Returns the number of the segment being filled. All earlier segments are full.
    pub(super) fn active_segment(&self) -> u64 {
        self.segments.lock().active.as_ref().map_or(0, |active| segment_of(active.segment.first))
    }

    /// Deletes fully expired segments and stores the missing ones.
    pub(super) fn maintain(&self, audit_log: &RowReader) -> Result<(), AuditLogError> {
        let first = segment_of(audit_log.anchor().number.saturating_add(1));
        self.segments.lock().full_segments.retain(|known, _| *known >= first);
        self.store.delete_before(first)?;
        for number in first..self.active_segment() {
            if !self.store.contains(number)? {
                // A cached copy may have removed rows.
                self.try_write(number, &self.build(number, audit_log)?)?;
            }
        }
        Ok(())
    }

    /// Takes all values of removed rows off the disk. The segment that they share with others is then missing.
    pub(super) fn purge(&self, audit_log: &RowReader) -> Result<(), AuditLogError> {
        self.store.purge(segment_of(audit_log.anchor().number) + 1..self.active_segment())
    }

    pub(super) fn with_segment<T>(
        &self,
        number: u64,
        audit_log: &RowReader,
        f: impl FnOnce(&Segment) -> T,
    ) -> Result<T, AuditLogError> {
        {
            let segments = self.segments.lock();
            if let Some(active) = &segments.active
                && segment_of(active.segment.first) == number
            {
                return Ok(f(&active.segment));
            }
        }
        Ok(f(&*self.full_segment(number, audit_log)?))
    }

    /// Like [`Self::with_segment`], but does not keep a stored segment in memory after reading it.
    pub(super) fn with_segment_uncached<T>(
        &self,
        number: u64,
        audit_log: &RowReader,
        f: impl FnOnce(&Segment) -> T,
    ) -> Result<T, AuditLogError> {
        self.store.check_open()?;
        let is_in_memory =
            number >= self.active_segment() || self.segments.lock().full_segments.contains_key(&number);
        if !is_in_memory && let Some(segment) = self.read(number, audit_log) {
            return Ok(f(&segment));
        }
        self.with_segment(number, audit_log, f)
    }

    /// Returns a full segment from the cache or from sled, or rebuilds it from the rows.
    fn full_segment(&self, number: u64, audit_log: &RowReader) -> Result<Arc<Segment>, AuditLogError> {
        if let Some(cached) = self.segments.lock().full_segments.get(&number) {
            return Ok(cached.clone());
        }
        let segment = match self.read(number, audit_log) {
            Some(segment) => Arc::new(segment),
            None => {
                let new_segment = Arc::new(self.build(number, audit_log)?);
                self.write(number, &new_segment);
                new_segment
            }
        };
        self.segments.lock().cache(number, &segment);
        Ok(segment)
    }

    fn build(&self, number: u64, audit_log: &RowReader) -> Result<Segment, AuditLogError> {
        let (start, end) = row_range(number).into_inner();
        let mut builder = SegmentBuilder::new(start.max(audit_log.anchor().number.saturating_add(1)));
        while builder.segment.next_row() <= end {
            self.store.check_open()?;
            add_rows(&mut builder, audit_log, &[], end)?;
        }
        Ok(builder.segment)
    }

    /// Reads a stored segment. Returns `None` if it is missing, corrupt or does not match the stored rows.
    fn read(&self, number: u64, audit_log: &RowReader) -> Option<Segment> {
        let bytes = self.store.get(number).ok()?;
        let (magic, rest) = bytes.split_first_chunk::<8>()?;
        let (crc, packed) = rest.split_first_chunk::<4>()?;
        if magic != MAGIC || crc32fast::hash(packed) != u32::from_le_bytes(*crc) {
            return None;
        }
        let mut segment: Segment = codec::decode_plain(&zstd::decode_all(packed).ok()?).ok()?;
        // A stored segment may lack the column of accounts, as its rows then do. Rebuilding them would stall a search.
        if TEXT_COLUMNS.get(segment.columns.len()) == Some(&Column::Account) {
            let rows = vec![0; segment.times.len()];
            segment.columns.push(TextColumn { rows, text: String::new(), ends: vec![0] });
        }
        let last = *row_range(number).end();
        let valid = segment.next_row() == last.saturating_add(1)
            && segment.columns.len() == TEXT_COLUMNS.len()
            && segment.first <= audit_log.anchor().number.saturating_add(1).max(*row_range(number).start());
        let gaps = audit_log.gaps();
        let has_same_gaps = (segment.first..)
            .zip(&segment.kinds)
            .all(|(row, kind)| (*kind == LOST_KIND) == gaps.containing(row).is_some());
        let last = gaps.containing(last).map_or(last, |gap| gap.first - 1);
        (valid && has_same_gaps && (last < segment.first || audit_log.hash(last).ok()? == Some(segment.hash)))
            .then_some(segment)
    }

    /// Stores a segment. Failures are only logged, because the segment can be rebuilt.
    fn write(&self, number: u64, segment: &Segment) {
        if let Err(error) = self.try_write(number, segment) {
            tracing::warn!(error = %error, "failed to write an audit log index segment");
        }
    }

    fn try_write(&self, number: u64, segment: &Segment) -> Result<(), AuditLogError> {
        let compressed = codec::encode_plain(segment)
            .ok()
            .and_then(|plain| zstd::encode_all(&*plain, ZSTD_LEVEL).ok())
            .ok_or(AuditLogError::CorruptRow(segment.first))?;
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&crc32fast::hash(&compressed).to_le_bytes());
        bytes.extend_from_slice(&compressed);
        self.store.put(number, segment.first, &bytes)
    }
}

/// Adds the next batch of rows up to `last`, from `at_hand` if possible. They must be stored or recorded as lost.
fn add_rows(
    builder: &mut SegmentBuilder,
    audit_log: &RowReader,
    at_hand: &[ChainedRow],
    last: u64,
) -> Result<(), AuditLogError> {
    let (next, gaps) = (builder.segment.next_row(), audit_log.gaps());
    if let Some(gap) = gaps.containing(next) {
        (next..=gap.last.min(last)).for_each(|number| builder.add_lost(number));
        return Ok(());
    }
    let last = gaps.after(next).first().map_or(last, |gap| last.min(gap.first - 1));
    let read;
    let mut rows = consecutive(at_hand.split_at(at_hand.partition_point(|row| row.number < next)).1, next);
    if rows.is_empty() {
        read = audit_log.range(next, last, ROWS_PER_READ)?;
        rows = consecutive(&read, next);
    }
    rows.iter().take_while(|row| row.number <= last).for_each(|row| builder.add(row));
    if rows.is_empty() { Err(AuditLogError::CorruptRow(next)) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expired_segments_are_evicted_from_the_cache() {
        let half = Arc::new(Segment { times: vec![0; CACHE_BYTES / 18], ..Segment::default() });
        let mut segments = Segments::default();
        segments.cache(0, &half);
        segments.full_segments.clear();
        (1..=3).for_each(|number| segments.cache(number, &half));
        assert!(segments.full_segments.keys().eq(&[2, 3]));
    }
}
