//! Backup archive format: a point-in-time state, serialized as a stream.
//!
//! The layout is `header envelope | block envelope* | trailer envelope`, each framed and checksummed by
//! [`crate::format::codec`]. A block is a zstd-compressed run of whole records, each
//! `length u32 | key, revision, creation number, record`. The trailer holds the record count and the SHA-256 of
//! everything before it. Only one block is in memory at a time.
//!
//! The caller must encrypt the stream. Sessions are omitted because they belong to the original cluster, and indexes
//! are omitted because they are rebuilt from the records.

use std::io::{self, Read, Write};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tessera_core::record::{Key, Record};
use tessera_core::state::Slot;
use tessera_core::state::txn::Revision;
use tessera_core::time::UnixMillis;
use thiserror::Error;

use crate::format::codec::{self, CodecError, ENVELOPE_LEN, EnvelopeKind, check_record_count, first_record};
use crate::format::format_level::{FORMAT_LEVEL, VERSION};
use crate::state::{AuditLogHead, Counters, EncodedRecord, State};

/// Target block size before compression.
const BLOCK_BYTES: usize = 256 * 1024;
/// Hard limit on the uncompressed block size. A single large record may exceed `BLOCK_BYTES`.
const MAX_UNCOMPRESSED_BYTES: u32 = 64 * 1024 * 1024;
const ZSTD_LEVEL: i32 = 1;

/// An encryption key that the archived records depend on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveKey {
    pub id: u32,
    /// Key check value. Empty if the node that wrote the archive did not have the key.
    pub check: Vec<u8>,
    /// Number of secrets encrypted with this key.
    pub sealed: u64,
    /// Number of PINs hashed with this key.
    pub pins: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveHeader {
    /// Format level of the records.
    pub level: u32,
    /// Tessera version that wrote the archive.
    pub version: String,
    /// UUID of the source cluster.
    pub cluster: String,
    /// ID of the node that wrote the archive.
    pub node: u64,
    /// Cluster time at which the state was captured.
    pub taken_at: UnixMillis,
    pub revision: u64,
    /// Number of records that follow.
    pub records: u64,
    /// Number of records ever created.
    pub created: u64,
    /// Number of sessions ever opened.
    pub sessions: u64,
    /// Number of the last audit log row. The rows themselves are not archived.
    pub last_audit_row: u64,
    /// Hash of the audit chain up to and including row `last_audit_row`.
    pub audit_hash: [u8; 32],
    /// Keys required to decrypt the records.
    pub keys: Vec<ArchiveKey>,
}

#[derive(Serialize, Deserialize)]
struct Block {
    number: u64,
    records: u32,
    raw_bytes: u32,
    compressed: Bytes,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct Trailer {
    blocks: u64,
    records: u64,
    digest: [u8; 32],
}

#[derive(Debug, Error)]
pub enum ArchiveError {
    #[error("failed to {action} the backup")]
    Io { action: &'static str, source: io::Error },
    #[error("the backup is truncated")]
    Truncated,
    #[error("the backup {part} is corrupt")]
    Envelope { part: &'static str, source: CodecError },
    /// Blocks are missing, reordered or modified.
    #[error("the backup is corrupt: {0}")]
    Corrupt(&'static str),
    #[error(
        "the backup has format level {found}, but this version supports up to level {FORMAT_LEVEL}; upgrade Tessera"
    )]
    UnsupportedLevel { found: u32 },
    #[error("failed to encode or decode a backup record")]
    Record(#[source] CodecError),
}

fn io_error(action: &'static str) -> impl Fn(io::Error) -> ArchiveError {
    move |source| {
        if source.kind() == io::ErrorKind::UnexpectedEof {
            return ArchiveError::Truncated;
        }
        ArchiveError::Io { action, source }
    }
}

/// Builds the archive header for `state`. `now` is the cluster time.
#[must_use]
pub fn header(
    state: &State,
    cluster: &str,
    node: u64,
    now: UnixMillis,
    keys: Vec<ArchiveKey>,
) -> ArchiveHeader {
    let counters = state.counters();
    ArchiveHeader {
        level: state.format_level(),
        version: VERSION.to_owned(),
        cluster: cluster.to_owned(),
        node,
        taken_at: now,
        revision: counters.revision,
        records: state.len() as u64,
        created: counters.created,
        sessions: counters.sessions,
        last_audit_row: state.audit_head().number,
        audit_hash: state.audit_head().hash,
        keys,
    }
}

/// Writes `state` as an archive. The header must come from [`header`].
pub fn write(state: &State, header: &ArchiveHeader, out: &mut dyn Write) -> Result<(), ArchiveError> {
    let mut writer = Writer { out, hasher: Sha256::new(), raw: Vec::new(), records: 0, blocks: 0, total: 0 };
    writer.write_envelope(EnvelopeKind::ArchiveHeader, "header", header)?;
    for record in state.records() {
        writer.write_record(record)?;
    }
    writer.finish()
}

struct Writer<'a> {
    out: &'a mut dyn Write,
    hasher: Sha256,
    raw: Vec<u8>,
    records: u32,
    blocks: u64,
    total: u64,
}

impl Writer<'_> {
    fn write_envelope<T: Serialize>(
        &mut self,
        kind: EnvelopeKind,
        part: &'static str,
        value: &T,
    ) -> Result<(), ArchiveError> {
        let bytes = codec::encode(kind, value).map_err(|source| ArchiveError::Envelope { part, source })?;
        self.hasher.update(&bytes);
        self.out.write_all(&bytes).map_err(io_error("write"))
    }

