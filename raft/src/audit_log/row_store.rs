//! Checks rows against the chain, stores them and removes them. Only the writer thread does this.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use super::block::{key, put_blocks};
use super::{
    ANCHOR_KEY, AuditLogError, AuditLogHead, CONTIGUOUS_KEY, ChainHash, ChainedRow, RowReader,
    catch_sled_panic, encode_anchor, next_chain_hash,
};

/// Keys deleted per batch. Kept small so that appends are not delayed.
const DELETE_BATCH_KEYS: usize = 256;
/// Batches read at a time to find the last contiguous row, for the same reason.
const SCAN_BATCHES: usize = 10;

pub(super) struct RowStore {
    reader: RowReader,
    has_unsynced_writes: bool,
    /// The last stored row. A row that directly follows it can be appended without any database lookups.
    tail: AuditLogHead,
    /// Blocks that start before this row are pending deletion.
    remove_below: u64,
    /// Whether more rows may directly follow the last one that is known to be contiguous.
    is_scanning: bool,
    /// The most recent anchor that did not match the hash chain. Stored so that the mismatch is reported only once.
    rejected_anchor: u64,
}

impl RowStore {
    pub(super) fn new(reader: RowReader) -> Result<Self, AuditLogError> {
        Ok(Self {
            tail: reader.tail()?,
            remove_below: reader.anchor().number.saturating_add(1),
            is_scanning: true,
            rejected_anchor: 0,
            has_unsynced_writes: false,
            reader,
        })
    }

    pub(super) const fn has_background_work(&self) -> bool {
        self.is_scanning || self.remove_below > 0
    }

    pub(super) fn background_step(&mut self) -> Result<(), AuditLogError> {
        if self.is_scanning {
            self.scan_after(u64::MAX)?;
        }
        if self.remove_below > 0 { self.delete_batch() } else { Ok(()) }
    }

    /// Looks for the last contiguous row, trusting the current one only up to row `trusted`.
    pub(super) fn scan_after(&mut self, trusted: u64) -> Result<(), AuditLogError> {
        let contiguous = &self.reader.counters.last_contiguous_row;
        let mut last = contiguous.load(Ordering::Acquire).min(trusted).max(self.reader.anchor().number);
        for _ in 0..SCAN_BATCHES {
            let next = self.reader.contiguous_step(last)?;
            self.is_scanning = next.is_some();
            let Some(next) = next else { break };
            last = next;
        }
        contiguous.store(last, Ordering::Release);
        Ok(())
    }

    /// Verifies rows against the chain and stores the valid ones. If `strict`, one invalid or unverifiable row fails
    /// the whole batch.
    pub(super) fn store(&mut self, rows: &[ChainedRow], strict: bool) -> Result<(), AuditLogError> {
        let mut batch = sled::Batch::default();
        let mut hashes: BTreeMap<u64, ChainHash> = BTreeMap::new();
        let mut accepted = Vec::with_capacity(rows.len());
        for row in rows {
            match self.check(row, &hashes, strict) {
                Ok(RowStatus::New) => {}
                Ok(RowStatus::Stored) => continue,
                Err(AuditLogError::ChainMismatch(number)) if !strict => {
                    self.reader.counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
                    tracing::error!(history.number = number, "audit log row does not match the hash chain");
                    continue;
                }
                Err(error) => return Err(error),
            }
            hashes.insert(row.number, row.hash);
            accepted.push(row);
        }
        if hashes.is_empty() {
            return Ok(());
        }
        put_blocks(&mut batch, accepted)?;
        catch_sled_panic(|| Ok(self.reader.database()?.rows.apply_batch(batch)?))?;
        self.has_unsynced_writes = true;
        let complete = self.reader.counters.last_contiguous_row.load(Ordering::Acquire);
        let first_new = hashes.first_key_value().map_or(0, |(number, _)| *number);
        let before = self.tail;
        if let Some((number, hash)) = hashes.last_key_value()
            && *number > self.tail.number
        {
            self.tail = AuditLogHead { number: *number, hash: *hash };
        }
        // Fast path: the new rows extend a contiguous tail, so no scan for gaps is needed.
        let is_contiguous = complete == before.number
            && Some(first_new) == before.number.checked_add(1)
            && before.number.saturating_add(hashes.len() as u64) == self.tail.number;
        if !is_contiguous {
            return self.scan_after(complete);
        }
        self.reader.counters.last_contiguous_row.store(self.tail.number, Ordering::Release);
        Ok(())
    }

    /// Returns the previous hash if `row` directly follows the last stored or pending row.
    fn follows_tail(&self, row: &ChainedRow, pending: &BTreeMap<u64, ChainHash>) -> Option<ChainHash> {
        let (number, hash) = match pending.last_key_value() {
            Some((number, hash)) if *number > self.tail.number => (*number, *hash),
            _ => (self.tail.number, self.tail.hash),
        };
        (number.checked_add(1) == Some(row.number)).then_some(hash)
    }

