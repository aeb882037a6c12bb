//! Columnar search index for the history.
//!
//! Rows are grouped into segments of 65,536, and every text column is dictionary-encoded. A search matches its pattern
//! against a segment's distinct values once, then only compares IDs.
//!
//! The index is derived entirely from the rows. Segment boundaries are fixed. A full segment is an immutable file next
//! to the database, and is rebuilt if it is missing, corrupt or does not match the stored rows. The active segment is
//! in memory and takes only contiguous rows, so log replay does not affect it. Searches skip rows removed by retention,
//! and fully expired segments are deleted.

use std::{
    collections::{BTreeMap, HashMap},
    fs, io,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
};

use serde::{Deserialize, Serialize};
use tessera_core::{
    audit::HistoryRowOf,
    audit::search::{Column, Condition, RowKind, TEXTS, texts},
    time::UnixMillis,
};

use super::{ChainHash, ChainedRow, HistoryError, HistoryReader, io_error};
use crate::codec::{self, reader::Reader};
use crate::lock::locked;

/// Rows per segment. Row offsets and dictionary IDs must fit in 16 bits.
pub(super) const SEGMENT_ROWS: u64 = if cfg!(test) { 64 } else { 1 << 16 };
/// Memory budget for cached segments. The oldest are evicted first.
const CACHE_BYTES: usize = 128 * 1024 * 1024;
/// Number of rows per read.
const READ_ROWS: usize = 2048;
const ZSTD_LEVEL: i32 = 1;
/// File signature. The last character is the format version.
const MAGIC: &[u8; 8] = b"tessidx1";

/// A dictionary-encoded column.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Texts {
    /// The dictionary ID of each row's value.
    rows: Vec<u16>,
    /// The distinct values, concatenated.
    text: String,
    /// The end offset of each value in `text`.
    ends: Vec<u32>,
}

impl Texts {
    /// Returns the distinct values.
    pub(super) fn values(&self) -> impl Iterator<Item = &str> {
        let mut begin = 0;
        self.ends.iter().map(move |end| {
            let end = usize::try_from(*end).unwrap_or(usize::MAX);
            self.text.get(std::mem::replace(&mut begin, end)..end).unwrap_or_default()
        })
    }

    fn value(&self, place: u16) -> Option<&str> {
        let end_of = |place: u16| usize::try_from(*self.ends.get(usize::from(place))?).ok();
        self.text.get(place.checked_sub(1).map_or(Some(0), end_of)?..end_of(place)?)
    }

    /// Evaluates `condition` for each distinct value.
    pub(super) fn select(&self, condition: &Condition) -> Vec<bool> {
        condition.select(&self.text, &self.ends)
    }

    /// Returns each row's index into [`Self::values`].
    pub(super) fn rows(&self) -> &[u16] {
        &self.rows
    }
}

/// The columns for a range of consecutive rows.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Segment {
    /// Number of the first row.
    pub(super) first: u64,
    /// Hash of the last row.
    hash: ChainHash,
    pub(super) times: Vec<u64>,
    pub(super) kinds: Vec<u8>,
    /// In the order of [`TEXTS`].
    texts: Vec<Texts>,
}

impl Segment {
    /// Returns the data for `column`, or `None` if it is not a text column.
    pub(super) fn texts(&self, column: Column) -> Option<&Texts> {
        self.texts.get(TEXTS.iter().position(|known| *known == column)?)
    }

    fn next(&self) -> u64 {
        self.first.saturating_add(u64::try_from(self.times.len()).unwrap_or(u64::MAX))
    }

    fn bytes(&self) -> usize {
        let texts: usize = self
            .texts
            .iter()
            .map(|texts| texts.text.len() + 2 * texts.rows.len() + 4 * texts.ends.len())
            .sum();
        texts + 9 * self.times.len()
    }
}

/// Returns the code stored in [`Segment::kinds`].
pub(super) const fn kind_number(kind: RowKind) -> u8 {
    match kind {
        RowKind::Audit => 0,
        RowKind::Report => 1,
        RowKind::Seal => 2,
    }
}

#[derive(Debug)]
struct Growing {
    segment: Segment,
    /// Maps values to dictionary IDs, per column.
    places: Vec<HashMap<Box<[u8]>, u16>>,
}

impl Growing {
    fn new(first: u64) -> Self {
        let texts = TEXTS.iter().map(|_| Texts::default()).collect();
        let places = TEXTS.iter().map(|_| HashMap::new()).collect();
        Self { segment: Segment { first, texts, ..Segment::default() }, places }
    }

