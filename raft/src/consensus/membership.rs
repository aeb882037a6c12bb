//! Membership changes and leadership transfer. Only one change runs at a time, and node IDs are never reused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::errors::{ClientWriteError, InitializeError, RaftError};
use openraft::{ChangeMembers, ServerState};
use thiserror::Error;
use tokio::sync::MutexGuard;
use tokio::time::timeout;
use tonic::Code;

use crate::config::Timing;
use crate::consensus::election::transfer_timeout;
use crate::format::type_config::{Member, Membership, NodeId};
use crate::replica::batcher::Batcher;
use crate::replica::raft_handle::{Raft, ServerMetrics, server_metrics, wait_until};
use crate::storage::identity_file::IdentityError;
use crate::storage::log_store::LogReader;
use crate::transport::client::Peers;

const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
const TRANSFER_ATTEMPTS: u32 = 3;
/// How long to wait for a leader between transfer attempts.
const LEADER_WAIT: Duration = Duration::from_secs(1);
/// How long to wait for a node to catch up before it is made leader or removed.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// A learner can be promoted when its lag is below this many entries.
pub const MAX_PROMOTION_LAG: u64 = 100;

/// An error from a cluster management operation.
#[derive(Debug, Error)]
pub enum ClusterError {
    /// This node already has a log or a snapshot.
    #[error("this node already belongs to a cluster")]
    AlreadyInitialized,
    #[error("the initial membership must include the bootstrapping node {0}")]
    NotAMember(u64),
    /// Two members have the same address, which would make a node replicate to itself.
    #[error("nodes {0} and {1} have the same address")]
    SameAddress(u64, u64),
    #[error("this node is not the leader{}", leader.map(|id| format!("; the leader is node {id}")).unwrap_or_default())]
    NotLeader { leader: Option<u64> },
    #[error("node {0} is not a member")]
    UnknownNode(u64),
    /// The ID belongs to a member with a different address.
    #[error("node {0} is already a member; node ids cannot be reused")]
    AlreadyAMember(u64),
    #[error(
        "node {node} is {lag} entries behind; promotion to voter requires a lag below {MAX_PROMOTION_LAG}"
    )]
    Lagging { node: u64, lag: u64 },
    #[error("node {0} has not acknowledged any log entry; check that it is running and reachable")]
    NoResponse(u64),
    /// The leader cannot remove itself.
    #[error("node {0} is the leader; transfer leadership first")]
    IsLeader(u64),
    /// The last voter cannot be removed.
    #[error("node {0} is the only voter")]
    LastVoter(u64),
    #[error("leadership transfer to node {0} did not complete before the timeout")]
    TransferTimedOut(u64),
    #[error("another membership change is in progress")]
    InProgress,
    #[error("timed out waiting for a quorum to commit the membership change; it may still take effect")]
    TimedOut,
    /// The remote node rejected the command or is unreachable.
    #[error("node {node}: {reason}")]
    Refused { node: u64, reason: String },
    /// The identity of the data directory could not be written.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("the node is stopping")]
    Stopping,
}

pub(crate) struct MembershipManager {
    pub(crate) node: NodeId,
    pub(crate) timing: Timing,
    pub(crate) raft: Raft,
    pub(crate) batcher: Batcher,
    pub(crate) log: LogReader,
    pub(crate) peers: Arc<Peers>,
    /// Serializes membership changes.
    pub(crate) change_lock: tokio::sync::Mutex<()>,
}

fn check_addresses(members: &[(NodeId, &str)]) -> Result<(), ClusterError> {
    let mut seen = BTreeMap::new();
    for &(id, address) in members {
        if let Some(other) = seen.insert(address, id) {
            return Err(ClusterError::SameAddress(other, id));
        }
    }
    Ok(())
}

