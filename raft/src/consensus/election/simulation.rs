//! Simulates random membership changes, crashes and partitions on a paused clock. Afterwards, a connected quorum must
//! elect a leader that can commit.
//!
//! openraft, the election driver and the rules for voting and withholding entries are real. Storage and network are
//! simulated.

mod network;

use std::collections::BTreeMap;
use std::path::Path;

use openraft::{ChangeMembers, ReadPolicy};
use proptest::prelude::*;
use proptest::sample::subsequence;
use tokio::task::JoinSet;

use super::*;
use crate::config::{NodeTls, StoreConfig};
use crate::format::batch::Batch;
use crate::format::format_level::FORMAT_LEVEL;
use crate::format::type_config::{ClusterId, Member, Vote};
use crate::replica::state_machine::StateMachine;
use crate::snapshot::SnapshotDir;
use crate::storage::log_store::memory::MemoryLog;
use network::{Endpoint, Network, RunningNode};

const NODES: [NodeId; 5] = [1, 2, 3, 4, 5];
/// Timeout in simulated time. An election normally takes about a second.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug)]
enum Target {
    Leader,
    Node(NodeId),
}

#[derive(Clone, Debug)]
enum Step {
    Crash(Target),
    Start(NodeId),
    /// Drops the messages from the first node to the second.
    CutLink(Target, NodeId),
    Isolate(Target),
    Heal,
    Write,
    /// Changes the voter set to these nodes plus the leader.
    ChangeVoters(Vec<NodeId>),
}

/// Generates a step and the delay that follows it, in milliseconds. Most delays are too short for the step to complete.
fn step() -> impl Strategy<Value = (Step, u64)> {
    let node = || 1..=5_u64;
    let target = || prop_oneof![Just(Target::Leader), node().prop_map(Target::Node)];
    let step = prop_oneof![
        2 => target().prop_map(Step::Crash),
        2 => node().prop_map(Step::Start),
        2 => (target(), node()).prop_map(|(from, to)| Step::CutLink(from, to)),
        1 => target().prop_map(Step::Isolate),
        1 => Just(Step::Heal),
        1 => Just(Step::Write),
        5 => subsequence(NODES.to_vec(), 1..=4).prop_map(Step::ChangeVoters),
    ];
    (step, prop_oneof![3 => 0..60_u64, 1 => Just(1500)])
}

struct Cluster {
    network: Arc<Network>,
    logs: BTreeMap<NodeId, MemoryLog>,
    tasks: BTreeMap<NodeId, JoinSet<()>>,
    snapshots: SnapshotDir,
}

impl Cluster {
    /// Starts voters 1 to 3 and waits for a leader. Nodes 4 and 5 are running but are not members.
    async fn new(seed: u64, dir: &Path) -> Self {
        let mut cluster = Self {
            network: Arc::new(Network::new(seed)),
            logs: NODES.map(|id| (id, MemoryLog::new(id))).into(),
            tasks: BTreeMap::new(),
            snapshots: SnapshotDir::open(dir, ClusterId(1)).unwrap(),
        };
        for id in NODES {
            cluster.start(id).await;
        }
        cluster
            .network
            .running_node(1)
            .unwrap()
            .raft
            .initialize(Membership::new_with_defaults(vec![[1, 2, 3].into()], []))
            .await
            .unwrap();
        assert!(cluster.can_commit(&NODES.into()).await);
        cluster
    }

    async fn start(&mut self, node: NodeId) {
        if self.tasks.contains_key(&node) {
            return;
        }
        let tls = NodeTls { ca_pem: vec![], cert_pem: vec![], key_pem: vec![] };
        let config = StoreConfig::new("".into(), String::new(), node, ([127, 0, 0, 1], 0).into(), tls);
        let timing = config.timing;
        let raft_config = config.raft_config().unwrap();
        let state = StateMachine::open(self.snapshots.clone(), Box::new(drop), FORMAT_LEVEL).unwrap();
        let (published, log) = (state.published_state(), self.logs[&node].reopened());
        let endpoint = Endpoint::new(&self.network, node, log.reader.clone());
        let raft = openraft::Raft::new(node, Arc::new(raft_config), endpoint.clone(), log, state).await;
        let raft = Raft::new(raft.unwrap());
        let health = Arc::new(Health::new(&config, Arc::default(), published.clone()));
        let (timers, network) = (Arc::new(ElectionTimers::new()), self.network.clone());
        self.network
            .attach(node, RunningNode { raft: raft.clone(), timers: timers.clone(), health: health.clone() });
        let driver = ElectionDriver {
            raft,
            peers: Arc::new(endpoint),
            timers,
            clock: Arc::new(Clock::new(node)),
            published_state: published,
            health,
            timing,
            node,
            jitter: Box::new(move || network.random_delay(JITTER_MS)),
        };
        self.tasks.entry(node).or_default().spawn(Arc::new(driver).run());
    }

