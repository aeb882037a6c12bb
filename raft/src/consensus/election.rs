//! Leader election with pre-vote.
//!
//! openraft's election timer is disabled because its timeouts are fixed, while ours follow the round trip and the disk.
//! A node whose election timeout expires first runs a pre-vote, and starts an election only if a quorum grants it. A
//! pre-vote changes no term or vote, so it can delay elections but cannot affect safety.
//!
//! A log write in progress means that the node is following a leader or voting. The election timeout therefore starts
//! only when that write ends, plus an allowance for the peer's disk latency.
//!
//! Timeouts are counted in ticks, so time in which this process did not run is not held against its peers.

#[cfg(test)]
mod simulation;
mod ticker;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use openraft::ServerState;
use openraft::errors::RaftError;
use openraft::raft::{VoteRequest, VoteResponse};
use parking_lot::Mutex;
use tessera_core::state::StateRead;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use self::ticker::Ticker;
use crate::config::Timing;
use crate::format::type_config::{LogId, Membership, NodeId, TypeConfig};
use crate::replica::cluster_time::Clock;
use crate::replica::raft_handle::{Raft, is_running, last_log_id, server_metrics, wait_until};
use crate::replica::readiness::Health;
use crate::replica::state_machine::PublishedState;
use crate::transport::client::{Peers, PreVoteTransport};

/// Random delay added to the election timeout to avoid split votes.
const JITTER_MS: std::ops::Range<u64> = 40..200;
/// Each election in this period, after the first, doubles the election timeout.
const BACKOFF_PERIOD: Duration = Duration::from_secs(10);
const DOUBLINGS_MAX: usize = 2;
/// A quarantined node waits this many timeouts, so that it campaigns only if no other node can win.
const QUARANTINE_TIMEOUTS: u32 = 4;
/// How long a node expects a handover to take.
const HANDOVER_TIME: Duration = Duration::from_secs(1);
/// Extra time allowed for a leadership transfer, on top of the time it takes for the leader's lease to expire.
const TRANSFER_MARGIN: Duration = Duration::from_millis(500);

/// Returns how long a leadership transfer may take. This leaves time for an ordinary election.
pub(crate) fn transfer_timeout(timing: Timing) -> Duration {
    Duration::from_millis(timing.election_max_ms) * 2 + TRANSFER_MARGIN
}

/// Timestamps of the last leader contact, the last election and the last granted vote.
#[derive(Debug)]
pub(crate) struct ElectionTimers {
    base_instant: Instant,
    last_leader_contact_ms: AtomicU64,
    election_ms: AtomicU64,
    handover_ms: AtomicU64,
    last_vote_ms: AtomicU64,
    /// The latest terms that began with a timeout, and when this node learned of them.
    contested_terms: Mutex<VecDeque<(u64, Instant)>>,
    pub(crate) heartbeat_received: Notify,
}

impl ElectionTimers {
    /// Starts the timers as if the leader had just been heard from, so that a new node waits a full election timeout.
    pub(crate) fn new() -> Self {
        let never = AtomicU64::default;
        Self {
            base_instant: Instant::now(),
            last_leader_contact_ms: never(),
            election_ms: never(),
            handover_ms: never(),
            last_vote_ms: never(),
            contested_terms: Mutex::default(),
            heartbeat_received: Notify::new(),
        }
    }

