//! The server side of a backup, which streams a consistent snapshot of the state in chunks. It also encrypts the stream
//! for clients that cannot do it themselves, such as browsers.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::time::Duration;

use tessera_core::decide::cluster::key_rotation::ClusterKeyUsage;
use tessera_core::decide::cluster::node_registry::AuditClusterCommand;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Caller;
use tessera_core::secret::{KeyId, Keyring};
use tessera_raft::cluster::State;
use tessera_raft::recovery::backup_archive::{self, ArchiveKey, ArchiveReader};
use tessera_texts::text;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::SendTimeoutError;
use tokio::task::spawn_blocking;

use super::BackupSecret;
use super::container::Encryptor;
use crate::node::Node;
use crate::request::{RunError, TaskError};

const CHUNK_BYTES: usize = 64 * 1024;
/// Chunks buffered for the receiver. Together with the chunk being filled, this bounds a backup's memory use.
const BUFFERED_CHUNKS: usize = 4;
/// If the receiver stalls for this long, it is dropped so that the state snapshot held for the backup can be released.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);

/// A stream of archive chunks. If the stream is cut short, the reader sees an error or finds no trailer.
pub type BackupStream = mpsc::Receiver<io::Result<Vec<u8>>>;

impl Node {
    /// Starts streaming a backup of the whole state, including everything committed before this call. Only one backup
    /// is streamed at a time.
    pub async fn backup(&self, caller: Caller) -> Result<BackupStream, TaskError> {
        let Ok(permit) = self.inner.backup_permits.clone().try_acquire_owned() else {
            let text = text!(error_backup_node_already_in);
            return Err(TaskError::Refused(Refusal::Conflict(text)));
        };
        let description = "full state exported, with secrets encrypted".to_owned();
        self.run(AuditClusterCommand { description }, caller).await?.map_err(TaskError::Refused)?;
        let state = self.store().barrier().await.map_err(RunError::from)?;
        let (keyring, now) = (self.keyring(), self.store().now());
        let (cluster, node) = (self.config().cluster.id.clone(), self.config().node.id);
        let (sender, receiver) = mpsc::channel(BUFFERED_CHUNKS);
        drop(spawn_blocking(move || {
            let header = backup_archive::header(&state, &cluster, node, now, required_keys(&state, &keyring));
            match backup_archive::write(&state, &header, &mut ChunkWriter(sender)) {
                Ok(()) => tracing::info!(revision = header.revision, records = header.records, "backup sent"),
                Err(error) => tracing::warn!(error = %error, "failed to send the complete backup"),
            }
            drop(permit);
        }));
        Ok(receiver)
    }
}

/// Lists the cluster keys needed to decrypt `state`, including a check value for each key that this node has.
pub(crate) fn required_keys(state: &State, keyring: &Keyring) -> Vec<ArchiveKey> {
    let found = ClusterKeyUsage::scan(state);
    let ids: BTreeSet<KeyId> = found.sealed.keys().chain(found.pin_counts_by_key.keys()).copied().collect();
    let key = |id: KeyId| ArchiveKey {
        id: id.0,
        check: keyring.check_value(id).map(|check| check.to_vec()).unwrap_or_default(),
        sealed: found.sealed.get(&id).copied().unwrap_or_default(),
        pins: found.pin_counts_by_key.get(&id).copied().unwrap_or_default(),
    };
    ids.into_iter().map(key).collect()
}

/// Sends each write as a chunk.
struct ChunkWriter(mpsc::Sender<io::Result<Vec<u8>>>);

impl Write for ChunkWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let chunk = bytes.get(..CHUNK_BYTES).unwrap_or(bytes);
        match Handle::current().block_on(self.0.send_timeout(Ok(chunk.to_vec()), SEND_TIMEOUT)) {
            Ok(()) => Ok(chunk.len()),
            Err(SendTimeoutError::Timeout(_)) => Err(io::ErrorKind::TimedOut.into()),
            Err(SendTimeoutError::Closed(_)) => Err(io::ErrorKind::BrokenPipe.into()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads an archive stream and encrypts a copy of everything it reads.
struct EncryptingTee<W> {
    stream: BackupStream,
    chunk: Vec<u8>,
    offset: usize,
    encryptor: Encryptor<W>,
}

impl<W: Write> Read for EncryptingTee<W> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.offset == self.chunk.len() {
            let Some(chunk) = self.stream.blocking_recv() else { return Ok(0) };
            self.chunk = chunk?;
            self.encryptor.write_all(&self.chunk)?;
            self.offset = 0;
        }
        let mut rest = self.chunk.get(self.offset..).unwrap_or_default();
        let read = rest.read(buffer)?;
        self.offset += read;
        Ok(read)
    }
}

/// Writes the same file as `tessera backup create`, without the cluster key. Must run on a blocking thread.
///
/// The archive is verified as it streams. The last chunk is written only if the archive is complete and valid, so a
/// partial file cannot be mistaken for a backup.
pub fn encrypt_stream(stream: BackupStream, secret: &BackupSecret, out: impl Write) -> io::Result<()> {
    let mut sealer = Encryptor::begin(out, secret)?;
    // Write 0 as the length of the cluster key file, because this backup does not include one.
    sealer.write_all(&0_u32.to_le_bytes())?;
    let mut tee = EncryptingTee { stream, chunk: Vec::new(), offset: 0, encryptor: sealer };
    let mut archive = ArchiveReader::open(&mut tee).map_err(io::Error::other)?;
    while archive.next_record().map_err(io::Error::other)?.is_some() {}
    tee.encryptor.finish()?;
    Ok(())
}
