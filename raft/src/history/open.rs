//! Opens the history database and compacts it to reclaim the space of removed rows.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::search_index::Index;
use super::{
    ANCHOR_KEY, BATCH_ROWS, CONTIGUOUS_KEY, Counters, HistoryError, HistoryHead, HistoryReader,
    catch_sled_panic, key, read_anchor, row_number,
};
use crate::disk::{DiskSpace, io_error};
use crate::error_chain::format_with_source;
use crate::wal::sync_dir;

const CACHE_BYTES: u64 = 32 * 1024 * 1024;
/// How long to wait for the lock. A database that was just closed holds it until sled's threads have exited.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The key in the `meta` tree that stores the anchor's row number as of the last compaction.
const COMPACTED_KEY: &[u8] = b"rewritten";
/// Minimum number of removed rows that justifies a compaction.
const COMPACTION_MIN_ROWS: u64 = if cfg!(test) { 1000 } else { 100_000 };

pub(super) struct OpenDatabase {
    pub(super) db: sled::Db,
    pub(super) reader: HistoryReader,
    pub(super) meta: sled::Tree,
}

/// Opens the database in `dir`. A corrupt one is moved aside, because its rows can be fetched from peers.
pub(super) fn open(dir: &Path) -> Result<OpenDatabase, HistoryError> {
    recover_compaction(dir)?;
    let opened = open_or_recover(dir)?;
    if !should_compact(&opened)? {
        return Ok(opened);
    }
    if let Err(error) = compact(dir, &opened) {
        tracing::warn!(error = %format_with_source(&error), "failed to compact the audit log");
        remove(&compaction_paths(dir).0)?;
        return Ok(opened);
    }
    let tail = opened.reader.tail()?;
    drop(opened);
    switch_to_compacted(dir, tail)
}

fn open_or_recover(dir: &Path) -> Result<OpenDatabase, HistoryError> {
    // Delete half-written sled snapshots. sled would otherwise try to load one as its latest snapshot.
    remove_files(dir, |name| name.ends_with(".generating"))?;
    let error = match open_when_unlocked(dir) {
        Err(error) if is_corruption(&error) => error,
        opened => return opened,
    };
    // sled's snapshots only speed up startup, so they are safe to delete.
    if remove_files(dir, |name| name.starts_with("snap."))?
        && let Ok(opened) = open_when_unlocked(dir)
    {
        tracing::warn!(path = %dir.display(), error = %format_with_source(&error), "discarded a corrupt audit log snapshot");
        return Ok(opened);
    }
    let moved_to = move_aside(dir)?;
    tracing::error!(
        path = %moved_to.display(),
        error = %format_with_source(&error),
        "moved the corrupt audit log aside; its rows will be fetched from other nodes"
    );
    try_open(dir)
}

/// Deletes the files whose names match. Returns true if there were any.
fn remove_files(dir: &Path, is_match: impl Fn(&str) -> bool) -> Result<bool, HistoryError> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(source) => return Err(io_error("read", dir)(source).into()),
    };
    let mut removed = false;
    for entry in entries {
        let path = entry.map_err(io_error("read", dir))?.path();
        if path.is_file() && path.file_name().is_some_and(|name| is_match(&name.to_string_lossy())) {
            fs::remove_file(&path).map_err(io_error("clean up", dir))?;
            removed = true;
        }
    }
    Ok(removed)
}

#[expect(clippy::disallowed_methods, reason = "runs on a blocking thread")]
fn open_when_unlocked(dir: &Path) -> Result<OpenDatabase, HistoryError> {
    let started = Instant::now();
    loop {
        match try_open(dir) {
            // sled reports a database lock that is already held as `ErrorKind::Other`. Unrelated errors of that kind
            // are also retried, and are returned once the timeout expires.
            Err(HistoryError::Store(sled::Error::Io(error)))
                if error.kind() == io::ErrorKind::Other && started.elapsed() < LOCK_TIMEOUT =>
            {
                std::thread::sleep(LOCK_POLL_INTERVAL);
            }
            opened => return opened,
        }
    }
}

fn open_sled_database(dir: &Path) -> Result<sled::Db, sled::Error> {
    sled::Config::new().path(dir).flush_every_ms(None).cache_capacity(CACHE_BYTES).open()
}

fn try_open(dir: &Path) -> Result<OpenDatabase, HistoryError> {
    catch_sled_panic(|| {
        let db = open_sled_database(dir)?;
        let rows = db.open_tree("rows")?;
        let meta = db.open_tree("meta")?;
        let stored = meta.get(CONTIGUOUS_KEY)?.and_then(|value| row_number(&value)).unwrap_or(0);
        let anchor = meta.get(ANCHOR_KEY)?.and_then(|value| read_anchor(&value)).unwrap_or_default();
        let counters = Counters { anchor: Mutex::new(anchor), ..Counters::default() };
        let index = Arc::new(Index::new(dir.with_extension("index")));
        let reader = HistoryReader { rows, counters: Arc::new(counters), index, rollups: Arc::default() };
        // If the most recent rows were lost, the stored row number is too high, so restart from the anchor.
        let known = if reader.hash(stored)?.is_some() { stored } else { anchor.number };
        let complete = reader.last_contiguous_after(known)?;
        reader.counters.last_contiguous_row.store(complete, Ordering::Release);
        Ok(OpenDatabase { db, reader, meta })
    })
}

