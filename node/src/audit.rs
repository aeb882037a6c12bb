//! Searches and verifies this node's audit log and reports, and runs the jobs that maintain the log.
//!
//! The jobs sign it, remove old rows, record gaps, summarize dropped rows and deliver events to the sinks.
//!
//! Searches never block the Raft log. They read rows that are already written, run on blocking threads, and are limited
//! to a few at a time.

pub(crate) mod gaps;
pub(crate) mod retention;
pub mod signing;
pub(crate) mod sinks;
pub(crate) mod summary;
mod verify_export;
mod verify_rows;

use std::collections::BTreeMap;

use tessera_core::audit::distinct_logins::DistinctLogins;
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::audit::{AuditLogRow, AuditRowV1, ReportRowV1};
use tessera_core::decision::facts::LongList;
use tessera_core::record::AuditGapV1;
use tessera_core::time::UnixMillis;
use tessera_raft::audit_log::{ChainedRow, HourlyLogins, RowReader};
use tessera_raft::cluster::{AuditLogError, AuditLogHead};
use tokio::task::spawn_blocking;

use self::signing::PublicKey;
pub use self::verify_export::{ExportVerifier, ExportVerifyError};
use self::verify_rows::RowVerifier;
pub use self::verify_rows::{AuditCheck, AuditSignatureError};
use crate::node::Node;
use crate::request::RunError;
use crate::request::list_permits::ListPermits;
pub use tessera_raft::audit_log::SearchResult;

/// Long-lived search results with more rows than this (about 1 MB of row numbers) require a permit.
const LARGE_RESULT_ROWS: u64 = 100_000;

/// The audit actions for backups from the CLI and from the admin UI.
const BACKUP_ACTIONS: [&str; 2] = ["cluster/backup", "manage/cluster/backup"];

#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The cluster is unavailable.
    #[error(transparent)]
    Run(#[from] RunError),
    #[error(
        "the audit log on this node lacks rows that have been neither fetched nor recorded as lost; \
         see `tessera cluster status`"
    )]
    Incomplete,
    #[error("the audit log on this node cannot be written; see `tessera cluster status`")]
    Unwritable,
    /// The rows could not be read, or could not be sorted in the requested order.
    #[error("failed to search the audit log")]
    AuditLog(#[from] AuditLogError),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckedAuditRow {
    /// The row number. Numbers increase but have gaps, because reports and signatures share the same hash chain.
    pub number: u64,
    pub row: AuditRowV1,
    /// Whether a later signature, or the replicated chain head, proves that the row is unchanged.
    pub integrity_verified: bool,
}

/// How far back the audit log reaches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditExtent {
    /// The number and time of the oldest row that this node has.
    pub oldest: Option<(u64, UnixMillis)>,
    pub last_row: u64,
    /// The last row that retention has removed.
    pub removed_up_to: u64,
    /// The size of this node's database, without the search index.
    pub bytes: u64,
    /// The recorded gaps that retention has not passed.
    pub gaps: Vec<AuditGapV1>,
}

impl AuditExtent {
    /// Returns the number of lost rows that retention would still keep.
    #[must_use]
    pub fn lost_rows(&self) -> u64 {
        self.gaps.iter().map(AuditGapV1::rows).sum()
    }
}

/// Reads this node's audit log up to the row that was newest when the reader was created.
#[derive(Clone, Debug)]
pub struct AuditLogReader {
    node: Node,
    reader: RowReader,
    head: AuditLogHead,
    key: Option<PublicKey>,
    /// Whether the caller relies on seeing every row up to `head`.
    is_complete: bool,
}

impl Node {
    /// Returns a reader that sees every row committed on any node before this call.
    pub async fn audit_log(&self) -> Result<AuditLogReader, SearchError> {
        let head = self.store().barrier().await.map_err(RunError::from)?.audit_head();
        self.store().wait_for_audit_log().await.map_err(|_| SearchError::Unwritable)?;
        let reader = self.store().audit_log();
        if reader.status().contiguous_up_to < head.number {
            return Err(SearchError::Incomplete);
        }
        Ok(AuditLogReader { node: self.clone(), reader, head, key: self.audit_key(), is_complete: true })
    }

    /// Returns a reader for the locally stored rows. Works without a quorum.
    #[must_use]
    pub fn local_audit_log(&self) -> AuditLogReader {
        let (head, reader) = (self.store().view().audit_head(), self.store().audit_log());
        AuditLogReader { node: self.clone(), reader, head, key: self.audit_key(), is_complete: false }
    }

    /// Returns the time of the last backup, or `None` if the local audit log has none or cannot be searched.
    pub async fn last_backup(&self) -> Option<UnixMillis> {
        let equals_any = |column, texts: &[&str]| Condition {
            column,
            any_of: texts.iter().map(|text| Pattern::exactly(text)).collect(),
        };
        let query = Query {
            conditions: vec![
                equals_any(Column::Action, &BACKUP_ACTIONS),
                equals_any(Column::Success, &["1"]),
            ],
            descending: true,
            take: 1,
            ..Query::default()
        };
        let audit_log = self.local_audit_log();
        self.store().wait_for_audit_log().await.ok()?;
        let found = audit_log.search(query).await.ok()?;
        audit_log.rows(found.row_numbers).await.ok()?.first().map(|found| found.row.at)
    }
}

impl AuditLogReader {
    /// Returns the newest row.
    #[must_use]
    pub const fn head(&self) -> AuditLogHead {
        self.head
    }

