//! Routes a command to the current leader and retries until its outcome is known.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::{Raft, ServerState};
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use crate::batch::CommandReply;
use crate::batcher::{BatchOutcome, Batcher};
use crate::codec;
use crate::election::{ServerMetrics, wait_until};
use crate::transport::forward_client::{self, Forwarder};
use crate::type_config::{NodeId, NodeInfo, TypeConfig};

/// Delay between attempts, cut short by a leader change.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The final outcome of a proposal, after all retries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProposalOutcome {
    /// The command was applied.
    Reply {
        reply: CommandReply,
        /// Whether an earlier attempt had an unknown outcome.
        retried: bool,
    },
    /// No attempt reached the log.
    NotProposed,
    /// No attempt reached the log: the leader is overloaded.
    Busy,
    /// The command may have been applied, or may still be.
    Unknown,
    /// No attempt reached the log: this node is stopping.
    Stopping,
}

/// The current leader as seen by this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    Local,
    Remote(NodeId, NodeInfo),
    Unknown,
}

/// Reads the leader from openraft's metrics.
pub(crate) fn leader_of(metrics: &ServerMetrics) -> Leader {
    match metrics.current_leader {
        Some(leader) if leader == metrics.id => {
            if metrics.state == ServerState::Leader {
                Leader::Local
            } else {
                Leader::Unknown
            }
        }
        Some(leader) => match metrics.membership_config.membership().get_node(&leader) {
            Some(info) => Leader::Remote(leader, info.clone()),
            None => Leader::Unknown,
        },
        None => Leader::Unknown,
    }
}

/// Waits until the leader changes or Raft stops.
async fn wait_for_leader_change(metrics: &mut watch::Receiver<ServerMetrics>, leader: &Leader) {
    while metrics.changed().await.is_ok() && leader_of(&metrics.borrow_and_update()) == *leader {}
}

/// Proposes commands locally or forwards them to the leader.
#[derive(Clone)]
pub(crate) struct Proposer {
    pub(crate) raft: Raft<TypeConfig>,
    pub(crate) batcher: Batcher,
    pub(crate) forwarder: Arc<Forwarder>,
}

impl Proposer {
    /// Proposes a command until its outcome is known or the deadline passes. The command must be idempotent.
    pub(crate) async fn propose(&self, command: Bytes, deadline: Instant) -> ProposalOutcome {
        let mut metrics = self.raft.server_metrics();
        let mut unknown = false;
        loop {
            if metrics.has_changed().is_err() {
                return if unknown { ProposalOutcome::Unknown } else { ProposalOutcome::Stopping };
            }
            let leader = leader_of(&metrics.borrow_and_update());
            let attempt = pin!(self.attempt(&leader, command.clone()));
            let proposed = tokio::select! {
                biased;
                proposed = timeout_at(deadline, attempt) => {
                    proposed.unwrap_or(if leader == Leader::Unknown { BatchOutcome::NotLeader(None) } else { BatchOutcome::Unknown })
                }
                // The command may be in the old leader's log. A retry is either deduplicated or applied for the first
                // time.
                () = wait_for_leader_change(&mut metrics, &leader) => BatchOutcome::Unknown,
            };
            match proposed {
                BatchOutcome::Reply(reply) => return ProposalOutcome::Reply { reply, retried: unknown },
                BatchOutcome::Busy if !unknown => return ProposalOutcome::Busy,
                BatchOutcome::Busy | BatchOutcome::NotLeader(_) => {}
                BatchOutcome::Unknown => unknown |= leader != Leader::Unknown,
            }
            if Instant::now() + RETRY_DELAY >= deadline {
                return if unknown { ProposalOutcome::Unknown } else { ProposalOutcome::NotProposed };
            }
            // Wait for a leader change or the retry delay.
            let _ =
                timeout(RETRY_DELAY, wait_until(&mut metrics, |metrics| leader_of(metrics) != leader)).await;
        }
    }

    async fn attempt(&self, leader: &Leader, command: Bytes) -> BatchOutcome {
        match leader {
            Leader::Local => self.batcher.propose(command).await,
            Leader::Remote(node, info) => match self.forwarder.propose(*node, info, command).await {
                forward_client::LeaderResponse::Result(bytes) => match codec::decode_plain(&bytes) {
                    Ok(reply) => BatchOutcome::Reply(reply),
                    Err(error) => {
                        tracing::error!(leader = node, error = %error, "failed to decode the leader's response");
                        BatchOutcome::Unknown
                    }
                },
                forward_client::LeaderResponse::NotLeader => BatchOutcome::NotLeader(None),
                forward_client::LeaderResponse::Busy => BatchOutcome::Busy,
                forward_client::LeaderResponse::Unknown
                | forward_client::LeaderResponse::ReadIndex(_)
                | forward_client::LeaderResponse::Clock(_) => BatchOutcome::Unknown,
            },
            // The caller cancels this once a leader is elected.
            Leader::Unknown => std::future::pending().await,
        }
    }
}
