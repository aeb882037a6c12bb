//! File operations that the parts of the audit log share.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::AuditLogError;
use crate::storage::disk::{DiskSpace, FileError, MIN_FREE_BYTES, io_error};
use crate::storage::wal::sync_dir;

/// How long to wait for a lock. An audit log that is being closed holds its locks until its threads have exited.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Repeats `open` while it fails because of a lock.
#[expect(clippy::disallowed_methods, reason = "runs on a blocking thread")]
pub(super) fn when_unlocked<T, E>(
    open: impl Fn() -> Result<T, E>,
    is_locked: fn(&E) -> bool,
) -> Result<T, E> {
    let started = Instant::now();
    loop {
        match open() {
            Err(error) if is_locked(&error) && started.elapsed() < LOCK_TIMEOUT => {
                std::thread::sleep(LOCK_POLL_INTERVAL);
            }
            opened => return opened,
        }
    }
}

/// Creates `dir`, and keeps other writers out of it.
pub(super) fn lock(dir: &Path) -> Result<File, FileError> {
    let path = dir.join("lock");
    let file = fs::create_dir_all(dir).and_then(|()| File::create(&path));
    let file = file.map_err(io_error("create", &path))?;
    when_unlocked(|| file.try_lock(), |error| matches!(error, TryLockError::WouldBlock))
        .map_err(|error| io_error("lock", &path)(error.into()))?;
    Ok(file)
}

#[cfg(test)]
thread_local! {
    /// Replaces the disk's figures, because filling a real one needs root.
    pub(super) static SPACE: std::cell::Cell<Option<DiskSpace>> = const { std::cell::Cell::new(None) };
}

pub(super) fn space(dir: &Path) -> Option<DiskSpace> {
    #[cfg(test)]
    if let Some(space) = SPACE.get() {
        return Some(space);
    }
    DiskSpace::for_path(dir).ok()
}

/// Fails unless `bytes` can be written without taking the space that the Raft log needs.
pub(super) fn check_space(dir: &Path, bytes: usize) -> Result<(), AuditLogError> {
    let needed = MIN_FREE_BYTES / 2 + bytes as u64;
    let is_full = space(dir).is_some_and(|space| space.free_bytes < needed);
    if is_full { Err(AuditLogError::DiskFull) } else { Ok(()) }
}

/// Returns the names and paths of the entries of `dir`, which need not exist.
pub(super) fn list(dir: &Path) -> Result<Vec<(String, PathBuf)>, FileError> {
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => {
            entries.and_then(Iterator::collect::<io::Result<Vec<_>>>).map_err(io_error("read", dir))?
        }
    };
    Ok(entries.iter().map(|entry| (entry.file_name().to_string_lossy().into_owned(), entry.path())).collect())
}

pub(super) fn write_synced(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    let written =
        File::create(path).and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()));
    written.map_err(io_error("write", path))
}

/// Removes a file or directory, if it exists.
pub(super) fn remove(path: &Path) -> Result<(), FileError> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io_error("remove", path)(error)),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Renames durably.
pub(super) fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    fs::rename(from, to).and_then(|()| to.parent().map_or(Ok(()), sync_dir)).map_err(io_error("rename", from))
}

/// Creates a directory beside `dir` in which corrupt files are kept as evidence.
pub(super) fn create_evidence_dir(dir: &Path) -> Result<PathBuf, FileError> {
    let mut paths = (1..u32::MAX).map(|number| dir.with_extension(format!("damaged-{number}")));
    let path = paths.find(|path| !path.exists()).unwrap_or_else(|| dir.with_extension("damaged"));
    fs::create_dir(&path).map_err(io_error("create", &path))?;
    Ok(path)
}