    fn write_record(&mut self, record: EncodedRecord<'_>) -> Result<(), ArchiveError> {
        let mut bytes = Vec::with_capacity(256);
        record.write(&mut bytes).map_err(ArchiveError::Record)?;
        let length = u32::try_from(bytes.len()).map_err(|_| ArchiveError::Corrupt("a record is too long"))?;
        if self.records > 0 && self.raw.len() + 4 + bytes.len() > BLOCK_BYTES {
            self.flush_block()?;
        }
        self.raw.extend_from_slice(&length.to_le_bytes());
        self.raw.extend_from_slice(&bytes);
        self.records += 1;
        Ok(())
    }

    fn flush_block(&mut self) -> Result<(), ArchiveError> {
        let raw_bytes = u32::try_from(self.raw.len()).ok().filter(|length| *length <= MAX_UNCOMPRESSED_BYTES);
        let raw_bytes = raw_bytes.ok_or(ArchiveError::Corrupt("a record is too long"))?;
        let compressed = zstd::bulk::compress(&self.raw, ZSTD_LEVEL).map_err(io_error("compress"))?;
        let block = Block {
            number: self.blocks,
            records: self.records,
            raw_bytes,
            compressed: Bytes::from(compressed),
        };
        self.write_envelope(EnvelopeKind::ArchiveBlock, "block", &block)?;
        self.total += u64::from(self.records);
        self.blocks += 1;
        self.records = 0;
        self.raw.clear();
        Ok(())
    }

    fn finish(mut self) -> Result<(), ArchiveError> {
        if self.records > 0 {
            self.flush_block()?;
        }
        let digest = self.hasher.clone().finalize().into();
        let trailer = Trailer { blocks: self.blocks, records: self.total, digest };
        self.write_envelope(EnvelopeKind::ArchiveTrailer, "trailer", &trailer)?;
        self.out.flush().map_err(io_error("write"))
    }
}

/// Reads an archive record by record.
#[derive(derive_more::Debug)]
#[debug("ArchiveReader({header:?})")]
pub struct ArchiveReader<R> {
    input: R,
    header: ArchiveHeader,
    hasher: Sha256,
    raw: Vec<u8>,
    offset: usize,
    blocks: u64,
    total: u64,
    reached_end: bool,
}

impl<R: Read> ArchiveReader<R> {
    /// Reads and validates the header.
    pub fn open(mut input: R) -> Result<Self, ArchiveError> {
        let mut hasher = Sha256::new();
        let (kind, bytes) = read_envelope(&mut input)?;
        if kind != EnvelopeKind::ArchiveHeader as u8 {
            return Err(ArchiveError::Corrupt("missing header"));
        }
        let header: ArchiveHeader = codec::decode(EnvelopeKind::ArchiveHeader, &bytes)
            .map_err(|source| ArchiveError::Envelope { part: "header", source })?;
        if header.level > FORMAT_LEVEL {
            return Err(ArchiveError::UnsupportedLevel { found: header.level });
        }
        hasher.update(&bytes);
        Ok(Self {
            input,
            header,
            hasher,
            raw: Vec::new(),
            offset: 0,
            blocks: 0,
            total: 0,
            reached_end: false,
        })
    }

    #[must_use]
    pub const fn header(&self) -> &ArchiveHeader {
        &self.header
    }

