//! Divergence detection: nodes compare state digests at agreed log indexes.
//!
//! The leader periodically appends a checkpoint. Each node takes a cheap copy of its state at that entry, computes the
//! digest on a throttled background thread, and fetches the digests of its peers. Replicas that apply the same log must
//! have the same state, so a mismatch indicates a bug or faulty hardware. It is reported with the node IDs and the log
//! index, and [`crate::integrity::quarantine`] acts on it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::Status;

use crate::consensus::proposer::{CommitError, Proposer};
use crate::format::batch::{Command, CommandReply, encode_command};
use crate::format::type_config::NodeId;
use crate::proto;
use crate::replica::raft_handle::{Raft, other_members, wait_until};
use crate::replica::state_machine::PublishedState;
use crate::state::{DIGEST_VERSION, StateDigest};
use crate::transport::client::Peers;

/// Several digests are retained because peers may be a few checkpoints behind.
const RETAINED_DIGESTS: usize = 16;
/// How long the digest computation runs between pauses.
const TIME_SLICE: Duration = Duration::from_millis(5);
/// Pause between time slices, to leave CPU time for requests.
const PAUSE: Duration = Duration::from_millis(5);
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// An on-demand comparison skips nodes that are unreachable for this long.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(2);
/// Backoff for polling a node that has no digest yet.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(100);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(5);

/// The state digest after applying the log entry at `index`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct StateCheckpoint {
    pub index: u64,
    pub digest: StateDigest,
}

impl fmt::Debug for StateCheckpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "checkpoint {} ", self.index)?;
        self.digest.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

/// One node's result in [`crate::cluster::Store::compare_states`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ComparedState {
    pub node: u64,
    /// The latest checkpoint that this peer shares with the local node, or `None` if the peer timed out.
    pub checkpoint: Option<StateCheckpoint>,
    /// Whether the digests match at that checkpoint.
    pub equal: bool,
}

#[derive(Clone, Copy, Debug)]
struct PeerComparison {
    peer_checkpoint: StateCheckpoint,
    digests_match: bool,
}

/// This node's digests and the latest comparison result for each peer.
#[derive(Debug, Default)]
pub(crate) struct Checkpoints {
    node: NodeId,
    /// This node's digests, oldest first.
    local_digests: watch::Sender<VecDeque<StateCheckpoint>>,
    comparisons: Mutex<BTreeMap<NodeId, PeerComparison>>,
    pub(crate) divergences: AtomicU64,
    /// Notified of every new difference.
    pub(crate) mismatch: Notify,
    /// Duration of the last digest computation, including pauses.
    pub(crate) digest_micros: AtomicU64,
}

impl Checkpoints {
    pub(crate) fn new(node: NodeId) -> Self {
        Self { node, ..Self::default() }
    }

    /// Returns this node's retained digests, oldest first.
    pub(crate) fn local_digests(&self) -> Vec<StateCheckpoint> {
        self.local_digests.borrow().iter().copied().collect()
    }

    pub(crate) fn newest(&self) -> Option<StateCheckpoint> {
        self.local_digests.borrow().back().copied()
    }

    /// Returns the members whose state differed from this node's in the last comparison.
    pub(crate) fn diverged_nodes(&self) -> Vec<NodeId> {
        let compared = self.comparisons.lock();
        compared.iter().filter(|(_, compared)| !compared.digests_match).map(|(node, _)| *node).collect()
    }

