//! Creates, encrypts, inspects and restores backups.
//!
//! The node streams a pinned state as an archive (`tessera-raft`), in which secrets stay encrypted with the cluster
//! key. The client encrypts the archive into a file ([`container`]), so the passphrase or backup key never reaches a
//! node. Browsers cannot encrypt the archive, so the node encrypts browser downloads itself ([`encrypt_stream`]). The cluster key
//! is not part of the state. The backup may include a copy of the cluster key file, but only if the backup is encrypted
//! with a random key, because a guessed passphrase must not reveal every seed. A wrapped key file stays wrapped.
//!
//! Once decrypted, a file is `length u32 LE | cluster key file, if included | archive`.

pub mod container;
mod inspect;
mod key_file;
mod restore;
mod stream;

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use tessera_raft::cluster::State;
use tessera_raft::recovery::backup_archive::{self, ArchiveError, ArchiveHeader, ArchiveReader};
use zeroize::Zeroizing;

pub use container::{BackupKey, BackupSecret, ContainerError};
pub use inspect::{BackupContents, KeyReport, inspect};
pub use key_file::BackupKeyError;
pub use restore::{RestoreOptions, RestoreReport, restore};
pub(crate) use restore::{decide_offline, target};
pub(crate) use stream::required_keys;
pub use stream::{BackupStream, encrypt_stream};

use crate::keys::secret_file::{self, FileError, io_error};
use crate::keys::{KeyFileError, KeyLineProblem, StoredKeys};
use container::{Decryptor, Encryptor};