    /// Adds the next row. An undecodable row is indexed with empty values, so that it stays visible in the audit log.
    fn add(&mut self, row: &ChainedRow) {
        let decoded = Reader::new(&row.bytes).whole::<HistoryRowOf<&[u8]>>().ok();
        let mut count = String::new();
        let (at, values) = match &decoded {
            Some(row) => texts(row, &mut count),
            None => {
                (UnixMillis(self.segment.times.last().copied().unwrap_or_default()), [&b""[..]; TEXTS.len()])
            }
        };
        let kind = decoded.as_ref().map(RowKind::of).unwrap_or_default();
        let segment = &mut self.segment;
        segment.times.push(at.0);
        segment.kinds.push(kind_number(kind));
        segment.hash = row.hash;
        for ((texts, places), value) in segment.texts.iter_mut().zip(&mut self.places).zip(values) {
            // Most columns repeat the previous row's value.
            let repeated =
                texts.rows.last().filter(|last| texts.value(**last).map(str::as_bytes) == Some(value));
            let place = match repeated.or_else(|| places.get(value)) {
                Some(place) => *place,
                None => {
                    // There are never more distinct values than rows, so the ID fits.
                    let place = u16::try_from(texts.ends.len()).unwrap_or(u16::MAX);
                    texts.text.push_str(std::str::from_utf8(value).unwrap_or_default());
                    texts.ends.push(u32::try_from(texts.text.len()).unwrap_or(u32::MAX));
                    places.insert(value.into(), place);
                    place
                }
            };
            texts.rows.push(place);
        }
    }
}

/// Returns the segment that contains row `number`.
pub(super) const fn segment_of(number: u64) -> u64 {
    number.saturating_sub(1) / SEGMENT_ROWS
}

/// Returns the row numbers that a segment covers.
const fn numbers_of(segment: u64) -> RangeInclusive<u64> {
    let before = segment.saturating_mul(SEGMENT_ROWS);
    before.saturating_add(1)..=before.saturating_add(SEGMENT_ROWS)
}

#[derive(Debug, Default)]
struct Segments {
    /// The segment being filled, or `None` before indexing starts.
    growing: Option<Growing>,
    /// Cache of full segments.
    full: BTreeMap<u64, Arc<Segment>>,
    bytes: usize,
}

impl Segments {
    /// Caches a segment and evicts the oldest ones if the cache is over budget.
    fn keep(&mut self, number: u64, segment: &Arc<Segment>) {
        self.bytes += segment.bytes();
        if let Some(known) = self.full.insert(number, segment.clone()) {
            self.bytes = self.bytes.saturating_sub(known.bytes());
        }
        while self.bytes > CACHE_BYTES
            && self.full.len() > 1
            && let Some((_, oldest)) = self.full.pop_first()
        {
            self.bytes = self.bytes.saturating_sub(oldest.bytes());
        }
    }
}

#[derive(Debug)]
pub(super) struct Index {
    dir: PathBuf,
    segments: Mutex<Segments>,
    stopping: AtomicBool,
}

impl Index {
    /// Creates an index in `dir`. The directory is created lazily.
    pub(super) fn new(dir: PathBuf) -> Self {
        Self { dir, segments: Mutex::default(), stopping: AtomicBool::new(false) }
    }

    /// Cancels background indexing.
    pub(super) fn stop(&self) {
        self.stopping.store(true, Ordering::Relaxed);
    }