    fn add(&self, checkpoint: StateCheckpoint, elapsed: Duration) {
        self.digest_micros.store(u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
        self.local_digests.send_modify(|own| {
            // After a snapshot is installed, the log may be replayed from an earlier index.
            own.retain(|known| known.index < checkpoint.index);
            own.push_back(checkpoint);
            own.retain_back(RETAINED_DIGESTS);
        });
    }

    /// Compares digests at the latest common index that is at least `from`, and reports a mismatch.
    fn compare(&self, node: NodeId, theirs: &[StateCheckpoint], from: u64) -> Option<PeerComparison> {
        let (own, theirs) = {
            let own = self.local_digests.borrow();
            let pair = |own: &StateCheckpoint| {
                theirs.iter().find(|theirs| theirs.index == own.index).map(|theirs| (*own, *theirs))
            };
            own.iter().rev().take_while(|own| own.index >= from).find_map(pair)?
        };
        let compared = PeerComparison { peer_checkpoint: theirs, digests_match: own.digest == theirs.digest };
        let previous = self.comparisons.lock().insert(node, compared);
        let is_new = previous.is_none_or(|previous| previous.peer_checkpoint != theirs);
        if is_new && compared.digests_match {
            tracing::debug!(node, raft.index = own.index, "state digests match");
        } else if is_new {
            self.divergences.fetch_add(1, Ordering::Relaxed);
            self.mismatch.notify_one();
            tracing::error!(
                own = ?own,
                other = ?theirs,
                "the states of node {} and node {node} differ at log index {}: one of them has diverged from what was \
                 committed; see \"Diverged nodes\" in docs/operations/troubleshooting.md",
                self.node,
                own.index
            );
        }
        Some(compared)
    }

    /// Forgets nodes that are no longer members.
    fn retain_members(&self, members: &BTreeSet<NodeId>) {
        self.comparisons.lock().retain(|node, _| members.contains(node));
    }

    fn already_compared(&self, node: NodeId, index: u64) -> bool {
        let compared = self.comparisons.lock();
        compared.get(&node).is_some_and(|compared| compared.peer_checkpoint.index >= index)
    }
}

/// Extracts the checkpoints from a status reply, ignoring other digest versions.
pub(crate) fn from_status_reply(reply: &proto::NodeStatusReply) -> Result<Vec<StateCheckpoint>, Status> {
    let parse = |checkpoint: &proto::Checkpoint| {
        let digest = checkpoint.digest.as_ref().try_into();
        let digest = digest.map_err(|_| Status::invalid_argument("digest must be 32 bytes long"))?;
        Ok(StateCheckpoint { index: checkpoint.index, digest })
    };
    reply.checkpoints.iter().filter(|checkpoint| checkpoint.form == DIGEST_VERSION).map(parse).collect()
}

impl From<StateCheckpoint> for proto::Checkpoint {
    fn from(checkpoint: StateCheckpoint) -> Self {
        Self { index: checkpoint.index, digest: checkpoint.digest.to_vec().into(), form: DIGEST_VERSION }
    }
}

/// Computes the digest of each checkpoint that the state machine publishes.
pub(crate) async fn compute_digests(published: Arc<PublishedState>, checkpoints: Arc<Checkpoints>) {
    loop {
        let (index, state) = published.checkpoint.take().await;
        // Dropping this task drops `guard`, which cancels the computation.
        let (started, guard) = (Instant::now(), Arc::new(()));
        let waiter = Arc::downgrade(&guard);
        let computed = spawn_blocking(move || {
            let mut slice_start = Instant::now();
            state.digest_in_steps(&mut || {
                if waiter.strong_count() == 0 {
                    return ControlFlow::Break(());
                }
                if slice_start.elapsed() >= TIME_SLICE {
                    std::thread::park_timeout(PAUSE);
                    slice_start = Instant::now();
                }
                ControlFlow::Continue(())
            })
        });
        if let Ok(Some(digest)) = computed.await {
            checkpoints.add(StateCheckpoint { index, digest }, started.elapsed());
        }
        drop(guard);
    }
}

/// The result of polling the peers for their digests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct PollResult {
    /// A member has not computed its digest yet.
    pending: bool,
    /// A member did not respond.
    unreachable: bool,
}

impl PollResult {
    /// All members have been compared.
    const COMPLETE: Self = Self { pending: false, unreachable: false };
}

/// Proposes checkpoints and compares their digests across members.
#[derive(Clone)]
pub(crate) struct DivergenceChecker {
    node: NodeId,
    raft: Raft,
    peers: Arc<Peers>,
    proposer: Proposer,
    pub(crate) checkpoints: Arc<Checkpoints>,
}

impl DivergenceChecker {
    pub(crate) fn new(node: NodeId, raft: Raft, peers: Arc<Peers>, proposer: Proposer) -> Self {
        Self { node, raft, peers, proposer, checkpoints: Arc::new(Checkpoints::new(node)) }
    }

