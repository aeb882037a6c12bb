//! The format of a segment's file: an optional table of contents, and then blocks. Each is an envelope of the codec.
//!
//! A block holds the numbers of its first and last row, and the rows compressed with LZ4. Blocks are appended in any
//! order, because rows from peers arrive late. A file that is written at once starts with a table, so that opening it
//! reads only the blocks that were appended afterwards.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use bytes::Bytes;

use super::{AuditLogError, ChainedRow, block};
use crate::format::codec::zero_copy::Reader;
use crate::format::codec::{self, ENVELOPE_LEN, EnvelopeKind};
use crate::storage::disk::io_error;

/// Uncompressed. A block is the unit of reading, and what a flipped bit costs.
const BLOCK_BYTES: usize = if cfg!(test) { 512 } else { 32 * 1024 };

/// The first row, last row and length in bytes of each block.
type Table = Vec<(u64, u64, usize)>;
/// The first row, last row, uncompressed length and compressed rows.
type Body<'a> = (u64, u64, u64, &'a [u8]);

/// Where the rows `first..=last` are in their file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Location {
    pub(super) first: u64,
    pub(super) last: u64,
    offset: u64,
    len: usize,
}

/// What is known about a file, apart from its blocks.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FileState {
    /// Where the next block goes. Any bytes from there on are the rest of an interrupted write.
    pub(super) len: u64,
    /// Whether there are blocks that the table does not list.
    pub(super) has_appended: bool,
    pub(super) is_damaged: bool,
}

/// Returns the locations of blocks that follow each other from `offset`, and the end of the last one.
fn locate(table: &Table, mut offset: u64) -> (Vec<Location>, u64) {
    let mut blocks = Vec::with_capacity(table.len());
    for &(first, last, len) in table {
        blocks.push(Location { first, last, offset, len });
        offset = offset.saturating_add(len as u64);
    }
    (blocks, offset)
}

fn encode_blocks(rows: &[ChainedRow]) -> Result<(Vec<u8>, Table), AuditLogError> {
    let (mut bytes, mut table) = (Vec::new(), Table::new());
    for run in block::runs(rows, BLOCK_BYTES) {
        let Some((first, last)) = run.first().zip(run.last()) else { continue };
        let plain = block::join(run)?;
        let body = (first.number, last.number, plain.len(), Bytes::from(lz4_flex::block::compress(&plain)));
        let envelope = codec::encode(EnvelopeKind::AuditBlock, &body)
            .map_err(|_| AuditLogError::CorruptRow(first.number))?;
        table.push((first.number, last.number, envelope.len()));
        bytes.extend_from_slice(&envelope);
    }
    Ok((bytes, table))
}

/// Returns a whole file for sorted rows, and the locations of its blocks.
pub(super) fn encode(rows: &[ChainedRow]) -> Result<(Vec<u8>, Vec<Location>), AuditLogError> {
    let (blocks, table) = encode_blocks(rows)?;
    let head = codec::encode(EnvelopeKind::AuditTable, &table).map_err(|_| AuditLogError::CorruptRow(0))?;
    let (locations, _) = locate(&table, head.len() as u64);
    Ok(([head, blocks].concat(), locations))
}

/// Writes sorted rows at `offset` and syncs them. Returns their blocks and the file's new length.
pub(super) fn append(
    path: &Path,
    offset: u64,
    rows: &[ChainedRow],
) -> Result<(Vec<Location>, u64), AuditLogError> {
    let (bytes, table) = encode_blocks(rows)?;
    let file = File::options().write(true).create(true).truncate(false).open(path);
    let file = file.map_err(io_error("open", path))?;
    let written =
        file.set_len(offset).and_then(|()| file.write_all_at(&bytes, offset)).and_then(|()| file.sync_data());
    if written.is_err() {
        // Linux caches the pages of a failed write as if they were on disk, and the next start must not find them.
        let _ = file.set_len(offset);
    }
    written.map_err(io_error("write", path))?;
    Ok(locate(&table, offset))
}

