//! Routes a command to the current leader and retries until its outcome is known.

use std::{pin::pin, sync::Arc, time::Duration};

use bytes::Bytes;
use openraft::{Raft, ServerState};
use tokio::{
    sync::watch,
    time::{Instant, timeout, timeout_at},
};

use crate::{
    batch::CommandReply,
    batcher::{Batcher, Proposed},
    codec,
    election::{ServerMetrics, reached},
    transport::forward::{self, Forwarder},
    type_config::{NodeId, NodeInfo, TypeConfig},
};

/// Delay between attempts, cut short by a leader change.
const RETRY: Duration = Duration::from_millis(50);

/// The final outcome of a proposal, after all retries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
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
    Here,
    There(NodeId, NodeInfo),
    Nobody,
}

/// Reads the leader from openraft's metrics.
pub(crate) fn leader_of(metrics: &ServerMetrics) -> Leader {
    match metrics.current_leader {
        Some(leader) if leader == metrics.id => {
            if metrics.state == ServerState::Leader {
                Leader::Here
            } else {
                Leader::Nobody
            }
        }
        Some(leader) => match metrics.membership_config.membership().get_node(&leader) {
            Some(info) => Leader::There(leader, info.clone()),
            None => Leader::Nobody,
        },
        None => Leader::Nobody,
    }
}

/// Waits until the leader changes or Raft stops.
async fn replaced(metrics: &mut watch::Receiver<ServerMetrics>, leader: &Leader) {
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
    pub(crate) async fn propose(&self, command: Bytes, deadline: Instant) -> Fate {
        let mut metrics = self.raft.server_metrics();
        let mut unknown = false;
        loop {
            if metrics.has_changed().is_err() {
                return if unknown { Fate::Unknown } else { Fate::Stopping };
            }
            let leader = leader_of(&metrics.borrow_and_update());
            let attempt = pin!(self.attempt(&leader, command.clone()));
            let proposed = tokio::select! {
                biased;
                proposed = timeout_at(deadline, attempt) => {
                    proposed.unwrap_or(if leader == Leader::Nobody { Proposed::NotLeader(None) } else { Proposed::Unknown })
                }
                // The command may be in the old leader's log. A retry is either deduplicated or applied for the first
                // time.
                () = replaced(&mut metrics, &leader) => Proposed::Unknown,
            };
            match proposed {
                Proposed::Reply(reply) => return Fate::Reply { reply, retried: unknown },
                Proposed::Busy if !unknown => return Fate::Busy,
                Proposed::Busy | Proposed::NotLeader(_) => {}
                Proposed::Unknown => unknown |= leader != Leader::Nobody,
            }
            if Instant::now() + RETRY >= deadline {
                return if unknown { Fate::Unknown } else { Fate::NotProposed };
            }
            // Wait for a leader change or the retry delay.
            let _ = timeout(RETRY, reached(&mut metrics, |metrics| leader_of(metrics) != leader)).await;
        }
    }

    async fn attempt(&self, leader: &Leader, command: Bytes) -> Proposed {
        match leader {
            Leader::Here => self.batcher.propose(command).await,
            Leader::There(node, info) => match self.forwarder.propose(*node, info, command).await {
                forward::Answer::Result(bytes) => match codec::decode_plain(&bytes) {
                    Ok(reply) => Proposed::Reply(reply),
                    Err(error) => {
                        tracing::error!(leader = node, error = %error, "failed to decode the leader's response");
                        Proposed::Unknown
                    }
                },
                forward::Answer::NotLeader => Proposed::NotLeader(None),
                forward::Answer::Busy => Proposed::Busy,
                forward::Answer::Unknown | forward::Answer::ReadIndex(_) | forward::Answer::Clock(_) => {
                    Proposed::Unknown
                }
            },
            // The caller cancels this once a leader is elected.
            Leader::Nobody => std::future::pending().await,
        }
    }
}