    /// Compares each new local digest with the other members' digests until the node stops.
    pub(crate) async fn run(self) {
        let mut own = self.checkpoints.local_digests.subscribe();
        while own.changed().await.is_ok() {
            let mut wait = RETRY_DELAY_MIN;
            while self.poll_peers(None).await != PollResult::COMPLETE {
                // Wait until there is a newer digest or the delay has passed.
                if let Ok(Err(_)) = timeout(wait, own.changed()).await {
                    return;
                }
                wait = (wait * 2).min(RETRY_DELAY_MAX);
            }
        }
    }

    /// Fetches the digests of peers that still need comparing at index `from`, which defaults to the latest checkpoint.
    async fn poll_peers(&self, from: Option<u64>) -> PollResult {
        let mut result = PollResult::COMPLETE;
        let Some(newest) = self.checkpoints.newest() else { return result };
        let min_index = from.unwrap_or(newest.index);
        let others = other_members(&self.raft);
        self.checkpoints.retain_members(&others.keys().copied().collect());
        let requests: Vec<_> = others
            .into_iter()
            .filter(|(node, _)| !self.checkpoints.already_compared(*node, min_index))
            .map(|(node, address)| {
                let peers = self.peers.clone();
                let answer = async move { peers.node_status(node, &address).await };
                (node, tokio::spawn(timeout(STATUS_TIMEOUT, answer)))
            })
            .collect();
        for (node, answer) in requests {
            match answer.await {
                Ok(Ok(Ok(reply))) => {
                    let theirs = from_status_reply(&reply).unwrap_or_default();
                    result.pending |= self.checkpoints.compare(node, &theirs, min_index).is_none();
                }
                _ => result.unreachable = true,
            }
        }
        result
    }

    /// Commits a checkpoint and returns its log index.
    pub(crate) async fn checkpoint(&self, deadline: Instant) -> Result<u64, CommitError> {
        let command = encode_command(&Command::Checkpoint).map_err(|_| CommitError::TooLarge)?;
        let (reply, _) = self.proposer.propose(command, deadline).await?;
        if let CommandReply::Checkpoint(index) = reply { Ok(index) } else { Err(CommitError::Unavailable) }
    }