    /// Returns the next record, or `None` at the end after verifying all checksums and counts.
    pub fn next_record(&mut self) -> Result<Option<(Key, Slot)>, ArchiveError> {
        while self.offset == self.raw.len() {
            if self.reached_end || !self.next_block()? {
                return Ok(None);
            }
        }
        let rest = self.raw.get(self.offset..).unwrap_or_default();
        let record = first_record(rest).ok_or(ArchiveError::Corrupt("truncated record"))?;
        self.offset += 4 + record.len();
        let (key, revision, created, record): (Key, Revision, u64, Record) =
            codec::decode_plain(record).map_err(ArchiveError::Record)?;
        Ok(Some((key, Slot { revision, created, record })))
    }

    fn next_block(&mut self) -> Result<bool, ArchiveError> {
        let (kind, bytes) = read_envelope(&mut self.input)?;
        if kind == EnvelopeKind::ArchiveTrailer as u8 {
            self.verify_trailer(&bytes)?;
            self.reached_end = true;
            return Ok(false);
        }
        let block: Block = codec::decode(EnvelopeKind::ArchiveBlock, &bytes)
            .map_err(|source| ArchiveError::Envelope { part: "block", source })?;
        self.hasher.update(&bytes);
        if block.number != self.blocks || block.raw_bytes > MAX_UNCOMPRESSED_BYTES {
            return Err(ArchiveError::Corrupt("blocks are missing or out of order"));
        }
        let raw_bytes = usize::try_from(block.raw_bytes).unwrap_or(usize::MAX);
        self.raw = zstd::bulk::decompress(&block.compressed, raw_bytes)
            .map_err(|_| ArchiveError::Corrupt("failed to decompress a block"))?;
        self.offset = 0;
        check_record_count(&self.raw, block.records)
            .ok_or(ArchiveError::Corrupt("wrong record count in a block"))?;
        self.blocks += 1;
        self.total += u64::from(block.records);
        Ok(true)
    }

    fn verify_trailer(&mut self, bytes: &[u8]) -> Result<(), ArchiveError> {
        let trailer: Trailer = codec::decode(EnvelopeKind::ArchiveTrailer, bytes)
            .map_err(|source| ArchiveError::Envelope { part: "trailer", source })?;
        let digest = self.hasher.clone().finalize().into();
        let found = Trailer { blocks: self.blocks, records: self.total, digest };
        if found != trailer || self.total != self.header.records {
            return Err(ArchiveError::Corrupt("blocks are missing or modified"));
        }
        let mut more = [0; 1];
        match self.input.read(&mut more).map_err(io_error("read"))? {
            0 => Ok(()),
            _ => Err(ArchiveError::Corrupt("unexpected trailing data")),
        }
    }

    /// Loads all records into a state with no sessions or audit log. Every index gets the state's revision.
    pub(crate) fn into_state(mut self) -> Result<State, ArchiveError> {
        let counters = Counters {
            revision: self.header.revision,
            created: self.header.created,
            sessions: self.header.sessions,
            time: self.header.taken_at,
        };
        let mut state = State::restore(counters, AuditLogHead::default());
        while let Some((key, slot)) = self.next_record()? {
            state.restore_record(&key, &slot);
        }
        let indexes: Vec<_> = state.index_revisions().map(|(index, _)| index).collect();
        for index in indexes {
            state.restore_index(&index, Revision(counters.revision));
        }
        Ok(state)
    }
}

/// Reads the next envelope and returns its kind byte and raw bytes.
fn read_envelope(input: &mut dyn Read) -> Result<(u8, Vec<u8>), ArchiveError> {
    let mut head = [0; ENVELOPE_LEN];
    input.read_exact(&mut head).map_err(io_error("read"))?;
    let [_, _, kind, ..] = head;
    let (expected, part) = match kind {
        kind if kind == EnvelopeKind::ArchiveHeader as u8 => (EnvelopeKind::ArchiveHeader, "header"),
        kind if kind == EnvelopeKind::ArchiveTrailer as u8 => (EnvelopeKind::ArchiveTrailer, "trailer"),
        _ => (EnvelopeKind::ArchiveBlock, "block"),
    };
    let length =
        codec::envelope_len(expected, &head).map_err(|source| ArchiveError::Envelope { part, source })?;
    let mut bytes = head.to_vec();
    bytes.resize(length, 0);
    let body = bytes.get_mut(ENVELOPE_LEN..).unwrap_or_default();
    input.read_exact(body).map_err(io_error("read"))?;
    Ok((kind, bytes))
}

#[cfg(test)]
mod tests;
