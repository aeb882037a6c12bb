//! Keeps the full segments of the search index in sled, in `history.index/sled/`.
//!
//! Everything here derives from the rows, so a corrupt database is simply deleted. It is opened at its first use, which
//! no start waits for. sled neither shrinks its file nor erases deleted values, so [`IndexStore::purge`] replaces it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

use super::database::{Database, PART_BYTES, catch_sled_panic, key, leading_number};
use super::segments::{parse_file_name, row_range};
use super::{AuditLogError, files};
use crate::diagnostics::format_with_source;
use crate::storage::disk::io_error;

const TREE: &str = "segments";
/// The key in the `meta` tree for the oldest row that the database has ever held.
const OLDEST_KEY: &[u8] = b"oldest";

#[derive(Debug)]
pub(super) struct IndexStore {
    dir: PathBuf,
    database: Mutex<Option<Database>>,
    /// How often the database has been found corrupt.
    losses: AtomicU64,
    is_closed: AtomicBool,
}

impl IndexStore {
    pub(super) fn new(dir: PathBuf) -> Self {
        Self { dir, database: Mutex::default(), losses: AtomicU64::new(0), is_closed: AtomicBool::new(false) }
    }

    fn path(&self) -> PathBuf {
        self.dir.join("sled")
    }

    pub(super) fn losses(&self) -> u64 {
        self.losses.load(Ordering::Relaxed)
    }

    /// Releases sled's lock, even if readers remain.
    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        *self.database.lock() = None;
    }

    pub(super) fn check_open(&self) -> Result<(), AuditLogError> {
        if self.is_closed.load(Ordering::Relaxed) { Err(AuditLogError::Closed) } else { Ok(()) }
    }

    /// Runs `action`. sled never forgets an error, so the database is closed after one.
    fn with<T>(
        &self,
        action: impl FnOnce(&Database) -> Result<T, AuditLogError>,
    ) -> Result<T, AuditLogError> {
        let mut slot = self.database.lock();
        self.check_open()?;
        let result = catch_sled_panic(|| {
            let database = slot.take().map_or_else(|| self.open(), Ok)?;
            let value = action(&database)?;
            *slot = Some(database);
            Ok(value)
        });
        if let Err(error) = &result
            && error.is_corruption()
        {
            tracing::warn!(error = %format_with_source(error), "rebuilding the corrupt index of the audit log");
            self.losses.fetch_add(1, Ordering::Relaxed);
            files::remove(&self.path())?;
        }
        result
    }

    /// Like [`Self::with`], but returns the default instead of creating a database.
    fn with_existing<T: Default>(
        &self,
        action: impl FnOnce(&Database) -> Result<T, AuditLogError>,
    ) -> Result<T, AuditLogError> {
        if self.dir.exists() { self.with(action) } else { Ok(T::default()) }
    }

    fn open(&self) -> Result<Database, AuditLogError> {
        let database = Database::open(&self.path(), TREE)?;
        for (name, path) in files::list(&self.dir)? {
            self.check_open()?;
            // Releases up to 0.4.0 keep the same bytes in a file per segment, and rebuild those that are missing.
            if let Some(segment) = parse_file_name(&name) {
                let bytes = fs::read(&path).map_err(io_error("read", &path))?;
                put(&database, &self.dir, segment, *row_range(segment).start(), &bytes)?;
            }
            if path != self.path() {
                files::remove(&path)?;
            }
        }
        Ok(database)
    }

    /// Returns a segment's bytes, which are empty if it is not stored. The caller must check them.
    pub(super) fn get(&self, segment: u64) -> Result<Vec<u8>, AuditLogError> {
        self.with_existing(|database| {
            let mut bytes = Vec::new();
            for part in database.parts.range(key(segment, 0)..=key(segment, u16::MAX)).values() {
                bytes.extend_from_slice(&part?);
            }
            Ok(bytes)
        })
    }

    pub(super) fn contains(&self, segment: u64) -> Result<bool, AuditLogError> {
        self.with_existing(|database| Ok(database.parts.contains_key(key(segment, 0))?))
    }

    pub(super) fn put(&self, segment: u64, first_row: u64, bytes: &[u8]) -> Result<(), AuditLogError> {
        self.with(|database| put(database, &self.dir, segment, first_row, bytes))
    }

    /// Lets sled reuse the space of the segments before `segment`.
    pub(super) fn delete_before(&self, segment: u64) -> Result<(), AuditLogError> {
        self.with_existing(|database| database.delete_before(segment, usize::MAX).map(drop))
    }

    /// Returns true if the database's file may have values from row `number` or earlier ones.
    pub(super) fn has_held(&self, number: u64) -> Result<bool, AuditLogError> {
        self.with_existing(|database| Ok(oldest_row(database)? <= number))
    }

    /// Replaces the database by one with only the given segments. Searches use the old one meanwhile.
    pub(super) fn purge(&self, kept: impl Iterator<Item = u64>) -> Result<(), AuditLogError> {
        let new = self.dir.join("new");
        files::remove(&new)?;
        let copied = catch_sled_panic(|| {
            let copy = Database::open(&new, TREE)?;
            for segment in kept {
                put(&copy, &self.dir, segment, *row_range(segment).start(), &self.get(segment)?)?;
            }
            Ok(())
        });
        if let Err(error) = copied {
            files::remove(&new)?;
            return Err(error);
        }
        let mut slot = self.database.lock();
        *slot = None;
        files::remove(&self.path())?;
        Ok(files::rename(&new, &self.path())?)
    }
}

fn oldest_row(database: &Database) -> Result<u64, AuditLogError> {
    Ok(database.meta.get(OLDEST_KEY)?.and_then(|value| leading_number(&value)).unwrap_or(u64::MAX))
}

fn put(
    database: &Database,
    dir: &Path,
    segment: u64,
    first_row: u64,
    bytes: &[u8],
) -> Result<(), AuditLogError> {
    files::check_space(dir, 2 * bytes.len())?;
    database.meta.insert(OLDEST_KEY, &oldest_row(database)?.min(first_row).to_be_bytes())?;
    let mut batch = sled::Batch::default();
    for old in database.parts.range(key(segment, 0)..=key(segment, u16::MAX)).keys() {
        batch.remove(old?);
    }
    for (part, bytes) in (0..=u16::MAX).zip(bytes.chunks(PART_BYTES)) {
        batch.insert(&key(segment, part), bytes);
    }
    database.parts.apply_batch(batch)?;
    database.sync()
}