    fn lock(&self) -> MutexGuard<'_, Segments> {
        locked(&self.segments)
    }

    fn go_on(&self) -> Result<(), HistoryError> {
        if self.stopping.load(Ordering::Relaxed) { Err(HistoryError::Closed) } else { Ok(()) }
    }

    /// Indexes the rows added since the last call.
    pub(super) fn catch_up(&self, history: &HistoryReader) -> Result<(), HistoryError> {
        loop {
            self.go_on()?;
            let complete = history.status().complete;
            let first_kept = history.anchor().number.saturating_add(1);
            let mut segments = self.lock();
            let next = segments.growing.as_ref().map(|growing| growing.segment.next());
            let next = match next.filter(|next| *next >= first_kept) {
                Some(next) => next,
                None => {
                    // Earlier segments are loaded or built on demand.
                    let first = first_kept.max(*numbers_of(segment_of(complete.max(1))).start());
                    segments.growing = Some(Growing::new(first));
                    first
                }
            };
            if next > complete {
                return Ok(());
            }
            let last = complete.min(*numbers_of(segment_of(next)).end());
            let rows = history.range(next, last, READ_ROWS)?;
            let Some(growing) = &mut segments.growing else { return Ok(()) };
            add_all(growing, next, &rows)?;
            if growing.segment.next() > *numbers_of(segment_of(next)).end() {
                let full = Growing::new(growing.segment.next());
                let full = Arc::new(std::mem::replace(growing, full).segment);
                self.write(segment_of(next), &full);
                segments.keep(segment_of(next), &full);
            }
        }
    }

    /// Builds missing segment files and deletes fully expired ones.
    pub(super) fn complete_files(&self, history: &HistoryReader) -> Result<(), HistoryError> {
        let first = segment_of(history.anchor().number.saturating_add(1));
        let growing = self.lock().growing.as_ref().map_or(0, |growing| segment_of(growing.segment.first));
        for number in first..growing {
            self.go_on()?;
            if !self.path(number).exists() {
                self.full(number, history)?;
            }
        }
        let Ok(files) = fs::read_dir(&self.dir) else { return Ok(()) };
        for path in files.filter_map(Result::ok).map(|file| file.path()) {
            let number = path.file_name().and_then(|name| u64::from_str_radix(name.to_str()?, 16).ok());
            if number.is_some_and(|number| number < first) {
                self.lock().full.retain(|known, _| *known >= first);
                if let Err(error) = fs::remove_file(&path) {
                    tracing::debug!(path = %path.display(), error = %error, "failed to delete an index segment");
                }
            }
        }
        Ok(())
    }

    /// Calls `f` with the given segment.
    pub(super) fn look<T>(
        &self,
        number: u64,
        history: &HistoryReader,
        look: impl FnOnce(&Segment) -> T,
    ) -> Result<T, HistoryError> {
        {
            let segments = self.lock();
            if let Some(growing) = &segments.growing
                && segment_of(growing.segment.first) == number
            {
                return Ok(look(&growing.segment));
            }
        }
        Ok(look(&*self.full(number, history)?))
    }

    /// Returns a full segment from the cache or its file, or rebuilds it from the rows.
    fn full(&self, number: u64, history: &HistoryReader) -> Result<Arc<Segment>, HistoryError> {
        if let Some(known) = self.lock().full.get(&number) {
            return Ok(known.clone());
        }
        let segment = match self.read(number, history) {
            Some(segment) => Arc::new(segment),
            None => {
                let made = Arc::new(self.make(number, history)?);
                self.write(number, &made);
                made
            }
        };
        self.lock().keep(number, &segment);
        Ok(segment)
    }

    fn make(&self, number: u64, history: &HistoryReader) -> Result<Segment, HistoryError> {
        let (start, end) = numbers_of(number).into_inner();
        let mut growing = Growing::new(start.max(history.anchor().number.saturating_add(1)));
        while growing.segment.next() <= end {
            self.go_on()?;
            let next = growing.segment.next();
            add_all(&mut growing, next, &history.range(next, end, READ_ROWS)?)?;
        }
        Ok(growing.segment)
    }

    fn path(&self, number: u64) -> PathBuf {
        self.dir.join(format!("{number:010x}"))
    }

    /// Reads a segment file. Returns `None` if it is missing, corrupt or does not match the stored rows.
    fn read(&self, number: u64, history: &HistoryReader) -> Option<Segment> {
        let bytes = fs::read(self.path(number)).ok()?;
        let (magic, rest) = bytes.split_first_chunk::<8>()?;
        let (crc, packed) = rest.split_first_chunk::<4>()?;
        if magic != MAGIC || crc32fast::hash(packed) != u32::from_le_bytes(*crc) {
            return None;
        }
        let segment: Segment = codec::decode_plain(&zstd::decode_all(packed).ok()?).ok()?;
        let last = *numbers_of(number).end();
        let sound = segment.next() == last.saturating_add(1)
            && segment.texts.len() == TEXTS.len()
            && segment.first <= history.anchor().number.saturating_add(1).max(*numbers_of(number).start());
        (sound && history.hash(last).ok()? == Some(segment.hash)).then_some(segment)
    }

    /// Writes a segment file. Failures are only logged, because the segment can be rebuilt.
    fn write(&self, number: u64, segment: &Segment) {
        if let Err(error) = self.try_write(number, segment) {
            tracing::warn!(error = %error, "failed to write an audit log index segment");
        }
    }

    fn try_write(&self, number: u64, segment: &Segment) -> Result<(), HistoryError> {
        let plain = codec::encode_plain(segment).map_err(|_| HistoryError::Row(segment.first))?;
        let failed = |action, path: &Path| {
            let path = path.to_owned();
            move |source: io::Error| io_error(action, &path, source)
        };
        let packed = zstd::encode_all(&*plain, ZSTD_LEVEL).map_err(failed("compress", &self.dir))?;
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&crc32fast::hash(&packed).to_le_bytes());
        bytes.extend_from_slice(&packed);
        fs::create_dir_all(&self.dir).map_err(failed("create", &self.dir))?;
        let (path, temporary) = (self.path(number), self.dir.join("new"));
        fs::write(&temporary, bytes).map_err(failed("write", &temporary))?;
        fs::rename(&temporary, &path).map_err(failed("rename", &path))
    }
}

/// Adds rows, which must be contiguous.
fn add_all(growing: &mut Growing, next: u64, rows: &[ChainedRow]) -> Result<(), HistoryError> {
    if rows.is_empty() {
        return Err(HistoryError::Row(next));
    }
    for row in rows {
        if row.number != growing.segment.next() {
            return Err(HistoryError::Row(growing.segment.next()));
        }
        growing.add(row);
    }
    Ok(())
}
