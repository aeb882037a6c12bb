//! Reads and verifies snapshot files.

use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use super::{
    BLOCK_HEADER_LEN, BLOCK_TAG, END_MARKER, Footer, MAX_RECORD_BYTES, SectionCounts, SnapshotError,
    SnapshotFile, SnapshotHeader, TAIL_LEN, corrupt,
};
use crate::format::codec::{self, EnvelopeKind, check_record_count, first_record};
use crate::format::ids::ClusterId;
use crate::storage::disk::io_error;

/// Reads a snapshot record by record.
#[derive(derive_more::Debug)]
#[debug("SnapshotReader({file:?})")]
pub struct SnapshotReader {
    pub(super) file: SnapshotFile,
    input: BufReader<File>,
    footer: Footer,
    /// Number of bytes left to read before the footer.
    remaining: u64,
    blocks: u64,
    counter: SectionCounts,
    crcs: crc32fast::Hasher,
    section: u8,
    block: Vec<u8>,
    block_offset: usize,
    decompressor: zstd::bulk::Decompressor<'static>,
}

impl SnapshotReader {
    /// Opens a snapshot and checks its footer and header.
    pub fn open(path: &Path, cluster: ClusterId) -> Result<Self, SnapshotError> {
        let mut input = BufReader::new(File::open(path).map_err(io_error("open", path))?);
        let length = input.seek(SeekFrom::End(0)).map_err(io_error("read", path))?;
        let tail_offset = length.checked_sub(TAIL_LEN).ok_or_else(|| corrupt(path, "file too short"))?;
        let tail: [u8; 12] = read_at(&mut input, tail_offset, path)?;
        let [f0, f1, f2, f3, marker @ ..] = tail;
        if marker != END_MARKER {
            return Err(corrupt(path, "the end marker is missing"));
        }
        let footer_len = u64::from(u32::from_le_bytes([f0, f1, f2, f3]));
        let footer_offset = tail_offset
            .checked_sub(footer_len)
            .filter(|_| footer_len < 1024)
            .ok_or_else(|| corrupt(path, "invalid footer length"))?;
        let footer: Footer =
            read_envelope(&mut input, EnvelopeKind::SnapshotFooter, footer_offset, tail_offset, path)?.0;
        let (header, header_len): (SnapshotHeader, u64) =
            read_envelope(&mut input, EnvelopeKind::SnapshotHeader, 0, footer_offset, path)?;
        if header.cluster != cluster {
            let found = header.cluster;
            return Err(SnapshotError::WrongCluster { path: path.to_owned(), expected: cluster, found });
        }
        Ok(Self {
            file: SnapshotFile { path: path.to_owned(), header },
            input,
            footer,
            remaining: footer_offset.saturating_sub(header_len),
            blocks: 0,
            counter: SectionCounts::default(),
            crcs: crc32fast::Hasher::new(),
            section: 0,
            block: Vec::new(),
            block_offset: 0,
            decompressor: zstd::bulk::Decompressor::new().map_err(io_error("prepare", path))?,
        })
    }

    /// Returns the next record and its section, or `None` at the end after verifying all checksums and counts.
    pub fn next_record(&mut self) -> Result<Option<(u8, &[u8])>, SnapshotError> {
        while self.block_offset == self.block.len() {
            let Some((count, stored, raw_len)) = self.next_block()? else {
                self.verify_footer()?;
                return Ok(None);
            };
            let path = &self.file.path;
            self.block = self
                .decompressor
                .decompress(&stored, raw_len)
                .map_err(|_| corrupt(path, "failed to decompress a block"))?;
            self.block_offset = 0;
            check_record_count(&self.block, count)
                .ok_or_else(|| corrupt(path, "wrong record count in a block"))?;
        }
        let path = &self.file.path;
        let rest = self.block.get(self.block_offset..).unwrap_or_default();
        let record = first_record(rest).ok_or_else(|| corrupt(path, "truncated record"))?;
        self.block_offset += 4 + record.len();
        Ok(Some((self.section, record)))
    }

