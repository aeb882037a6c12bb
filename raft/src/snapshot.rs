//! Snapshot file format and directory management. Section contents are defined in `state_snapshot`.
//!
//! The layout is `header envelope | block* | footer envelope | footer length u32 | end marker`. A block is
//! `'B' | section u8 | record count u32 | raw length u32 | stored length u32 | crc32 u32 | zstd level 1`. Its
//! uncompressed data is a sequence of `length u32 | bytes` records, up to 1 MiB unless a single record is larger.
//!
//! The footer holds the record count and a checksum of the block checksums, to detect truncation and missing blocks. A
//! file is renamed into place only once it is complete and durable. Only one block is in memory at a time.
//!
//! No snapshot is stored, built or received until the applied audit rows are fsynced, so the Raft log always has the
//! others.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::audit_log::{AuditLog, AuditLogError};
use crate::format::codec::{CodecError, MembershipV1};
use crate::format::ids::{ClusterId, LogPosition};
use crate::storage::disk::{FileError, io_error, is_fd_exhaustion};
use crate::storage::wal::sync_dir;

mod reader;
pub(crate) mod state_snapshot;
#[cfg(test)]
mod tests;
mod writer;

pub use self::{
    reader::{SnapshotReader, verify},
    writer::SnapshotWriter,
};

/// Target block size before compression.
const BLOCK_BYTES: usize = 1024 * 1024;
/// Maximum record size in bytes. This also bounds the block size.
const MAX_RECORD_BYTES: usize = 64 * 1024 * 1024;
const ZSTD_LEVEL: i32 = 1;
const BLOCK_TAG: u8 = b'B';
const BLOCK_HEADER_LEN: usize = 18;
const END_MARKER: [u8; 8] = *b"TSSREND\n";
/// Size of the footer length field plus the end marker.
const TAIL_LEN: u64 = 12;
const RETAINED_SNAPSHOTS: usize = 2;
const EXTENSION: &str = "snapshot";

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SnapshotHeader {
    pub cluster: ClusterId,
    /// The last applied entry.
    pub last_log_id: Option<LogPosition>,
    /// The entry that set `membership`.
    pub membership_log_id: Option<LogPosition>,
    /// The cluster membership at the time of the snapshot.
    pub membership: MembershipV1,
    /// Format level of the state.
    pub format_level: u32,
    /// Number of records per section, in file order.
    pub counts: Vec<(u8, u64)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Footer {
    blocks: u64,
    records: u64,
    crc_of_crcs: u32,
}

/// A handle to a snapshot; the bytes stay in the file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SnapshotFile {
    pub path: PathBuf,
    pub header: SnapshotHeader,
}

