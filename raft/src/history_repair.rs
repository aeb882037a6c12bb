//! Fetches missing history rows from peers after a crash, a snapshot install or corruption.
//!
//! The head of the hash chain is replicated, so the missing rows are known exactly. Fetched rows are verified before
//! they are stored.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use openraft::Raft;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tonic::Status;

use crate::election::{server_metrics, wait_until};
use crate::history::{ChainHash, ChainedRow, History, HistoryError};
use crate::state_machine::PublishedState;
use crate::transport::client::Peers;
use crate::transport::proto;
use crate::type_config::{NodeId, TypeConfig};

/// Interval between checks for gaps.
const INTERVAL: Duration = Duration::from_secs(2);
/// Timeout for each message in the row stream.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(5);

/// Keeps the history complete.
#[derive(Clone)]
pub(crate) struct HistoryRepair {
    pub(crate) node: NodeId,
    pub(crate) raft: Raft<TypeConfig>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) published: Arc<PublishedState>,
    pub(crate) history: Arc<History>,
}

impl HistoryRepair {
    pub(crate) async fn run(self) {
        let mut applied = self.published.applied();
        // The head is unknown until the first entry has been applied.
        if !wait_until(&mut applied, |applied| applied.log_id.is_some()).await {
            return;
        }
        let mut ticks = tokio::time::interval(INTERVAL);
        loop {
            ticks.tick().await;
            if let Err(error) = self.repair().await {
                tracing::warn!(error = %error, "failed to repair the audit log");
            }
        }
    }

    async fn repair(&self) -> Result<(), HistoryError> {
        let (anchor, head) = {
            let state = self.published.state();
            (state.history_anchor(), state.history().number)
        };
        if anchor.number > self.history.reader().anchor().number {
            let history = self.history.clone();
            spawn_blocking(move || history.trim(anchor)).await.unwrap_or(Err(HistoryError::Closed))?;
        }
        while let Some(gap) = self.first_gap(head).await? {
            if !self.fetch(&gap).await {
                tracing::warn!(
                    first = gap.start(),
                    last = gap.end(),
                    "audit log rows are missing and no peer could provide them"
                );
                return Ok(());
            }
        }
        Ok(())
    }

    /// Flushes pending rows and returns the first gap up to `head`.
    async fn first_gap(&self, head: u64) -> Result<Option<RangeInclusive<u64>>, HistoryError> {
        let history = self.history.clone();
        let missing = spawn_blocking(move || {
            history.flush()?;
            history.reader().first_gap(head)
        });
        missing.await.unwrap_or(Err(HistoryError::Closed))
    }

    /// Tries each peer in turn. Returns true if any rows were fetched.
    async fn fetch(&self, gap: &RangeInclusive<u64>) -> bool {
        let metrics = server_metrics(&self.raft);
        let others = metrics.membership_config.membership().nodes().filter(|(id, _)| **id != self.node);
        for (peer, info) in others {
            match self.fetch_from(*peer, &info.raft_addr, gap).await {
                Ok(0) => {}
                Ok(rows) => {
                    tracing::info!(peer, rows, first = gap.start(), "fetched missing audit log rows");
                    return true;
                }
                Err(error) => tracing::debug!(peer, error = %error, "failed to fetch audit log rows"),
            }
        }
        false
    }

    async fn fetch_from(
        &self,
        peer: NodeId,
        address: &str,
        gap: &RangeInclusive<u64>,
    ) -> Result<u64, Status> {
        let mut messages = self.peers.fetch_history(peer, address, *gap.start(), *gap.end()).await?;
        let mut fetched = 0;
        loop {
            let message = timeout(MESSAGE_TIMEOUT, messages.message())
                .await
                .map_err(|_| Status::deadline_exceeded("timeout waiting for rows from the peer"))??;
            let Some(message) = message else { return Ok(fetched) };
            let rows = message.rows.iter().map(row_from_proto).collect::<Result<Vec<_>, _>>()?;
            let count = u64::try_from(rows.len()).unwrap_or(u64::MAX);
            let history = self.history.clone();
            spawn_blocking(move || history.insert_verified(rows))
                .await
                .unwrap_or(Err(HistoryError::Closed))
                .map_err(|error| Status::data_loss(error.to_string()))?;
            fetched += count;
        }
    }
}

fn row_from_proto(row: &proto::history_rows::Row) -> Result<ChainedRow, Status> {
    let hash: ChainHash = row
        .hash
        .as_ref()
        .try_into()
        .map_err(|_| Status::invalid_argument("row hash must be 32 bytes long"))?;
    Ok(ChainedRow { number: row.number, bytes: row.row.to_vec(), hash })
}