impl MembershipManager {
    /// Sets the initial membership. Call this once, on one node of a new cluster.
    pub(crate) async fn bootstrap(&self, members: BTreeMap<NodeId, Member>) -> Result<(), ClusterError> {
        if !members.contains_key(&self.node) {
            return Err(ClusterError::NotAMember(self.node));
        }
        let addresses: Vec<_> = members.iter().map(|(id, member)| (*id, member.raft_addr.as_str())).collect();
        check_addresses(&addresses)?;
        self.raft.initialize(members).await.map_err(|error| match error {
            RaftError::APIError(InitializeError::NotAllowed(_)) => ClusterError::AlreadyInitialized,
            RaftError::APIError(InitializeError::InvalidMembership(error)) => {
                ClusterError::Refused { node: self.node, reason: error.to_string() }
            }
            RaftError::APIError(InitializeError::NotInMembers(_)) => ClusterError::NotAMember(self.node),
            RaftError::Fatal(_) => ClusterError::Stopping,
        })
    }

    /// Adds a node that receives the log but does not vote.
    pub(crate) async fn add_learner(&self, node: NodeId, member: Member) -> Result<(), ClusterError> {
        let _guard = self.change_lock.try_lock().map_err(|_| ClusterError::InProgress)?;
        let metrics = server_metrics(&self.raft);
        let members = metrics.membership_config.membership();
        if let Some(existing) = members.get_node(&node) {
            // Adding the same member again succeeds, so that a caller can retry after a lost response.
            let same = *existing == member;
            return if same { Ok(()) } else { Err(ClusterError::AlreadyAMember(node)) };
        }
        if let Some((other, _)) = members.nodes().find(|(_, known)| known.raft_addr == member.raft_addr) {
            return Err(ClusterError::SameAddress(*other, node));
        }
        self.change_members(ChangeMembers::AddNodes(BTreeMap::from([(node, member)]))).await
    }

    /// Returns a member's replication lag in entries, or `None` if it is not a replication target.
    pub(crate) fn lag(&self, node: NodeId) -> Option<u64> {
        let metrics = self.raft.current_metrics();
        let last = metrics.last_log_index.map_or(0, |index| index.saturating_add(1));
        let matching = metrics.replication?.get(&node).copied()?.map_or(0, |id| id.index.saturating_add(1));
        Some(last.saturating_sub(matching))
    }

    /// Promotes a learner to voter if it has nearly caught up.
    pub(crate) async fn promote(&self, node: NodeId) -> Result<(), ClusterError> {
        let (_guard, members) = self.begin_change(&[node])?;
        if members.voter_ids().any(|id| id == node) {
            return Ok(());
        }
        self.require_caught_up(node)?;
        self.change_members(ChangeMembers::AddVoterIds(BTreeSet::from([node]))).await
    }

    /// Removes a node permanently. Its ID must not be reused.
    pub(crate) async fn remove(&self, node: NodeId) -> Result<(), ClusterError> {
        let (_guard, members) = self.begin_change(&[node])?;
        if node == self.node {
            return Err(ClusterError::IsLeader(node));
        }
        if members.voter_ids().any(|id| id == node) {
            self.change_members(ChangeMembers::RemoveVoters(BTreeSet::from([node]))).await?;
        }
        // Keep the node as a learner briefly, so that it sees its removal and starts no elections. This is best effort,
        // because the node may be down.
        self.wait_for_catch_up(node).await;
        self.change_members(ChangeMembers::RemoveNodes(BTreeSet::from([node]))).await
    }

    /// Another member may still be stored with the same address, because nodes that swap addresses move one by one.
    pub(crate) async fn set_address(&self, node: NodeId, member: Member) -> Result<(), ClusterError> {
        let (_guard, _) = self.begin_change(&[node])?;
        self.change_members(ChangeMembers::SetNodes(BTreeMap::from([(node, member)]))).await
    }

