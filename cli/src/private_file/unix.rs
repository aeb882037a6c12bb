//! Protects files with their mode.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

const MODE: u32 = 0o600;

pub(crate) fn create_new(path: &Path) -> io::Result<File> {
    File::options().write(true).create_new(true).mode(MODE).open(path)
}

/// Also resets the permissions, which may have changed if the file was copied along with its directory.
pub(crate) fn open_or_create(path: &Path) -> io::Result<File> {
    let file = File::options().write(true).create(true).truncate(false).mode(MODE).open(path)?;
    file.set_permissions(Permissions::from_mode(MODE))?;
    Ok(file)
}

/// Fails unless only the owner has access. As with a node's secrets, root may let a group read the file.
pub(crate) fn require_private(file: &File) -> io::Result<()> {
    let metadata = file.metadata()?;
    let mode = metadata.mode() & 0o7777;
    let forbidden = if metadata.uid() == 0 { 0o037 } else { 0o077 };
    if mode & forbidden == 0 {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "it has mode {mode:o}, but must be accessible only to its owner; run chmod 600 on it"
    )))
}
