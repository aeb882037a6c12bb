//! Divergence detection: nodes compare state digests at agreed log indexes.
//!
//! The leader periodically appends a checkpoint. Each node takes a cheap copy of its state at that entry, computes the
//! digest on a throttled background thread, and fetches the digests of its peers. Replicas that apply the same log must
//! have the same state, so a mismatch indicates a bug or faulty hardware. It is reported with the node IDs and the log
//! index.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
    ops::ControlFlow,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use openraft::Raft;
use tokio::{
    sync::{Notify, watch},
    task::spawn_blocking,
    time::{Instant, timeout, timeout_at},
};
use tonic::Status;

use crate::{
    batch::{Command, CommandReply, encode_command},
    election::{reached, server_metrics},
    lock::locked,
    proposer::{Fate, Proposer},
    sessions::CommitError,
    state::{DIGEST_FORM, State, StateDigest},
    state_store::Published,
    transport::{client::Peers, proto},
    type_config::{NodeId, TypeConfig},
};

/// Several digests are retained because peers may be a few checkpoints behind.
const REMEMBERED: usize = 16;
/// How long the digest computation runs between pauses.
const WORK: Duration = Duration::from_millis(5);
/// Pause between time slices, to leave CPU time for requests.
const PAUSE: Duration = Duration::from_millis(5);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// An on-demand comparison skips nodes that are unreachable for this long.
const SILENCE: Duration = Duration::from_secs(2);
/// Backoff for polling a node that has no digest yet.
const ASK_AGAIN: Duration = Duration::from_millis(100);
const ASK_AGAIN_MAX: Duration = Duration::from_secs(5);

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
    /// The latest checkpoint shared with the comparing node, or `None` on timeout.
    pub checkpoint: Option<StateCheckpoint>,
    /// Whether the digests match at that checkpoint.
    pub equal: bool,
}

/// Passes the state at a checkpoint from the state machine to the digest task. Only the latest one is kept.
#[derive(Default)]
pub(crate) struct Pin {
    state: Mutex<Option<(u64, State)>>,
    left: Notify,
}

impl fmt::Debug for Pin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CheckpointSlot")
    }
}

impl Pin {
    pub(crate) fn leave(&self, index: u64, state: State) {
        *locked(&self.state) = Some((index, state));
        self.left.notify_one();
    }

