//! The thread that checks rows against the chain and stores them.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError};
use std::thread;
use std::time::Instant;

use super::block::{key, put_blocks};
use super::{
    ANCHOR_KEY, BATCH_ROWS, CONTIGUOUS_KEY, ChainHash, ChainedRow, FLUSH_INTERVAL, HistoryError, HistoryHead,
    HistoryReader, LINGER, Request, catch_sled_panic, next_chain_hash,
};
use crate::mutex::locked;

/// Keys deleted per batch. Kept small so that appends are not delayed.
const DELETE_BATCH_KEYS: usize = 256;

pub(super) struct Writer {
    pub(super) db: sled::Db,
    pub(super) meta: sled::Tree,
    pub(super) reader: HistoryReader,
    pub(super) requests: Receiver<Request>,
    pub(super) has_unflushed_writes: bool,
    pub(super) flushed_at: Instant,
    /// The last stored row. A row that directly follows it can be appended without any database lookups.
    pub(super) tail: HistoryHead,
    /// Blocks that start before this row are pending deletion.
    pub(super) remove_below: u64,
    /// The most recent anchor that did not match the hash chain. Stored so that the mismatch is reported only once.
    pub(super) rejected_anchor: u64,
}

impl Writer {
    pub(super) fn run(mut self) {
        loop {
            let idle = FLUSH_INTERVAL.saturating_sub(self.flushed_at.elapsed());
            let wait = if self.remove_below > 0 { LINGER.min(idle) } else { idle };
            let is_open = match self.requests.recv_timeout(wait) {
                Ok(request) => self.handle(request),
                Err(error) => error == RecvTimeoutError::Timeout,
            };
            if !is_open {
                break;
            }
            if self.remove_below > 0 {
                self.run_and_report_failure(Self::delete_batch);
            }
            if self.flushed_at.elapsed() >= FLUSH_INTERVAL {
                self.run_and_report_failure(Self::flush);
            }
        }
        self.run_and_report_failure(Self::flush);
    }

    fn run_and_report_failure(&mut self, action: impl FnOnce(&mut Self) -> Result<(), HistoryError>) {
        if let Err(error) = action(self) {
            self.reader.counters.failures.fetch_add(1, Ordering::Relaxed);
            tracing::error!(error = %error, "failed to write to the audit log; the rows will be fetched from a peer");
        }
    }

    /// Handles a request. Returns false after `Close`.
    fn handle(&mut self, request: Request) -> bool {
        let (result, reply) = match request {
            Request::Append(rows) => return self.append(rows).is_none_or(|next| self.handle(next)),
            Request::Insert(rows, reply) => (self.store(rows, true), reply),
            Request::Trim(anchor, reply) => (self.trim(anchor), reply),
            Request::Drain(reply) => (Ok(()), reply),
            Request::Flush(reply) => (self.flush(), reply),
            Request::Close => return false,
        };
        // The caller may have stopped waiting for the result.
        let _ = reply.send(result);
        true
    }

    /// Stores `rows` and any appends queued after them. Returns the non-append request that ended the batch, if any.
    fn append(&mut self, mut rows: Vec<ChainedRow>) -> Option<Request> {
        let mut deferred = None;
        let mut has_waited = false;
        while rows.len() < BATCH_ROWS && deferred.is_none() {
            match self.requests.try_recv() {
                Ok(Request::Append(more)) => {
                    rows.extend(more);
                    has_waited = false;
                }
                Ok(other) => deferred = Some(other),
                Err(TryRecvError::Empty) if !has_waited => {
                    // Park instead of blocking on the queue, which would wake this thread for every log entry. Urgent
                    // requests unpark the thread.
                    thread::park_timeout(LINGER);
                    has_waited = true;
                }
                Err(_) => break,
            }
        }
        self.run_and_report_failure(|writer| writer.store(rows, false));
        deferred
    }

