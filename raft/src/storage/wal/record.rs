//! The write-ahead log's record format.
//!
//! The layout is little-endian: `body length u32 | crc32 u32 | sequence u64 | index in write u32 | index u64 |
//! term u64 | node u64 | kind u8 | body`.
//! The checksum covers all other fields, so a misplaced record or a corrupt length is detected.
//!
//! `sequence` counts all records, independently of the Raft index. `index in write` is the record's position within one
//! write. Recovery uses both to classify a bad record. If all following records belong to the same write, that write
//! was torn. If a later write follows, the bad record had already been synced, so the log is corrupt.

use bytes::{Buf as _, BufMut as _, Bytes};
use thiserror::Error;

use crate::format::codec::checksum;

pub use crate::format::ids::LogPosition;

pub const RECORD_HEADER_LEN: usize = 45;
/// Maximum body size in bytes.
pub const MAX_RECORD_BODY: usize = 64 * 1024 * 1024;

/// A persisted vote. The field order defines the ordering, and a node's vote never decreases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct VoteRecord {
    pub term: u64,
    /// The candidate that this node voted for.
    pub node: u64,
    /// Whether a quorum has granted the vote.
    pub committed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EntryKind {
    /// The no-op entry that starts a leader's term.
    Blank,
    /// An encoded batch of transactions.
    Normal,
    /// An encoded membership config.
    Membership,
}

#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
// The body contains user data and may be large.
#[debug("{kind:?} {}-{}-{} ({} bytes)", position.term, position.node, position.index, body.len())]
pub struct EntryRecord {
    pub position: LogPosition,
    pub kind: EntryKind,
    /// Shared with the log cache and the transport.
    pub body: Bytes,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Record {
    /// An entry was appended.
    Entry(EntryRecord),
    /// The vote was changed.
    Vote(VoteRecord),
    /// Log entries up to this position are known to be committed.
    Committed(LogPosition),
    /// Entries from this index on were deleted.
    Truncate { from: u64 },
    /// Entries up to this one were deleted because a snapshot contains them.
    Purge(LogPosition),
}

/// A decoded record and its header fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DecodedRecord {
    pub record: Record,
    pub sequence: u64,
    pub index_in_write: u32,
    /// Encoded size in bytes.
    pub len: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum RecordError {
    #[error("truncated record")]
    Truncated,
    #[error("invalid record length {0}")]
    InvalidLength(u32),
    #[error("expected record checksum {expected:08x}, found {found:08x}")]
    Checksum { expected: u32, found: u32 },
    /// The record kind is unknown but the checksum is valid, so a newer version must have written it.
    #[error("unknown record kind {0}")]
    UnknownKind(u8),
    /// The checksum is valid, but the body does not match the kind.
    #[error("invalid body of {len} bytes for record kind {kind}")]
    InvalidBody { kind: u8, len: usize },
}

/// A body longer than [`MAX_RECORD_BODY`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[error("log record body of {0} bytes exceeds the limit of {MAX_RECORD_BODY}")]
pub struct RecordTooLong(pub usize);

const BLANK: u8 = 1;
const NORMAL_ENTRY: u8 = 2;
const MEMBERSHIP_ENTRY: u8 = 3;
const VOTE: u8 = 4;
const COMMITTED: u8 = 5;
const TRUNCATE: u8 = 6;
const PURGE: u8 = 7;

impl Record {
    fn parts(&self) -> (u8, LogPosition, &[u8]) {
        match self {
            Self::Entry(entry) => {
                let kind = match entry.kind {
                    EntryKind::Blank => BLANK,
                    EntryKind::Normal => NORMAL_ENTRY,
                    EntryKind::Membership => MEMBERSHIP_ENTRY,
                };
                (kind, entry.position, &entry.body)
            }
            Self::Vote(vote) => {
                let body: &[u8] = if vote.committed { &[1] } else { &[0] };
                (VOTE, LogPosition { term: vote.term, node: vote.node, index: 0 }, body)
            }
            Self::Committed(position) => (COMMITTED, *position, &[]),
            Self::Truncate { from } => (TRUNCATE, LogPosition { term: 0, node: 0, index: *from }, &[]),
            Self::Purge(position) => (PURGE, *position, &[]),
        }
    }

