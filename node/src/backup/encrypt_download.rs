//! Encrypts a backup on the node, for clients that cannot do it themselves, such as browsers.

use std::io::{self, Read, Write};

use tessera_raft::recovery::backup_archive::ArchiveReader;

use super::container::Encryptor;
use super::{BackupSecret, BackupStream};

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
