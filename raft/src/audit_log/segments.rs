//! The stored rows: one file for each fixed range of row numbers, in `history/segments/`.
//!
//! Rows are appended to their segment's file. It is replaced at once, by a copy with full blocks and a table of
//! contents, when it is complete, when retention has removed a part of it, or when it is damaged. Retention deletes the
//! files before that one. The file `manifest` holds the anchor, and names the segments so that a deleted one is noticed.
//!
//! Any thread may read, but only one may write.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use parking_lot::{Mutex, RwLock, RwLockReadGuard};

use super::segment_file::{self, FileState, Location};
use super::{AuditLogError, AuditLogHead, ChainedRow, files};
use crate::format::codec::{self, EnvelopeKind};
use crate::storage::disk::io_error;
use crate::storage::wal::sync_dir;

/// Part of the stored format. The search index needs row offsets and dictionary IDs to fit in 16 bits.
const SEGMENT_ROWS: u64 = if cfg!(test) { 64 } else { 1 << 16 };
const CACHED_BLOCKS: usize = 16;
const MANIFEST: &str = "manifest";
const TEMPORARY: &str = "new";

/// The anchor, and the segments that had a file when it was written.
type Manifest = (AuditLogHead, Vec<u64>);

/// Returns the segment that contains row `number`.
pub(super) const fn segment_of(number: u64) -> u64 {
    number.saturating_sub(1) / SEGMENT_ROWS
}

/// Returns the row numbers that a segment covers.
pub(super) const fn row_range(segment: u64) -> RangeInclusive<u64> {
    let before = segment.saturating_mul(SEGMENT_ROWS);
    before.saturating_add(1)..=before.saturating_add(SEGMENT_ROWS)
}

fn file_name(segment: u64) -> String {
    format!("{segment:010x}")
}

pub(super) fn parse_file_name(name: &str) -> Option<u64> {
    u64::from_str_radix(name, 16).ok().filter(|segment| file_name(*segment) == name)
}

/// What is stored where.
#[derive(Debug, Default)]
pub(super) struct Catalog {
    anchor: AuditLogHead,
    /// By their first row.
    blocks: BTreeMap<u64, Location>,
    files: BTreeMap<u64, FileState>,
}

impl Catalog {
    pub(super) fn block_with(&self, number: u64) -> Option<Location> {
        self.blocks.range(..=number).next_back().map(|(_, block)| *block).filter(|block| block.last >= number)
    }

    /// Returns the first row from `number` on that is not stored.
    pub(super) fn first_missing(&self, mut number: u64) -> u64 {
        while let Some(block) = self.block_with(number) {
            number = block.last + 1;
        }
        number
    }

    fn add(&mut self, segment: u64, blocks: Vec<Location>, mut state: FileState) {
        for block in blocks {
            if block.first <= block.last && [block.first, block.last].map(segment_of) == [segment; 2] {
                self.blocks.insert(block.first, block);
            } else {
                state.is_damaged = true;
            }
        }
        self.files.insert(segment, state);
    }

    fn remove(&mut self, segment: u64) {
        self.blocks.extract_if(row_range(segment), |_, _| true).for_each(drop);
        self.files.remove(&segment);
    }

    fn needs_rewrite(&self, segment: u64, state: FileState) -> bool {
        let (first, last) = row_range(segment).into_inner();
        let first_kept = first.max(self.anchor.number.saturating_add(1));
        let is_complete = || self.block_with(last).is_some() && self.first_missing(first_kept) > last;
        state.is_damaged
            || self.blocks.range(first..first_kept).next().is_some()
            || (state.has_appended && is_complete())
    }
}

#[derive(Debug)]
pub(super) struct Segments {
    /// The audit log's directory.
    parent: PathBuf,
    dir: PathBuf,
    /// Readers hold the lock while they read, so that no file is replaced under them.
    catalog: RwLock<Catalog>,
    /// Log replay and search results ask for one row after the other. Longer reads always check the disk.
    cache: Mutex<VecDeque<(u64, Arc<[ChainedRow]>)>>,
}

