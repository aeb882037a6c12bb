//! Copies the readable rows out of a corrupt database, so that one bad page costs only its own rows.

use super::block::{key, put_blocks, read_block};
use super::database::Database;
use super::{ANCHOR_KEY, AuditLogError, ChainedRow, RowReader, catch_sled_panic, encode_anchor};

/// More rows than fit into a block.
const BLOCK_ROWS_MAX: u64 = 100;
/// More rows than fit into a leaf page. Within this distance of the last readable row, every number is tried.
const LEAF_ROWS_MAX: u64 = 2048;
/// How far beyond the last known row to look for readable ones.
const SEARCH_ROWS: u64 = 1 << 20;

pub(super) fn copy_readable_rows(source: &RowReader, target: &Database) -> Result<(), AuditLogError> {
    let (database, anchor) = (source.database()?, source.anchor());
    target.meta.insert(ANCHOR_KEY, encode_anchor(anchor))?;
    let known = source.tail().unwrap_or(anchor).number.max(source.status().contiguous_up_to);
    let mut copied = anchor.number.saturating_sub(BLOCK_ROWS_MAX);
    let mut next = copied;
    while next < known.max(copied).saturating_add(SEARCH_ROWS) {
        match block_at_or_after(&database, next) {
            Ok(rows) => {
                let Some(last) = rows.last() else { break };
                (copied, next) = (last.number, last.number.saturating_add(1));
                let mut batch = sled::Batch::default();
                put_blocks(&mut batch, rows.iter().collect())?;
                target.rows.apply_batch(batch)?;
            }
            Err(error) if error.is_corruption() => {
                next = next.saturating_add(1 + (next - copied) / LEAF_ROWS_MAX);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn block_at_or_after(database: &Database, number: u64) -> Result<Vec<ChainedRow>, AuditLogError> {
    catch_sled_panic(|| {
        let mut parts = database.rows.range(key(number, 0)..);
        let Some((first_key, value)) = parts.next().transpose()? else { return Ok(Vec::new()) };
        read_block(&first_key, &value, &mut parts)
    })
}
