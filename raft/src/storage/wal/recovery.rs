//! Log recovery at startup. A log that cannot be proven complete is rejected.
//!
//! A node that has lost acknowledged entries or votes could elect a leader that lacks committed data, allowing an OTP
//! to be accepted twice. An invalid record is therefore treated as a torn, unacknowledged write only if it is in the
//! newest segment, no record from a *later* write follows it, and the remaining log reaches the high-water mark.
//! Records from the *same* write may follow, because a power failure can persist the pages of one write in any order.

use std::collections::VecDeque;
use std::fs;
use std::path::PathBuf;

use thiserror::Error;

use super::WalConfig;
use super::high_water_mark::{HighWaterMark, HighWaterMarkFile};
use super::record::{EntryRecord, LogPosition, Record, RecordError, VoteRecord, peek_sequence};
use super::segment::{HeaderError, SEGMENT_HEADER_LEN, SealedSegment, SegmentHeader, list_segments};
use crate::format::ids::WrongOwner;
use crate::storage::disk::{FileError, io_error};

/// Operator instructions for a corrupt log.
pub const RECOVERY_HINT: &str = "this node may have lost acknowledged writes and must not vote again: wipe its data directory \
and rejoin with a new node id (`tessera cluster join`)";

#[derive(Debug, Error)]
pub enum OpenError {
    #[error(transparent)]
    Io(#[from] FileError),
    #[error("the write-ahead log in {} is in use by another process", path.display())]
    InUse { path: PathBuf },
    #[error(transparent)]
    WrongOwner(#[from] WrongOwner),
    #[error("the write-ahead log is corrupt: {} at byte {offset}: {corruption}; {RECOVERY_HINT}", path.display())]
    Corrupt { path: PathBuf, offset: u64, corruption: Corruption },
}

#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum Corruption {
    /// An invalid record that cannot be explained by a torn write.
    #[error("{error} (not a torn write: record {later_record} was written afterwards)")]
    BadRecord { error: RecordError, later_record: u64 },
    #[error("{0} (not a torn write: a newer segment exists)")]
    BadRecordInSealedSegment(RecordError),
    /// A record this version cannot read.
    #[error("{0}")]
    Unreadable(RecordError),
    #[error("{0}")]
    Header(HeaderError),
    #[error("expected record {expected}, found record {found}")]
    Sequence { expected: u64, found: u64 },
    /// A segment file is missing or has the wrong name.
    #[error("expected segment {expected}, found segment {found}")]
    SegmentMissing { expected: u64, found: u64 },
    #[error("all segments are missing, but the high-water mark is at record {0}")]
    SegmentsMissing(u64),
    #[error("the log ends with record {found}, but record {acknowledged} had been acknowledged")]
    BelowHighWaterMark { found: u64, acknowledged: u64 },
    /// The log ends at the high-water mark's sequence number, but its last entry is not the one in the mark.
    #[error("the last entry is {found:?} (term, index), but {acknowledged:?} had been acknowledged")]
    HighWaterMarkMismatch { found: Option<(u64, u64)>, acknowledged: Option<(u64, u64)> },
    /// The vote is older than one that was already acknowledged.
    #[error("the vote is {found:?}, but {acknowledged:?} had been acknowledged")]
    VoteRolledBack { found: Option<VoteRecord>, acknowledged: VoteRecord },
    /// The high-water mark is absent although segments exist.
    #[error("the high-water mark is missing")]
    HighWaterMarkMissing,
    #[error("the high-water mark is unreadable")]
    MarkUnreadable,
    /// There is a gap in the log entries.
    #[error("expected entry {expected}, found entry {found}")]
    Gap { expected: u64, found: u64 },
    /// A truncation would remove entries that are already in a snapshot.
    #[error(
        "the log was truncated at index {from}, but entries up to {purged} were already applied and purged"
    )]
    TruncatedBelowPurged { from: u64, purged: u64 },
}

/// The result of replaying the records.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LogContents {
    /// The live entries, with consecutive indexes.
    pub entries: VecDeque<EntryRecord>,
    pub vote: Option<VoteRecord>,
    /// The last entry purged after a snapshot.
    pub purged: Option<LogPosition>,
    /// The last entry in the log that is known to be committed.
    pub committed: Option<LogPosition>,
    /// Bytes discarded from a torn, unacknowledged write.
    pub torn_bytes: u64,
}

impl LogContents {
    /// Returns the last log position, even if that entry has been purged.
    #[must_use]
    pub fn last(&self) -> Option<LogPosition> {
        self.entries.back().map(|entry| entry.position).or(self.purged)
    }
}