    async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, AuditLogError> + Send + 'static,
    ) -> Result<T, SearchError> {
        let audit_log = self.clone();
        let permits = self.node.inner.search_permits.clone();
        let permit = permits.acquire_owned().await.map_err(|_| RunError::Unavailable)?;
        let read = spawn_blocking(move || {
            let _permit = permit;
            work(&audit_log)
        });
        let value = read.await.map_err(|_| RunError::Unavailable)??;
        // A damaged block may have been dropped since this reader was made.
        if self.is_complete && self.reader.status().contiguous_up_to < self.head.number {
            return Err(SearchError::Incomplete);
        }
        Ok(value)
    }

    /// Returns the numbers of the matching rows.
    pub async fn search(&self, query: Query) -> Result<SearchResult, SearchError> {
        self.read(move |audit_log| audit_log.reader.search(&query, audit_log.head.number)).await
    }

    /// Returns the login counts for the hours that start at or after `since`.
    pub async fn hourly_logins(&self, since: UnixMillis) -> Result<Vec<HourlyLogins>, SearchError> {
        self.read(move |audit_log| audit_log.reader.hourly_logins(since)).await
    }

    pub async fn distinct_logins(&self, since: UnixMillis) -> Result<DistinctLogins, SearchError> {
        self.read(move |audit_log| audit_log.reader.distinct_logins(since)).await
    }

    /// Returns audit rows by number, in the given order. Omits rows that have been pruned in the meantime.
    pub async fn rows(&self, numbers: Vec<u64>) -> Result<Vec<CheckedAuditRow>, SearchError> {
        self.read(move |audit_log| audit_log.read_rows(&numbers)).await
    }

    fn read_rows(&self, numbers: &[u64]) -> Result<Vec<CheckedAuditRow>, AuditLogError> {
        let mut ascending = numbers.to_vec();
        ascending.sort_unstable();
        let mut proof = RowVerifier::new(&self.reader, self.head, self.key.as_ref());
        let mut rows = BTreeMap::new();
        for number in ascending {
            let Some((row, proven)) = proof.row(number)? else { continue };
            let (row, integrity_verified) = match row.decode() {
                Ok(AuditLogRow::Audit(row)) => (row, proven),
                Ok(AuditLogRow::Report(_) | AuditLogRow::Seal(_)) => continue,
                Err(_) => {
                    (AuditRowV1 { info: "this row cannot be read".into(), ..AuditRowV1::default() }, false)
                }
            };
            rows.insert(number, CheckedAuditRow { number, row, integrity_verified });
        }
        Ok(numbers.iter().filter_map(|number| rows.remove(number)).collect())
    }

    /// Returns up to `limit` rows of any kind with their hashes, starting at `from`.
    pub async fn rows_with_hashes(
        &self,
        from: u64,
        limit: usize,
    ) -> Result<Vec<(AuditLogHead, AuditLogRow)>, SearchError> {
        self.read(move |audit_log| {
            let rows = audit_log.reader.range(from, audit_log.head.number, limit)?;
            let read =
                |row: &ChainedRow| Ok((AuditLogHead { number: row.number, hash: row.hash }, row.decode()?));
            rows.iter().map(read).collect()
        })
        .await
    }

    /// Returns the chain position just before row `number`. If that row was pruned, returns the position just before
    /// the oldest retained row, and if its predecessor is lost, the position before that gap.
    pub async fn head_before(&self, number: u64) -> Result<AuditLogHead, SearchError> {
        self.read(move |audit_log| {
            let anchor = audit_log.reader.anchor();
            let before = number.saturating_sub(1).min(audit_log.head.number);
            let before = audit_log.reader.gaps().containing(before).map_or(before, |gap| gap.first - 1);
            if before <= anchor.number {
                return Ok(anchor);
            }
            let hash = audit_log.reader.hash(before)?.ok_or(AuditLogError::CorruptRow(before))?;
            Ok(AuditLogHead { number: before, hash })
        })
        .await
    }

    /// Like [`Self::search`], for callers that hold the result for a long time. Very large results need a permit,
    /// which is returned as the second value.
    ///
    /// # Errors
    /// [`RunError::Busy`] if no permit becomes available within a few seconds.
    pub async fn list(&self, query: Query) -> Result<(SearchResult, ListPermits), SearchError> {
        let capped_query = Query { take: query.take.min(LARGE_RESULT_ROWS), ..query.clone() };
        let found = self.search(capped_query).await?;
        if query.take <= LARGE_RESULT_ROWS || (found.row_numbers.len() as u64) < LARGE_RESULT_ROWS {
            return Ok((found, ListPermits::default()));
        }
        drop(found);
        let permits = self.node.acquire_list_permit(LongList::AuditLog).await?;
        Ok((self.search(query).await?, permits))
    }

    /// Returns report rows by number, in the given order. Omits rows that have been pruned in the meantime.
    pub async fn reports(&self, numbers: Vec<u64>) -> Result<Vec<(u64, ReportRowV1)>, SearchError> {
        self.read(move |audit_log| {
            let mut reports = Vec::new();
            for number in numbers {
                if let Some(AuditLogRow::Report(row)) = audit_log.reader.row(number)? {
                    reports.push((number, row));
                }
            }
            Ok(reports)
        })
        .await
    }

    pub async fn extent(&self) -> Result<AuditExtent, SearchError> {
        self.read(|Self { reader, head, .. }| {
            let oldest = reader.range(1, head.number, 1)?.pop();
            Ok(AuditExtent {
                oldest: oldest
                    .map(|row| row.decode().map(|decoded| (row.number, decoded.at())))
                    .transpose()?,
                last_row: head.number,
                removed_up_to: reader.anchor().number,
                bytes: reader.size_on_disk()?,
                gaps: reader.gaps().after(reader.anchor().number).to_vec(),
            })
        })
        .await
    }

    /// Returns the recorded gaps that end after row `number`.
    #[must_use]
    pub fn gaps_after(&self, number: u64) -> Vec<AuditGapV1> {
        self.reader.gaps().after(number).to_vec()
    }
}
