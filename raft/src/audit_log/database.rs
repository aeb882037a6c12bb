//! An open sled database, and the syncs that sled omits.
//!
//! On Linux, sled's `flush` ends in `sync_file_range`, which writes neither the file's size and extents nor the
//! drive's cache. sled never syncs its directory, `conf` or blob files.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::{AuditLogError, catch_sled_panic};
use crate::storage::disk::io_error;
use crate::storage::wal::sync_dir;

const CACHE_BYTES: u64 = 32 * 1024 * 1024;

#[derive(Debug)]
pub(super) struct Database {
    pub(super) db: sled::Db,
    pub(super) rows: sled::Tree,
    pub(super) meta: sled::Tree,
    dir: PathBuf,
    /// sled's data file. It stays open, because a new descriptor would not report earlier write errors.
    file: File,
}

impl Database {
    /// Opens the database and syncs it, because a killed process may have left rows only in the page cache.
    pub(super) fn open(dir: &Path) -> Result<Self, AuditLogError> {
        catch_sled_panic(|| {
            let db = sled::Config::new().path(dir).flush_every_ms(None).cache_capacity(CACHE_BYTES).open()?;
            let (rows, meta) = (db.open_tree("rows")?, db.open_tree("meta")?);
            let file = File::open(dir.join("db")).map_err(io_error("open", dir))?;
            sync_contents(dir).and_then(|()| sync_dir(&dir.join(".."))).map_err(io_error("sync", dir))?;
            Ok(Self { db, rows, meta, dir: dir.to_owned(), file })
        })
    }

    /// Makes all writes so far survive a power cut.
    pub(super) fn sync(&self) -> Result<(), AuditLogError> {
        catch_sled_panic(|| Ok(self.db.flush()?))?;
        let synced = sync_contents(&self.dir.join("blobs")).and_then(|()| self.file.sync_data());
        Ok(synced.map_err(io_error("sync", &self.dir))?)
    }

    /// Evicts the file from the page cache, where Linux keeps the pages of a failed write as if they were on disk.
    pub(super) fn evict_cached_pages(&self) {
        #[cfg(target_os = "linux")]
        if let Err(error) = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed) {
            tracing::debug!(%error, "failed to evict the audit log from the page cache");
        }
    }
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
