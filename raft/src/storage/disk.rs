//! Disk space queries.

use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::statvfs;
use rustix::io::Errno;

/// Minimum free space for startup. With less, writes during recovery could fail midway.
pub(crate) const MIN_FREE_BYTES: u64 = 8 * 1024 * 1024;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskSpace {
    /// Bytes available to this process.
    pub free_bytes: u64,
    /// Size of the file system in bytes.
    pub total: u64,
}

/// Returns true if the process or system has run out of file descriptors.
pub(crate) fn is_fd_exhaustion(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::NFILE | Errno::MFILE))
}

impl DiskSpace {
    /// Queries the file system containing `dir`, or its nearest existing ancestor.
    pub fn for_path(dir: &Path) -> io::Result<Self> {
        let existing = dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
        let disk = statvfs(existing)?;
        let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
        Ok(Self { free_bytes: bytes(disk.f_bavail), total: bytes(disk.f_blocks) })
    }

    /// Returns true if less than 10% is free.
    #[must_use]
    pub const fn is_low(&self) -> bool {
        self.free_bytes < self.total / 10
    }
}

/// A failed operation on a file or directory.
#[derive(Debug, thiserror::Error)]
#[error("failed to {action} {}", path.display())]
pub struct FileError {
    action: &'static str,
    path: PathBuf,
    pub(crate) source: io::Error,
}

pub(crate) fn io_error(action: &'static str, path: &Path) -> impl Fn(io::Error) -> FileError {
    move |source| FileError { action, path: path.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_directory_uses_parent_file_system() {
        let dir = tempfile::tempdir().unwrap();
        let space = DiskSpace::for_path(&dir.path().join("a/b")).unwrap();
        assert!(space.total > 0 && space.free_bytes <= space.total, "{space:?}");
        assert_eq!(space.total, DiskSpace::for_path(dir.path()).unwrap().total);
    }

    #[test]
    fn space_is_low_below_ten_percent() {
        assert!(DiskSpace { free_bytes: 9, total: 100 }.is_low());
        assert!(!DiskSpace { free_bytes: 10, total: 100 }.is_low());
    }
}
