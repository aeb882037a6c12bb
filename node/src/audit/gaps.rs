//! On the leader, records the audit log rows that no member has, so that searches, sinks and retention can continue.
//!
//! Missing rows are first fetched from peers. Once every member confirms that it lacks them, the leader commits a
//! signed gap that pins the rows on both sides. Readers pass over it, and verification reports it.

use std::time::Duration;

use tessera_core::decide::cluster::audit_gaps::RecordGap;
use tessera_core::record::AuditGapV1;
use tessera_raft::audit_log::RowReader;
use tessera_raft::cluster::{AuditLogError, LostRows};
use tessera_raft::concurrency::ticks::TICK;
use tokio::task::spawn_blocking;

use super::signing::{PublicKey, SignAuditError};
use super::verify_rows::parse_seal;
use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;
use crate::request::RunError;

const READ_BATCH_ROWS: u64 = 1000;

#[derive(Default)]
pub(crate) struct GapRecorder {
    last_error: Option<String>,
}

impl LeaderJob for GapRecorder {
    const INTERVAL: Duration = TICK;

    async fn step(&mut self, node: &Node) -> StepResult {
        const FAILED: &str = "failed to record a gap in the audit log";
        if !node.store().audit_log().has_unavailable_rows() {
            return Ok(Progress::Idle);
        }
        let previous = self.last_error.take();
        self.last_error =
            record_first_gap(node).await.err().map(|error| tessera_connectors::error_chain(&error));
        match &self.last_error {
            None => Ok(Progress::Idle),
            Some(error) if self.last_error == previous => Err(Failure::debug(FAILED, error)),
            Some(error) => Err(Failure::warning(FAILED, error)),
        }
    }
}

async fn record_first_gap(node: &Node) -> Result<(), SignAuditError> {
    let (store, audit_log) = (node.store(), node.store().audit_log());
    let head = store.barrier().await.map_err(RunError::from)?.audit_head();
    store.flush_audit_log().await?;
    if audit_log.hash(head.number)?.is_none() {
        // A gap needs a row after it.
        node.sign_audit_head().await?;
    }
    let Some(lost) = store.find_lost_rows().await? else { return Ok(()) };
    let key = node.audit_key().ok_or(SignAuditError::Key)?;
    let gap = spawn_blocking(move || describe(&audit_log, &key, &lost))
        .await
        .map_err(|_| AuditLogError::Closed)??;
    let gap = node.sign_gap(gap)?;
    node.run_internal("audit/gap", RecordGap(gap.clone())).await?.map_err(SignAuditError::Refused)?;
    tracing::error!(
        first = gap.first,
        last = gap.last,
        "recorded a gap in the audit log: no member has these rows"
    );
    Ok(store.wait_for_audit_log().await?)
}

/// Returns the unsigned record. Where it extends an earlier gap, it keeps that gap's pin, so that losing more rows
/// cannot make a changed neighbour valid.
fn describe(audit_log: &RowReader, key: &PublicKey, lost: &LostRows) -> Result<AuditGapV1, AuditLogError> {
    let (gaps, previous, last) = (audit_log.gaps(), lost.first - 1, lost.next.number - 1);
    let start = match gaps.containing(previous) {
        Some(earlier) => earlier.clone(),
        None => AuditGapV1 {
            first: lost.first,
            unsigned_from: last_signed_row(audit_log, key, previous)? + 1,
            since: audit_log.row(previous)?.map(|row| row.at()),
            previous_hash: audit_log.hash(previous)?.ok_or(AuditLogError::Unverifiable(lost.first))?,
            ..AuditGapV1::default()
        },
    };
    let next_digest = gaps.containing(last).map_or_else(|| lost.next.digest(), |earlier| earlier.next_digest);
    Ok(AuditGapV1 { last, until: lost.next.decode()?.at(), next_digest, ..start })
}

/// Returns the last row that a valid signature up to row `end` covers, or else the row before that part of the chain.
fn last_signed_row(audit_log: &RowReader, key: &PublicKey, mut end: u64) -> Result<u64, AuditLogError> {
    let anchor = audit_log.anchor().number;
    let start =
        audit_log.gaps().after(anchor).iter().rfind(|gap| gap.last < end).map_or(anchor, |gap| gap.last);
    while end > start {
        let before = end.saturating_sub(READ_BATCH_ROWS).max(start);
        for seal in audit_log.range(before + 1, end, usize::MAX)?.iter().rev().filter_map(parse_seal) {
            if (start..end).contains(&seal.number)
                && key.verify(&seal)
                && audit_log.hash(seal.number)? == Some(seal.hash)
            {
                return Ok(seal.number);
            }
        }
        end = before;
    }
    Ok(start)
}
