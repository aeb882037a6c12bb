//! Opens the audit log database, repairs it, and compacts it to reclaim the space of removed rows.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io};

use parking_lot::Mutex;

use super::block::{put_blocks, read_block};
use super::database::Database;
use super::search_index::Index;
use super::{
    ANCHOR_KEY, AuditLogError, AuditLogHead, BATCH_ROWS, CONTIGUOUS_KEY, ChainedRow, Counters, RowReader,
    catch_sled_panic, encode_anchor, key, read_anchor, row_number,
};
use crate::diagnostics::format_with_source;
use crate::storage::disk::{DiskSpace, io_error};
use crate::storage::wal::sync_dir;

/// How long to wait for the lock. A database that was just closed holds it until sled's threads have exited.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The key in the `meta` tree that stores the anchor's row number as of the last compaction.
const COMPACTED_KEY: &[u8] = b"rewritten";
/// Minimum number of removed rows that justifies a compaction.
const COMPACTION_MIN_ROWS: u64 = if cfg!(test) { 1000 } else { 100_000 };
/// More rows than fit into a block.
const BLOCK_ROWS_MAX: u64 = 100;
/// More rows than fit into a leaf page. Within this distance of the last readable row, every number is tried.
const LEAF_ROWS_MAX: u64 = 2048;
/// How far beyond the last known row to look for readable ones.
const SEARCH_ROWS: u64 = 1 << 20;

/// Opens the database in `dir`. If it is known or found to be corrupt, it is moved aside and replaced with a copy of
/// its readable rows.
pub(super) fn open(dir: &Path, is_corrupt: bool) -> Result<RowReader, AuditLogError> {
    recover_compaction(dir)?;
    let opened = open_or_recover(dir)?;
    let tail = match scan(&opened) {
        Err(error) if error.is_corruption() => None,
        tail => Some(tail?),
    };
    let intact_tail = tail.filter(|_| !is_corrupt);
    let (action, fill): (_, Fill) = match intact_tail {
        Some(_) if !should_compact(&opened)? => return Ok(opened),
        Some(_) => ("compacting", copy_live_rows),
        None => ("repairing", copy_readable_rows),
    };
    tracing::info!(path = %dir.display(), "{action} the audit log, which can take minutes");
    if let Err(error) = write_copy(dir, &opened, fill) {
        tracing::warn!(error = %format_with_source(&error), "failed to rewrite the audit log");
        remove(&compaction_paths(dir).0)?;
        return if tail.is_some() { Ok(opened) } else { start_empty(dir, &error) };
    }
    drop(opened);
    let opened = switch_to_copy(dir, intact_tail)?;
    scan(&opened)?;
    Ok(opened)
}

/// Finds the last contiguous row, and returns the last stored one.
fn scan(reader: &RowReader) -> Result<AuditLogHead, AuditLogError> {
    let (stored, anchor) = (reader.status().contiguous_up_to, reader.anchor().number);
    // If the most recent rows were lost, the stored row number is too high, so restart from the anchor.
    let mut last = if reader.hash(stored)?.is_some() { stored } else { anchor };
    while let Some(next) = reader.contiguous_step(last)? {
        last = next;
    }
    reader.counters.last_contiguous_row.store(last, Ordering::Release);
    reader.tail()
}

fn open_or_recover(dir: &Path) -> Result<RowReader, AuditLogError> {
    // Delete half-written sled snapshots. sled would otherwise try to load one as its latest snapshot.
    remove_files(dir, |name| name.ends_with(".generating"))?;
    let error = match open_when_unlocked(dir) {
        Err(error) if error.is_corruption() => error,
        opened => return opened,
    };
    // sled's snapshots only speed up startup, so they are safe to delete.
    if remove_files(dir, |name| name.starts_with("snap."))?
        && let Ok(opened) = open_when_unlocked(dir)
    {
        tracing::warn!(path = %dir.display(), error = %format_with_source(&error), "discarded a corrupt audit log snapshot");
        return Ok(opened);
    }
    start_empty(dir, &error)
}

