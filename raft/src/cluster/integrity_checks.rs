//! On-demand integrity checks: state comparison across nodes, and verification of the audit log hash chain.

use std::time::Duration;

use tokio::time::Instant;

use super::{AuditLogError, AuditLogHead, ChainError, CommitError, ComparedState, StateCheckpoint, Store};
use crate::audit_log::{AuditLog, VerifyResult};
use crate::integrity::audit_log_repair::{self, LostRows};

/// The result of verifying the local audit log hash chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainCheck {
    /// The last row removed by retention. Verification starts after it.
    pub anchor: AuditLogHead,
    /// The latest row according to the replicated state.
    pub head: AuditLogHead,
    /// The last row that passed verification.
    pub verified: AuditLogHead,
    /// The error that stopped verification, if any.
    pub error: Option<ChainError>,
}

impl ChainCheck {
    /// Returns true if verification reached the latest row or found an error.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.error.is_some() || self.verified.number >= self.head.number
    }
}

impl Store {
    /// Commits a checkpoint and compares the states of all members at that index. Members that do not respond within
    /// `limit` have no digest in the result.
    pub async fn compare_states(&self, limit: Duration) -> Result<Vec<ComparedState>, CommitError> {
        let comparison = self.inner.divergence.clone();
        let deadline = Instant::now() + limit;
        let task = self.runtime.handle.spawn(async move { comparison.compare_now(deadline).await });
        task.await.unwrap_or(Err(CommitError::Stopping))
    }

    /// Returns this node's retained state digests, oldest first.
    #[must_use]
    pub fn checkpoints(&self) -> Vec<StateCheckpoint> {
        self.inner.divergence.checkpoints.local_digests()
    }

    /// Returns the highest format level that all members support. Returns `None` if that level is not above the active
    /// one, or if any member is unreachable.
    pub async fn available_format_upgrade(&self) -> Option<u32> {
        let lowest = self.cluster_status().await.iter().map(|node| node.supported_level).min()?;
        (lowest > self.status().format_level).then_some(lowest)
    }

    /// Waits until all locally applied audit log rows are readable and durable.
    pub async fn flush_audit_log(&self) -> Result<(), AuditLogError> {
        self.inner.audit_log.run_blocking(AuditLog::flush).await
    }

    /// Waits until all locally applied audit log rows are readable, without flushing them.
    pub async fn wait_for_audit_log(&self) -> Result<(), AuditLogError> {
        let gaps = self.view().audit_gaps();
        self.inner
            .audit_log
            .run_blocking(|audit_log| {
                audit_log.set_gaps(gaps);
                audit_log.drain()
            })
            .await
    }

    /// Returns the first range of audit log rows that every member, including each learner, has confirmed it lacks.
    /// Returns `None` if there is none, if that is unknown, or if no row follows the range yet.
    pub async fn find_lost_rows(&self) -> Result<Option<LostRows>, AuditLogError> {
        let task = self.runtime.handle.spawn(audit_log_repair::find_lost_rows(self.inner.clone()));
        task.await.unwrap_or(Err(AuditLogError::Closed))
    }

    /// Verifies up to `limit` rows of the local hash chain, starting at `from`. Earlier rows are trusted. The hash of
    /// the latest row must match the replicated state.
    pub async fn verify_chain(&self, from: u64, limit: usize) -> Result<ChainCheck, AuditLogError> {
        let state = self.view();
        let (anchor, head, gaps) = (state.audit_anchor(), state.audit_head(), state.audit_gaps());
        drop(state);
        let verified = self.inner.audit_log.run_blocking(move |audit_log| {
            // Recently applied rows may not have been written yet.
            audit_log.flush()?;
            audit_log.set_gaps(gaps);
            if anchor.number > audit_log.reader().anchor().number {
                match audit_log.trim(anchor) {
                    Err(AuditLogError::ChainMismatch(row)) => {
                        let (last, error) =
                            (audit_log.reader().anchor(), Some(ChainError::AnchorMismatch(row)));
                        return Ok(VerifyResult { last, error });
                    }
                    other => other?,
                }
            }
            audit_log.reader().verify(from, head.number, limit)
        });
        let verified = verified.await?;
        let mut error = verified.error;
        if error.is_none() && verified.last.number == head.number && verified.last.hash != head.hash {
            error = Some(ChainError::HeadMismatch(head.number));
        }
        Ok(ChainCheck { anchor, head, verified: verified.last, error })
    }
}
