//! Checks rows against the chain, stores them and removes them. Only the writer thread does this.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::conversion::{Mirror, undo_compaction};
use super::search_index::Index;
use super::segments::{Segments, segment_of};
use super::{AuditLogError, AuditLogHead, ChainHash, ChainedRow, RowReader, files, next_chain_hash};

pub(super) struct RowStore {
    dir: PathBuf,
    pub(super) reader: RowReader,
    mirror: Option<Mirror>,
    /// The most recent anchor that did not match the hash chain. Stored so that the mismatch is reported only once.
    rejected_anchor: u64,
    _lock: File,
}

impl RowStore {
    pub(super) fn open(dir: &Path) -> Result<Self, AuditLogError> {
        undo_compaction(dir)?;
        let lock = files::lock(dir)?;
        let segments = Arc::new(Segments::open(dir)?);
        let mirror = Mirror::convert(dir, &segments)?;
        let index = Arc::new(Index::new(dir.with_extension("index")));
        let reader = RowReader { segments, index, counters: Arc::default(), rollups: Arc::default() };
        reader.counters.has_old_database.store(mirror.is_some(), Ordering::Relaxed);
        let store = Self { dir: dir.to_owned(), reader, mirror, rejected_anchor: 0, _lock: lock };
        let tail = store.read_tail()?;
        store.reader.counters.unsynced.lock().advance_tail(tail);
        store.publish_anchor();
        Ok(store)
    }

    fn read_tail(&self) -> Result<AuditLogHead, AuditLogError> {
        loop {
            let number = self.reader.segments.last_row();
            match self.reader.segments.range(number, number, 1) {
                Err(AuditLogError::CorruptRow(row)) => self.discard_damaged(row)?,
                rows => {
                    let tail = rows?.pop().map(|row| AuditLogHead { number, hash: row.hash });
                    return Ok(tail.unwrap_or_default());
                }
            }
        }
    }

    fn publish_anchor(&self) {
        let (anchor, counters) = (self.reader.segments.anchor(), &self.reader.counters);
        *counters.anchor.lock() = anchor;
        counters.unsynced.lock().advance_tail(anchor);
        self.reader.find_contiguous(u64::MAX);
    }

    /// Verifies rows against the chain and makes the valid ones readable. If `strict`, one invalid or unverifiable row
    /// fails the whole batch.
    pub(super) fn accept(&self, rows: &[ChainedRow], strict: bool) -> Result<(), AuditLogError> {
        let mut hashes: BTreeMap<u64, ChainHash> = BTreeMap::new();
        let mut accepted = Vec::new();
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
            accepted.push(row.clone());
        }
        self.reader.counters.unsynced.lock().insert(accepted);
        self.reader.find_contiguous(u64::MAX);
        Ok(())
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

    /// Stores the accepted rows durably, and returns them.
    pub(super) fn sync(&mut self) -> Result<Vec<ChainedRow>, AuditLogError> {
        let RowReader { segments, counters, .. } = &self.reader;
        let rows = counters.unsynced.lock().range(0, u64::MAX, usize::MAX);
        if rows.is_empty() {
            return Ok(rows);
        }
        files::check_space(&self.dir, 0)?;
        // The mirror goes first, because log replay would not add a row to it that the segments have.
        if let Some(mirror) = &mut self.mirror {
            mirror.write(|database| database.insert(&rows))?;
        }
        segments.append(&rows)?;
        counters.unsynced.lock().remove(&rows);
        Ok(rows)
    }

    /// Advances the anchor, which marks the end of the trimmed part of the audit log. The rows up to the anchor are
    /// deleted by [`Self::tidy`].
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
        self.reader.segments.set_anchor(anchor)?;
        self.publish_anchor();
        Ok(())
    }

    /// Deletes removed rows and rewrites at most one segment. Returns true if there may be more to do.
    pub(super) fn tidy(&mut self) -> Result<bool, AuditLogError> {
        let segments = &self.reader.segments;
        segments.delete_expired()?;
        if let Some(segment) = segments.next_to_rewrite() {
            return self.rewrite(segment).map(|()| true);
        }
        let Some(mirror) = &mut self.mirror else { return Ok(false) };
        mirror.write(|database| database.trim(segments.anchor()))
    }

    /// Drops the unreadable blocks from the segment with row `number`, so that the repair task fetches their rows.
    pub(super) fn discard_damaged(&self, number: u64) -> Result<(), AuditLogError> {
        self.rewrite(segment_of(number))
    }

    fn rewrite(&self, segment: u64) -> Result<(), AuditLogError> {
        self.reader.segments.rewrite(segment, || {
            self.reader.counters.chain_mismatches.fetch_add(1, Ordering::Relaxed);
            self.reader.find_contiguous(0);
        })
    }

    pub(super) fn delete_old_database(&mut self) -> Result<(), AuditLogError> {
        if let Some(mut mirror) = self.mirror.take() {
            self.reader.counters.has_old_database.store(false, Ordering::Relaxed);
            // After a failure, the next start finds the rest.
            mirror.delete()?;
            tracing::info!("deleted the audit log database of the previous release");
        }
        Ok(())
    }
}

#[derive(PartialEq, Eq)]
enum RowStatus {
    New,
    Stored,
}
