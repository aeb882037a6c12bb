//! The sled database in which releases up to 0.4.0 keep their rows, directly in `history/`.
//!
//! Each value is a block, whose number is that of its first row. A block needs more than one part only if it consists
//! of a single oversized row. Part 0 starts with the number of parts, as a big-endian `u16`.

use std::path::Path;

use super::database::{Database, PART_BYTES, catch_sled_panic, key, leading_number};
use super::{AuditLogError, AuditLogHead, ChainedRow, block};

/// The key in the `meta` tree for the number and hash of the last removed row.
const ANCHOR_KEY: &[u8] = b"anchor";
/// The key in the `meta` tree for a row up to which none is missing. 0.4.0 advances it when it starts.
const CONTIGUOUS_KEY: &[u8] = b"complete";
/// sled overwrites a 512 KiB segment a few segments after it has moved its pages elsewhere. Syncing after this many
/// blocks makes the moved pages durable first.
const BLOCKS_PER_SYNC: usize = 32;
/// Kept small so that appends are not delayed.
const DELETE_BATCH_KEYS: usize = 256;

#[derive(Debug)]
pub(super) struct OldDatabase(pub(super) Database);

impl OldDatabase {
    pub(super) fn open(dir: &Path) -> Result<Self, AuditLogError> {
        Database::open(dir, "rows").map(Self)
    }

    pub(super) fn anchor(&self) -> Result<AuditLogHead, AuditLogError> {
        let value = catch_sled_panic(|| Ok(self.0.meta.get(ANCHOR_KEY)?))?;
        let parse = |value: sled::IVec| {
            let (number, hash) = value.split_first_chunk::<8>()?;
            Some(AuditLogHead { number: u64::from_be_bytes(*number), hash: hash.try_into().ok()? })
        };
        Ok(value.and_then(parse).unwrap_or_default())
    }

    /// Returns a row that was once stored, or 0.
    pub(super) fn contiguous_mark(&self) -> Result<u64, AuditLogError> {
        catch_sled_panic(|| {
            Ok(self.0.meta.get(CONTIGUOUS_KEY)?.and_then(|value| leading_number(&value)).unwrap_or(0))
        })
    }

    /// Returns the last row of the last block that starts at or before row `number`, or 0.
    pub(super) fn end_of_block_before(&self, number: u64) -> Result<u64, AuditLogError> {
        let Some(first) = self.start_of_block_before(number)? else { return Ok(0) };
        Ok(self.block_from(first)?.last().map_or(0, |row| row.number))
    }

    fn start_of_block_before(&self, number: u64) -> Result<Option<u64>, AuditLogError> {
        let last_part =
            catch_sled_panic(|| Ok(self.0.parts.range(..=key(number, u16::MAX)).next_back().transpose()?))?;
        Ok(last_part.and_then(|(key, _)| leading_number(&key)))
    }

    /// Returns the first block that starts at or after row `number`, which is empty if there is none.
    pub(super) fn block_from(&self, number: u64) -> Result<Vec<ChainedRow>, AuditLogError> {
        catch_sled_panic(|| {
            let mut parts = self.0.parts.range(key(number, 0)..);
            let Some((first_key, value)) = parts.next().transpose()? else { return Ok(Vec::new()) };
            let first = leading_number(&first_key).ok_or(AuditLogError::CorruptRow(number))?;
            let corrupt = || AuditLogError::CorruptRow(first);
            let (count, bytes) =
                value.split_first_chunk::<2>().filter(|_| first_key == key(first, 0)).ok_or_else(corrupt)?;
            let mut bytes = bytes.to_vec();
            for part in 1..u16::from_be_bytes(*count) {
                let (part_key, more) = parts.next().ok_or_else(corrupt)??;
                if part_key != key(first, part) {
                    return Err(corrupt());
                }
                bytes.extend_from_slice(&more);
            }
            block::split(first, &bytes).ok_or_else(corrupt)
        })
    }

    /// Durably stores those of the sorted `rows` that are not stored yet.
    pub(super) fn insert(&self, rows: &[ChainedRow]) -> Result<(), AuditLogError> {
        let (tail, mut new_rows) = (self.end_of_block_before(u64::MAX)?, Vec::new());
        for row in rows {
            if row.number > tail || self.end_of_block_before(row.number)? < row.number {
                new_rows.push(row.clone());
            }
        }
        for blocks in block::runs(&new_rows, PART_BYTES).collect::<Vec<_>>().chunks(BLOCKS_PER_SYNC) {
            let mut batch = sled::Batch::default();
            blocks.iter().try_for_each(|rows| put_block(&mut batch, rows))?;
            catch_sled_panic(|| Ok(self.0.parts.apply_batch(batch)?))?;
            self.0.sync()?;
        }
        Ok(())
    }

    /// Stores the anchor, and deletes some of the blocks before it. Returns true if there may be more.
    pub(super) fn trim(&self, anchor: AuditLogHead) -> Result<bool, AuditLogError> {
        catch_sled_panic(|| {
            if anchor.number > self.anchor()?.number {
                self.0
                    .meta
                    .insert(ANCHOR_KEY, [anchor.number.to_be_bytes().as_slice(), &anchor.hash].concat())?;
                self.0.sync()?;
            }
            let Some(first_kept) = self.start_of_block_before(anchor.number.saturating_add(1))? else {
                return Ok(false);
            };
            Ok(self.0.delete_before(first_kept, DELETE_BATCH_KEYS)? == DELETE_BATCH_KEYS)
        })
    }
}

fn put_block(batch: &mut sled::Batch, rows: &[ChainedRow]) -> Result<(), AuditLogError> {
    let (first, bytes) = (rows.first().map_or(0, |row| row.number), block::join(rows)?);
    let count =
        u16::try_from(bytes.len().div_ceil(PART_BYTES)).map_err(|_| AuditLogError::CorruptRow(first))?;
    for (part, bytes) in (0..count).zip(bytes.chunks(PART_BYTES)) {
        let value = if part == 0 { [count.to_be_bytes().as_slice(), bytes].concat() } else { bytes.to_vec() };
        batch.insert(&key(first, part), value);
    }
    Ok(())
}