/// The state of the log after recovery, before any write.
pub(super) struct RecoveredLog {
    pub(super) contents: LogContents,
    pub(super) sealed: VecDeque<SealedSegment>,
    /// Path, number, used bytes and highest index of the newest segment.
    pub(super) newest_segment: Option<(PathBuf, u64, u64, Option<u64>)>,
    pub(super) next_sequence: u64,
}

#[derive(Default)]
struct ReplayState {
    contents: LogContents,
    /// Index the next entry must have; unknown until the first entry or truncation, because earlier segments may have
    /// been deleted.
    expected: Option<u64>,
}

impl ReplayState {
    fn apply(&mut self, record: Record) -> Result<(), Corruption> {
        match record {
            Record::Entry(entry) => {
                let found = entry.position.index;
                if let Some(expected) = self.expected.filter(|expected| *expected != found) {
                    return Err(Corruption::Gap { expected, found });
                }
                self.expected = Some(found.saturating_add(1));
                self.contents.entries.push_back(entry);
            }
            Record::Vote(vote) => self.contents.vote = Some(vote),
            Record::Committed(position) => self.contents.committed = Some(position),
            Record::Truncate { from } => {
                if let Some(purged) = self.contents.purged.filter(|purged| from <= purged.index) {
                    return Err(Corruption::TruncatedBelowPurged { from, purged: purged.index });
                }
                while self.contents.entries.pop_back_if(|entry| entry.position.index >= from).is_some() {}
                self.expected = Some(self.expected.map_or(from, |expected| expected.min(from)));
            }
            Record::Purge(upto) => {
                self.contents.purged = Some(upto);
                let entries = &mut self.contents.entries;
                while entries.pop_front_if(|entry| entry.position.index <= upto.index).is_some() {}
                self.expected = self.expected.map(|next| next.max(upto.index.saturating_add(1)));
            }
        }
        Ok(())
    }

    /// Runs the checks that require the whole log.
    fn finish(mut self, first_segment: u64) -> Result<LogContents, Corruption> {
        let first = self.contents.entries.front().map(|entry| entry.position.index);
        match (first, self.contents.purged) {
            (Some(found), Some(purged)) if found != purged.index.saturating_add(1) => {
                return Err(Corruption::Gap { expected: purged.index.saturating_add(1), found });
            }
            (_, None) if first_segment != 1 => {
                return Err(Corruption::SegmentMissing { expected: 1, found: first_segment });
            }
            _ => {}
        }
        // openraft may learn of a commit before the accompanying snapshot has replaced the log. Discard a commit index
        // beyond the end of the log, or openraft would request missing entries.
        let last = self.contents.last().map(|position| position.index);
        self.contents.committed = self.contents.committed.filter(|committed| Some(committed.index) <= last);
        Ok(self.contents)
    }
}

/// Recovers the log from the data directory.
pub(super) fn recover(config: &WalConfig) -> Result<RecoveredLog, OpenError> {
    let dir = config.segment_dir();
    let segments = list_segments(&dir).map_err(io_error("list", &dir))?;
    let mark = read_high_water_mark(config, !segments.is_empty())?;
    let mut replay = ReplayState::default();
    let mut sealed = VecDeque::new();
    let mut newest = None;
    let mut next_sequence = None;
    let mut next_number = None;
    let mut torn_bytes = 0;
    let first_segment = segments.first().map_or(1, |(number, _)| *number);
    let segment_count = segments.len();
    for (position, (number, path)) in segments.into_iter().enumerate() {
        let bytes = fs::read(&path).map_err(io_error("read", &path))?;
        let corrupt = |offset, corruption| OpenError::Corrupt { path: path.clone(), offset, corruption };
        let header = SegmentHeader::decode(&bytes).map_err(|error| corrupt(0, Corruption::Header(error)))?;
        config.check_owner(&path, header.cluster, header.node)?;
        let expected = next_number.unwrap_or(number);
        if number != expected || header.number != number {
            let found = if number == expected { header.number } else { number };
            return Err(corrupt(0, Corruption::SegmentMissing { expected, found }));
        }
        let sequence = next_sequence.unwrap_or(header.first_sequence);
        if header.first_sequence != sequence {
            let found = header.first_sequence;
            return Err(corrupt(0, Corruption::Sequence { expected: sequence, found }));
        }
        let is_newest = position + 1 == segment_count;
        let read = read_segment(&bytes, sequence, is_newest, &mut replay)
            .map_err(|(offset, corruption)| corrupt(offset, corruption))?;
        next_sequence = Some(read.next_sequence);
        next_number = Some(number.saturating_add(1));
        torn_bytes = read.torn_bytes;
        if is_newest {
            newest = Some((path, number, read.used_bytes, read.last_index));
        } else {
            sealed.push_back(SealedSegment { path, last_index: read.last_index });
        }
    }
    let corrupt = |corruption| OpenError::Corrupt { path: dir.clone(), offset: 0, corruption };
    let mut contents = replay.finish(first_segment).map_err(corrupt)?;
    contents.torn_bytes = torn_bytes;
    let next_sequence = next_sequence.unwrap_or(1);
    check_high_water_mark(&mark, next_sequence.saturating_sub(1), &contents).map_err(corrupt)?;
    Ok(RecoveredLog { contents, sealed, newest_segment: newest, next_sequence })
}

