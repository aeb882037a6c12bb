//! Row layout in sled.
//!
//! Consecutive rows are packed into blocks, because sled's overhead is per key. Each row is stored as
//! `hash (32 bytes) | length u32 | row`.
//!
//! Blocks are stored in parts smaller than 4 KiB, because sled moves larger values to blob files that it never syncs.
//! A block needs more than one part only if it consists of a single oversized row. The key is
//! `first row number u64 | part u16`, big-endian. The value of part 0 is prefixed with `part count u16`.

use super::{AuditLogError, ChainedRow};

const PART_BYTES: usize = 3 * 1024;

pub(super) fn key(number: u64, part: u16) -> [u8; 10] {
    let mut key = [0; 10];
    let (head, tail) = key.split_at_mut(8);
    head.copy_from_slice(&number.to_be_bytes());
    tail.copy_from_slice(&part.to_be_bytes());
    key
}

/// Extracts the block's first row number from a key.
pub(super) fn row_number(key: &[u8]) -> Option<u64> {
    key.first_chunk::<8>().map(|number| u64::from_be_bytes(*number))
}

/// Reads a block, given its first part and an iterator over the remaining parts.
pub(super) fn read_block(
    first_key: &[u8],
    value: &[u8],
    parts: &mut sled::Iter,
) -> Result<Vec<ChainedRow>, AuditLogError> {
    let number = row_number(first_key).ok_or(AuditLogError::CorruptRow(0))?;
    let corrupt = || AuditLogError::CorruptRow(number);
    let (count, bytes) =
        value.split_first_chunk::<2>().filter(|_| first_key == key(number, 0)).ok_or_else(corrupt)?;
    let mut block = bytes.to_vec();
    for part in 1..u16::from_be_bytes(*count) {
        let (part_key, more) = parts.next().ok_or_else(corrupt)??;
        if part_key != key(number, part) {
            return Err(corrupt());
        }
        block.extend_from_slice(&more);
    }
    split_block(number, &block).ok_or_else(corrupt)
}

/// Parses a block into rows, numbered from `first`.
fn split_block(first: u64, block: &[u8]) -> Option<Vec<ChainedRow>> {
    let mut rows = Vec::new();
    let mut rest = block;
    let mut number = first;
    while !rest.is_empty() {
        let (hash, tail) = rest.split_first_chunk::<32>()?;
        let (length, tail) = tail.split_first_chunk::<4>()?;
        let (bytes, tail) = tail.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
        rows.push(ChainedRow { number, bytes: bytes.to_vec(), hash: *hash });
        number = number.checked_add(1)?;
        rest = tail;
    }
    (!rows.is_empty()).then_some(rows)
}

/// Packs rows into blocks of consecutive rows.
pub(super) fn put_blocks(batch: &mut sled::Batch, mut rows: Vec<&ChainedRow>) -> Result<(), AuditLogError> {
    rows.sort_by_key(|row| row.number);
    let mut block = Vec::new();
    let mut first = 0;
    let mut next = 0;
    for row in &rows {
        let length = u32::try_from(row.bytes.len()).map_err(|_| AuditLogError::CorruptRow(row.number))?;
        let full = block.len() + row.hash.len() + 4 + row.bytes.len() > PART_BYTES;
        if !block.is_empty() && (full || row.number != next) {
            put_parts(batch, first, &block)?;
            block.clear();
        }
        if block.is_empty() {
            first = row.number;
        }
        block.extend_from_slice(&row.hash);
        block.extend_from_slice(&length.to_be_bytes());
        block.extend_from_slice(&row.bytes);
        next = row.number.saturating_add(1);
    }
    if block.is_empty() { Ok(()) } else { put_parts(batch, first, &block) }
}

fn put_parts(batch: &mut sled::Batch, first: u64, block: &[u8]) -> Result<(), AuditLogError> {
    let (head, rest) = block.split_at_checked(PART_BYTES).unwrap_or((block, &[]));
    let count = 1 + rest.len().div_ceil(PART_BYTES);
    let count = u16::try_from(count).map_err(|_| AuditLogError::CorruptRow(first))?;
    let mut value = count.to_be_bytes().to_vec();
    value.extend_from_slice(head);
    batch.insert(&key(first, 0), value);
    for (part, bytes) in (1..count).zip(rest.chunks(PART_BYTES)) {
        batch.insert(&key(first, part), bytes);
    }
    Ok(())
}
