//! Writes snapshot files.

use std::fs::File;
use std::io::{BufWriter, Write};

use super::{
    BLOCK_BYTES, BLOCK_HEADER_LEN, BLOCK_TAG, END_MARKER, Footer, MAX_RECORD_BYTES, SectionCounts,
    SnapshotDir, SnapshotError, SnapshotFile, SnapshotHeader, TempFile, ZSTD_LEVEL, corrupt,
};
use crate::format::codec::{self, EnvelopeKind};
use crate::storage::disk::io_error;

/// Bytes between syncs. A single large sync at the end would stall log writes on the same disk.
const SYNC_INTERVAL_BYTES: usize = 8 * 1024 * 1024;

/// Writes a snapshot record by record.
#[derive(derive_more::Debug)]
#[debug("SnapshotWriter({temp_file:?})")]
pub struct SnapshotWriter {
    dir: SnapshotDir,
    header: SnapshotHeader,
    file: BufWriter<File>,
    temp_file: TempFile,
    compressor: zstd::bulk::Compressor<'static>,
    section: u8,
    block: Vec<u8>,
    block_records: u32,
    blocks: u64,
    /// Bytes written since the last sync.
    unsynced_bytes: usize,
    counter: SectionCounts,
    crcs: crc32fast::Hasher,
}

impl SnapshotDir {
    pub fn begin(&self, header: SnapshotHeader) -> Result<SnapshotWriter, SnapshotError> {
        let temporary = TempFile(self.temporary_path("build")?);
        let path = &temporary.0;
        let mut file = BufWriter::new(File::create_new(path).map_err(io_error("create", path))?);
        let bytes = codec::encode(EnvelopeKind::SnapshotHeader, &header)
            .map_err(|source| SnapshotError::Envelope { path: path.clone(), part: "header", source })?;
        file.write_all(&bytes).map_err(io_error("write", path))?;
        let compressor = zstd::bulk::Compressor::new(ZSTD_LEVEL).map_err(io_error("prepare", path))?;
        Ok(SnapshotWriter {
            dir: self.clone(),
            header,
            file,
            temp_file: temporary,
            compressor,
            section: 0,
            block: Vec::new(),
            block_records: 0,
            blocks: 0,
            unsynced_bytes: 0,
            counter: SectionCounts::default(),
            crcs: crc32fast::Hasher::new(),
        })
    }
}

impl SnapshotWriter {
    /// Adds a record of up to 64 MiB. The records of a section must be contiguous.
    pub fn push(&mut self, section: u8, record: &[u8]) -> Result<(), SnapshotError> {
        let length = match u32::try_from(record.len()) {
            Ok(length) if record.len() <= MAX_RECORD_BYTES => length,
            _ => return Err(SnapshotError::RecordTooLong(record.len())),
        };
        let full = self.block.len() + 4 + record.len() > BLOCK_BYTES;
        if self.block_records > 0 && (full || section != self.section) {
            self.write_block()?;
        }
        self.section = section;
        self.block.extend_from_slice(&length.to_le_bytes());
        self.block.extend_from_slice(record);
        self.block_records += 1;
        Ok(())
    }

    fn write_block(&mut self) -> Result<(), SnapshotError> {
        let path = &self.temp_file.0;
        let too_long = || SnapshotError::RecordTooLong(self.block.len());
        let stored = self.compressor.compress(&self.block).map_err(io_error("compress", path))?;
        let raw_len = u32::try_from(self.block.len()).map_err(|_| too_long())?;
        let stored_len = u32::try_from(stored.len()).map_err(|_| too_long())?;
        let mut head = Vec::with_capacity(BLOCK_HEADER_LEN);
        head.extend_from_slice(&[BLOCK_TAG, self.section]);
        for field in [self.block_records, raw_len, stored_len] {
            head.extend_from_slice(&field.to_le_bytes());
        }
        let crc = codec::checksum(&head, &stored).to_le_bytes();
        self.crcs.update(&crc);
        for part in [head.as_slice(), &crc, &stored] {
            self.file.write_all(part).map_err(io_error("write", path))?;
        }
        self.unsynced_bytes += stored.len();
        if self.unsynced_bytes >= SYNC_INTERVAL_BYTES {
            self.unsynced_bytes = 0;
            self.file.flush().map_err(io_error("write", path))?;
            self.file.get_ref().sync_data().map_err(io_error("sync", path))?;
        }
        self.counter.add(self.section, u64::from(self.block_records));
        self.blocks += 1;
        self.block.clear();
        self.block_records = 0;
        Ok(())
    }

    /// Checks the record counts, writes the footer, syncs the file and renames it into place.
    pub fn finish(mut self) -> Result<SnapshotFile, SnapshotError> {
        if self.block_records > 0 {
            self.write_block()?;
        }
        self.counter.check(&self.header.counts)?;
        let footer =
            Footer { blocks: self.blocks, records: self.counter.total(), crc_of_crcs: self.crcs.finalize() };
        let path = &self.temp_file.0;
        let unreadable = |source| SnapshotError::Envelope { path: path.clone(), part: "footer", source };
        let bytes = codec::encode(EnvelopeKind::SnapshotFooter, &footer).map_err(unreadable)?;
        let length = u32::try_from(bytes.len()).map_err(|_| corrupt(path, "the footer is too long"))?;
        for part in [bytes.as_slice(), &length.to_le_bytes(), &END_MARKER] {
            self.file.write_all(part).map_err(io_error("write", path))?;
        }
        let file = self.file.into_inner().map_err(|error| io_error("write", path)(error.into_error()))?;
        file.sync_all().map_err(io_error("sync", path))?;
        self.dir.publish(&self.temp_file, self.header)
    }
}
