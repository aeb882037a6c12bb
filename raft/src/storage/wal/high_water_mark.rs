//! The high-water mark, which records the last acknowledged write outside the segments.
//!
//! The 64-byte file is rewritten in place after each `fdatasync` of the log, before the write is acknowledged. The mark
//! itself is not synced: it survives a process crash and usually a power failure, and is never ahead of the log.
//!
//! It tracks the record sequence number rather than the log index. A truncation is also a record, so the mark never has
//! to be lowered, and a stale mark cannot appear to cover deleted entries.

use std::fs::{File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;

use bytes::{Buf as _, BufMut as _};

use super::record::{LogPosition, VoteRecord};
use super::segment::sync_dir;

pub(super) const MARK_LEN: usize = 64;
const MAGIC: [u8; 4] = *b"TSM1";

/// The durable state of the log when the mark was written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct HighWaterMark {
    /// The node the log belongs to.
    pub(super) node: u64,
    /// Sequence number of the last record, or 0 if no record has been written yet.
    pub(super) sequence: u64,
    /// Term and index of the last entry, even if it has been purged.
    pub(super) last: Option<(u64, u64)>,
    pub(super) vote: Option<VoteRecord>,
}

impl HighWaterMark {
    pub(super) fn new(node: u64, sequence: u64, last: Option<LogPosition>, vote: Option<VoteRecord>) -> Self {
        Self { node, sequence, last: last.map(|position| (position.term, position.index)), vote }
    }

    pub(super) fn encode(&self) -> [u8; MARK_LEN] {
        let (last_term, last_index) = self.last.unwrap_or_default();
        let vote = self.vote.unwrap_or_default();
        let flags = u8::from(self.last.is_some())
            | u8::from(self.vote.is_some()) << 1
            | u8::from(vote.committed) << 2;
        let mut body = Vec::with_capacity(MARK_LEN - 8);
        for field in [self.node, self.sequence, last_index, last_term, vote.term, vote.node] {
            body.extend_from_slice(&field.to_le_bytes());
        }
        body.extend_from_slice(&[flags, 0, 0, 0, 0, 0, 0, 0]);
        let mut out = [0; MARK_LEN];
        let mut rest = out.as_mut_slice();
        rest.put_slice(&MAGIC);
        rest.put_u32_le(crc32fast::hash(&body));
        rest.put_slice(&body);
        out
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        if bytes.len() != MARK_LEN {
            return None;
        }
        let mut fields = bytes.strip_prefix(&MAGIC)?;
        let crc = fields.get_u32_le();
        if crc != crc32fast::hash(fields) {
            return None;
        }
        let (node, sequence) = (fields.get_u64_le(), fields.get_u64_le());
        let (last_index, last_term) = (fields.get_u64_le(), fields.get_u64_le());
        let (term, voted_for, flags) = (fields.get_u64_le(), fields.get_u64_le(), fields.get_u8());
        let vote = VoteRecord { term, node: voted_for, committed: flags & 4 != 0 };
        Some(Self {
            node,
            sequence,
            last: (flags & 1 != 0).then_some((last_term, last_index)),
            vote: (flags & 2 != 0).then_some(vote),
        })
    }
}

#[derive(Debug)]
pub(super) struct HighWaterMarkFile(File);

impl HighWaterMarkFile {
    /// Creates the file and syncs it and its directory.
    pub(super) fn create(path: &Path, mark: &HighWaterMark) -> io::Result<Self> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
        file.write_all_at(&mark.encode(), 0)?;
        file.sync_all()?;
        if let Some(dir) = path.parent() {
            sync_dir(dir)?;
        }
        Ok(Self(file))
    }

    /// Reads up to `MARK_LEN + 1` bytes. Returns `None` if the file does not exist.
    pub(super) fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
        let file = match File::open(path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let mut bytes = Vec::with_capacity(MARK_LEN + 1);
        file.take(65).read_to_end(&mut bytes)?;
        Ok(Some(bytes))
    }

    pub(super) fn write(&self, mark: &HighWaterMark) -> io::Result<()> {
        self.0.write_all_at(&mark.encode(), 0)
    }
}