impl Segments {
    /// Reads each file's table of contents, and the blocks of the few files that are not complete.
    pub(super) fn open(parent: &Path) -> Result<Self, AuditLogError> {
        let dir = parent.join("segments");
        fs::create_dir_all(&dir).map_err(io_error("create", &dir))?;
        files::remove(&dir.join(TEMPORARY))?;
        dir.ancestors()
            .take(3)
            .filter(|dir| dir.exists())
            .try_for_each(sync_dir)
            .map_err(io_error("sync", &dir))?;
        let (anchor, expected) = read_manifest(&dir.join(MANIFEST))?;
        let mut catalog = Catalog { anchor, ..Catalog::default() };
        for (name, path) in files::list(&dir)? {
            if let Some(segment) = parse_file_name(&name) {
                let (blocks, state) = segment_file::open(&path).map_err(io_error("read", &path))?;
                catalog.add(segment, blocks, state);
            }
        }
        for segment in expected {
            let state = catalog.files.entry(segment).or_default();
            state.is_damaged |= state.len == 0;
        }
        Ok(Self { parent: parent.to_owned(), dir, catalog: RwLock::new(catalog), cache: Mutex::default() })
    }

    fn path(&self, segment: u64) -> PathBuf {
        self.dir.join(file_name(segment))
    }