fn read_high_water_mark(config: &WalConfig, segments_exist: bool) -> Result<HighWaterMark, OpenError> {
    let path = config.mark_path();
    let corrupt = |corruption| OpenError::Corrupt { path: path.clone(), offset: 0, corruption };
    let bytes = HighWaterMarkFile::read(&path).map_err(io_error("read", &path))?;
    let mark = match bytes {
        Some(bytes) => HighWaterMark::decode(&bytes).ok_or_else(|| corrupt(Corruption::MarkUnreadable))?,
        None if segments_exist => return Err(corrupt(Corruption::HighWaterMarkMissing)),
        None => return Ok(HighWaterMark { node: config.node, ..HighWaterMark::default() }),
    };
    config.check_owner(&path, config.cluster, mark.node)?;
    if !segments_exist && mark.sequence != 0 {
        return Err(corrupt(Corruption::SegmentsMissing(mark.sequence)));
    }
    Ok(mark)
}

fn check_high_water_mark(
    mark: &HighWaterMark,
    last_sequence: u64,
    contents: &LogContents,
) -> Result<(), Corruption> {
    if last_sequence < mark.sequence {
        return Err(Corruption::BelowHighWaterMark { found: last_sequence, acknowledged: mark.sequence });
    }
    if let Some(acknowledged) = mark.vote
        && contents.vote < Some(acknowledged)
    {
        return Err(Corruption::VoteRolledBack { found: contents.vote, acknowledged });
    }
    let found = contents.last().map(|position| (position.term, position.index));
    if last_sequence == mark.sequence && found != mark.last {
        return Err(Corruption::HighWaterMarkMismatch { found, acknowledged: mark.last });
    }
    Ok(())
}

struct SegmentSummary {
    next_sequence: u64,
    /// End offset of the last valid record.
    used_bytes: u64,
    last_index: Option<u64>,
    torn_bytes: u64,
}

/// Replays one segment. Errors include the byte offset.
fn read_segment(
    bytes: &[u8],
    first_sequence: u64,
    is_newest: bool,
    replay: &mut ReplayState,
) -> Result<SegmentSummary, (u64, Corruption)> {
    let mut at = SEGMENT_HEADER_LEN;
    let mut sequence = first_sequence;
    let mut last_index = None;
    let mut torn_bytes = 0;
    loop {
        let offset = at as u64;
        let rest = bytes.get(at..).unwrap_or_default();
        if rest.iter().all(|byte| *byte == 0) && (is_newest || rest.is_empty()) {
            break;
        }
        match Record::decode(rest) {
            Ok(decoded) => {
                if decoded.sequence != sequence {
                    let corruption = Corruption::Sequence { expected: sequence, found: decoded.sequence };
                    return Err((offset, corruption));
                }
                if let Record::Entry(entry) = &decoded.record {
                    last_index = last_index.max(Some(entry.position.index));
                }
                replay.apply(decoded.record).map_err(|corruption| (offset, corruption))?;
                sequence = sequence.saturating_add(1);
                at += decoded.len;
            }
            Err(error @ (RecordError::UnknownKind(_) | RecordError::InvalidBody { .. })) => {
                return Err((offset, Corruption::Unreadable(error)));
            }
            Err(error) if !is_newest => return Err((offset, Corruption::BadRecordInSealedSegment(error))),
            Err(error) => {
                if let Some(later) = find_later_write(rest, sequence) {
                    return Err((offset, Corruption::BadRecord { error, later_record: later }));
                }
                torn_bytes = rest.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
                break;
            }
        }
    }
    Ok(SegmentSummary { next_sequence: sequence, used_bytes: at as u64, last_index, torn_bytes })
}

/// Scans byte by byte past an invalid record for a valid record from a later write.
fn find_later_write(bytes: &[u8], bad_sequence: u64) -> Option<u64> {
    (1..bytes.len()).find_map(|at| {
        let rest = bytes.get(at..)?;
        let claimed = peek_sequence(rest)?;
        // No segment has 2^32 records. This bound only serves to avoid needless checksum computations.
        let is_plausible = claimed > bad_sequence && claimed - bad_sequence < 1 << 32;
        let decoded = is_plausible.then(|| Record::decode(rest).ok())??;
        let write_start = decoded.sequence.saturating_sub(u64::from(decoded.index_in_write));
        (write_start > bad_sequence).then_some(decoded.sequence)
    })
}