    fn check(
        &self,
        row: &ChainedRow,
        pending: &BTreeMap<u64, ChainHash>,
        strict: bool,
    ) -> Result<RowStatus, AuditLogError> {
        let hash_of = |number: u64| match pending.get(&number) {
            Some(hash) => Ok(Some(*hash)),
            None => self.reader.hash(number),
        };
        let number = row.number;
        let mismatch = || AuditLogError::ChainMismatch(number);
        if number == 0 {
            return Err(mismatch());
        }
        // Log replay after a restart must not bring back removed rows.
        if number <= self.reader.anchor().number {
            return Ok(RowStatus::Stored);
        }
        if strict
            && self.reader.gaps().containing(number + 1).is_some_and(|gap| gap.previous_hash != row.hash)
        {
            return Err(mismatch());
        }
        if let Some(previous) = self.follows_tail(row, pending) {
            return if next_chain_hash(&previous, number, &row.bytes) == row.hash {
                Ok(RowStatus::New)
            } else {
                Err(mismatch())
            };
        }
        let gaps = self.reader.gaps();
        if gaps.containing(number).is_some() {
            return Ok(RowStatus::Stored);
        }
        let gap = gaps.containing(number - 1);
        if gap.is_some_and(|gap| gap.next_digest != row.digest()) {
            return Err(mismatch());
        }
        let previous = hash_of(number - 1)?;
        match previous {
            Some(previous) if next_chain_hash(&previous, number, &row.bytes) != row.hash => {
                return Err(mismatch());
            }
            None if strict && gap.is_none() => return Err(AuditLogError::Unverifiable(number)),
            _ => {}
        }
        if let Some(hash) = hash_of(number)? {
            return if hash == row.hash { Ok(RowStatus::Stored) } else { Err(mismatch()) };
        }
        let next = number.saturating_add(1);
        if let Some(successor) = self.reader.range(next, next, 1)?.first()
            && next_chain_hash(&row.hash, next, &successor.bytes) != successor.hash
        {
            return Err(mismatch());
        }
        Ok(RowStatus::New)
    }

    /// Advances the anchor, which marks the end of the trimmed part of the audit log. The rows up to the anchor are
    /// deleted later.
    pub(super) fn trim(&mut self, anchor: AuditLogHead) -> Result<(), AuditLogError> {
        if anchor.number <= self.reader.anchor().number {
            return Ok(());
        }
        if self.reader.hash(anchor.number)?.is_some_and(|hash| hash != anchor.hash) {
            if self.rejected_anchor != anchor.number {
                self.rejected_anchor = anchor.number;
                self.reader.counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
                tracing::error!(
                    audit_log.number = anchor.number,
                    "skipping retention because the local audit log differs from the cluster's"
                );
            }
            return Err(AuditLogError::ChainMismatch(anchor.number));
        }
        // Persist the anchor before deleting rows. Otherwise a crash would leave a gap that no peer can fill.
        let database = self.reader.database()?;
        catch_sled_panic(|| Ok(database.meta.insert(ANCHOR_KEY, encode_anchor(anchor))?))?;
        database.sync()?;
        *self.reader.counters.anchor.lock() = anchor;
        self.remove_below = anchor.number.saturating_add(1);
        if self.tail.number <= anchor.number {
            self.tail = anchor;
        }
        self.scan_after(u64::MAX)
    }

    /// Deletes one batch of rows before the anchor, rewriting the block that straddles it.
    fn delete_batch(&mut self) -> Result<(), AuditLogError> {
        let first_kept = self.remove_below;
        let boundary_block =
            catch_sled_panic(|| self.reader.block_at_or_before(first_kept))?.unwrap_or_default();
        let removed = catch_sled_panic(|| {
            let mut batch = sled::Batch::default();
            if boundary_block.last().is_some_and(|last| last.number >= first_kept)
                && boundary_block.first().is_some_and(|first| first.number < first_kept)
            {
                put_blocks(
                    &mut batch,
                    boundary_block.iter().filter(|row| row.number >= first_kept).collect(),
                )?;
            }
            let mut count = 0;
            // Delete in reverse order, so that the block containing the anchor is rewritten in the first batch.
            for old in
                self.reader.database()?.rows.range(..key(first_kept, 0)).keys().rev().take(DELETE_BATCH_KEYS)
            {
                batch.remove(old?);
                count += 1;
            }
            self.reader.database()?.rows.apply_batch(batch)?;
            Ok(count)
        })?;
        self.has_unsynced_writes |= removed > 0;
        if removed < DELETE_BATCH_KEYS {
            self.remove_below = 0;
        }
        self.sync()
    }

    pub(super) fn sync(&mut self) -> Result<(), AuditLogError> {
        if !self.has_unsynced_writes {
            return Ok(());
        }
        let complete = self.reader.counters.last_contiguous_row.load(Ordering::Acquire).to_be_bytes();
        let database = self.reader.database()?;
        catch_sled_panic(|| Ok(database.meta.insert(CONTIGUOUS_KEY, &complete)?))?;
        database.sync()?;
        self.has_unsynced_writes = false;
        Ok(())
    }
}

#[derive(PartialEq, Eq)]
enum RowStatus {
    New,
    Stored,
}