    pub(super) fn catalog(&self) -> RwLockReadGuard<'_, Catalog> {
        self.catalog.read()
    }

    pub(super) fn anchor(&self) -> AuditLogHead {
        self.catalog().anchor
    }

    /// Returns the number of the last stored row, or 0.
    pub(super) fn last_row(&self) -> u64 {
        self.catalog().blocks.last_key_value().map_or(0, |(_, block)| block.last)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.catalog().files.values().map(|state| state.len).sum()
    }

    /// Returns up to `limit` of the stored rows of `from..=to`, in order.
    pub(super) fn range(&self, from: u64, to: u64, limit: usize) -> Result<Vec<ChainedRow>, AuditLogError> {
        let mut rows = Vec::new();
        let mut next = from;
        while next <= to && rows.len() < limit {
            // Locking for each block keeps a long read from holding up the writer.
            let catalog = self.catalog();
            let block = catalog.block_with(next).or_else(|| Some(*catalog.blocks.range(next..=to).next()?.1));
            let Some(block) = block else { break };
            if from == to {
                return Ok(self.read_cached(block)?.iter().filter(|row| row.number == to).cloned().collect());
            }
            rows.extend(self.read(block)?.into_iter().filter(|row| (next..=to).contains(&row.number)));
            next = block.last + 1;
        }
        rows.truncate(limit);
        Ok(rows)
    }

    fn read(&self, block: Location) -> Result<Vec<ChainedRow>, AuditLogError> {
        segment_file::read(&self.path(segment_of(block.first)), block)
    }

    fn read_cached(&self, block: Location) -> Result<Arc<[ChainedRow]>, AuditLogError> {
        if let Some((_, rows)) = self.cache.lock().iter().find(|(first, _)| *first == block.first) {
            return Ok(rows.clone());
        }
        let rows: Arc<[ChainedRow]> = self.read(block)?.into();
        let mut cache = self.cache.lock();
        cache.truncate(CACHED_BLOCKS - 1);
        cache.push_front((block.first, rows.clone()));
        Ok(rows)
    }

    /// Returns a segment's rows after the anchor, without those of damaged blocks, and whether there were any such.
    pub(super) fn readable_rows(&self, segment: u64) -> Result<(Vec<ChainedRow>, bool), AuditLogError> {
        let (catalog, mut rows, mut is_damaged) = (self.catalog(), Vec::new(), false);
        for (_, block) in catalog.blocks.range(row_range(segment)) {
            match self.read(*block) {
                Ok(read) => rows.extend(read.into_iter().filter(|row| row.number > catalog.anchor.number)),
                Err(AuditLogError::CorruptRow(_)) => is_damaged = true,
                Err(error) => return Err(error),
            }
        }
        Ok((rows, is_damaged))
    }

    /// Durably stores those of the sorted `rows` that are neither stored nor removed.
    pub(super) fn append(&self, rows: &[ChainedRow]) -> Result<(), AuditLogError> {
        let is_new = |row: &ChainedRow| {
            let catalog = self.catalog();
            row.number > catalog.anchor.number && catalog.block_with(row.number).is_none()
        };
        for rows in rows.chunk_by(|one, next| segment_of(one.number) == segment_of(next.number)) {
            for run in rows.chunk_by(|one, next| is_new(one) == is_new(next)) {
                let Some(first) = run.first().filter(|first| is_new(first)) else { continue };
                let segment = segment_of(first.number);
                let state = self.catalog().files.get(&segment).copied().unwrap_or_default();
                let (blocks, len) = segment_file::append(&self.path(segment), state.len, run)?;
                // The file may be new, or have replaced another.
                sync_dir(&self.dir).map_err(io_error("sync", &self.dir))?;
                self.catalog.write().add(segment, blocks, FileState { len, has_appended: true, ..state });
            }
        }
        Ok(())
    }

    /// Stores the anchor. Rows are deleted only afterwards, or a crash would leave a gap that no peer can fill.
    pub(super) fn set_anchor(&self, anchor: AuditLogHead) -> Result<(), AuditLogError> {
        let first_kept = segment_of(anchor.number.saturating_add(1));
        let segments = (self.catalog().files.range(first_kept..))
            .filter_map(|(segment, state)| (state.len > 0).then_some(*segment))
            .collect();
        let manifest: Manifest = (anchor, segments);
        let bytes = codec::encode(EnvelopeKind::AuditManifest, &manifest)
            .map_err(|_| AuditLogError::CorruptRow(anchor.number))?;
        files::write_synced(&self.dir.join(TEMPORARY), &bytes)?;
        files::rename(&self.dir.join(TEMPORARY), &self.dir.join(MANIFEST))?;
        self.catalog.write().anchor = anchor;
        Ok(())
    }

    /// Deletes the segments that end at or before the anchor.
    pub(super) fn delete_expired(&self) -> Result<(), AuditLogError> {
        let first_kept = segment_of(self.anchor().number.saturating_add(1));
        let expired: Vec<u64> =
            self.catalog().files.range(..first_kept).map(|(segment, _)| *segment).collect();
        for segment in expired {
            let mut catalog = self.catalog.write();
            files::remove(&self.path(segment))?;
            catalog.remove(segment);
        }
        Ok(())
    }

    /// Returns true if the segment's file was found damaged or missing when it was opened.
    pub(super) fn is_damaged(&self, segment: u64) -> bool {
        self.catalog().files.get(&segment).is_some_and(|state| state.is_damaged)
    }

    /// Returns a segment that is damaged, holds removed rows, or has become complete.
    pub(super) fn next_to_rewrite(&self) -> Option<u64> {
        let catalog = self.catalog();
        let mut kept = catalog.files.range(segment_of(catalog.anchor.number.saturating_add(1))..);
        kept.find(|(segment, state)| catalog.needs_rewrite(**segment, **state)).map(|(segment, _)| *segment)
    }

    /// Replaces a segment's file by one with its readable rows after the anchor. Calls `on_damage` if the file was
    /// damaged, so that rows may be gone.
    pub(super) fn rewrite(&self, segment: u64, on_damage: impl FnOnce()) -> Result<(), AuditLogError> {
        let (rows, has_bad_block) = self.readable_rows(segment)?;
        let is_damaged = has_bad_block || self.is_damaged(segment);
        let (bytes, blocks) = segment_file::encode(&rows)?;
        let (path, temporary) = (self.path(segment), self.dir.join(TEMPORARY));
        files::check_space(&self.dir, bytes.len())?;
        files::write_synced(&temporary, &bytes)?;
        if is_damaged {
            self.keep_evidence(segment)?;
        }
        {
            let mut catalog = self.catalog.write();
            fs::rename(&temporary, &path).map_err(io_error("replace", &path))?;
            catalog.remove(segment);
            catalog.add(segment, blocks, FileState { len: bytes.len() as u64, ..FileState::default() });
            self.cache.lock().clear();
        }
        if is_damaged {
            on_damage();
        }
        sync_dir(&self.dir).map_err(io_error("sync", &self.dir))?;
        self.set_anchor(self.anchor())
    }

    fn keep_evidence(&self, segment: u64) -> Result<(), AuditLogError> {
        let path = self.path(segment);
        if !path.exists() {
            tracing::error!(path = %path.display(), "a segment of the audit log has disappeared");
            return Ok(());
        }
        let copy = files::create_evidence_dir(&self.parent)?.join(file_name(segment));
        fs::hard_link(&path, &copy)
            .or_else(|_| fs::copy(&path, &copy).map(drop))
            .map_err(io_error("copy", &path))?;
        tracing::error!(path = %copy.display(), "moved a corrupt audit log segment aside and kept its readable rows");
        Ok(())
    }
}

fn read_manifest(path: &Path) -> Result<Manifest, AuditLogError> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Manifest::default()),
        bytes => bytes.map_err(io_error("read", path))?,
    };
    Ok(codec::decode(EnvelopeKind::AuditManifest, &bytes).unwrap_or_else(|error| {
        // The replicated state has the anchor too, and the repair task applies it.
        tracing::error!(path = %path.display(), %error, "ignoring the audit log's corrupt manifest");
        Manifest::default()
    }))
}
