//! Packs consecutive rows into blocks. Each row is stored as `hash (32 bytes) | length u32, big-endian | row`.

use super::{AuditLogError, ChainedRow};

const ROW_HEADER_BYTES: usize = 36;

const fn stored_bytes(row: &ChainedRow) -> usize {
    ROW_HEADER_BYTES + row.bytes.len()
}

/// Divides sorted rows into runs of consecutive ones. Only a run of one row can exceed `max_bytes`.
pub(super) fn runs(rows: &[ChainedRow], max_bytes: usize) -> impl Iterator<Item = &[ChainedRow]> {
    let mut bytes = 0;
    rows.chunk_by(move |previous, row| {
        bytes += stored_bytes(previous);
        let fits =
            previous.number.checked_add(1) == Some(row.number) && bytes + stored_bytes(row) <= max_bytes;
        if !fits {
            bytes = 0;
        }
        fits
    })
}

pub(super) fn join(rows: &[ChainedRow]) -> Result<Vec<u8>, AuditLogError> {
    let mut block = Vec::with_capacity(rows.iter().map(stored_bytes).sum());
    for row in rows {
        let length = u32::try_from(row.bytes.len()).map_err(|_| AuditLogError::CorruptRow(row.number))?;
        block.extend_from_slice(&row.hash);
        block.extend_from_slice(&length.to_be_bytes());
        block.extend_from_slice(&row.bytes);
    }
    Ok(block)
}

/// Parses a block into rows, numbered from `first`.
pub(super) fn split(first: u64, block: &[u8]) -> Option<Vec<ChainedRow>> {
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