    /// Commits a checkpoint and compares the states of all members at that index.
    pub(crate) async fn compare_now(&self, deadline: Instant) -> Result<Vec<ComparedState>, CommitError> {
        let index = self.checkpoint(deadline).await?;
        let mut digests = self.checkpoints.local_digests.subscribe();
        let has_digest =
            |digests: &VecDeque<StateCheckpoint>| digests.back().is_some_and(|newest| newest.index >= index);
        match timeout_at(deadline, wait_until(&mut digests, has_digest)).await {
            Ok(true) => {}
            Ok(false) => return Err(CommitError::Stopping),
            Err(_) => return Err(CommitError::Unavailable),
        }
        let unreachable_deadline = deadline.min(Instant::now() + UNREACHABLE_TIMEOUT);
        loop {
            let result = self.poll_peers(Some(index)).await;
            let until = if result.pending { deadline } else { unreachable_deadline };
            if result == PollResult::COMPLETE || Instant::now() + RETRY_DELAY_MIN >= until {
                break;
            }
            tokio::time::sleep(RETRY_DELAY_MIN).await;
        }
        let compared = self.checkpoints.comparisons.lock();
        let mut states =
            vec![ComparedState { node: self.node, checkpoint: self.checkpoints.newest(), equal: true }];
        states.extend(other_members(&self.raft).into_keys().map(|node| {
            let comparison = compared.get(&node).filter(|compared| compared.peer_checkpoint.index >= index);
            ComparedState {
                node,
                checkpoint: comparison.map(|compared| compared.peer_checkpoint),
                equal: comparison.is_some_and(|compared| compared.digests_match),
            }
        }));
        states.sort_unstable_by_key(|state| state.node);
        Ok(states)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checkpoint_at(index: u64, digest: u8) -> StateCheckpoint {
        StateCheckpoint { index, digest: [digest; 32] }
    }

    #[test]
    fn compares_at_latest_common_index() {
        let checkpoints = Checkpoints::new(1);
        assert!(checkpoints.compare(2, &[checkpoint_at(10, 1)], 0).is_none(), "no local digest yet");
        for index in [10, 20, 30] {
            checkpoints.add(checkpoint_at(index, 1), Duration::ZERO);
        }
        assert!(
            checkpoints.compare(2, &[checkpoint_at(10, 1), checkpoint_at(20, 1)], 0).unwrap().digests_match
        );
        assert!(
            checkpoints.compare(2, &[checkpoint_at(10, 1), checkpoint_at(20, 1)], 30).is_none(),
            "the peer has not reached index 30"
        );
        assert!(checkpoints.diverged_nodes().is_empty());
        assert!(
            !checkpoints
                .compare(3, &[checkpoint_at(20, 1), checkpoint_at(30, 9), checkpoint_at(40, 9)], 30)
                .unwrap()
                .digests_match
        );
        assert_eq!(
            (checkpoints.diverged_nodes(), checkpoints.divergences.load(Ordering::Relaxed)),
            (vec![3], 1)
        );
    }

    #[test]
    fn divergence_counts_once_per_index_and_clears_on_match() {
        let checkpoints = Checkpoints::new(1);
        checkpoints.add(checkpoint_at(10, 1), Duration::ZERO);
        checkpoints.compare(2, &[checkpoint_at(10, 9)], 0);
        checkpoints.compare(2, &[checkpoint_at(10, 9)], 0);
        assert_eq!(
            (checkpoints.diverged_nodes(), checkpoints.divergences.load(Ordering::Relaxed)),
            (vec![2], 1)
        );
        checkpoints.add(checkpoint_at(20, 1), Duration::ZERO);
        checkpoints.compare(2, &[checkpoint_at(10, 9), checkpoint_at(20, 8)], 0);
        assert_eq!(checkpoints.divergences.load(Ordering::Relaxed), 2);
        checkpoints.add(checkpoint_at(30, 1), Duration::ZERO);
        checkpoints.compare(2, &[checkpoint_at(30, 1)], 0);
        assert!(checkpoints.diverged_nodes().is_empty());
    }

    #[test]
    fn drops_old_digests_and_former_members() {
        let checkpoints = Checkpoints::new(1);
        for index in 1..=40 {
            checkpoints.add(checkpoint_at(index, 1), Duration::ZERO);
        }
        assert_eq!(
            (checkpoints.local_digests().len(), checkpoints.newest().unwrap().index),
            (RETAINED_DIGESTS, 40)
        );
        checkpoints.compare(2, &[checkpoint_at(40, 9)], 0);
        checkpoints.retain_members(&BTreeSet::from([1, 3]));
        assert!(checkpoints.diverged_nodes().is_empty());
    }

    #[test]
    fn other_digest_versions_are_ignored() {
        let known = proto::Checkpoint::from(checkpoint_at(10, 1));
        let other =
            proto::Checkpoint { form: DIGEST_VERSION + 1, ..proto::Checkpoint::from(checkpoint_at(20, 2)) };
        let reply = proto::NodeStatusReply { checkpoints: vec![known, other], ..Default::default() };
        assert_eq!(from_status_reply(&reply).unwrap(), [checkpoint_at(10, 1)]);
        let short =
            proto::Checkpoint { digest: vec![1; 31].into(), ..proto::Checkpoint::from(checkpoint_at(10, 1)) };
        let reply = proto::NodeStatusReply { checkpoints: vec![short], ..Default::default() };
        assert!(from_status_reply(&reply).is_err());
    }

    #[test]
    fn log_replay_discards_later_checkpoints() {
        let checkpoints = Checkpoints::new(1);
        checkpoints.add(checkpoint_at(10, 1), Duration::ZERO);
        checkpoints.add(checkpoint_at(20, 1), Duration::ZERO);
        checkpoints.add(checkpoint_at(15, 2), Duration::ZERO);
        assert_eq!(checkpoints.local_digests(), [checkpoint_at(10, 1), checkpoint_at(15, 2)]);
    }
}