    /// Completes a membership change that the previous leader left in joint consensus. Call this on becoming leader.
    pub(crate) async fn complete_joint_change(&self) -> Result<(), ClusterError> {
        let guard = self.change_lock.lock().await;
        let metrics = self.require_leader()?;
        let [_, target] = metrics.membership_config.membership().get_joint_config().as_slice() else {
            return Ok(());
        };
        if target.contains(&self.node) {
            tracing::info!(voters = ?target, "completing the previous leader's membership change");
            return self.change_members(ChangeMembers::ReplaceAllVoters(target.clone())).await;
        }
        // This leader is being removed, so transfer leadership first. Otherwise, if the final membership entry reached
        // only this node's log, this node could neither vote nor become a candidate.
        drop(guard);
        let mut result = Err(ClusterError::LastVoter(self.node));
        for successor in self.successors().into_iter().filter(|id| target.contains(id)) {
            result = self.transfer_leadership(successor).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// Returns the other voters, the most up-to-date first. Empty unless this node is the leader.
    pub(crate) fn successors(&self) -> Vec<NodeId> {
        let Ok(metrics) = self.require_leader() else { return Vec::new() };
        let mut voters: Vec<_> =
            metrics.membership_config.voter_ids().filter(|id| *id != self.node).collect();
        voters.sort_by_cached_key(|id| self.lag(*id).unwrap_or(u64::MAX));
        voters
    }

    /// Swaps voter `old` for learner `new` in one change, so that the quorum size never grows, then removes `old`.
    pub(crate) async fn replace(&self, old: NodeId, new: NodeId) -> Result<(), ClusterError> {
        {
            let (_guard, members) = self.begin_change(&[old, new])?;
            if old == self.node {
                return Err(ClusterError::IsLeader(old));
            }
            self.require_caught_up(new)?;
            let voters = members.voter_ids().filter(|id| *id != old).chain([new]).collect();
            self.change_members(ChangeMembers::ReplaceAllVoters(voters)).await?;
        }
        self.remove(old).await
    }

    pub(crate) async fn snapshot(&self) -> Result<(), ClusterError> {
        self.raft.trigger().snapshot().await.map_err(|_| ClusterError::Stopping)
    }

    /// Transfers leadership to a voter. An entry appended during the target's campaign makes the attempt fail, so the
    /// transfer is retried as long as this node remains leader.
    pub(crate) async fn transfer_leadership(&self, target: NodeId) -> Result<(), ClusterError> {
        let mut attempt = 1;
        loop {
            let result = self.transfer_once(target).await;
            if !matches!(result, Err(ClusterError::TransferTimedOut(_))) {
                return result;
            }
            // The target may have won the election after the transfer attempt timed out, or an election may still be in
            // progress.
            let mut server = self.raft.watch_server();
            let has_leader = wait_until(&mut server, |metrics| metrics.current_leader.is_some());
            let _ = timeout(LEADER_WAIT, has_leader).await;
            let leader = server_metrics(&self.raft).current_leader;
            if leader == Some(target) {
                return Ok(());
            }
            if attempt >= TRANSFER_ATTEMPTS || leader != Some(self.node) {
                return result;
            }
            attempt += 1;
        }
    }

    /// Does not use openraft's `transfer_leader`: if the target is down, only openraft's election timer would end it.
    async fn transfer_once(&self, target: NodeId) -> Result<(), ClusterError> {
        let metrics = self.require_leader()?;
        let members = metrics.membership_config.membership();
        let node = members.get_node(&target).filter(|_| members.voter_ids().any(|id| id == target));
        let address = node.ok_or(ClusterError::UnknownNode(target))?.raft_addr.clone();
        if target == self.node {
            return Ok(());
        }
        let _guard = self.change_lock.try_lock().map_err(|_| ClusterError::InProgress)?;
        // Block new entries. The transfer target cannot win the election with a shorter log, and once it is a
        // candidate, it no longer accepts entries from this leader.
        let Ok(_paused) = timeout(CATCH_UP_TIMEOUT, self.batcher.pause()).await else {
            return Err(ClusterError::TransferTimedOut(target));
        };
        let mut server = self.raft.watch_server();
        let elected = wait_until(&mut server, |metrics| metrics.current_leader == Some(target));
        if !self.wait_for_catch_up(target).await {
            return Err(ClusterError::TransferTimedOut(target));
        }
        let transferred = match timeout(CATCH_UP_TIMEOUT, self.peers.timeout_now(target, &address)).await {
            Ok(Ok(())) => timeout(transfer_timeout(self.timing), elected).await == Ok(true),
            // A quarantined node declines.
            Ok(Err(status)) if status.code() == Code::Aborted => {
                return Err(ClusterError::Refused { node: target, reason: status.message().to_owned() });
            }
            Ok(Err(_)) | Err(_) => false,
        };
        if transferred { Ok(()) } else { Err(ClusterError::TransferTimedOut(target)) }
    }

    /// Waits for a member to replicate the current log. Returns false on timeout.
    async fn wait_for_catch_up(&self, member: NodeId) -> bool {
        let last = self.log.last_log_id();
        let caught_up = self.raft.wait_for(|metrics| {
            let matching = metrics.replication.as_ref().and_then(|all| all.get(&member)).copied().flatten();
            matching >= last
        });
        timeout(CATCH_UP_TIMEOUT, caught_up).await == Ok(true)
    }

    /// Takes the change lock and returns the membership. Fails on a non-leader, or if any of `nodes` is not a member.
    fn begin_change(&self, nodes: &[NodeId]) -> Result<(MutexGuard<'_, ()>, Membership), ClusterError> {
        let guard = self.change_lock.try_lock().map_err(|_| ClusterError::InProgress)?;
        let members = self.require_leader()?.membership_config.membership().clone();
        match nodes.iter().find(|id| members.get_node(id).is_none()) {
            Some(unknown) => Err(ClusterError::UnknownNode(*unknown)),
            None => Ok((guard, members)),
        }
    }

    fn require_caught_up(&self, node: NodeId) -> Result<(), ClusterError> {
        // Require a response from the node first, because with a short log, even a node that has no entries would be
        // within the lag limit.
        let replication = self.raft.current_metrics().replication.unwrap_or_default();
        if replication.get(&node).is_none_or(Option::is_none) {
            return Err(ClusterError::NoResponse(node));
        }
        let lag = self.lag(node).unwrap_or(u64::MAX);
        if lag < MAX_PROMOTION_LAG { Ok(()) } else { Err(ClusterError::Lagging { node, lag }) }
    }

    fn require_leader(&self) -> Result<ServerMetrics, ClusterError> {
        let metrics = server_metrics(&self.raft);
        if metrics.state == ServerState::Leader {
            return Ok(metrics);
        }
        Err(ClusterError::NotLeader { leader: metrics.current_leader })
    }

    async fn change_members(&self, changes: ChangeMembers<NodeId, Member>) -> Result<(), ClusterError> {
        // Removed voters stay learners until `RemoveNodes` removes them entirely.
        let changed = timeout(CHANGE_TIMEOUT, async {
            self.raft.wait_for_first_commit().await;
            self.raft.change_membership(changes, true).await
        });
        let error = match changed.await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => error,
            Err(_) => return Err(ClusterError::TimedOut),
        };
        Err(match error {
            RaftError::APIError(
                ClientWriteError::ForwardToLeader(forward) | ClientWriteError::LogEntryDiscarded(forward),
            ) => ClusterError::NotLeader { leader: forward.leader_id },
            RaftError::APIError(ClientWriteError::PreconditionFailed(_)) => ClusterError::InProgress,
            RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => {
                use openraft::errors::ChangeMembershipError as Refused;
                match error {
                    Refused::InProgress(_) | Refused::UncommittedLeaderLog(_) => ClusterError::InProgress,
                    Refused::EmptyMembership(_) => ClusterError::LastVoter(self.node),
                    Refused::LearnerNotFound(missing) => ClusterError::UnknownNode(missing.node_id),
                    Refused::UnsupportedMembershipTransition(_)
                    | Refused::NodeMetadataChanged(_)
                    | Refused::UnprovenReadWriteIntersection(_)
                    | Refused::WriteVoterWithoutReceiveLogs(_)
                    | Refused::UserDefined(_) => {
                        ClusterError::Refused { node: self.node, reason: error.to_string() }
                    }
                }
            }
            RaftError::Fatal(_) => ClusterError::Stopping,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicate_addresses_are_rejected() {
        let check = check_addresses;
        assert!(check(&[(1, "a:1"), (2, "a:2")]).is_ok());
        assert!(matches!(check(&[(1, "a:1"), (2, "b:1"), (3, "a:1")]), Err(ClusterError::SameAddress(1, 3))));
    }
}
