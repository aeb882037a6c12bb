//! Audit log retention.
//!
//! The log is limited by the `audit.retention_days` and `audit.retention_rows` settings and by free disk space. The
//! disk limit matters because a full disk stops a node, and the log grows at the same rate on every node.
//!
//! All nodes must remove the same rows, or they could not compare or repair each other's audit logs. Removal is
//! therefore replicated: the leader finds the last row to remove, recomputes the hash chain up to it, and commits its
//! number and hash like any other change. A node removes only rows that it has applied, and only if its own copy of
//! that last row has the committed hash.

use std::time::Duration;

use tessera_core::decide::system::maintenance::TrimAuditLog;
use tessera_core::decision::Refusal;
use tessera_core::record::key;
use tessera_core::settings::AuditRetention;
use tessera_core::state::StateRead;
use tessera_core::time::UnixMillis;
use tessera_raft::audit_log::{RETAINED_ROWS_MIN, RowReader};
use tessera_raft::cluster::{AuditLogError, AuditLogHead, ChainError, DiskSpace};

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;
use crate::request::RunError;

/// Minimum time between age-based removals, since each removal adds an audit row itself.
const AGE_TRIM_INTERVAL_MS: u64 = 3_600_000;
/// Maximum number of rows to remove per transaction.
const TRIM_BATCH_ROWS: usize = 1_000_000;
const DAY_MS: u64 = 86_400_000;
/// Number of rows to read per batch.
const READ_BATCH_ROWS: usize = 1000;

