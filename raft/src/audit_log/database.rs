//! An open sled database, and the syncs that sled omits.
//!
//! On Linux, sled's `flush` ends in `sync_file_range`, which writes neither the file's size and extents nor the
//! drive's cache. sled never syncs its directory, `conf` or blob files. Its own flusher thread stays off.

use std::fs::{self, File};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use super::{AuditLogError, files};
use crate::diagnostics::format_with_source;
use crate::storage::disk::io_error;
use crate::storage::wal::sync_dir;

const CACHE_BYTES: u64 = 32 * 1024 * 1024;
/// Values are stored in parts of this size, because sled moves larger ones to blob files.
pub(super) const PART_BYTES: usize = 3 * 1024;

/// Returns the key of a part of the value `number`.
pub(super) fn key(number: u64, part: u16) -> [u8; 10] {
    let mut key = [0; 10];
    let (head, tail) = key.split_at_mut(8);
    head.copy_from_slice(&number.to_be_bytes());
    tail.copy_from_slice(&part.to_be_bytes());
    key
}

/// Returns the number at the start of a key or value.
pub(super) fn leading_number(bytes: &[u8]) -> Option<u64> {
    bytes.first_chunk::<8>().map(|number| u64::from_be_bytes(*number))
}

/// Runs a call into sled and turns a panic into an error.
pub(super) fn catch_sled_panic<T>(
    call: impl FnOnce() -> Result<T, AuditLogError>,
) -> Result<T, AuditLogError> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or(Err(AuditLogError::Panicked))
}

#[derive(Debug)]
pub(super) struct Database {
    /// Values in parts.
    pub(super) parts: sled::Tree,
    pub(super) meta: sled::Tree,
    db: sled::Db,
    dir: PathBuf,
    /// sled's data file. It stays open, because a new descriptor would not report earlier write errors.
    file: File,
}

impl Database {
    /// Opens or creates a database, whose parts are in the tree `name`.
    pub(super) fn open(dir: &Path, name: &str) -> Result<Self, AuditLogError> {
        // sled reports a lock that is already held as `ErrorKind::Other`. Unrelated errors of that kind are also
        // retried, and are returned once the timeout expires.
        let is_locked = |error: &AuditLogError| matches!(error, AuditLogError::Store(sled::Error::Io(error)) if error.kind() == io::ErrorKind::Other);
        let open = || files::when_unlocked(|| catch_sled_panic(|| Self::try_open(dir, name)), is_locked);
        // sled would try to load a half-written snapshot as its latest one.
        remove_files(dir, |name| name.ends_with(".generating"))?;
        match open() {
            // sled's snapshots only speed up opening, so they are safe to delete.
            Err(error) if error.is_corruption() && remove_files(dir, |name| name.starts_with("snap."))? => {
                tracing::warn!(path = %dir.display(), error = %format_with_source(&error), "discarded a snapshot of sled");
                open()
            }
            opened => opened,
        }
    }

    /// Syncs the database, because a killed process may have left writes only in the page cache.
    fn try_open(dir: &Path, name: &str) -> Result<Self, AuditLogError> {
        let db = sled::Config::new().path(dir).flush_every_ms(None).cache_capacity(CACHE_BYTES).open()?;
        let (parts, meta) = (db.open_tree(name)?, db.open_tree("meta")?);
        let file = File::open(dir.join("db")).map_err(io_error("open", dir))?;
        sync_contents(dir).and_then(|()| sync_dir(&dir.join(".."))).map_err(io_error("sync", dir))?;
        Ok(Self { parts, meta, db, dir: dir.to_owned(), file })
    }

    /// Makes all writes so far survive a power cut.
    pub(super) fn sync(&self) -> Result<(), AuditLogError> {
        catch_sled_panic(|| Ok(self.db.flush()?))?;
        let synced = sync_contents(&self.dir.join("blobs")).and_then(|()| self.file.sync_data());
        Ok(synced.map_err(io_error("sync", &self.dir))?)
    }

    /// Durably deletes up to `limit` parts of the values before `number`, last first. Returns how many there were.
    pub(super) fn delete_before(&self, number: u64, limit: usize) -> Result<usize, AuditLogError> {
        let (mut batch, mut count) = (sled::Batch::default(), 0);
        for key in self.parts.range(..key(number, 0)).keys().rev().take(limit) {
            batch.remove(key?);
            count += 1;
        }
        if count > 0 {
            self.parts.apply_batch(batch)?;
            self.sync()?;
        }
        Ok(count)
    }

    /// Evicts the file from the page cache, where Linux keeps the pages of a failed write as if they were on disk.
    pub(super) fn evict_cached_pages(&self) {
        #[cfg(target_os = "linux")]
        if let Err(error) = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed) {
            tracing::debug!(%error, "failed to evict a database from the page cache");
        }
    }
}

/// Deletes the files whose names match. Returns true if there were any.
fn remove_files(dir: &Path, is_match: fn(&str) -> bool) -> Result<bool, AuditLogError> {
    let mut found = files::list(dir)?;
    found.retain(|(name, _)| is_match(name));
    found.iter().try_for_each(|(_, path)| files::remove(path))?;
    Ok(!found.is_empty())
}

/// Syncs the files in `dir`, and `dir` itself if there are any.
fn sync_contents(dir: &Path) -> io::Result<()> {
    let mut is_empty = true;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            File::open(entry.path())?.sync_all()?;
            is_empty = false;
        }
    }
    if is_empty { Ok(()) } else { sync_dir(dir) }
}