    async fn crash(&mut self, node: NodeId) {
        self.tasks.remove(&node);
        if let Some(running) = self.network.detach(node) {
            assert!(is_running(&running.raft), "node {node} stopped unexpectedly");
            running.raft.shutdown().await.unwrap();
        }
    }

    /// Returns the leader with the highest vote among the given nodes.
    fn leader(&self, candidates: &BTreeSet<NodeId>) -> Option<(NodeId, Raft)> {
        let rafts = candidates.iter().filter_map(|id| Some((*id, self.network.running_node(*id)?.raft)));
        let leaders = rafts.filter(|(_, raft)| server_metrics(raft).state.is_leader());
        leaders.max_by_key(|(_, raft)| server_metrics(raft).vote.leader_id)
    }

    async fn execute(&mut self, step: Step) {
        let leader = self.leader(&NODES.into());
        let node = |target| match target {
            Target::Leader => leader.as_ref().map_or(1, |(id, _)| *id),
            Target::Node(id) => id,
        };
        match (step, leader.clone()) {
            (Step::Crash(target), _) => self.crash(node(target)).await,
            (Step::Start(id), _) => self.start(id).await,
            (Step::CutLink(from, to), _) => self.network.cut_link(node(from), to),
            (Step::Isolate(target), _) => self.network.partition(&[node(target)].into(), &NODES),
            (Step::Heal, _) => self.network.heal(),
            (Step::Write, Some((_, raft))) => drop(raft.client_write_ff(empty_batch(), None).await),
            (Step::ChangeVoters(voters), Some((id, raft))) => {
                self.tasks.entry(id).or_default().spawn(change_voters(id, raft, voters));
            }
            (Step::Write | Step::ChangeVoters(_), None) => {}
        }
    }

    /// Returns the shortest prefix of `order` that is a quorum of the committed membership and of every later
    /// membership in those nodes' logs.
    fn majority(&self, order: &[NodeId]) -> BTreeSet<NodeId> {
        let committed =
            |log: &MemoryLog| log.memberships().into_iter().rfind(|(id, _)| Some(*id) <= log.committed());
        let (since, members) = self.logs.values().filter_map(committed).max_by_key(|(id, _)| *id).unwrap();
        let mut prefixes = (1..=order.len()).map(|length| order[..length].iter().copied().collect());
        let is_majority = |nodes: &BTreeSet<NodeId>| {
            let mut known = nodes.iter().flat_map(|id| self.logs[id].memberships());
            is_quorum(&members, nodes) && known.all(|(id, later)| id <= since || is_quorum(&later, nodes))
        };
        prefixes.find(is_majority).unwrap()
    }

    /// Returns true if one of `nodes` commits an entry before the timeout.
    async fn can_commit(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let deadline = Instant::now() + ELECTION_TIMEOUT;
        while Instant::now() < deadline {
            if let Some((_, raft)) = self.leader(nodes)
                && let Ok(Ok(_)) = timeout(Duration::from_secs(1), raft.client_write(empty_batch())).await
            {
                return true;
            }
            sleep(Duration::from_millis(100)).await;
        }
        false
    }
}

fn empty_batch() -> crate::format::type_config::Payload {
    Batch::default().encode().unwrap()
}

/// Mirrors `consensus/membership.rs`: the leader first completes any pending change, and never removes itself.
async fn change_voters(leader: NodeId, raft: Raft, voters: Vec<NodeId>) {
    raft.wait_for_first_commit().await;
    let members = server_metrics(&raft).membership_config.membership().clone();
    let voters: BTreeSet<NodeId> = match members.get_joint_config().as_slice() {
        [_, target] if target.contains(&leader) => target.clone(),
        [_, _] => return,
        _ => voters.into_iter().chain([leader]).collect(),
    };
    for new in voters.iter().filter(|id| members.get_node(id).is_none()) {
        let _ = raft.add_learner(*new, Member::default(), false).await;
    }
    // The change may fail for many reasons; the invariant is checked afterwards.
    let _ = raft.change_membership(ChangeMembers::ReplaceAllVoters(voters), true).await;
}

