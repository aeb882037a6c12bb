//! The thread that keeps the search index and the login counts current, so that a search has few rows left to index.
//!
//! The writer hands it the rows that it has stored. Otherwise it wakes up only to purge removed rows from the index.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::{AuditLogError, ChainedRow, RowReader, receive_until};
use crate::concurrency::blocking::lower_priority;

/// A purge copies the whole index, so it is rare and leaves a starting node alone.
const FIRST_PURGE_DELAY: Duration = Duration::from_secs(600);
const PURGE_INTERVAL: Duration = Duration::from_secs(86_400);

struct Indexer {
    reader: RowReader,
    /// What the stored segments and the roll-ups depended on when they were last maintained.
    maintained: Option<[u64; 4]>,
    needs_purge: bool,
    purge_at: Instant,
}

/// Returns when the writer has exited.
pub(super) fn run(reader: RowReader, stored_rows: &Receiver<Vec<ChainedRow>>) {
    lower_priority();
    let purge_at = Instant::now() + FIRST_PURGE_DELAY;
    let mut indexer = Indexer { reader, maintained: None, needs_purge: false, purge_at };
    let mut rows = Vec::new();
    loop {
        if let Err(error) = indexer.step(&rows) {
            tracing::debug!(error = %error, "failed to update the audit log index");
        }
        rows = match receive_until(stored_rows, indexer.needs_purge.then_some(indexer.purge_at)) {
            Err(RecvTimeoutError::Disconnected) => return,
            rows => rows.unwrap_or_default(),
        };
    }
}

impl Indexer {
    fn step(&mut self, rows: &[ChainedRow]) -> Result<(), AuditLogError> {
        let (reader, index) = (&self.reader, &self.reader.index);
        if self.needs_purge && self.purge_at <= Instant::now() {
            (self.purge_at, self.maintained) = (Instant::now() + PURGE_INTERVAL, None);
            index.purge(reader)?;
        }
        index.feed(reader, rows)?;
        let anchor = reader.anchor().number;
        let state = Some([index.active_segment(), anchor, reader.gaps().revision.0, index.store.losses()]);
        if self.maintained != state {
            self.needs_purge = index.store.has_held(anchor)?;
            index.maintain(reader)?;
            reader.maintain_rollups()?;
            self.maintained = state;
        }
        Ok(())
    }
}