/// Fails with [`AuditLogError::CorruptRow`] if the block is damaged or gone.
pub(super) fn read(path: &Path, location: Location) -> Result<Vec<ChainedRow>, AuditLogError> {
    let bytes = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        file => file
            .and_then(|file| read_at(&file, location.offset, location.len))
            .map_err(io_error("read", path))?,
    };
    let decode = |bytes: Vec<u8>| {
        let ((first, last, plain_len, compressed), _) = parse_block(&bytes)?;
        let plain_len = usize::try_from(plain_len).ok().filter(|len| *len <= codec::MAX_BODY)?;
        let rows = block::split(first, &lz4_flex::block::decompress(compressed, plain_len).ok()?)?;
        ((first, last) == (location.first, location.last) && rows.last()?.number == last).then_some(rows)
    };
    bytes.and_then(decode).ok_or(AuditLogError::CorruptRow(location.first))
}

/// Returns `None` if the file is too short.
fn read_at(file: &File, offset: u64, len: usize) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = vec![0; len];
    match file.read_exact_at(&mut bytes, offset) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        read => read.map(|()| Some(bytes)),
    }
}

/// Returns the intact block at the start of `bytes`, and its length.
fn parse_block(bytes: &[u8]) -> Option<(Body<'_>, usize)> {
    // This spares a search for the next block the cost of an error message at every byte.
    if !codec::has_kind(EnvelopeKind::AuditBlock, bytes) {
        return None;
    }
    let len = codec::envelope_len(EnvelopeKind::AuditBlock, bytes).ok()?;
    let body = codec::body(EnvelopeKind::AuditBlock, bytes.get(..len)?).ok()?;
    Some((Reader::new(body).decode_exact().ok()?, len))
}

/// Finds a file's blocks. Those in its table are not checked.
pub(super) fn open(path: &Path) -> io::Result<(Vec<Location>, FileState)> {
    let mut file = File::open(path)?;
    let size = file.metadata()?.len();
    let (mut blocks, listed_end) = read_table(&file)?.unwrap_or_default();
    if listed_end >= size {
        blocks.retain(|block| block.offset.saturating_add(block.len as u64) <= size);
        return Ok((blocks, FileState { len: size, has_appended: false, is_damaged: listed_end > size }));
    }
    // A killed process may have left blocks only in the page cache.
    file.sync_data()?;
    let mut appended = Vec::new();
    file.seek(SeekFrom::Start(listed_end))?;
    file.read_to_end(&mut appended)?;
    let state = scan(&appended, listed_end, &mut blocks);
    if state.len < size {
        tracing::warn!(path = %path.display(), bytes = size - state.len, "ignoring the incomplete end of an audit log segment");
    }
    Ok((blocks, state))
}

/// Returns the blocks in the table and their end, or `None` if there is no intact table.
fn read_table(file: &File) -> io::Result<Option<(Vec<Location>, u64)>> {
    let header = read_at(file, 0, ENVELOPE_LEN)?.unwrap_or_default();
    let Ok(len) = codec::envelope_len(EnvelopeKind::AuditTable, &header) else { return Ok(None) };
    let table = codec::decode(EnvelopeKind::AuditTable, &read_at(file, 0, len)?.unwrap_or_default());
    Ok(table.ok().map(|table| locate(&table, len as u64)))
}

/// Adds the blocks in `bytes`, which are the part of a file from `offset` on.
///
/// Blocks after a damaged one count only if they lead exactly to the end of the file. Otherwise, a client could hide a
/// forged block in a row's text, and an interrupted write would bring it to light.
fn scan(bytes: &[u8], offset: u64, blocks: &mut Vec<Location>) -> FileState {
    let mut state = FileState { len: offset, has_appended: true, is_damaged: false };
    let mut start = 0;
    while start < bytes.len() {
        let (mut table, mut end) = (Table::new(), start);
        while let Some(((first, last, ..), len)) = bytes.get(end..).and_then(parse_block) {
            table.push((first, last, len));
            end += len;
        }
        state.is_damaged |= start > 0 && end > start;
        if start == 0 || end == bytes.len() {
            let (found, len) = locate(&table, offset + start as u64);
            blocks.extend(found);
            state.len = len;
        }
        start = end + 1;
    }
    state
}