async fn run(seed: u64, steps: Vec<(Step, u64)>, order: &[NodeId], dir: &Path) -> Result<(), TestCaseError> {
    let mut cluster = Cluster::new(seed, dir).await;
    for (step, pause) in steps {
        cluster.execute(step).await;
        sleep(Duration::from_millis(pause)).await;
    }
    // Stop all nodes, so that their logs cannot change while the majority is chosen.
    for id in NODES {
        cluster.crash(id).await;
    }
    let majority = cluster.majority(order);
    cluster.network.heal();
    cluster.network.partition(&majority, &NODES);
    for id in NODES {
        cluster.start(id).await;
    }
    let logs = || cluster.logs.iter().map(|(id, log)| (id, log.memberships())).collect::<Vec<_>>();
    prop_assert!(
        cluster.can_commit(&majority).await,
        "nodes {majority:?} failed to elect a leader: {:?}",
        logs()
    );
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_leader_steps_down_for_its_own_early_votes() {
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::new(1, dir.path()).await;
    let (leader, raft) = cluster.leader(&NODES.into()).unwrap();
    // Only the leader keeps its election driver, and the voters' leases expire.
    cluster.tasks.retain(|id, _| *id == leader);
    cluster.execute(Step::Isolate(Target::Leader)).await;
    sleep(ELECTION_TIMEOUT).await;
    let early_vote = Vote::new(server_metrics(&raft).vote.leader_id.term + 1, leader);
    for id in (1..=3).filter(|id| *id != leader) {
        let voter = cluster.network.running_node(id).unwrap().raft;
        assert!(voter.vote(VoteRequest::new(early_vote, last_log_id(&raft))).await.unwrap().vote_granted);
    }
    cluster.network.heal();
    sleep(ELECTION_TIMEOUT).await;
    raft.ensure_linearizable(ReadPolicy::ReadIndex).await.unwrap();
    assert!(cluster.can_commit(&NODES.into()).await);
}

#[tokio::test(start_paused = true)]
async fn a_leader_commits_when_round_trips_exceed_the_configured_timeout() {
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::new(1, dir.path()).await;
    let (_, raft) = cluster.leader(&NODES.into()).unwrap();
    // The simulated transport measures no round trips, so the election timers would not adapt.
    cluster.tasks.clear();
    cluster.network.add_latency(Duration::from_millis(Timing::default().election_max_ms));
    for _ in 0..5 {
        raft.client_write(empty_batch()).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_votes_against_a_live_leader_only_in_a_transfer() {
    let dir = tempfile::tempdir().unwrap();
    let cluster = Cluster::new(1, dir.path()).await;
    sleep(ELECTION_TIMEOUT).await;
    let (leader, raft) = cluster.leader(&NODES.into()).unwrap();
    let (current, voter) =
        (server_metrics(&raft).vote, cluster.network.running_node(leader % 3 + 1).unwrap());
    let vote = Vote::new(current.leader_id.term + 1, (leader + 1) % 3 + 1);
    for (from, expected) in
        [(None, false), (Some(Vote::new_committed(0, leader)), false), (Some(current), true)]
    {
        let request = VoteRequest { vote, last_log_id: last_log_id(&raft), leadership_transfer_from: from };
        let reply = handle_vote(&voter.raft, &voter.timers, Timing::default(), request).await.unwrap();
        assert_eq!(reply.vote_granted, expected, "{from:?}");
    }
}

/// All timers fire at once after the clock jumps, as they do when a virtual machine resumes.
#[tokio::test(start_paused = true)]
async fn a_pause_of_all_nodes_causes_no_election_but_a_crash_does() {
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::new(1, dir.path()).await;
    let (leader, raft) = cluster.leader(&NODES.into()).unwrap();
    let vote = server_metrics(&raft).vote;
    for millis in [500, 800, 2000, 60_000].repeat(5) {
        sleep(Duration::from_secs(1) + cluster.network.random_delay(0..100)).await;
        tokio::time::advance(Duration::from_millis(millis)).await;
    }
    sleep(Duration::from_secs(1)).await;
    assert_eq!(server_metrics(&raft).vote, vote);
    cluster.crash(leader).await;
    // The timeout, the jitter, and the pre-vote's round trip.
    sleep(Duration::from_millis(Timing::default().election_max_ms + JITTER_MS.end + 30)).await;
    let mut survivors = (1..=3).filter_map(|id| cluster.network.running_node(id));
    assert!(survivors.any(|node| server_metrics(&node.raft).vote.leader_id.term > vote.leader_id.term));
    assert!(cluster.can_commit(&NODES.into()).await);
}

/// The simulation reports no contacts to `Health`, so every leader counts as having lost its quorum.
#[tokio::test(start_paused = true)]
async fn a_leader_without_a_quorum_grants_a_pre_vote() {
    let dir = tempfile::tempdir().unwrap();
    let cluster = Cluster::new(1, dir.path()).await;
    sleep(ELECTION_TIMEOUT).await;
    let node = cluster.network.running_node(cluster.leader(&NODES.into()).unwrap().0).unwrap();
    let grants = || would_vote(&node.raft, &node.timers, &node.health, last_log_id(&node.raft));
    node.health.watch_metrics(node.raft.watch_server());
    assert!(grants());
    (1..=3).for_each(|id| node.health.record_vote_from(id));
    assert!(!grants());
}

proptest! {
    #[test]
    fn a_connected_majority_always_elects_a_leader(
        seed: u64,
        steps in prop::collection::vec(step(), 1..16),
        order in Just(NODES.to_vec()).prop_shuffle(),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.unwrap().block_on(run(seed, steps, &order, dir.path()))?;
    }
}