const KEY_FILE_BYTES_MAX: u32 = 64 * 1024;

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error(transparent)]
    File(#[from] FileError),
    /// The encrypted container is invalid, or the secret is wrong.
    #[error("{}: {problem}", path.display())]
    Container { path: PathBuf, problem: ContainerError },
    /// The archive inside the container is invalid.
    #[error("{}", path.display())]
    Archive {
        path: PathBuf,
        #[source]
        source: ArchiveError,
    },
    /// The cluster key cannot be included in a backup that is protected only by a passphrase.
    #[error("to include the cluster key, encrypt the backup with a backup key file instead of a passphrase")]
    ClusterKeyRequiresKeyFile,
    /// The included key file cannot be read.
    #[error("the cluster key file in the backup is corrupt at line {line}: {problem}")]
    CorruptKeyFile {
        /// 1-based line number.
        line: usize,
        problem: KeyLineProblem,
    },
    #[error(transparent)]
    Keys(#[from] KeyFileError),
    /// A cluster key that the backup requires is missing or wrong.
    #[error("{0}")]
    WrongKeys(String),
    /// Failed to create a new cluster from the backup.
    #[error(transparent)]
    Restore(#[from] tessera_raft::recovery::restore::RestoreError),
    #[error(transparent)]
    NoEntropy(#[from] crate::keys::entropy::NoEntropy),
}

fn container_error(path: &Path) -> impl Fn(ContainerError) -> BackupError {
    move |problem| {
        let path = path.to_owned();
        if let ContainerError::Io { action, source } = problem {
            return FileError::Io { action, path, source }.into();
        }
        BackupError::Container { path, problem }
    }
}

/// Converts an archive error, unwrapping container errors that arrive as read errors.
fn archive_error(path: &Path) -> impl Fn(ArchiveError) -> BackupError {
    move |error| {
        let path = path.to_owned();
        let ArchiveError::Io { action, source } = error else {
            return BackupError::Archive { path, source: error };
        };
        match source.downcast::<ContainerError>() {
            Ok(problem) => BackupError::Container { path, problem },
            Err(source) => BackupError::Archive { path, source: ArchiveError::Io { action, source } },
        }
    }
}

/// Writes a backup to a temporary file, and renames it once it is complete and durable.
#[derive(Debug)]
pub struct BackupWriter {
    path: PathBuf,
    temp: PartFile,
    encryptor: Encryptor<BufWriter<File>>,
}

/// The name of an unfinished backup, which is removed however the writing ends.
#[derive(Debug)]
struct PartFile(PathBuf);

impl Drop for PartFile {
    fn drop(&mut self) {
        // If removal fails, the `.part` suffix still marks the file as incomplete.
        let _ = std::fs::remove_file(&self.0);
    }
}

impl BackupWriter {
    /// Creates a backup file with mode 0600. `key_file` is an optional cluster key file to embed in the backup.
    ///
    /// # Errors
    /// Fails if the file already exists, or if `key_file` is given and the secret is only a passphrase.
    pub fn create(path: &Path, secret: &BackupSecret, key_file: Option<&Path>) -> Result<Self, BackupError> {
        if key_file.is_some() && !secret.is_key_file() {
            return Err(BackupError::ClusterKeyRequiresKeyFile);
        }
        let keys = match key_file {
            Some(path) => StoredKeys::read(path)?.text(),
            None => Zeroizing::new(String::new()),
        };
        if path.exists() {
            return Err(io_error("write", path)(io::ErrorKind::AlreadyExists.into()).into());
        }
        let temp = PartFile(path.with_added_extension("part"));
        let out = secret_file::create_private_file(&temp.0).map_err(io_error("write", &temp.0))?;
        let encryptor = Encryptor::begin(BufWriter::new(out), secret).map_err(container_error(&temp.0))?;
        let mut writer = Self { path: path.to_owned(), temp, encryptor };
        let length = u32::try_from(keys.len()).unwrap_or(u32::MAX);
        writer.push(&length.to_le_bytes())?;
        writer.push(keys.as_bytes())?;
        Ok(writer)
    }

    /// Appends a chunk of the archive.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        Ok(self.encryptor.write_all(bytes).map_err(io_error("write", &self.temp.0))?)
    }

    pub(crate) fn write_archive(&mut self, state: &State, header: &ArchiveHeader) -> Result<(), BackupError> {
        backup_archive::write(state, header, &mut self.encryptor).map_err(archive_error(&self.temp.0))
    }

    /// Finishes the file, verifies it by reading it back from disk, and moves it to its final path.
    pub fn finish(self, secret: &BackupSecret) -> Result<BackupContents, BackupError> {
        let Self { path, temp, encryptor } = self;
        let out = encryptor.finish().map_err(container_error(&temp.0))?;
        let file = out.into_inner().map_err(|error| io_error("write", &temp.0)(error.into_error()))?;
        file.sync_all().map_err(io_error("write", &temp.0))?;
        let content = inspect(&temp.0, secret, None)?;
        if content.included_keys.is_some() {
            content.require_keys()?;
        }
        persist(&temp.0, &path).map_err(io_error("write", &path))?;
        drop(temp);
        if let Some(dir) = path.parent().filter(|dir| !dir.as_os_str().is_empty()) {
            File::open(dir).and_then(|dir| dir.sync_all()).map_err(io_error("sync", dir))?;
        }
        Ok(content)
    }
}

/// Gives the temporary file its final name, without overwriting an existing file.
fn persist(temp_path: &Path, path: &Path) -> io::Result<()> {
    match std::fs::hard_link(temp_path, path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists && !path.exists() => {
            // Fall back for file systems without hard links.
            std::fs::rename(temp_path, path)
        }
        named => named,
    }
}

type FileDecryptor = Decryptor<BufReader<File>>;

/// An opened backup file: the archive in it, and the cluster key file if it has one.
struct OpenedBackup {
    archive: ArchiveReader<BufReader<FileDecryptor>>,
    keys: Option<StoredKeys>,
}

/// Returns the cluster key file that a backup includes, if any.
pub fn included_key_file(path: &Path, secret: &BackupSecret) -> Result<Option<StoredKeys>, BackupError> {
    Ok(open(path, secret)?.keys)
}

fn open(path: &Path, secret: &BackupSecret) -> Result<OpenedBackup, BackupError> {
    let file = File::open(path).map_err(io_error("read", path))?;
    let decryptor = Decryptor::begin(BufReader::new(file), secret).map_err(container_error(path))?;
    let mut input = BufReader::with_capacity(64 * 1024, decryptor);
    let failed = |source| archive_error(path)(ArchiveError::Io { action: "read", source });
    let mut length = [0; 4];
    input.read_exact(&mut length).map_err(failed)?;
    let length = u32::from_le_bytes(length);
    if length > KEY_FILE_BYTES_MAX {
        return Err(BackupError::CorruptKeyFile { line: 1, problem: KeyLineProblem::Version });
    }
    let mut text = Zeroizing::new(String::new());
    let read = (&mut input).take(length.into()).read_to_string(&mut text).map_err(failed)?;
    if u32::try_from(read) != Ok(length) {
        return Err(container_error(path)(ContainerError::Truncated));
    }
    let keys = (length > 0).then(|| StoredKeys::parse(&text)).transpose();
    let keys = keys.map_err(|(line, problem)| BackupError::CorruptKeyFile { line, problem })?;
    let archive = ArchiveReader::open(input).map_err(archive_error(path))?;
    Ok(OpenedBackup { archive, keys })
}
