//! On-demand integrity checks: state comparison across nodes, and verification of the history hash chain.

use std::time::Duration;

use tokio::time::Instant;

use super::{ChainError, CommitError, ComparedState, HistoryError, HistoryHead, StateCheckpoint, Store};
use crate::audit_log::{History, VerifyResult};
use crate::integrity::audit_log_repair::{self, LostRows};

/// The result of verifying the local history hash chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryCheck {
    /// The last row removed by retention. Verification starts after it.
    pub anchor: HistoryHead,
    /// The latest row according to the replicated state.
    pub head: HistoryHead,
    /// The last row that passed verification.
    pub verified: HistoryHead,
    /// The error that stopped verification, if any.
    pub error: Option<ChainError>,
}

impl HistoryCheck {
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

    /// Waits until all locally applied history rows are readable and durable.
    pub async fn flush_history(&self) -> Result<(), HistoryError> {
        self.inner.history.run_blocking(History::flush).await
    }

    /// Waits until all locally applied history rows are readable, without flushing them.
    pub async fn wait_for_history(&self) -> Result<(), HistoryError> {
        let gaps = self.view().history_gaps();
        self.inner
            .history
            .run_blocking(|history| {
                history.set_gaps(gaps);
                history.drain()
            })
            .await
    }

    /// Returns the first range of history rows that every member, including each learner, has confirmed it lacks.
    /// Returns `None` if there is none, if that is unknown, or if no row follows the range yet.
    pub async fn find_lost_rows(&self) -> Result<Option<LostRows>, HistoryError> {
        let task = self.runtime.handle.spawn(audit_log_repair::find_lost_rows(self.inner.clone()));
        task.await.unwrap_or(Err(HistoryError::Closed))
    }

    /// Verifies up to `limit` rows of the local hash chain, starting at `from`. Earlier rows are trusted. The hash of
    /// the latest row must match the replicated state.
    pub async fn verify_history(&self, from: u64, limit: usize) -> Result<HistoryCheck, HistoryError> {
        let state = self.view();
        let (anchor, head, gaps) = (state.history_anchor(), state.history(), state.history_gaps());
        drop(state);
        let verified = self.inner.history.run_blocking(move |history| {
            // Recently applied rows may not have been written yet.
            history.flush()?;
            history.set_gaps(gaps);
            if anchor.number > history.reader().anchor().number {
                match history.trim(anchor) {
                    Err(HistoryError::ChainMismatch(row)) => {
                        let (last, error) =
                            (history.reader().anchor(), Some(ChainError::AnchorMismatch(row)));
                        return Ok(VerifyResult { last, error });
                    }
                    other => other?,
                }
            }
            history.reader().verify(from, head.number, limit)
        });
        let verified = verified.await?;
        let mut error = verified.error;
        if error.is_none() && verified.last.number == head.number && verified.last.hash != head.hash {
            error = Some(ChainError::HeadMismatch(head.number));
        }
        Ok(HistoryCheck { anchor, head, verified: verified.last, error })
    }
}