fn start_empty(dir: &Path, error: &AuditLogError) -> Result<RowReader, AuditLogError> {
    let moved_to = move_aside(dir)?;
    tracing::error!(
        path = %moved_to.display(),
        error = %format_with_source(error),
        "moved the corrupt audit log aside; its rows will be fetched from other nodes"
    );
    try_open(dir)
}

/// Deletes the files whose names match. Returns true if there were any.
fn remove_files(dir: &Path, is_match: impl Fn(&str) -> bool) -> Result<bool, AuditLogError> {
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
fn open_when_unlocked(dir: &Path) -> Result<RowReader, AuditLogError> {
    let started = Instant::now();
    loop {
        match try_open(dir) {
            // sled reports a database lock that is already held as `ErrorKind::Other`. Unrelated errors of that kind
            // are also retried, and are returned once the timeout expires.
            Err(AuditLogError::Store(sled::Error::Io(error)))
                if error.kind() == io::ErrorKind::Other && started.elapsed() < LOCK_TIMEOUT =>
            {
                std::thread::sleep(LOCK_POLL_INTERVAL);
            }
            opened => return opened,
        }
    }
}

fn try_open(dir: &Path) -> Result<RowReader, AuditLogError> {
    catch_sled_panic(|| {
        let database = Database::open(dir)?;
        let stored = database.meta.get(CONTIGUOUS_KEY)?.and_then(|value| row_number(&value)).unwrap_or(0);
        let anchor = database.meta.get(ANCHOR_KEY)?.and_then(|value| read_anchor(&value)).unwrap_or_default();
        let counters = Counters {
            anchor: Mutex::new(anchor),
            last_contiguous_row: AtomicU64::new(stored),
            ..Counters::default()
        };
        Ok(RowReader {
            database: Arc::new(Mutex::new(Some(Arc::new(database)))),
            counters: Arc::new(counters),
            index: Arc::new(Index::new(dir.with_extension("index"))),
            rollups: Arc::default(),
        })
    })
}

/// Moves a corrupt directory out of the way, under a name that is not yet taken.
fn move_aside(dir: &Path) -> Result<PathBuf, AuditLogError> {
    let name = dir.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let free =
        (1u32..).map(|n| dir.with_file_name(format!("{name}.damaged-{n}"))).find(|path| !path.exists());
    let target = free.unwrap_or_else(|| dir.with_extension("damaged"));
    fs::rename(dir, &target).map_err(io_error("move aside", dir))?;
    Ok(target)
}

/// Returns true if removed rows outnumber live ones. sled reuses freed space but never releases it, so compaction
/// copies the live rows to a new database.
fn should_compact(reader: &RowReader) -> Result<bool, AuditLogError> {
    let removed = reader.anchor().number;
    let before =
        reader.database()?.meta.get(COMPACTED_KEY)?.and_then(|value| row_number(&value)).unwrap_or(0);
    let live_rows = reader.tail()?.number.saturating_sub(removed);
    Ok(removed.saturating_sub(before) >= live_rows.max(COMPACTION_MIN_ROWS))
}

/// Returns the temporary paths of the new and old databases.
fn compaction_paths(dir: &Path) -> (PathBuf, PathBuf) {
    (dir.with_extension("new"), dir.with_extension("old"))
}

/// Recovers from a crash while switching to a compacted database. The old one is kept until the new one opens.
fn recover_compaction(dir: &Path) -> Result<(), AuditLogError> {
    let (new, old) = compaction_paths(dir);
    if old.exists() {
        if dir.exists() && open_when_unlocked(dir).is_err() {
            remove(dir)?;
        }
        if !dir.exists() {
            return rename(&old, dir).and_then(|()| remove(&new));
        }
    }
    discard(&old, &new)
}

/// Deletes the old database. Renames it first, so that the `.old` path never holds a partially deleted database.
fn discard(old: &Path, new: &Path) -> Result<(), AuditLogError> {
    if old.exists() {
        remove(new)?;
        rename(old, new)?;
    }
    remove(new)
}

fn remove(path: &Path) -> Result<(), AuditLogError> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io_error("remove", path)(error).into()),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn rename(from: &Path, to: &Path) -> Result<(), AuditLogError> {
    fs::rename(from, to).map_err(io_error("rename", from))?;
    match to.parent() {
        Some(parent) => Ok(sync_dir(parent).map_err(io_error("write", parent))?),
        None => Ok(()),
    }
}