#[derive(Debug, thiserror::Error)]
pub enum RetentionError {
    #[error("failed to read the audit log")]
    AuditLog(#[from] AuditLogError),
    /// The rows to be removed failed verification, so they are kept as evidence.
    #[error("not trimming the audit log because it is corrupt: {0}")]
    Corrupt(ChainError),
    #[error(transparent)]
    Run(#[from] RunError),
    #[error("the request was rejected: {0}")]
    Refused(Refusal),
    #[error("the node is stopping")]
    Stopping,
}

/// Keeps the audit log within its limits while this node is the leader.
#[derive(Default)]
pub(crate) struct Retention {
    low_disk_limit: Option<u64>,
}

impl LeaderJob for Retention {
    const INTERVAL: Duration = Duration::from_secs(60);

    async fn step(&mut self, node: &Node) -> StepResult {
        self.low_disk_limit = low_disk_row_limit(node, self.low_disk_limit);
        match trim(node, self.low_disk_limit).await {
            Ok(_) => Ok(Progress::Idle),
            Err(error @ RetentionError::Corrupt(_)) => {
                Err(Failure::error("the audit log cannot be trimmed and will keep growing", &error))
            }
            Err(error) => Err(Failure::warning("failed to trim the audit log", &error)),
        }
    }

    fn stand_by(&mut self) {
        self.low_disk_limit = None;
    }
}

/// Returns the row limit that applies while the disk is almost full.
///
/// The log is capped at the number of rows it had when space ran low, or at one million if that is higher. It then
/// stops growing on disk, because the files of removed rows are deleted.
fn low_disk_row_limit(node: &Node, previous: Option<u64>) -> Option<u64> {
    let space = node.store().disk_space().filter(DiskSpace::is_low)?;
    let state = node.store().view();
    // Lost rows at the start free no space when they are removed.
    let anchor = state.audit_anchor().number;
    let start = state.audit_gaps().containing(anchor + 1).map_or(anchor, |gap| gap.last);
    let rows = state.audit_head().number.saturating_sub(start);
    let max_rows = previous.unwrap_or_else(|| row_limit(space, rows));
    if previous.is_none() {
        tracing::warn!(
            free_bytes = space.free_bytes,
            rows = max_rows,
            "the disk is almost full: new audit rows now replace the oldest ones"
        );
    }
    Some(max_rows)
}

fn row_limit(space: DiskSpace, rows: u64) -> u64 {
    // The log may exceed the limit by up to 10% before it is pruned.
    let rows = if space.free_bytes < space.total / 20 { rows - rows / 10 } else { rows };
    rows.max(RETAINED_ROWS_MIN)
}

impl Node {
    /// On the leader, prunes the audit log on all nodes if pruning is due. Returns the number of rows removed.
    pub async fn trim_audit(&self) -> Result<u64, RetentionError> {
        trim(self, None).await
    }
}

/// Removes the rows that exceed the configured limits or `max_rows`. Returns the number removed.
async fn trim(node: &Node, max_rows: Option<u64>) -> Result<u64, RetentionError> {
    let AuditRetention { days, rows } = node.configuration().settings.audit_retention();
    let retention = AuditRetention { days, rows: rows.into_iter().chain(max_rows).min() };
    if retention == AuditRetention::default() || !node.is_leader() {
        return Ok(0);
    }
    let state = node.store().view();
    let removed =
        <dyn StateRead>::stored(&*state, &key::AuditAnchor).map(|anchor| (anchor.number, anchor.at));
    node.store().wait_for_audit_log().await?;
    let (head, now, audit_log) = (state.audit_head().number, node.store().now(), node.store().audit_log());
    let find_last = move || last_row_to_remove(&audit_log, TrimLimits { retention, removed, head, now });
    let Some(last) = tokio::task::spawn_blocking(find_last).await.map_err(|_| RetentionError::Stopping)??
    else {
        return Ok(0);
    };
    let request = TrimAuditLog { number: last.number, hash: last.hash };
    if !node.run_internal("audit/retention", request).await?.map_err(RetentionError::Refused)? {
        return Ok(0);
    }
    let count = last.number.saturating_sub(removed.map_or(0, |(number, _)| number));
    tracing::info!(rows = count, last = last.number, "trimmed the audit log to its retention limits");
    Ok(count)
}

/// The inputs that determine which rows are removed.
#[derive(Clone, Copy, Debug)]
struct TrimLimits {
    retention: AuditRetention,
    /// The last row removed and the time of its removal.
    removed: Option<(u64, UnixMillis)>,
    /// The number of the newest audit row.
    head: u64,
    now: UnixMillis,
}

impl TrimLimits {
    fn anchor(&self) -> u64 {
        self.removed.map_or(0, |(number, _)| number)
    }

    /// Returns the last row to remove under the row limit. The log may exceed the limit by 10%, so that rows are
    /// removed in batches.
    fn count_cutoff(&self) -> Option<u64> {
        let saved = self.retention.rows?;
        let last = self.head.saturating_sub(saved);
        (last.saturating_sub(self.anchor()) >= (saved / 10).max(2)).then_some(last)
    }

    /// Returns the age cutoff, or `None` if no age-based removal is due.
    fn age_cutoff(&self) -> Option<UnixMillis> {
        let age = self.retention.days?.saturating_mul(DAY_MS);
        let is_due = self.removed.is_none_or(|(_, at)| self.now.0.abs_diff(at.0) >= AGE_TRIM_INTERVAL_MS);
        is_due.then(|| UnixMillis(self.now.0.saturating_sub(age)))
    }
}

/// Returns the last row to remove, with its hash from the recomputed chain.
fn last_row_to_remove(
    audit_log: &RowReader,
    limits: TrimLimits,
) -> Result<Option<AuditLogHead>, RetentionError> {
    let by_age = match limits.age_cutoff() {
        Some(oldest) => last_row_before(audit_log, limits.anchor(), limits.head, oldest, limits.now)?,
        None => None,
    };
    let Some(last) = by_age.max(limits.count_cutoff()).filter(|last| *last > limits.anchor()) else {
        return Ok(None);
    };
    let verified = audit_log.verify(limits.anchor().saturating_add(1), last, TRIM_BATCH_ROWS)?;
    match verified.error {
        Some(error) => Err(RetentionError::Corrupt(error)),
        // If the cutoff is inside a gap, verification ends before the gap.
        None => Ok(Some(verified.last).filter(|last| last.number > limits.anchor())),
    }
}

/// Returns the last row older than `oldest`. Scans linearly, because a clock correction can leave rows out of order.
fn last_row_before(
    audit_log: &RowReader,
    anchor: u64,
    head: u64,
    cutoff: UnixMillis,
    now: UnixMillis,
) -> Result<Option<u64>, RetentionError> {
    let (mut last, mut old) = (anchor, anchor);
    for _ in 0..TRIM_BATCH_ROWS / READ_BATCH_ROWS {
        // This skips missing rows, but the caller verifies the chain.
        let rows = audit_log.range(last.saturating_add(1), head, READ_BATCH_ROWS)?;
        if rows.is_empty() {
            break;
        }
        for row in rows {
            let at = row.decode()?.at();
            if (cutoff..=now).contains(&at) {
                return Ok((old > anchor).then_some(old));
            }
            last = row.number;
            // A row with a future timestamp is removed only if an expired row follows it.
            if at < cutoff {
                old = last;
            }
        }
    }
    Ok((old > anchor).then_some(old))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(days: Option<u64>, rows: Option<u64>, removed: Option<(u64, u64)>) -> TrimLimits {
        TrimLimits {
            retention: AuditRetention { days, rows },
            removed: removed.map(|(number, at)| (number, UnixMillis(at))),
            head: 1000,
            now: UnixMillis(10 * DAY_MS),
        }
    }

    #[test]
    fn row_limit_allows_ten_percent_slack() {
        assert_eq!(limits(None, None, None).count_cutoff(), None);
        assert_eq!(limits(None, Some(900), None).count_cutoff(), Some(100));
        assert_eq!(limits(None, Some(900), Some((11, 0))).count_cutoff(), None);
        assert_eq!(limits(None, Some(900), Some((10, 0))).count_cutoff(), Some(100));
        assert_eq!(limits(None, Some(1), Some((998, 0))).count_cutoff(), None, "trimming adds a row itself");
        assert_eq!(limits(None, Some(1), Some((997, 0))).count_cutoff(), Some(999));
        assert_eq!(limits(None, Some(5000), None).count_cutoff(), None);
    }

    #[test]
    fn low_disk_limit_leaves_room_for_slack() {
        assert_eq!(row_limit(DiskSpace { free_bytes: 9, total: 100 }, 5_000_000), 5_000_000);
        assert_eq!(row_limit(DiskSpace { free_bytes: 4, total: 100 }, 5_000_000), 4_500_000);
        assert_eq!(
            row_limit(DiskSpace { free_bytes: 4, total: 100 }, 15),
            1_000_000,
            "a small audit log should not be trimmed"
        );
    }

    #[test]
    fn old_rows_are_removed_once_an_hour_at_most() {
        assert_eq!(limits(Some(3), None, None).age_cutoff(), Some(UnixMillis(7 * DAY_MS)));
        assert_eq!(limits(None, Some(3), None).age_cutoff(), None);
        let timestamp = 10 * DAY_MS - AGE_TRIM_INTERVAL_MS;
        assert_eq!(limits(Some(3), None, Some((5, timestamp + 1))).age_cutoff(), None);
        assert_eq!(limits(Some(3), None, Some((5, timestamp))).age_cutoff(), Some(UnixMillis(7 * DAY_MS)));
        assert_eq!(
            limits(Some(99), None, None).age_cutoff(),
            Some(UnixMillis(0)),
            "the cutoff should saturate at the epoch"
        );
    }
}