    /// Verifies rows against the chain and stores the valid ones. If `strict`, one invalid or unverifiable row fails
    /// the whole batch.
    fn store(&mut self, rows: Vec<ChainedRow>, strict: bool) -> Result<(), HistoryError> {
        let mut batch = sled::Batch::default();
        let mut hashes: BTreeMap<u64, ChainHash> = BTreeMap::new();
        let mut accepted = Vec::with_capacity(rows.len());
        for row in rows {
            match self.check(&row, &hashes, strict) {
                Ok(RowStatus::New) => {}
                Ok(RowStatus::Stored) => continue,
                Err(HistoryError::ChainMismatch(number)) if !strict => {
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
        catch_sled_panic(|| Ok(self.reader.rows.apply_batch(batch)?))?;
        self.has_unflushed_writes = true;
        let complete = self.reader.counters.last_contiguous_row.load(Ordering::Acquire);
        let first_new = hashes.first_key_value().map_or(0, |(number, _)| *number);
        let before = self.tail;
        if let Some((number, hash)) = hashes.last_key_value()
            && *number > self.tail.number
        {
            self.tail = HistoryHead { number: *number, hash: *hash };
        }
        // Fast path: the new rows extend a contiguous tail, so no scan for gaps is needed.
        let count = u64::try_from(hashes.len()).unwrap_or(u64::MAX);
        let is_contiguous = complete == before.number
            && Some(first_new) == before.number.checked_add(1)
            && before.number.saturating_add(count) == self.tail.number;
        let complete =
            if is_contiguous { self.tail.number } else { self.reader.last_contiguous_after(complete)? };
        self.reader.counters.last_contiguous_row.store(complete, Ordering::Release);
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
    ) -> Result<RowStatus, HistoryError> {
        let hash_of = |number: u64| match pending.get(&number) {
            Some(hash) => Ok(Some(*hash)),
            None => self.reader.hash(number),
        };
        let number = row.number;
        let mismatch = || HistoryError::ChainMismatch(number);
        if number == 0 {
            return Err(mismatch());
        }
        // Log replay after a restart must not bring back removed rows.
        if number <= self.reader.anchor().number {
            return Ok(RowStatus::Stored);
        }
        if let Some(previous) = self.follows_tail(row, pending) {
            return if next_chain_hash(&previous, number, &row.bytes) == row.hash {
                Ok(RowStatus::New)
            } else {
                Err(mismatch())
            };
        }
        let previous = hash_of(number - 1)?;
        match previous {
            Some(previous) if next_chain_hash(&previous, number, &row.bytes) != row.hash => {
                return Err(mismatch());
            }
            None if strict => return Err(HistoryError::Unverifiable(number)),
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

    /// Advances the anchor, which marks the end of the trimmed part of the history. The rows up to the anchor are
    /// deleted later.
    fn trim(&mut self, anchor: HistoryHead) -> Result<(), HistoryError> {
        if anchor.number <= self.reader.anchor().number {
            return Ok(());
        }
        if self.reader.hash(anchor.number)?.is_some_and(|hash| hash != anchor.hash) {
            if self.rejected_anchor != anchor.number {
                self.rejected_anchor = anchor.number;
                self.reader.counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
                tracing::error!(
                    history.number = anchor.number,
                    "skipping retention because the local audit log differs from the cluster's"
                );
            }
            return Err(HistoryError::ChainMismatch(anchor.number));
        }
        let mut value = anchor.number.to_be_bytes().to_vec();
        value.extend_from_slice(&anchor.hash);
        catch_sled_panic(|| {
            // Persist the anchor before deleting rows. Otherwise a crash would leave a gap that no peer can fill.
            self.meta.insert(ANCHOR_KEY, value)?;
            self.db.flush()?;
            Ok(())
        })?;
        let counters = &self.reader.counters;
        *locked(&counters.anchor) = anchor;
        self.remove_below = anchor.number.saturating_add(1);
        if self.tail.number <= anchor.number {
            self.tail = anchor;
        }
        if counters.last_contiguous_row.load(Ordering::Acquire) < anchor.number {
            let complete = self.reader.last_contiguous_after(anchor.number)?;
            counters.last_contiguous_row.store(complete, Ordering::Release);
        }
        Ok(())
    }

    /// Deletes one batch of rows before the anchor, rewriting the block that straddles it.
    fn delete_batch(&mut self) -> Result<(), HistoryError> {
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
                    boundary_block.into_iter().filter(|row| row.number >= first_kept).collect(),
                )?;
            }
            let mut count = 0;
            // Delete in reverse order, so that the block containing the anchor is rewritten in the first batch.
            for old in self.reader.rows.range(..key(first_kept, 0)).keys().rev().take(DELETE_BATCH_KEYS) {
                batch.remove(old?);
                count += 1;
            }
            self.reader.rows.apply_batch(batch)?;
            Ok(count)
        })?;
        self.has_unflushed_writes |= removed > 0;
        if removed < DELETE_BATCH_KEYS {
            self.remove_below = 0;
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), HistoryError> {
        self.flushed_at = Instant::now();
        if !self.has_unflushed_writes {
            return Ok(());
        }
        let complete = self.reader.counters.last_contiguous_row.load(Ordering::Acquire).to_be_bytes();
        catch_sled_panic(|| {
            self.meta.insert(CONTIGUOUS_KEY, &complete)?;
            self.db.flush()?;
            Ok(())
        })?;
        self.has_unflushed_writes = false;
        Ok(())
    }
}

#[derive(PartialEq, Eq)]
enum RowStatus {
    New,
    Stored,
}
