//! Converts the database of releases up to 0.4.0 to segments, and keeps it current while the node may go back.
//!
//! A start that finds the database copies the rows that the segments lack. That is all of them at first, the rest after a
//! crash, and the new ones after 0.4.0 has run again. Rows are copied unchecked, so that verification finds in them
//! exactly what it found before. From then on, only the segments are read, but rows are written to both. Once the format
//! level has risen, the database is deleted.
//!
//! 0.4.0 ignores `history/segments/`. If it replaces `history/`, the segments go with it, and are made again.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::old_database::OldDatabase;
use super::segments::{Segments, segment_of};
use super::{AuditLogError, ChainedRow, RETAINED_ROWS_MIN, files};
use crate::diagnostics::format_with_source;
use crate::storage::disk::io_error;
use crate::storage::wal::sync_dir;

/// sled's data file, without which its other files mean nothing.
const DATA_FILE: &str = "db";
/// More rows than fit into a block.
const BLOCK_ROWS_MAX: u64 = 100;
/// More rows than fit into a leaf page. Within this distance of the last readable row, every number is tried.
const LEAF_ROWS_MAX: u64 = 2048;
/// How far beyond the last known row to look for readable ones.
const SEARCH_ROWS: u64 = if cfg!(test) { 1 << 10 } else { 1 << 20 };
const COPY_BATCH_ROWS: usize = if cfg!(test) { 100 } else { 16_384 };
/// The conversion fails with this much space left, so that 0.4.0 can still run.
const SPARE_BYTES: usize = 32 << 20;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Undoes a compaction during which an earlier release was stopped. `.old` is complete for as long as it exists.
pub(super) fn undo_compaction(dir: &Path) -> Result<(), AuditLogError> {
    let old = dir.with_extension("old");
    if old.exists() {
        files::remove(dir)?;
        files::rename(&old, dir)?;
    }
    Ok(files::remove(&dir.with_extension("new"))?)
}

/// The old database, as a copy of the segments.
#[derive(Debug)]
pub(super) struct Mirror {
    dir: PathBuf,
    /// `None` after a failure. sled never forgets an error, so it has to be opened again.
    database: Option<OldDatabase>,
    /// Making it anew takes minutes, which would hold up logins. So it waits for the next start.
    is_corrupt: bool,
}

impl Mirror {
    /// Converts the old database in `dir`, if there is one.
    pub(super) fn convert(dir: &Path, segments: &Segments) -> Result<Option<Self>, AuditLogError> {
        let mut mirror = Self { dir: dir.to_owned(), database: None, is_corrupt: false };
        if !dir.join(DATA_FILE).try_exists().map_err(io_error("read", dir))? {
            return mirror.delete().map(|()| None);
        }
        let is_first = segments.bytes() == 0;
        let imported =
            OldDatabase::open(dir).and_then(|database| import(dir, &database, segments).map(|()| database));
        let database = match imported {
            Ok(database) => database,
            Err(error) if error.is_corruption() => {
                mirror.move_aside(&error)?;
                OldDatabase::open(dir)?
            }
            // 0.4.0 would never free the space.
            Err(error) if is_first => {
                return files::remove(&dir.join("segments")).map_err(Into::into).and(Err(error));
            }
            Err(error) => return Err(error),
        };
        match export(dir, &database, segments) {
            // The segments have every row, so only going back needs the peers.
            Err(AuditLogError::DiskFull) => {
                drop(database);
                return mirror.delete().map(|()| None);
            }
            exported => exported?,
        }
        Ok(Some(Self { database: Some(database), ..mirror }))
    }

    /// Runs `action` on the database, unless that is corrupt.
    pub(super) fn write<T: Default>(
        &mut self,
        action: impl Fn(&OldDatabase) -> Result<T, AuditLogError>,
    ) -> Result<T, AuditLogError> {
        if self.is_corrupt {
            return Ok(T::default());
        }
        files::check_space(&self.dir, 0)?;
        let database = self.database.take().map_or_else(|| OldDatabase::open(&self.dir), Ok);
        let written = database.and_then(|database| {
            let value = action(&database).inspect_err(|_| database.0.evict_cached_pages())?;
            self.database = Some(database);
            Ok(value)
        });
        match written {
            Err(error) if error.is_corruption() => {
                self.is_corrupt = true;
                tracing::error!(
                    error = %format_with_source(&error),
                    "the previous release's copy of the audit log is corrupt; restart this node before it goes back"
                );
                Ok(T::default())
            }
            written => written,
        }
    }