    /// Reads and verifies a block. Returns its record count, compressed data and uncompressed length.
    fn next_block(&mut self) -> Result<Option<(u32, Vec<u8>, usize)>, SnapshotError> {
        if self.remaining == 0 {
            return Ok(None);
        }
        let path = &self.file.path;
        let too_long = || corrupt(path, "invalid block length");
        let mut head = [0; BLOCK_HEADER_LEN];
        self.input.read_exact(&mut head).map_err(io_error("read", path))?;
        let [tag, section, n0, n1, n2, n3, r0, r1, r2, r3, s0, s1, s2, s3, crc @ ..] = head;
        let covered = [tag, section, n0, n1, n2, n3, r0, r1, r2, r3, s0, s1, s2, s3];
        let count = u32::from_le_bytes([n0, n1, n2, n3]);
        let raw_len = u32::from_le_bytes([r0, r1, r2, r3]);
        let stored_len = u32::from_le_bytes([s0, s1, s2, s3]);
        let size = u64::from(stored_len).saturating_add(18);
        let raw_len = usize::try_from(raw_len).ok().filter(|len| *len <= MAX_RECORD_BYTES + 4);
        let (Some(raw_len), Some(remaining), BLOCK_TAG) = (raw_len, self.remaining.checked_sub(size), tag)
        else {
            return Err(too_long());
        };
        let mut stored = vec![0; usize::try_from(stored_len).map_err(|_| too_long())?];
        self.input.read_exact(&mut stored).map_err(io_error("read", path))?;
        if codec::checksum(&covered, &stored) != u32::from_le_bytes(crc) {
            return Err(corrupt(path, "block checksum mismatch"));
        }
        self.crcs.update(&crc);
        self.remaining = remaining;
        self.section = section;
        self.blocks += 1;
        self.counter.add(section, u64::from(count));
        Ok(Some((count, stored, raw_len)))
    }

    fn verify_footer(&self) -> Result<(), SnapshotError> {
        let found = Footer {
            blocks: self.blocks,
            records: self.counter.total(),
            crc_of_crcs: self.crcs.clone().finalize(),
        };
        if found != self.footer {
            return Err(corrupt(&self.file.path, "blocks are missing or out of order"));
        }
        self.counter.check(&self.file.header.counts)
    }
}

/// Checks every checksum of a snapshot without decompressing it.
pub fn verify(path: &Path, cluster: ClusterId) -> Result<SnapshotFile, SnapshotError> {
    let mut reader = SnapshotReader::open(path, cluster)?;
    while reader.next_block()?.is_some() {}
    reader.verify_footer()?;
    Ok(reader.file)
}

fn read_at<const N: usize>(
    input: &mut BufReader<File>,
    at: u64,
    path: &Path,
) -> Result<[u8; N], SnapshotError> {
    let mut bytes = [0; N];
    input.seek(SeekFrom::Start(at)).map_err(io_error("read", path))?;
    input.read_exact(&mut bytes).map_err(io_error("read", path))?;
    Ok(bytes)
}

/// Reads the envelope between two positions and leaves the cursor just after it.
fn read_envelope<T: serde::de::DeserializeOwned>(
    input: &mut BufReader<File>,
    kind: EnvelopeKind,
    at: u64,
    limit: u64,
    path: &Path,
) -> Result<(T, u64), SnapshotError> {
    let part = if kind == EnvelopeKind::SnapshotHeader { "header" } else { "footer" };
    let unreadable = |source| SnapshotError::Envelope { path: path.to_owned(), part, source };
    let head: [u8; codec::ENVELOPE_LEN] = read_at(input, at, path)?;
    let length = codec::envelope_len(kind, &head).map_err(unreadable)?;
    let length_bytes = length as u64;
    if at.saturating_add(length_bytes) > limit {
        return Err(corrupt(path, "envelope length is out of bounds"));
    }
    let mut bytes = head.to_vec();
    bytes.resize(length, 0);
    let body = bytes.get_mut(codec::ENVELOPE_LEN..).unwrap_or_default();
    input.read_exact(body).map_err(io_error("read", path))?;
    Ok((codec::decode(kind, &bytes).map_err(unreadable)?, length_bytes))
}
