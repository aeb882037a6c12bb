//! Files that hold secrets. Only their owner can read them, and their contents never appear in error messages.

use std::fs::{DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

/// Mode of a secret file: only its owner may read and write it.
const SECRET_FILE_MODE: u32 = 0o600;
const GROUP_OTHER_ACCESS: u32 = 0o077;
/// The permission bits for users other than the owner and group.
const WORLD_PERMISSION_BITS: u32 = 0o007;
/// Forbidden permission bits for a root-owned file. Group read access is allowed, because that is how root shares a
/// secret with a service account, and how Kubernetes exposes one to a container.
const FORBIDDEN_MODE_BITS_IF_ROOT_OWNED: u32 = 0o037;

/// Creates an owner-only directory unless it exists. It must be private because the audit log is stored in plaintext.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Removes group and other permissions from the directory. Returns the previous
/// mode if it was changed.
///
/// # Errors
/// Fails if the directory is accessible to others and owned by another user.
pub fn restrict_dir_permissions(path: &Path) -> io::Result<Option<u32>> {
    let metadata = std::fs::metadata(path)?;
    let mode = metadata.mode() & 0o7777;
    let is_own = metadata.uid() == rustix::process::geteuid().as_raw();
    // Allow group access if another user owns the directory: container volumes are owned by root, and the server reads
    // them through group permissions.
    if mode & if is_own { GROUP_OTHER_ACCESS } else { WORLD_PERMISSION_BITS } == 0 {
        return Ok(None);
    }
    std::fs::set_permissions(path, Permissions::from_mode(mode & !GROUP_OTHER_ACCESS))?;
    Ok(Some(mode))
}

/// A file access error. Includes the file's path, but never its content.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("cannot {action} {path}")]
    Io {
        /// The operation that failed: `read` or `write`.
        action: &'static str,
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// Users other than the owner have access to the file.
    #[error("{path} has mode {mode:o}, but must be accessible only to its owner; run chmod 600 {path}")]
    InsecurePermissions { path: PathBuf, mode: u32 },
    #[error("{path} is larger than {limit} bytes")]
    TooLong {
        path: PathBuf,
        /// The limit in bytes.
        limit: u64,
    },
}

impl FileError {
    #[must_use]
    pub fn kind(&self) -> io::ErrorKind {
        match self {
            Self::Io { source, .. } => source.kind(),
            Self::InsecurePermissions { .. } => io::ErrorKind::PermissionDenied,
            Self::TooLong { .. } => io::ErrorKind::InvalidData,
        }
    }
}

pub(crate) fn remove_if_present(path: &Path) -> io::Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

pub(crate) fn io_error(action: &'static str, path: &Path) -> impl Fn(io::Error) -> FileError {
    move |source| FileError::Io { action, path: path.to_owned(), source }
}

/// Reads a file of at most `limit` bytes.
pub fn read(path: &Path, limit: u64) -> Result<Zeroizing<Vec<u8>>, FileError> {
    let file = File::open(path).map_err(io_error("read", path))?;
    read_limited(file, path, limit)
}

/// Reads a file, and fails unless only its owner can access it. If root owns the file, its group may also read it.
pub fn read_secret(path: &Path, limit: u64) -> Result<Zeroizing<Vec<u8>>, FileError> {
    let file = File::open(path).map_err(io_error("read", path))?;
    let metadata = file.metadata().map_err(io_error("read", path))?;
    let mode = metadata.mode() & 0o7777;
    if mode & forbidden_bits(metadata.uid()) != 0 {
        return Err(FileError::InsecurePermissions { path: path.to_owned(), mode });
    }
    read_limited(file, path, limit)
}

/// Returns the permission bits that a secret file must not have.
const fn forbidden_bits(owner: u32) -> u32 {
    if owner == 0 { FORBIDDEN_MODE_BITS_IF_ROOT_OWNED } else { GROUP_OTHER_ACCESS }
}

fn read_limited(file: File, path: &Path, limit: u64) -> Result<Zeroizing<Vec<u8>>, FileError> {
    let mut content = Zeroizing::new(Vec::new());
    let mut bounded = file.take(limit.saturating_add(1));
    bounded.read_to_end(&mut content).map_err(io_error("read", path))?;
    if content.len() as u64 > limit {
        return Err(FileError::TooLong { path: path.to_owned(), limit });
    }
    Ok(content)
}

/// Creates a file with mode 0600 for writing, replacing any existing one.
pub fn create_private_file(path: &Path) -> io::Result<File> {
    remove_if_present(path)?;
    OpenOptions::new().write(true).create_new(true).mode(SECRET_FILE_MODE).open(path)
}

/// Creates a file with mode 0600 and makes it durable. An existing file is never overwritten.
pub fn create_secret_file(path: &Path, content: &[u8]) -> Result<(), FileError> {
    let attempt = || {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(SECRET_FILE_MODE).open(path)?;
        file.write_all(content)?;
        file.sync_all()
    };
    attempt().map_err(io_error("write", path))
}

/// Atomically replaces a file. The new file has mode 0600.
pub fn replace_secret(path: &Path, content: &[u8]) -> Result<(), FileError> {
    replace_secrets(&[(path, content)])
}

/// Like [`replace_secret`], but when run as root, preserves the file's owner, group and group read access, so that the
/// service can still read a file that was changed with `sudo`.
pub(crate) fn replace_secret_keeping_access(path: &Path, content: &[u8]) -> Result<(), FileError> {
    let Some(old) = path.metadata().ok().filter(|_| rustix::process::geteuid().is_root()) else {
        return replace_secret(path, content);
    };
    let temp_path = path.with_added_extension("new");
    let attempt = || {
        let mut file = create_private_file(&temp_path)?;
        fchown(&file, Some(old.uid()), Some(old.gid()))?;
        file.set_permissions(Permissions::from_mode(old.mode() & 0o777 & !forbidden_bits(old.uid())))?;
        file.write_all(content)?;
        file.sync_all()?;
        std::fs::rename(&temp_path, path)
    };
    attempt().map_err(io_error("write", path))
}

/// Replaces a set of related files. All new files are written before any is renamed into place, so a full disk leaves
/// all of the old files unchanged.
pub(crate) fn replace_secrets(files: &[(&Path, &[u8])]) -> Result<(), FileError> {
    for (path, content) in files {
        let temp_path = path.with_added_extension("new");
        let mut file = create_private_file(&temp_path).map_err(io_error("write", &temp_path))?;
        file.write_all(content).and_then(|()| file.sync_all()).map_err(io_error("write", &temp_path))?;
    }
    for (path, _) in files {
        std::fs::rename(path.with_added_extension("new"), path).map_err(io_error("write", path))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_read_is_allowed_only_for_root_owned_files() {
        for (owner, mode, allowed) in [
            (1000, 0o600, true),
            (1000, 0o640, false),
            (0, 0o440, true),
            (0, 0o640, true),
            (0, 0o660, false),
            (0, 0o444, false),
        ] {
            assert_eq!(forbidden_bits(owner) & mode == 0, allowed, "{owner} {mode:o}");
        }
    }

    #[test]
    fn loose_directory_permissions_are_tightened() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path();
        for (before, changed) in [(0o755, Some(0o755)), (0o750, Some(0o750)), (0o700, None)] {
            std::fs::set_permissions(path, Permissions::from_mode(before)).unwrap();
            assert_eq!(restrict_dir_permissions(path).unwrap(), changed);
            assert_eq!(std::fs::metadata(path).unwrap().mode() & 0o777, 0o700);
        }
    }

    #[test]
    fn replaced_file_stays_private_and_oversized_file_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("session");
        replace_secret(&path, b"one").unwrap();
        replace_secret(&path, b"two").unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().mode() & 0o777, 0o600);
        assert_eq!(read_secret(&path, 3).unwrap().as_slice(), b"two");
        assert!(matches!(read_secret(&path, 2), Err(FileError::TooLong { limit: 2, .. })));
        assert!(create_secret_file(&path, b"three").is_err());
    }
}