    /// Closes the database, and returns the names of its files with the data file first.
    fn close(&mut self) -> Result<Vec<String>, AuditLogError> {
        self.database = None;
        let mut names: Vec<_> = files::list(&self.dir)?.into_iter().map(|(name, _)| name).collect();
        names.retain(|name| {
            [DATA_FILE, "conf", "blobs"].contains(&name.as_str()) || name.starts_with("snap.")
        });
        names.sort_by_key(|name| name != DATA_FILE);
        Ok(names)
    }

    fn move_aside(&mut self, error: &AuditLogError) -> Result<(), AuditLogError> {
        let evidence = files::create_evidence_dir(&self.dir)?;
        for name in self.close()? {
            files::rename(&self.dir.join(&name), &evidence.join(&name))?;
        }
        tracing::error!(
            path = %evidence.display(),
            error = %format_with_source(error),
            "moved the corrupt audit log database aside and kept its readable rows"
        );
        Ok(())
    }

    pub(super) fn delete(&mut self) -> Result<(), AuditLogError> {
        for name in self.close()? {
            files::remove(&self.dir.join(name))?;
            sync_dir(&self.dir).map_err(io_error("sync", &self.dir))?;
        }
        Ok(())
    }
}

/// Copies the rows that the segments lack. If some are unreadable, it copies the others before it fails.
fn import(dir: &Path, database: &OldDatabase, segments: &Segments) -> Result<(), AuditLogError> {
    let anchor = database.anchor()?;
    if anchor.number > segments.anchor().number {
        segments.set_anchor(anchor)?;
    }
    segments.delete_expired()?;
    let anchor = segments.anchor().number;
    let last = database.end_of_block_before(u64::MAX).unwrap_or(anchor).max(database.contiguous_mark()?);
    // The first missing row may be in the middle of a block.
    let resume_at = |row: u64| segments.catalog().first_missing(row).saturating_sub(BLOCK_ROWS_MAX);
    let mut next = resume_at(anchor.saturating_add(1));
    let (mut readable, mut rows, mut outcome, mut reported_at) = (next, Vec::new(), Ok(()), None::<Instant>);
    while next < last.max(readable).saturating_add(SEARCH_ROWS) {
        match database.block_from(next) {
            Ok(mut block) => {
                let Some(end) = block.last().map(|row| row.number.saturating_add(1)) else { break };
                rows.append(&mut block);
                next = end.max(resume_at(end));
                readable = next;
            }
            Err(error) if error.is_corruption() => {
                next = next.saturating_add(1 + (next - readable) / LEAF_ROWS_MAX);
                outcome = Err(error);
            }
            Err(error) => return Err(error),
        }
        if rows.len() >= COPY_BATCH_ROWS {
            if reported_at.is_none_or(|at| at.elapsed() >= PROGRESS_INTERVAL) {
                tracing::info!(rows_left = last.saturating_sub(next), "converting the audit log to segments");
                reported_at = Some(Instant::now());
            }
            check_room(dir, last.saturating_sub(anchor))?;
            store(segments, &std::mem::take(&mut rows))?;
        }
    }
    store(segments, &rows)?;
    if reported_at.is_some() {
        tracing::info!("converted the audit log to segments");
    }
    outcome
}

/// Fails if a second copy of a log with this many rows must not grow any further.
fn check_room(dir: &Path, rows: u64) -> Result<(), AuditLogError> {
    // A leader whose disk is low would remove the oldest rows on all nodes.
    if rows > RETAINED_ROWS_MIN && files::space(dir).is_some_and(|space| space.is_low()) {
        tracing::error!("a second copy of the audit log must leave a tenth of the disk free");
        return Err(AuditLogError::DiskFull);
    }
    files::check_space(dir, SPARE_BYTES)
}

fn store(segments: &Segments, rows: &[ChainedRow]) -> Result<(), AuditLogError> {
    segments.append(rows)?;
    // Damage is left to the writer, which reports it.
    while let Some(segment) = segments.next_to_rewrite().filter(|segment| !segments.is_damaged(*segment)) {
        segments.rewrite(segment, || {})?;
    }
    Ok(())
}

/// Copies the rows after the database's last one. There are any only if it has lost rows or is new.
fn export(dir: &Path, database: &OldDatabase, segments: &Segments) -> Result<(), AuditLogError> {
    let (anchor, last) = (segments.anchor(), segments.last_row());
    database.trim(anchor)?;
    let copied = database.end_of_block_before(u64::MAX)?.max(anchor.number);
    if copied >= last {
        return Ok(());
    }
    tracing::info!(
        rows = last - copied,
        "copying audit log rows to the database that the previous release reads"
    );
    for segment in segment_of(copied + 1)..=segment_of(last) {
        check_room(dir, last - anchor.number)?;
        let (mut rows, _) = segments.readable_rows(segment)?;
        rows.retain(|row| row.number > copied);
        database.insert(&rows)?;
    }
    Ok(())
}