    /// Appends the encoded record to `out`, which is left unchanged on error.
    pub fn encode_into(
        &self,
        sequence: u64,
        index_in_write: u32,
        out: &mut Vec<u8>,
    ) -> Result<(), RecordTooLong> {
        let (kind, position, body) = self.parts();
        let len = match u32::try_from(body.len()) {
            Ok(len) if body.len() <= MAX_RECORD_BODY => len,
            _ => return Err(RecordTooLong(body.len())),
        };
        let mut head = [0u8; RECORD_HEADER_LEN - 8];
        let mut rest = head.as_mut_slice();
        rest.put_slice(&sequence.to_le_bytes());
        rest.put_slice(&index_in_write.to_le_bytes());
        rest.put_slice(&position.index.to_le_bytes());
        rest.put_slice(&position.term.to_le_bytes());
        rest.put_slice(&position.node.to_le_bytes());
        rest.put_slice(&[kind]);
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(&len.to_le_bytes());
        hasher.update(&head);
        hasher.update(body);
        out.reserve(RECORD_HEADER_LEN + body.len());
        out.extend_from_slice(&len.to_le_bytes());
        out.extend_from_slice(&hasher.finalize().to_le_bytes());
        out.extend_from_slice(&head);
        out.extend_from_slice(body);
        Ok(())
    }

    /// Decodes the record at the start of `bytes`.
    pub fn decode(bytes: &[u8]) -> Result<DecodedRecord, RecordError> {
        let (len_bytes, rest) = bytes.split_first_chunk::<4>().ok_or(RecordError::Truncated)?;
        let (crc_bytes, rest) = rest.split_first_chunk::<4>().ok_or(RecordError::Truncated)?;
        let stored_len = u32::from_le_bytes(*len_bytes);
        let len = usize::try_from(stored_len).map_err(|_| RecordError::InvalidLength(stored_len))?;
        if len > MAX_RECORD_BODY {
            return Err(RecordError::InvalidLength(stored_len));
        }
        let covered = rest.get(..RECORD_HEADER_LEN - 8 + len).ok_or(RecordError::Truncated)?;
        let (expected, found) = (u32::from_le_bytes(*crc_bytes), checksum(len_bytes, covered));
        if expected != found {
            return Err(RecordError::Checksum { expected, found });
        }
        // `covered` is long enough to contain all of the fields read below.
        let mut fields = covered;
        let sequence = fields.get_u64_le();
        let index_in_write = fields.get_u32_le();
        let index = fields.get_u64_le();
        let term = fields.get_u64_le();
        let node = fields.get_u64_le();
        let kind = fields.get_u8();
        let record = Self::from_parts(kind, LogPosition { term, node, index }, fields)?;
        Ok(DecodedRecord { record, sequence, index_in_write, len: RECORD_HEADER_LEN + len })
    }

    fn from_parts(kind: u8, position: LogPosition, body: &[u8]) -> Result<Self, RecordError> {
        let entry = |entry_kind| {
            Self::Entry(EntryRecord { position, kind: entry_kind, body: Bytes::copy_from_slice(body) })
        };
        let record = match (kind, body) {
            (BLANK, []) => entry(EntryKind::Blank),
            (NORMAL_ENTRY, _) => entry(EntryKind::Normal),
            (MEMBERSHIP_ENTRY, _) => entry(EntryKind::Membership),
            (VOTE, [committed @ (0 | 1)]) => Self::Vote(VoteRecord {
                term: position.term,
                node: position.node,
                committed: *committed == 1,
            }),
            (COMMITTED, []) => Self::Committed(position),
            (TRUNCATE, []) => Self::Truncate { from: position.index },
            (PURGE, []) => Self::Purge(position),
            (BLANK | VOTE | COMMITTED | TRUNCATE | PURGE, _) => {
                return Err(RecordError::InvalidBody { kind, len: body.len() });
            }
            _ => return Err(RecordError::UnknownKind(kind)),
        };
        Ok(record)
    }
}

/// Reads the sequence number without validating the record. Avoids computing a checksum at every offset of a corrupt
/// file.
pub(super) fn peek_sequence(bytes: &[u8]) -> Option<u64> {
    bytes.get(8..)?.first_chunk().copied().map(u64::from_le_bytes)
}