type Fill = fn(&RowReader, &Database) -> Result<(), AuditLogError>;

/// Creates the new database, fills it and syncs it.
fn write_copy(dir: &Path, source: &RowReader, fill: Fill) -> Result<(), AuditLogError> {
    let size = source.size_on_disk()?;
    if DiskSpace::for_path(dir).is_ok_and(|space| space.free_bytes < size) {
        return Err(io_error("copy", dir)(io::ErrorKind::StorageFull.into()).into());
    }
    catch_sled_panic(|| {
        let target = Database::open(&compaction_paths(dir).0)?;
        fill(source, &target)?;
        target.meta.insert(COMPACTED_KEY, &source.anchor().number.to_be_bytes())?;
        target.sync()
    })
}

fn copy_live_rows(source: &RowReader, target: &Database) -> Result<(), AuditLogError> {
    let database = source.database()?;
    // The first live row may be in the middle of a block, so copy from the start of that block.
    let first = key(source.anchor().number.saturating_add(1), u16::MAX);
    let block = database.rows.range(..=first).next_back().transpose()?;
    let first = block.and_then(|(key, _)| row_number(&key)).unwrap_or_default();
    copy(database.rows.range(key(first, 0)..), &target.rows)?;
    copy(database.meta.iter(), &target.meta)
}

fn copy(from: sled::Iter, to: &sled::Tree) -> Result<(), AuditLogError> {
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

/// Switches to the new database. Rolls back if it cannot be opened or its last row does not match `tail`. Without a
/// `tail`, the old database is corrupt and is kept as evidence.
fn switch_to_copy(dir: &Path, tail: Option<AuditLogHead>) -> Result<RowReader, AuditLogError> {
    let (new, old) = compaction_paths(dir);
    rename(dir, &old)?;
    rename(&new, dir)?;
    match open_when_unlocked(dir) {
        Ok(opened) if tail.is_none() => {
            let moved_to = move_aside(&old)?;
            tracing::error!(path = %moved_to.display(), "moved the corrupt audit log aside and kept its readable rows");
            Ok(opened)
        }
        Ok(opened) if Some(opened.tail()?) == tail => {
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

/// Copies the readable rows out of a corrupt database, so that one bad page costs only its own rows.
fn copy_readable_rows(source: &RowReader, target: &Database) -> Result<(), AuditLogError> {
    let (database, anchor) = (source.database()?, source.anchor());
    target.meta.insert(ANCHOR_KEY, encode_anchor(anchor))?;
    let known = source.tail().unwrap_or(anchor).number.max(source.status().contiguous_up_to);
    let mut copied = anchor.number.saturating_sub(BLOCK_ROWS_MAX);
    let mut next = copied;
    while next < known.max(copied).saturating_add(SEARCH_ROWS) {
        match block_at_or_after(&database, next) {
            Ok(rows) => {
                let Some(last) = rows.last() else { break };
                (copied, next) = (last.number, last.number.saturating_add(1));
                let mut batch = sled::Batch::default();
                put_blocks(&mut batch, rows.iter().collect())?;
                target.rows.apply_batch(batch)?;
            }
            Err(error) if error.is_corruption() => {
                next = next.saturating_add(1 + (next - copied) / LEAF_ROWS_MAX);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn block_at_or_after(database: &Database, number: u64) -> Result<Vec<ChainedRow>, AuditLogError> {
    catch_sled_panic(|| {
        let mut parts = database.rows.range(key(number, 0)..);
        let Some((first_key, value)) = parts.next().transpose()? else { return Ok(Vec::new()) };
        read_block(&first_key, &value, &mut parts)
    })
}
