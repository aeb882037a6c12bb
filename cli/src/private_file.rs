//! Files of client commands that only the current user can access.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::Path;

use zeroize::Zeroizing;

#[cfg(unix)]
pub(crate) use self::unix::{create_new, open_or_create, require_private};
#[cfg(windows)]
pub(crate) use self::windows::{create_new, open_or_create, require_private};

/// Reads a file of at most `limit` bytes. Fails if other users can access it.
pub(crate) fn read(path: &Path, limit: u64) -> io::Result<Zeroizing<Vec<u8>>> {
    let file = File::open(path)?;
    require_private(&file)?;
    let mut content = Zeroizing::new(Vec::new());
    let mut bounded = file.take(limit.saturating_add(1));
    bounded.read_to_end(&mut content)?;
    if bounded.limit() == 0 {
        return Err(io::Error::other(format!("it is larger than {limit} bytes")));
    }
    Ok(content)
}

/// Creates or atomically replaces a file.
pub(crate) fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let temp_path = path.with_added_extension("new");
    remove(&temp_path)?;
    let mut file = create_new(&temp_path)?;
    file.write_all(content)?;
    file.sync_all()?;
    // Windows cannot rename the file while it is open.
    drop(file);
    std::fs::rename(temp_path, path)
}

/// Removes a file if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}