#[derive(Debug, Error)]
pub enum SnapshotError {
    #[error(transparent)]
    Io(#[from] FileError),
    #[error("a snapshot must wait until the audit log is on disk")]
    AuditLog(#[source] AuditLogError),
    #[error("snapshot {} has an unreadable {part}", path.display())]
    Envelope { path: PathBuf, part: &'static str, source: CodecError },
    #[error("snapshot {} is corrupt: {reason}", path.display())]
    Corrupt { path: PathBuf, reason: &'static str },
    #[error("snapshot {} belongs to cluster {found}, but this is cluster {expected}", path.display())]
    WrongCluster { path: PathBuf, expected: ClusterId, found: ClusterId },
    /// A record cannot be encoded, or was written by an incompatible version.
    #[error("failed to encode or decode a snapshot record")]
    Record(#[source] CodecError),
    #[error(
        "the snapshot has format level {found}, but this version supports up to level {expected}; upgrade this node"
    )]
    UnsupportedLevel { found: u32, expected: u32 },
    #[error("snapshot record of {0} bytes exceeds the limit of {MAX_RECORD_BYTES}")]
    RecordTooLong(usize),
    /// The record counts do not match the header.
    #[error("snapshot header declares {declared:?} records per section, but {written:?} were written")]
    CountMismatch { declared: Vec<(u8, u64)>, written: Vec<(u8, u64)> },
}

impl SnapshotError {
    /// Returns true if the error is caused by a full disk, a lack of file descriptors or an unwritable audit log.
    pub(crate) fn is_transient(&self) -> bool {
        if let Self::AuditLog(error) = self {
            return !matches!(error, AuditLogError::Closed);
        }
        matches!(self, Self::Io(FileError { source, .. }) if source.kind() == io::ErrorKind::StorageFull || is_fd_exhaustion(source))
    }
}

fn corrupt(path: &Path, reason: &'static str) -> SnapshotError {
    SnapshotError::Corrupt { path: path.to_owned(), reason }
}

/// Record counts per section, in file order.
#[derive(Clone, Default, Debug)]
struct SectionCounts(Vec<(u8, u64)>);

impl SectionCounts {
    fn add(&mut self, section: u8, records: u64) {
        match self.0.last_mut() {
            Some((last, count)) if *last == section => *count += records,
            _ => self.0.push((section, records)),
        }
    }

    fn total(&self) -> u64 {
        self.0.iter().map(|(_, count)| count).sum()
    }

    /// Compares the counts with the header, ignoring empty sections.
    fn check(&self, declared: &[(u8, u64)]) -> Result<(), SnapshotError> {
        if declared.iter().filter(|(_, count)| *count > 0).eq(self.0.iter()) {
            return Ok(());
        }
        Err(SnapshotError::CountMismatch { declared: declared.to_vec(), written: self.0.clone() })
    }
}

/// The directory that holds a node's snapshot files.
#[derive(Clone, Debug)]
pub struct SnapshotDir {
    dir: PathBuf,
    cluster: ClusterId,
    audit_log: Option<Weak<AuditLog>>,
}

impl SnapshotDir {
    /// Opens or creates the directory and deletes leftover temporary files.
    pub fn open(dir: &Path, cluster: ClusterId) -> Result<Self, SnapshotError> {
        fs::create_dir_all(dir).map_err(io_error("create", dir))?;
        for path in list_files(dir, "tmp")? {
            fs::remove_file(&path).map_err(io_error("delete", &path))?;
        }
        Ok(Self { dir: dir.to_owned(), cluster, audit_log: None })
    }

    /// Stores a snapshot, whether built or received, only once the applied rows of `audit_log` are durable. As soon as
    /// the file exists, a restart skips the entries that it covers, and they can be purged.
    pub(crate) fn waiting_for(self, audit_log: &Arc<AuditLog>) -> Self {
        Self { audit_log: Some(Arc::downgrade(audit_log)), ..self }
    }

    fn flush_audit_log(&self) -> Result<(), SnapshotError> {
        let Some(audit_log) = &self.audit_log else { return Ok(()) };
        audit_log
            .upgrade()
            .map_or(Err(AuditLogError::Closed), |audit_log| audit_log.flush())
            .map_err(SnapshotError::AuditLog)
    }

    /// Lists the snapshots with a readable header and footer, newest first.
    pub fn list(&self) -> Result<Vec<SnapshotFile>, SnapshotError> {
        let mut found = Vec::new();
        for path in list_files(&self.dir, EXTENSION)? {
            match SnapshotReader::open(&path, self.cluster) {
                Ok(reader) => found.push(reader.file),
                // Return transient errors, because treating the file as unreadable would make `prune` delete a valid
                // snapshot.
                Err(error) if error.is_transient() => return Err(error),
                Err(error) => {
                    tracing::warn!(path = %path.display(), error = %error, "ignoring an unreadable snapshot");
                }
            }
        }
        Ok(found)
    }

    /// Returns the newest snapshot that passes checksum verification.
    pub fn newest(&self) -> Result<Option<SnapshotFile>, SnapshotError> {
        Ok(self.list()?.into_iter().find(|file| match verify(&file.path, self.cluster) {
            Ok(_) => true,
            Err(error) => {
                tracing::warn!(path = %file.path.display(), error = %error, "ignoring a corrupt snapshot");
                false
            }
        }))
    }

    pub fn receive(&self) -> Result<SnapshotReceiver, SnapshotError> {
        let temporary = self.temporary_path("receive")?;
        let file = File::create_new(&temporary).map_err(io_error("create", &temporary))?;
        Ok(SnapshotReceiver { dir: self.clone(), file, temp_file: TempFile(temporary) })
    }

    /// Renames a synced temporary file into place and prunes old snapshots.
    fn publish(&self, temp_file: &TempFile, header: SnapshotHeader) -> Result<SnapshotFile, SnapshotError> {
        self.flush_audit_log()?;
        let id = header.last_log_id.unwrap_or_default();
        let name = format!("{:020}-{:020}-{:020}.{EXTENSION}", id.index, id.term, id.node);
        let path = self.dir.join(name);
        fs::rename(&temp_file.0, &path).map_err(io_error("rename", &path))?;
        sync_dir(&self.dir).map_err(io_error("sync the directory containing", &path))?;
        // On failure, pruning is retried after the next snapshot.
        if let Err(error) = self.prune() {
            tracing::warn!(error = %error, "failed to delete old snapshots");
        }
        Ok(SnapshotFile { path, header })
    }

    /// Deletes all snapshots except the two newest readable ones. A snapshot with a corrupt header or footer does not
    /// count as readable.
    fn prune(&self) -> Result<(), SnapshotError> {
        let keep: Vec<PathBuf> =
            self.list()?.into_iter().take(RETAINED_SNAPSHOTS).map(|file| file.path).collect();
        for path in list_files(&self.dir, EXTENSION)? {
            if !keep.contains(&path) {
                fs::remove_file(&path).map_err(io_error("delete", &path))?;
            }
        }
        Ok(())
    }

    fn temporary_path(&self, purpose: &str) -> Result<PathBuf, SnapshotError> {
        // Do not write a large file that `publish` would reject.
        self.flush_audit_log()?;
        let mut random = [0; 8];
        getrandom::fill(&mut random).map_err(|error| io_error("name", &self.dir)(io::Error::other(error)))?;
        Ok(self.dir.join(format!("{purpose}-{:016x}.tmp", u64::from_le_bytes(random))))
    }
}

/// Lists the files with the given extension in descending name order.
fn list_files(dir: &Path, extension: &str) -> Result<Vec<PathBuf>, SnapshotError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).map_err(io_error("list", dir))? {
        let path = entry.map_err(io_error("list", dir))?.path();
        if path.extension().and_then(OsStr::to_str) == Some(extension) {
            found.push(path);
        }
    }
    found.sort_unstable_by(|a, b| b.cmp(a));
    Ok(found)
}

/// A temporary file that is deleted on drop, unless it has been renamed.
#[derive(Debug)]
struct TempFile(PathBuf);

impl Drop for TempFile {
    fn drop(&mut self) {
        // Ignore errors: the path no longer exists if the file was renamed, and any file left behind is deleted at the
        // next startup.
        let _ = fs::remove_file(&self.0);
    }
}

/// Receives a snapshot from a peer, chunk by chunk.
#[derive(Debug)]
pub struct SnapshotReceiver {
    dir: SnapshotDir,
    file: File,
    temp_file: TempFile,
}

impl SnapshotReceiver {
    pub fn push(&mut self, chunk: &[u8]) -> Result<(), SnapshotError> {
        Ok(self.file.write_all(chunk).map_err(io_error("write", &self.temp_file.0))?)
    }

    /// Syncs and verifies the file, then renames it into place.
    pub fn finish(self) -> Result<SnapshotFile, SnapshotError> {
        self.file.sync_all().map_err(io_error("sync", &self.temp_file.0))?;
        let header = verify(&self.temp_file.0, self.dir.cluster)?.header;
        self.dir.publish(&self.temp_file, header)
    }
}