    fn record(&self, event: &AtomicU64, now: Instant) {
        let elapsed = now.saturating_duration_since(self.base_instant).as_millis();
        event.fetch_max(u64::try_from(elapsed).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    fn event_instant(&self, event: &AtomicU64) -> Instant {
        self.base_instant + Duration::from_millis(event.load(Ordering::Relaxed))
    }

    /// Records that a message from the leader was accepted.
    pub(crate) fn record_leader_contact(&self) {
        self.record(&self.last_leader_contact_ms, Instant::now());
    }

    /// Records that some node started an election, which implies that a quorum has lost contact with the leader.
    pub(crate) fn record_election(&self) {
        self.record(&self.election_ms, Instant::now());
    }

    fn record_contested_term(&self, term: u64) {
        let mut terms = self.contested_terms.lock();
        if terms.back().is_none_or(|(latest, _)| *latest < term) {
            terms.push_back((term, Instant::now()));
        }
        terms.retain_back(DOUBLINGS_MAX + 1);
    }

    /// Returns the factor for the election timeout. Repeated elections mean that it is too short for this host.
    fn backoff(&self) -> u32 {
        let recent =
            self.contested_terms.lock().iter().filter(|(_, at)| at.elapsed() < BACKOFF_PERIOD).count();
        1 << recent.saturating_sub(1)
    }

    /// Records that a leader with a quorum has asked another node to take over.
    pub(crate) fn record_handover(&self) {
        self.record(&self.handover_ms, Instant::now());
    }

    /// Records a granted vote, which resets the election timer to give the candidate time to win.
    pub(crate) fn record_vote(&self) {
        self.record(&self.last_vote_ms, Instant::now());
    }

    fn last_event(&self) -> Instant {
        self.event_instant(&self.last_leader_contact_ms).max(self.event_instant(&self.last_vote_ms))
    }

    /// Returns true if there has been no leader contact for at least `limit`.
    pub(crate) fn leader_timed_out(&self, limit: Duration) -> bool {
        self.leader_timed_out_at(Instant::now(), limit)
    }

    fn leader_timed_out_at(&self, now: Instant, limit: Duration) -> bool {
        now.saturating_duration_since(self.event_instant(&self.last_leader_contact_ms)) >= limit
    }

    /// Returns true if the last leader contact was within `limit` and an election has started since, or during a
    /// handover. In a handover, the old leader has had no such contact, and its followers may still hear from it.
    pub(crate) fn is_electing(&self, limit: Duration) -> bool {
        self.is_electing_at(Instant::now(), limit)
    }

    fn is_electing_at(&self, now: Instant, limit: Duration) -> bool {
        let handover = self.event_instant(&self.handover_ms);
        if handover > self.base_instant && now < handover + HANDOVER_TIME.min(limit) {
            return true;
        }
        let leader = self.event_instant(&self.last_leader_contact_ms);
        // Require a leader contact since startup, because a node that has had none may be far behind.
        leader > self.base_instant
            && self.event_instant(&self.election_ms) > leader
            && !self.leader_timed_out_at(now, limit)
    }
}

/// Returns true if the nodes in `granted` form a majority in every voter configuration. There are two configurations
/// during joint consensus.
pub(crate) fn is_quorum(members: &Membership, granted: &BTreeSet<NodeId>) -> bool {
    let configs = members.get_joint_config();
    !configs.is_empty()
        && configs.iter().all(|voters| voters.intersection(granted).count() > voters.len() / 2)
}

/// Returns true if this node would vote for a candidate whose last log ID is `last`.
///
/// The candidate need not be a voter in the local membership, which may be stale (Ongaro, "Consensus: Bridging Theory
/// and Practice", 4.1). Removed nodes still cannot disrupt the cluster, because this function also checks for recent
/// leader contact and an up-to-date log.
pub(crate) fn would_vote(raft: &Raft, timers: &ElectionTimers, health: &Health, last: Option<LogId>) -> bool {
    // A leader that cannot reach its followers may still be reachable, and be needed for a quorum.
    (server_metrics(raft).state != ServerState::Leader || health.has_lost_quorum())
        && timers.leader_timed_out(health.election_timeout())
        && health.disk().busy_until() <= Some(Instant::now())
        && last_log_id(raft) <= last
}

/// Decides on a vote request. A follower that has just heard from its leader refuses, unless that leader hands over.
pub(crate) async fn handle_vote(
    raft: &Raft,
    timers: &ElectionTimers,
    timing: Timing,
    mut request: VoteRequest<TypeConfig>,
) -> Result<VoteResponse<TypeConfig>, RaftError<TypeConfig>> {
    // Record the election first, because a slow disk may delay the vote.
    timers.record_election();
    if request.leadership_transfer_from.is_none() {
        timers.record_contested_term(request.vote.leader_id.term);
    }
    let current = server_metrics(raft).vote;
    if timers.leader_timed_out(Duration::from_millis(timing.election_max_ms)) {
        // This ends openraft's long lease (see `config.rs`). Terms and logs are compared as usual.
        request.leadership_transfer_from = Some(current);
    }
    let reply = raft.vote(request).await?;
    if reply.vote_granted {
        timers.record_vote();
    }
    Ok(reply)
}

/// Starts an election when the election timeout expires.
pub(crate) struct ElectionDriver<V> {
    pub(crate) raft: Raft,
    pub(crate) peers: Arc<V>,
    pub(crate) timers: Arc<ElectionTimers>,
    pub(crate) clock: Arc<Clock>,
    pub(crate) published_state: Arc<PublishedState>,
    pub(crate) health: Arc<Health>,
    pub(crate) timing: Timing,
    pub(crate) node: NodeId,
    /// Returns a random delay to add to the timeout.
    pub(crate) jitter: Box<dyn Fn() -> Duration + Send + Sync>,
}

impl<V: PreVoteTransport> ElectionDriver<V> {
    pub(crate) async fn run(self: Arc<Self>) {
        let is_sole_voter = self.is_sole_voter().await;
        let (mut full_timeout, mut extra) =
            if is_sole_voter { (false, Duration::ZERO) } else { (true, (self.jitter)()) };
        let mut server = self.raft.watch_server();
        while wait_until(&mut server, |metrics| metrics.state != ServerState::Leader).await {
            self.wait_for_silence(full_timeout, extra).await;
            let metrics = server_metrics(&self.raft);
            (full_timeout, extra) = (true, (self.jitter)());
            let members = metrics.membership_config.membership();
            // Leaders, learners and removed nodes just check again later.
            if metrics.state == ServerState::Leader || !members.voter_ids().any(|id| id == self.node) {
                continue;
            }
            if !self.run_pre_vote(members).await {
                // Pre-votes are cheap, so retry soon.
                full_timeout = self.health.is_quarantined();
                continue;
            }
            tracing::info!(node = self.node, "election timeout expired; starting an election");
            self.timers.record_election();
            self.timers.record_contested_term(metrics.vote.leader_id.term + 1);
            // Prepare the cluster clock before the election, because the first batch may be created before the other
            // tasks notice that this node has become the leader.
            let state = StateRead::time(&*self.published_state.state());
            self.clock.prepare(&members.voter_ids().collect(), state);
            if self.raft.trigger().elect(false).await.is_err() {
                return;
            }
        }
    }

    /// Waits until this node has run for `extra`, and optionally the election timeout, without leader contact.
    async fn wait_for_silence(&self, full_timeout: bool, extra: Duration) {
        let (started, tick) = (Instant::now(), Duration::from_millis(self.timing.heartbeat_ms));
        let (mut silence, mut ticker) = (Duration::ZERO, Ticker::new(tick, &self.timers.heartbeat_received));
        loop {
            let busy_until = self.health.disk().busy_until().unwrap_or(started);
            silence = silence.min(self.timers.last_event().max(busy_until).max(started).elapsed());
            // The timeout is read again at each tick, because it adapts to the round trip and to elections.
            let factor =
                self.timers.backoff() * if self.health.is_quarantined() { QUARANTINE_TIMEOUTS } else { 1 };
            let limit = if full_timeout { self.health.election_timeout() * factor + extra } else { extra };
            if silence >= limit {
                return;
            }
            silence += ticker.next(limit - silence).await;
        }
    }

    /// Returns true if this node is the only voter, so no other node can be the leader.
    async fn is_sole_voter(&self) -> bool {
        let own = BTreeSet::from([self.node]);
        let is_sole_voter = self
            .raft
            .with_raft_state(move |state| is_quorum(state.membership_state.effective().membership(), &own));
        is_sole_voter.await.unwrap_or(false)
    }

    /// Polls all other voters concurrently. Returns true as soon as a quorum agrees.
    async fn run_pre_vote(&self, members: &Membership) -> bool {
        let (last, limit) = (last_log_id(&self.raft), Duration::from_millis(self.timing.election_min_ms));
        let mut granted = BTreeSet::from([self.node]);
        let others: BTreeSet<NodeId> = members.voter_ids().filter(|id| *id != self.node).collect();
        let mut answers = FuturesUnordered::new();
        for (id, info) in members.nodes().filter(|(id, _)| others.contains(id)) {
            let answer = timeout(limit, self.peers.pre_vote(*id, &info.raft_addr, last));
            answers.push(async move { matches!(answer.await, Ok(Ok(true))).then_some(*id) });
        }
        while !is_quorum(members, &granted) {
            let Some(voter) = answers.next().await else { return false };
            granted.extend(voter);
        }
        true
    }
}

impl ElectionDriver<Peers> {
    /// Silences a leader that has lost its quorum or whose disk hangs.
    ///
    /// If requests reach the followers but responses are lost, heartbeats would stop the followers from electing a leader
    /// that can commit. The leader therefore goes quiet long enough for an election, then tries again.
    pub(crate) async fn pause_unfit_leader(self: Arc<Self>) {
        let Self { raft, peers, timers, health, timing, .. } = &*self;
        let (tick, probe_window) =
            (Duration::from_millis(timing.heartbeat_ms), Duration::from_millis(timing.election_min_ms));
        let (mut logged, mut probe_until) = (false, Instant::now());
        let (mut writing, mut unacknowledged) = (Duration::ZERO, Duration::ZERO);
        let (mut server, mut ticker) = (raft.watch_server(), Ticker::new(tick, &peers.heartbeat_sent));
        while is_running(raft) {
            if !health.is_leader() {
                peers.set_paused(false);
                (writing, unacknowledged) = (Duration::ZERO, Duration::ZERO);
                wait_until(&mut server, |metrics| metrics.state == ServerState::Leader).await;
            }
            let step = ticker.next(Duration::MAX).await;
            writing = health.disk().current_write_duration().min(writing + step);
            unacknowledged = if health.is_leader() {
                health.time_since_quorum_ack().min(unacknowledged + step)
            } else {
                Duration::ZERO
            };
            let is_stalled = health.is_leader() && writing >= health.stall_limit();
            peers.set_paused(is_stalled);
            if is_stalled || unacknowledged <= health.quorum_timeout() {
                logged = false;
            } else if Instant::now() > probe_until {
                if !std::mem::replace(&mut logged, true) {
                    tracing::warn!(
                        "the leader has lost its quorum; pausing heartbeats so that another node can lead"
                    );
                }
                peers.set_paused(true);
                sleep(
                    health.followers_election_timeout() * timers.backoff()
                        + probe_window
                        + Duration::from_millis(JITTER_MS.end),
                )
                .await;
                peers.set_paused(false);
                probe_until = Instant::now() + probe_window;
            }
        }
    }
}

pub(crate) fn jitter() -> Duration {
    let mut random = [0; 8];
    // Ignore a failure to get random bytes: the worst case is a split vote and a retry.
    let _ = getrandom::fill(&mut random);
    let span = JITTER_MS.end - JITTER_MS.start;
    Duration::from_millis(JITTER_MS.start + u64::from_le_bytes(random) % span)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::format::type_config::Member;

    fn members(configs: &[&[NodeId]]) -> Membership {
        let configs: Vec<BTreeSet<NodeId>> =
            configs.iter().map(|ids| ids.iter().copied().collect()).collect();
        let nodes: BTreeMap<NodeId, Member> =
            configs.iter().flatten().map(|id| (*id, Member::default())).collect();
        Membership::new(configs, nodes).unwrap()
    }

    #[test]
    fn quorum_is_a_majority_of_every_configuration() {
        let check = |configs: &[&[NodeId]], granted: &[NodeId], expected: bool| {
            let granted = granted.iter().copied().collect();
            assert_eq!(is_quorum(&members(configs), &granted), expected, "{configs:?} {granted:?}");
        };
        check(&[&[1]], &[1], true);
        check(&[&[1, 2]], &[1], false);
        check(&[&[1, 2, 3]], &[1], false);
        check(&[&[1, 2, 3]], &[1, 3], true);
        check(&[&[1, 2, 3, 4]], &[1, 3], false);
        check(&[&[1, 2, 3]], &[1, 7, 8], false);
        check(&[&[1, 2, 3], &[3, 4, 5]], &[1, 2], false);
        check(&[&[1, 2, 3], &[3, 4, 5]], &[1, 3, 4], true);
        check(&[], &[1], false);
    }

    #[test]
    fn timeout_starts_at_last_leader_contact() {
        let timers = ElectionTimers::new();
        let (start, limit) = (timers.base_instant, Duration::from_millis(450));
        assert!(!timers.leader_timed_out_at(start, limit), "startup counts as leader contact");
        assert!(timers.leader_timed_out_at(start + limit, limit));
        timers.record(&timers.last_leader_contact_ms, start + limit);
        assert!(!timers.leader_timed_out_at(start + limit, limit));
        timers.record(&timers.last_vote_ms, start + limit * 2);
        assert!(timers.leader_timed_out_at(start + limit * 2, limit), "a vote is not leader contact");
        assert_eq!(timers.last_event(), start + limit * 2, "a vote resets the election timer");
    }

    #[tokio::test(start_paused = true)]
    async fn repeated_elections_double_the_timeout_for_a_while() {
        let timers = ElectionTimers::new();
        let factors = [1, 1, 2, 3, 4].map(|term| {
            timers.record_contested_term(term);
            timers.backoff()
        });
        assert_eq!(factors, [1, 1, 2, 4, 4]);
        sleep(BACKOFF_PERIOD).await;
        assert_eq!(timers.backoff(), 1);
    }

    #[test]
    fn handover_counts_as_a_short_election() {
        let timers = ElectionTimers::new();
        let (at, limit) = (|ms| timers.base_instant + Duration::from_millis(ms), Duration::from_secs(5));
        timers.record(&timers.handover_ms, at(1000));
        assert!(timers.is_electing_at(at(1100), limit), "the old leader has followed nobody");
        timers.record(&timers.last_leader_contact_ms, at(1200));
        assert!(timers.is_electing_at(at(1300), limit), "a heartbeat was still on its way");
        assert!(!timers.is_electing_at(at(2000), limit));
    }

    #[test]
    fn electing_state_expires_after_leader_loss() {
        let timers = ElectionTimers::new();
        let (at, limit) =
            (|seconds| timers.base_instant + Duration::from_secs(seconds), Duration::from_secs(5));
        timers.record(&timers.election_ms, at(1));
        assert!(!timers.is_electing_at(at(1), limit), "there has been no leader yet");
        timers.record(&timers.last_leader_contact_ms, at(2));
        assert!(!timers.is_electing_at(at(3), limit), "a partitioned node sees no election");
        timers.record(&timers.election_ms, at(3));
        assert!(timers.is_electing_at(at(6), limit));
        timers.record(&timers.election_ms, at(7));
        assert!(!timers.is_electing_at(at(7), limit), "further rounds do not extend the limit");
        timers.record(&timers.last_leader_contact_ms, at(8));
        assert!(!timers.is_electing_at(at(8), limit), "a leader has been elected");
    }
}
