//! Reads the password file and detects changes to it.

use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tessera_core::resolver::failure::FailureCause;

use super::super::ResolverError;
use super::table::Table;
use crate::resolver::failure_cause::io_cause;

/// Maximum file size: 64 MiB, enough for over half a million users.
pub const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// A file counts only once it has been unchanged for this long, because a half-written one lacks users. Also, timestamps
/// only advance with the kernel's timer tick (up to 10 ms), so a second write within the same tick would go unnoticed.
const SETTLING_TIME: Duration = Duration::from_millis(50);
const READS_MAX: usize = 20;

#[derive(Debug, thiserror::Error)]
pub(super) enum LoadError {
    #[error("failed to read password file {path}")]
    Unreadable {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// The path is a directory, a device or similar.
    #[error("password file {path} is not a regular file")]
    NotAFile { path: PathBuf },
    #[error("password file {path} is larger than {FILE_BYTES_MAX} bytes")]
    TooLarge { path: PathBuf },
    #[error("password file {path} has no valid lines")]
    NoUsableLine { path: PathBuf },
}

impl LoadError {
    pub(super) fn to_resolver_error(self: &Arc<Self>, resolver: &str) -> ResolverError {
        let cause = match &**self {
            LoadError::Unreadable { source, .. } => io_cause(source),
            LoadError::NotAFile { .. } => FailureCause::FileNotFound,
            LoadError::TooLarge { .. } => FailureCause::Other,
            LoadError::NoUsableLine { .. } => FailureCause::NoUsableLine,
        };
        let is_misconfigured = !matches!(**self, LoadError::Unreadable { .. });
        ResolverError {
            resolver: resolver.to_owned(),
            is_misconfigured,
            cause,
            source: Arc::<Self>::clone(self),
        }
    }
}

/// File metadata used to detect changes without reading the contents.
#[derive(Debug, Clone, PartialEq, Eq)]
struct FileStamp {
    device: u64,
    inode: u64,
    size: u64,
    modified_ns: i128,
    changed_ns: i128,
}

impl FileStamp {
    fn from_metadata(metadata: &Metadata) -> Self {
        Self {
            device: metadata.dev(),
            inode: metadata.ino(),
            size: metadata.size(),
            modified_ns: nanoseconds(metadata.mtime(), metadata.mtime_nsec()),
            changed_ns: nanoseconds(metadata.ctime(), metadata.ctime_nsec()),
        }
    }

    fn is_settled(&self) -> bool {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now_ns = i128::try_from(now.as_nanos()).unwrap_or(i128::MAX);
        now_ns.abs_diff(self.changed_ns) > SETTLING_TIME.as_nanos()
    }
}

fn nanoseconds(seconds: i64, fraction: i64) -> i128 {
    i128::from(seconds) * 1_000_000_000 + i128::from(fraction)
}

/// The result of loading the file once.
#[derive(Debug)]
pub(super) struct Snapshot {
    /// The file's metadata when it was opened. `None` forces a reload.
    stamp: Option<FileStamp>,
    pub(super) content: Result<Arc<Table>, Arc<LoadError>>,
}

impl Snapshot {
    /// Parses content that does not come from a file.
    pub(super) fn from_bytes(bytes: &[u8], path: &Path, name: &str) -> Self {
        Self { stamp: None, content: parse_users(bytes, path, name) }
    }

    /// Returns true if the file is unchanged. Costs one system call.
    pub(super) fn is_current(&self, path: &Path) -> bool {
        match (&self.stamp, fs::metadata(path)) {
            (Some(stamp), Ok(metadata)) => *stamp == FileStamp::from_metadata(&metadata),
            _ => false,
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "runs on a blocking thread")]
pub(super) fn load(path: &Path, name: &str) -> Snapshot {
    let failed = |error| Snapshot { stamp: None, content: Err(Arc::new(error)) };
    for _ in 0..READS_MAX {
        match read(path) {
            Ok(Some((stamp, bytes))) => {
                return Snapshot { stamp: Some(stamp), content: parse_users(&bytes, path, name) };
            }
            Ok(None) => std::thread::sleep(SETTLING_TIME),
            Err(error) => return failed(error),
        }
    }
    failed(LoadError::Unreadable {
        path: path.to_owned(),
        source: io::Error::other("it is still being written"),
    })
}

fn parse_users(bytes: &[u8], path: &Path, name: &str) -> Result<Arc<Table>, Arc<LoadError>> {
    let table = Table::parse(bytes, name);
    if table.user_count() > 0 {
        return Ok(Arc::new(table));
    }
    Err(Arc::new(LoadError::NoUsableLine { path: path.to_owned() }))
}

/// Returns the file's stamp and content, or `None` if the file is being written.
fn read(path: &Path) -> Result<Option<(FileStamp, Vec<u8>)>, LoadError> {
    let unreadable = |source| LoadError::Unreadable { path: path.to_owned(), source };
    // Also check before opening, because opening a FIFO would block until there is a writer.
    if !fs::metadata(path).map_err(unreadable)?.is_file() {
        return Err(LoadError::NotAFile { path: path.to_owned() });
    }
    let file = File::open(path).map_err(unreadable)?;
    let metadata = file.metadata().map_err(unreadable)?;
    if !metadata.is_file() {
        return Err(LoadError::NotAFile { path: path.to_owned() });
    }
    if metadata.len() > FILE_BYTES_MAX {
        return Err(LoadError::TooLarge { path: path.to_owned() });
    }
    let stamp = FileStamp::from_metadata(&metadata);
    if !stamp.is_settled() {
        return Ok(None);
    }
    let mut bytes = Vec::with_capacity(usize::try_from(metadata.len()).unwrap_or_default());
    let length = (&file).take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if u64::try_from(length).unwrap_or(u64::MAX) > FILE_BYTES_MAX {
        return Err(LoadError::TooLarge { path: path.to_owned() });
    }
    let is_unchanged = stamp == FileStamp::from_metadata(&file.metadata().map_err(unreadable)?);
    Ok(is_unchanged.then_some((stamp, bytes)))
}