    pub(crate) async fn take(&self) -> (u64, State) {
        loop {
            if let Some(pinned) = locked(&self.state).take() {
                return pinned;
            }
            self.left.notified().await;
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Compared {
    theirs: StateCheckpoint,
    equal: bool,
}

/// This node's digests and the latest comparison result for each peer.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    node: NodeId,
    /// Oldest first.
    own: watch::Sender<VecDeque<StateCheckpoint>>,
    compared: Mutex<BTreeMap<NodeId, Compared>>,
    divergences: AtomicU64,
    digest_micros: AtomicU64,
}

impl Checkpoints {
    pub(crate) fn new(node: NodeId) -> Self {
        Self {
            node,
            own: watch::Sender::new(VecDeque::new()),
            compared: Mutex::default(),
            divergences: AtomicU64::new(0),
            digest_micros: AtomicU64::new(0),
        }
    }

    /// Returns this node's retained digests, oldest first.
    pub(crate) fn own(&self) -> Vec<StateCheckpoint> {
        self.own.borrow().iter().copied().collect()
    }

    pub(crate) fn newest(&self) -> Option<StateCheckpoint> {
        self.own.borrow().back().copied()
    }

    pub(crate) fn divergences(&self) -> u64 {
        self.divergences.load(Ordering::Relaxed)
    }

    /// Returns the duration of the last digest computation, including pauses.
    pub(crate) fn digest_micros(&self) -> u64 {
        self.digest_micros.load(Ordering::Relaxed)
    }

    /// Returns the members whose state differed from this node's in the last comparison.
    pub(crate) fn diverged(&self) -> Vec<NodeId> {
        let compared = locked(&self.compared);
        compared.iter().filter(|(_, compared)| !compared.equal).map(|(node, _)| *node).collect()
    }

    fn add(&self, checkpoint: StateCheckpoint, took: Duration) {
        self.digest_micros.store(u64::try_from(took.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
        self.own.send_modify(|own| {
            // After a snapshot is installed, the log may be replayed from an earlier index.
            own.retain(|known| known.index < checkpoint.index);
            own.push_back(checkpoint);
            if own.len() > REMEMBERED {
                own.pop_front();
            }
        });
    }

    /// Compares digests at the latest common index that is at least `from`, and reports a mismatch.
    fn compare(&self, node: NodeId, theirs: &[StateCheckpoint], from: u64) -> Option<Compared> {
        let (own, theirs) = {
            let own = self.own.borrow();
            let pair = |own: &StateCheckpoint| {
                theirs.iter().find(|theirs| theirs.index == own.index).map(|theirs| (*own, *theirs))
            };
            own.iter().rev().take_while(|own| own.index >= from).find_map(pair)?
        };
        let compared = Compared { theirs, equal: own.digest == theirs.digest };
        let known = locked(&self.compared).insert(node, compared);
        let is_new = known.is_none_or(|known| known.theirs != theirs);
        if is_new && compared.equal {
            tracing::debug!(node, raft.index = own.index, "state digests match");
        } else if is_new {
            self.divergences.fetch_add(1, Ordering::Relaxed);
            tracing::error!(
                own = ?own,
                other = ?theirs,
                "the states of node {} and node {node} differ at log index {}: one of them has diverged from what was \
                 committed; see \"Nodes that differ\" in docs/operations.md",
                self.node,
                own.index
            );
        }
        Some(compared)
    }

    /// Forgets nodes that are no longer members.
    fn keep(&self, members: &BTreeSet<NodeId>) {
        locked(&self.compared).retain(|node, _| members.contains(node));
    }

    fn is_compared(&self, node: NodeId, index: u64) -> bool {
        let compared = locked(&self.compared);
        compared.get(&node).is_some_and(|compared| compared.theirs.index >= index)
    }
}

/// Extracts the checkpoints from a status reply, ignoring other digest versions.
pub(crate) fn read(reply: &proto::NodeStatusReply) -> Result<Vec<StateCheckpoint>, Status> {
    let one = |checkpoint: &proto::Checkpoint| {
        let digest = checkpoint.digest.as_ref().try_into();
        let digest = digest.map_err(|_| Status::invalid_argument("digest must be 32 bytes long"))?;
        Ok(StateCheckpoint { index: checkpoint.index, digest })
    };
    reply.checkpoints.iter().filter(|checkpoint| checkpoint.form == DIGEST_FORM).map(one).collect()
}

impl From<StateCheckpoint> for proto::Checkpoint {
    fn from(checkpoint: StateCheckpoint) -> Self {
        Self { index: checkpoint.index, digest: checkpoint.digest.to_vec().into(), form: DIGEST_FORM }
    }
}

/// Stops the computation when the task that waits for it is dropped.
struct BreakOff(Arc<AtomicBool>);

impl Drop for BreakOff {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Computes the digest of each checkpoint that the state machine publishes.
pub(crate) async fn compute(published: Arc<Published>, checkpoints: Arc<Checkpoints>) {
    loop {
        let (index, state) = published.checkpoint().take().await;
        let (began, broken_off) = (Instant::now(), Arc::new(AtomicBool::new(false)));
        let guard = BreakOff(broken_off.clone());
        let computed = spawn_blocking(move || {
            let mut turn = Instant::now();
            state.digest_in_steps(&mut || {
                if broken_off.load(Ordering::Relaxed) {
                    return ControlFlow::Break(());
                }
                if turn.elapsed() >= WORK {
                    std::thread::park_timeout(PAUSE);
                    turn = Instant::now();
                }
                ControlFlow::Continue(())
            })
        });
        if let Ok(Some(digest)) = computed.await {
            checkpoints.add(StateCheckpoint { index, digest }, began.elapsed());
        }
        drop(guard);
    }
}

/// The result of polling the peers for their digests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Answers {
    /// A member has not computed its digest yet.
    pending: bool,
    /// A member did not respond.
    silent: bool,
}

impl Answers {
    /// All members have been compared.
    const COMPLETE: Self = Self { pending: false, silent: false };
}

/// Proposes checkpoints and compares their digests across members.
#[derive(Clone)]
pub(crate) struct Comparison {
    node: NodeId,
    pub(crate) raft: Raft<TypeConfig>,
    peers: Arc<Peers>,
    proposer: Proposer,
    pub(crate) checkpoints: Arc<Checkpoints>,
}

impl Comparison {
    pub(crate) fn new(node: NodeId, raft: Raft<TypeConfig>, peers: Arc<Peers>, proposer: Proposer) -> Self {
        Self { node, raft, peers, proposer, checkpoints: Arc::new(Checkpoints::new(node)) }
    }

    /// Compares every new digest of this node with those of all members, for as long as the node runs.
    pub(crate) async fn run(self) {
        let mut own = self.checkpoints.own.subscribe();
        while own.changed().await.is_ok() {
            let mut wait = ASK_AGAIN;
            while self.ask_others(None).await != Answers::COMPLETE {
                // Woken by a newer digest or a timeout.
                if let Ok(ended) = timeout(wait, own.changed()).await
                    && ended.is_err()
                {
                    return;
                }
                wait = (wait * 2).min(ASK_AGAIN_MAX);
            }
        }
    }

    fn others(&self) -> BTreeMap<NodeId, String> {
        let metrics = server_metrics(&self.raft);
        let members = metrics.membership_config.membership();
        let others = members.nodes().filter(|(id, _)| **id != self.node);
        others.map(|(id, info)| (*id, info.raft_addr.clone())).collect()
    }

    /// Polls the peers that have not been compared at `from`, which defaults to the latest local checkpoint.
    async fn ask_others(&self, from: Option<u64>) -> Answers {
        let mut answers = Answers::COMPLETE;
        let Some(newest) = self.checkpoints.newest() else { return answers };
        let wanted = from.unwrap_or(newest.index);
        let others = self.others();
        self.checkpoints.keep(&others.keys().copied().collect());
        let asked: Vec<_> = others
            .into_iter()
            .filter(|(node, _)| !self.checkpoints.is_compared(*node, wanted))
            .map(|(node, address)| {
                let peers = self.peers.clone();
                let answer = async move { peers.node_status(node, &address).await };
                (node, tokio::spawn(timeout(ANSWER_TIMEOUT, answer)))
            })
            .collect();
        for (node, answer) in asked {
            match answer.await {
                Ok(Ok(Ok(reply))) => {
                    let theirs = read(&reply).unwrap_or_default();
                    answers.pending |= self.checkpoints.compare(node, &theirs, wanted).is_none();
                }
                _ => answers.silent = true,
            }
        }
        answers
    }

    /// Commits a checkpoint and returns its log index.
    pub(crate) async fn checkpoint(&self, deadline: Instant) -> Result<u64, CommitError> {
        let command = encode_command(&Command::Checkpoint).map_err(|_| CommitError::TooLarge)?;
        match self.proposer.propose(command, deadline).await {
            Fate::Reply { reply: CommandReply::Checkpoint(index), .. } => Ok(index),
            Fate::Busy => Err(CommitError::Busy),
            Fate::Stopping => Err(CommitError::Stopping),
            Fate::Unknown => Err(CommitError::OutcomeUnknown),
            Fate::Reply { .. } | Fate::NotProposed => Err(CommitError::Unavailable),
        }
    }

    /// Commits a checkpoint and compares the states of all members at that index.
    pub(crate) async fn compare_now(&self, deadline: Instant) -> Result<Vec<ComparedState>, CommitError> {
        let index = self.checkpoint(deadline).await?;
        let mut own = self.checkpoints.own.subscribe();
        let computed =
            |own: &VecDeque<StateCheckpoint>| own.back().is_some_and(|newest| newest.index >= index);
        match timeout_at(deadline, reached(&mut own, computed)).await {
            Ok(true) => {}
            Ok(false) => return Err(CommitError::Stopping),
            Err(_) => return Err(CommitError::Unavailable),
        }
        let silence = deadline.min(Instant::now() + SILENCE);
        loop {
            let answers = self.ask_others(Some(index)).await;
            let until = if answers.pending { deadline } else { silence };
            if answers == Answers::COMPLETE || Instant::now() + ASK_AGAIN >= until {
                break;
            }
            tokio::time::sleep(ASK_AGAIN).await;
        }
        let compared = locked(&self.checkpoints.compared);
        let mut states =
            vec![ComparedState { node: self.node, checkpoint: self.checkpoints.newest(), equal: true }];
        states.extend(self.others().into_keys().map(|node| {
            let known = compared.get(&node).filter(|compared| compared.theirs.index >= index);
            ComparedState {
                node,
                checkpoint: known.map(|compared| compared.theirs),
                equal: known.is_some_and(|compared| compared.equal),
            }
        }));
        states.sort_unstable_by_key(|state| state.node);
        Ok(states)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(index: u64, digest: u8) -> StateCheckpoint {
        StateCheckpoint { index, digest: [digest; 32] }
    }

    #[test]
    fn the_newest_common_position_decides() {
        let checkpoints = Checkpoints::new(1);
        assert!(checkpoints.compare(2, &[at(10, 1)], 0).is_none(), "no local digest yet");
        for index in [10, 20, 30] {
            checkpoints.add(at(index, 1), Duration::ZERO);
        }
        assert!(checkpoints.compare(2, &[at(10, 1), at(20, 1)], 0).unwrap().equal);
        assert!(checkpoints.compare(2, &[at(10, 1), at(20, 1)], 30).is_none(), "the peer has not reached index 30");
        assert!(checkpoints.diverged().is_empty());
        assert!(!checkpoints.compare(3, &[at(20, 1), at(30, 9), at(40, 9)], 30).unwrap().equal);
        assert_eq!((checkpoints.diverged(), checkpoints.divergences()), (vec![3], 1));
    }

    #[test]
    fn a_difference_is_counted_once_for_each_position_and_ends_with_the_next_agreement() {
        let checkpoints = Checkpoints::new(1);
        checkpoints.add(at(10, 1), Duration::ZERO);
        checkpoints.compare(2, &[at(10, 9)], 0);
        checkpoints.compare(2, &[at(10, 9)], 0);
        assert_eq!((checkpoints.diverged(), checkpoints.divergences()), (vec![2], 1));
        checkpoints.add(at(20, 1), Duration::ZERO);
        checkpoints.compare(2, &[at(10, 9), at(20, 8)], 0);
        assert_eq!(checkpoints.divergences(), 2);
        checkpoints.add(at(30, 1), Duration::ZERO);
        checkpoints.compare(2, &[at(30, 1)], 0);
        assert!(checkpoints.diverged().is_empty());
    }

    #[test]
    fn only_members_count_and_memory_is_bounded() {
        let checkpoints = Checkpoints::new(1);
        for index in 1..=40 {
            checkpoints.add(at(index, 1), Duration::ZERO);
        }
        assert_eq!((checkpoints.own().len(), checkpoints.newest().unwrap().index), (REMEMBERED, 40));
        checkpoints.compare(2, &[at(40, 9)], 0);
        checkpoints.keep(&BTreeSet::from([1, 3]));
        assert!(checkpoints.diverged().is_empty());
    }

    #[test]
    fn digests_made_in_another_way_are_not_compared() {
        let known = proto::Checkpoint::from(at(10, 1));
        let other = proto::Checkpoint { form: DIGEST_FORM + 1, ..proto::Checkpoint::from(at(20, 2)) };
        let reply = proto::NodeStatusReply { checkpoints: vec![known, other], ..Default::default() };
        assert_eq!(read(&reply).unwrap(), [at(10, 1)]);
        let short = proto::Checkpoint { digest: vec![1; 31].into(), ..proto::Checkpoint::from(at(10, 1)) };
        let reply = proto::NodeStatusReply { checkpoints: vec![short], ..Default::default() };
        assert!(read(&reply).is_err());
    }

    #[test]
    fn after_a_snapshot_later_positions_are_forgotten() {
        let checkpoints = Checkpoints::new(1);
        checkpoints.add(at(10, 1), Duration::ZERO);
        checkpoints.add(at(20, 1), Duration::ZERO);
        checkpoints.add(at(15, 2), Duration::ZERO);
        assert_eq!(checkpoints.own(), [at(10, 1), at(15, 2)]);
    }
}
