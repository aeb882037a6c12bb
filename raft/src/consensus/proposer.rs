//! Routes a command to the current leader and retries until its outcome is known.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::ServerState;
use thiserror::Error;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use crate::format::batch::CommandReply;
use crate::format::type_config::{Member, NodeId};
use crate::replica::batcher::{BatchOutcome, Batcher};
use crate::replica::raft_handle::{Raft, ServerMetrics, wait_until};
use crate::transport::forward_client::Forwarder;

/// Delay between attempts, cut short by a leader change.
const RETRY_DELAY: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum CommitError {
    /// No leader with a quorum was available in time. The transaction was not and will not be applied.
    #[error("no leader could be reached in time; nothing was written")]
    Unavailable,
    /// The transaction may already have been applied, or may be applied later.
    #[error("the outcome of the transaction is unknown")]
    OutcomeUnknown,
    /// The leader is overloaded. The transaction was not applied.
    #[error("too many transactions are pending; nothing was written")]
    Busy,
    /// The transaction is too large to be replicated, or cannot be encoded. It was not applied.
    #[error("the transaction is too large to be replicated")]
    TooLarge,
    #[error("the node is stopping")]
    Stopping,
}

/// The current leader as seen by this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    Local,
    Remote(NodeId, Member),
    Unknown,
}

/// Reads the leader from openraft's metrics.
pub(crate) fn current_leader(metrics: &ServerMetrics) -> Leader {
    match metrics.current_leader {
        Some(leader) if leader == metrics.id && metrics.state == ServerState::Leader => Leader::Local,
        Some(leader) if leader == metrics.id => Leader::Unknown,
        Some(leader) => match metrics.membership_config.membership().get_node(&leader) {
            Some(info) => Leader::Remote(leader, info.clone()),
            None => Leader::Unknown,
        },
        None => Leader::Unknown,
    }
}

/// Waits until the leader changes or Raft stops.
async fn wait_for_leader_change(metrics: &mut watch::Receiver<ServerMetrics>, leader: &Leader) {
    while metrics.changed().await.is_ok() && current_leader(&metrics.borrow_and_update()) == *leader {}
}

/// Proposes commands locally or forwards them to the leader.
#[derive(Clone)]
pub(crate) struct Proposer {
    pub(crate) raft: Raft,
    pub(crate) batcher: Batcher,
    pub(crate) forwarder: Arc<Forwarder>,
}

impl Proposer {
    /// Proposes a command until its outcome is known or the deadline passes. The command must be idempotent.
    ///
    /// Returns the reply, and whether an earlier attempt had an unknown outcome.
    pub(crate) async fn propose(
        &self,
        command: Bytes,
        deadline: Instant,
    ) -> Result<(CommandReply, bool), CommitError> {
        let mut metrics = self.raft.watch_server();
        let mut unknown = false;
        loop {
            if metrics.has_changed().is_err() {
                return Err(if unknown { CommitError::OutcomeUnknown } else { CommitError::Stopping });
            }
            let leader = current_leader(&metrics.borrow_and_update());
            let attempt = pin!(self.attempt(&leader, command.clone()));
            let outcome = tokio::select! {
                biased;
                outcome = timeout_at(deadline, attempt) => {
                    outcome.unwrap_or(if leader == Leader::Unknown { BatchOutcome::NotLeader } else { BatchOutcome::Unknown })
                }
                // The command may already be in the old leader's log. Retrying is safe: the retry is either
                // deduplicated or applied for the first time.
                () = wait_for_leader_change(&mut metrics, &leader) => BatchOutcome::Unknown,
            };
            match outcome {
                BatchOutcome::Reply(reply) => return Ok((reply, unknown)),
                BatchOutcome::Busy if !unknown => return Err(CommitError::Busy),
                BatchOutcome::Busy | BatchOutcome::NotLeader => {}
                BatchOutcome::Unknown => unknown |= leader != Leader::Unknown,
            }
            if Instant::now() + RETRY_DELAY >= deadline {
                return Err(if unknown { CommitError::OutcomeUnknown } else { CommitError::Unavailable });
            }
            // Wait for a leader change or the retry delay.
            let _ =
                timeout(RETRY_DELAY, wait_until(&mut metrics, |metrics| current_leader(metrics) != leader))
                    .await;
        }
    }

    async fn attempt(&self, leader: &Leader, command: Bytes) -> BatchOutcome {
        match leader {
            Leader::Local => self.batcher.propose(command).await,
            Leader::Remote(node, info) => self.forwarder.propose(*node, info, command).await,
            // Wait indefinitely. The caller cancels this future once a leader is elected.
            Leader::Unknown => std::future::pending().await,
        }
    }
}