/// Returns true if the error indicates corruption rather than a permission problem, a held lock or a full disk.
fn is_corruption(error: &HistoryError) -> bool {
    match error {
        HistoryError::Store(sled::Error::Io(error)) => {
            matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::InvalidData)
        }
        HistoryError::Store(_) | HistoryError::Panicked | HistoryError::CorruptRow(_) => true,
        HistoryError::Io(_)
        | HistoryError::ChainMismatch(_)
        | HistoryError::Unverifiable(_)
        | HistoryError::TooManyToSort
        | HistoryError::Closed => false,
    }
}

/// Moves a corrupt directory out of the way, under a name that is not yet taken.
fn move_aside(dir: &Path) -> Result<PathBuf, HistoryError> {
    let name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let free =
        (1u32..).map(|n| dir.with_file_name(format!("{name}.damaged-{n}"))).find(|path| !path.exists());
    let target = free.unwrap_or_else(|| dir.with_extension("damaged"));
    fs::rename(dir, &target).map_err(io_error("move aside", dir))?;
    Ok(target)
}

/// Returns true if removed rows outnumber live ones. sled reuses freed space but never releases it, so compaction
/// copies the live rows to a new database.
fn should_compact(database: &OpenDatabase) -> Result<bool, HistoryError> {
    let removed = database.reader.anchor().number;
    let before = database.meta.get(COMPACTED_KEY)?.and_then(|value| row_number(&value)).unwrap_or(0);
    let live_rows = database.reader.tail()?.number.saturating_sub(removed);
    Ok(removed.saturating_sub(before) >= live_rows.max(COMPACTION_MIN_ROWS))
}

/// Returns the temporary paths of the new and old databases.
fn compaction_paths(dir: &Path) -> (PathBuf, PathBuf) {
    (dir.with_extension("new"), dir.with_extension("old"))
}

/// Recovers from a crash while switching to a compacted database. The old one is kept until the new one opens.
fn recover_compaction(dir: &Path) -> Result<(), HistoryError> {
    let (new, old) = compaction_paths(dir);
    if old.exists() {
        if dir.exists() && open_when_unlocked(dir).is_err() {
            remove(dir)?;
        }
        if !dir.exists() {
            return rename(&old, dir).and_then(|()| remove(&new));
        }
    }
    discard(&old, &new)?;
    remove(&new)
}

/// Deletes the old database. Renames it first, so that the `.old` path never holds a partially deleted database.
fn discard(old: &Path, new: &Path) -> Result<(), HistoryError> {
    if old.exists() {
        remove(new)?;
        rename(old, new)?;
    }
    remove(new)
}

fn remove(path: &Path) -> Result<(), HistoryError> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io_error("remove", path)(error).into()),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn rename(from: &Path, to: &Path) -> Result<(), HistoryError> {
    fs::rename(from, to).map_err(io_error("rename", from))?;
    match to.parent() {
        Some(parent) => Ok(sync_dir(parent).map_err(io_error("write", parent))?),
        None => Ok(()),
    }
}

fn compact(dir: &Path, opened: &OpenDatabase) -> Result<(), HistoryError> {
    let (new, _) = compaction_paths(dir);
    let size = opened.db.size_on_disk()?;
    if DiskSpace::for_path(dir).is_ok_and(|space| space.free_bytes < size) {
        return Err(io_error("compact", dir)(io::ErrorKind::StorageFull.into()).into());
    }
    catch_sled_panic(|| {
        let target = open_sled_database(&new)?;
        let (rows, meta) = (target.open_tree("rows")?, target.open_tree("meta")?);
        // The first live row may be in the middle of a block, so copy from the start of that block.
        let first = key(opened.reader.anchor().number.saturating_add(1), u16::MAX);
        let block = opened.reader.rows.range(..=first).next_back().transpose()?;
        let first = block.and_then(|(key, _)| row_number(&key)).unwrap_or_default();
        copy(opened.reader.rows.range(key(first, 0)..), &rows)?;
        copy(opened.meta.iter(), &meta)?;
        meta.insert(COMPACTED_KEY, &opened.reader.anchor().number.to_be_bytes())?;
        target.flush()?;
        Ok(())
    })?;
    Ok(sync(&new).map_err(io_error("write", &new))?)
}

fn copy(from: sled::Iter, to: &sled::Tree) -> Result<(), HistoryError> {
    let mut batch = sled::Batch::default();
    for (count, entry) in (1..).zip(from) {
        let (key, value) = entry?;
        batch.insert(key, value);
        if count % BATCH_ROWS == 0 {
            to.apply_batch(std::mem::take(&mut batch))?;
        }
    }
    Ok(to.apply_batch(batch)?)
}

/// Recursively fsyncs `path`, which sled does not do. The copy must be durable before the old database is deleted.
fn sync(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            sync(&entry?.path())?;
        }
    }
    File::open(path)?.sync_all()
}

/// Switches to the compacted database. Rolls back if it cannot be opened or its last row does not match `tail`.
fn switch_to_compacted(dir: &Path, tail: HistoryHead) -> Result<OpenDatabase, HistoryError> {
    let (new, old) = compaction_paths(dir);
    rename(dir, &old)?;
    rename(&new, dir)?;
    match open_when_unlocked(dir) {
        Ok(opened) if opened.reader.tail()? == tail => {
            discard(&old, &new)?;
            tracing::info!(path = %dir.display(), "compacted the audit log");
            Ok(opened)
        }
        opened => {
            tracing::warn!("failed to verify the compacted audit log; keeping the original");
            drop(opened);
            remove(dir)?;
            rename(&old, dir)?;
            open_when_unlocked(dir)
        }
    }
}
