//! Node readiness: contact with a quorum, a working disk and an up-to-date state.
//!
//! openraft's metrics are not sufficient. They freeze while its core syncs a vote, and a follower's metrics do
//! not show whether the leader has a quorum. Readiness is therefore measured in the transport and the log.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::config::StoreConfig;
use crate::format::type_config::{Membership, NodeId};
use crate::replica::raft_handle::ServerMetrics;
use crate::replica::round_trip::{self, RoundTrip};
use crate::replica::state_machine::PublishedState;
use crate::state::topic::Topic;
use crate::storage::wal::{DiskActivity, WalMetrics, latency_allowance};

/// A log write normally takes a few milliseconds.
const SLOW_WRITE: Duration = Duration::from_millis(250);

/// Tracks whether this node can serve requests.
#[derive(Debug)]
pub(crate) struct Health {
    node: NodeId,
    /// The configured minimum election timeout.
    election_timeout: Duration,
    /// Time limit for writing to the log or applying entries. It is half the commit timeout, because a login may have
    /// to wait for two such operations.
    stall_limit: Duration,
    wal: Arc<WalMetrics>,
    published_state: Arc<PublishedState>,
    /// Set after Raft starts, because the transport must be created first.
    metrics: OnceLock<watch::Receiver<ServerMetrics>>,
    observations: Mutex<Observations>,
    is_quarantined: AtomicBool,
}

#[derive(Debug, Default)]
struct Observations {
    /// Members that have acknowledged this node as leader, with a vote or a response.
    contacts: BTreeMap<NodeId, Contact>,
    /// Round-trip time to the leader, as measured by the leader.
    round_trip_to_leader: Duration,
    /// When a quorum last acknowledged the leader, as reported by that leader.
    leader_quorum_ack: Option<Instant>,
    apply_progress: ApplyProgress,
}

/// The leader's most recent contact with a member.
#[derive(Debug)]
struct Contact {
    at: Instant,
    round_trip: RoundTrip,
    /// How long the member's last write took.
    sync_time: Duration,
}

impl Observations {
    fn record_contact(&mut self, member: NodeId) -> &mut Contact {
        self.apply_progress.is_keeping_up = true;
        let at = Instant::now();
        let new_contact = || Contact { at, round_trip: RoundTrip::default(), sync_time: Duration::ZERO };
        let contact = self.contacts.entry(member).or_insert_with(new_contact);
        contact.at = at;
        contact
    }
}

/// Tracks whether the state machine keeps up with the leader's commit index.
#[derive(Debug, Default)]
struct ApplyProgress {
    /// The highest index that this node knows to be committed.
    known_commit: u64,
    /// The next commit index to reach, and when the leader announced it.
    target: Option<(u64, Instant)>,
    /// Whether the previous target commit index was reached in time. False at startup.
    is_keeping_up: bool,
}

impl ApplyProgress {
    fn record_commit(&mut self, committed: u64, applied: Option<u64>, limit: Duration) {
        // A request that has waited in a queue carries an old index, which even a slow node reaches in time.
        self.known_commit = self.known_commit.max(committed);
        if let Some((target, since)) = self.target {
            if applied < Some(target) {
                return;
            }
            self.is_keeping_up = since.elapsed() < limit;
        }
        self.target = Some((self.known_commit, Instant::now()));
    }

    fn is_behind(&self, applied: Option<u64>, limit: Duration) -> bool {
        self.target.is_some_and(|(goal, since)| {
            if since.elapsed() < limit {
                !self.is_keeping_up && applied < Some(goal)
            } else {
                // Reaching a target late is not catching up, although only the leader's next request sets a new one.
                applied < Some(self.known_commit)
            }
        })
    }
}

/// Returns the smallest duration `d` such that `value(node) <= d` for a majority of each voter set. Returns `None` if
/// too few voters have a value.
fn majority_bound(members: &Membership, value: impl Fn(NodeId) -> Option<Duration>) -> Option<Duration> {
    let mut bound = None;
    for voters in members.get_joint_config() {
        let mut values: Vec<Duration> = voters.iter().filter_map(|voter| value(*voter)).collect();
        values.sort_unstable();
        bound = bound.max(Some(*values.get(voters.len() / 2)?));
    }
    bound
}

impl Health {
    pub(crate) fn new(config: &StoreConfig, wal: Arc<WalMetrics>, published: Arc<PublishedState>) -> Self {
        Self {
            node: config.node_id,
            election_timeout: Duration::from_millis(config.timing.election_max_ms),
            stall_limit: config.commit_timeout / 2,
            wal,
            published_state: published,
            metrics: OnceLock::new(),
            observations: Mutex::default(),
            is_quarantined: AtomicBool::new(false),
        }
    }

    /// Starts tracking this node's role and the membership.
    pub(crate) fn watch_metrics(&self, metrics: watch::Receiver<ServerMetrics>) {
        // Setting the value cannot fail, because this function is called only once per node.
        let _ = self.metrics.set(metrics);
    }

    /// Records that a member voted for this node.
    pub(crate) fn record_vote_from(&self, member: NodeId) {
        self.observations.lock().record_contact(member);
    }

    /// Records a follower's response and the duration of its last log write.
    pub(crate) fn record_response(&self, member: NodeId, round_trip: Duration, sync: Duration) {
        let mut state = self.observations.lock();
        let contact = state.record_contact(member);
        contact.round_trip.add(round_trip);
        contact.sync_time = sync;
    }

    /// Returns the round-trip time to `member`, or zero if it has not been measured.
    pub(crate) fn round_trip_to(&self, member: NodeId) -> Duration {
        self.observations
            .lock()
            .contacts
            .get(&member)
            .map_or(Duration::ZERO, |contact| contact.round_trip.get())
    }

    pub(crate) fn set_round_trip_to_leader(&self, round_trip: Duration) {
        self.observations.lock().round_trip_to_leader = round_trip;
    }

    /// Returns how long this node waits without leader contact before it grants a pre-vote.
    pub(crate) fn election_timeout(&self) -> Duration {
        round_trip::election_timeout(self.election_timeout, self.observations.lock().round_trip_to_leader)
    }

    /// Returns the time after which a quorum of this leader's followers would grant a pre-vote.
    pub(crate) fn followers_election_timeout(&self) -> Duration {
        let round_trip = self.quorum_bound(|contact| contact.round_trip.get());
        round_trip::election_timeout(self.election_timeout, round_trip.unwrap_or_default())
    }

    /// Returns the interval between pipelined entries, or `None` if each entry must wait for the previous commit.
    pub(crate) fn entry_interval(&self) -> Option<Duration> {
        let round_trip = self.quorum_bound(|contact| contact.round_trip.get())?;
        round_trip::entry_interval(round_trip, || {
            self.quorum_bound(|contact| contact.sync_time)
                .unwrap_or_default()
                .max(self.disk().last_write_duration())
        })
    }

    pub(crate) fn disk(&self) -> &DiskActivity {
        &self.wal.activity
    }

    /// Records a request from the leader. `age` is the time since a quorum last acknowledged that leader.
    pub(crate) fn record_leader_request(&self, age: Duration, committed: Option<u64>) {
        let applied = self.published_state.applied_index();
        let mut state = self.observations.lock();
        state.leader_quorum_ack = state.leader_quorum_ack.max(Instant::now().checked_sub(age));
        if let Some(committed) = committed {
            state.apply_progress.record_commit(committed, applied, self.stall_limit);
        }
    }

    /// Records how far a peer has applied the log. On a slow link, heartbeats wait behind entries, whereas status
    /// replies have their own connection and come from every member.
    pub(crate) fn record_applied_by_peer(&self, index: u64) {
        // A follower may apply an entry just before the leader does.
        if !self.is_leader() {
            let known = &mut self.observations.lock().apply_progress.known_commit;
            *known = index.max(*known);
        }
    }

    /// Returns the smallest duration `d` such that `measure` is at most `d` for a quorum of voters, or `None` if no
    /// quorum has responded.
    fn quorum_bound(&self, measure: impl Fn(&Contact) -> Duration) -> Option<Duration> {
        let members = self.metrics.get()?.borrow().membership_config.clone();
        let state = self.observations.lock();
        majority_bound(members.membership(), |voter| {
            if voter == self.node { Some(Duration::ZERO) } else { state.contacts.get(&voter).map(&measure) }
        })
    }

    /// Returns the time since a quorum last acknowledged this node as leader, minus an allowance for slow disks.
    pub(crate) fn time_since_quorum_ack(&self) -> Duration {
        let (now, own) = (Instant::now(), self.disk().timeout_allowance());
        // The time limits passed by callers already include an allowance for the local disk's latency.
        let disk_allowance = |contact: &Contact| latency_allowance(contact.sync_time).saturating_sub(own);
        self.quorum_bound(|contact| (now - contact.at).saturating_sub(disk_allowance(contact)))
            .unwrap_or(Duration::MAX)
    }

    pub(crate) fn member_addresses(&self) -> Vec<String> {
        let Some(metrics) = self.metrics.get() else { return Vec::new() };
        metrics.borrow().membership_config.nodes().map(|(_, member)| member.raft_addr.clone()).collect()
    }

    pub(crate) fn format_level(&self) -> u32 {
        self.published_state.format_level()
    }

    pub(crate) fn quarantine(&self) {
        self.is_quarantined.store(true, Ordering::Relaxed);
        self.published_state.subscribers.notify(Topic::Leadership.into());
    }

    /// See [`crate::integrity::quarantine`].
    pub(crate) fn is_quarantined(&self) -> bool {
        self.is_quarantined.load(Ordering::Relaxed)
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.metrics.get().is_some_and(|metrics| metrics.borrow().state.is_leader())
    }

    /// Returns true if this node is the leader, no other node can have been elected yet, and its outcomes can be trusted.
    pub(crate) fn may_propose(&self) -> bool {
        self.is_leader()
            && !self.is_quarantined()
            && self.time_since_quorum_ack()
                <= self.followers_election_timeout() + self.disk().timeout_allowance()
    }

    /// Returns true if this node is the leader but has not heard from a quorum within the timeout.
    pub(crate) fn has_lost_quorum(&self) -> bool {
        self.is_leader() && self.time_since_quorum_ack() > self.quorum_timeout()
    }

    /// Returns true if a quorum has recently acknowledged the leader, which may be this node or another one.
    pub(crate) fn has_quorum(&self) -> bool {
        let reported = self.observations.lock().leader_quorum_ack.map_or(Duration::MAX, |at| at.elapsed());
        reported.min(self.time_since_quorum_ack()) <= self.quorum_timeout()
    }

    /// Returns how long this node may go without quorum contact before it is considered partitioned.
    pub(crate) fn quorum_timeout(&self) -> Duration {
        let timeout =
            if self.is_leader() { self.followers_election_timeout() } else { self.election_timeout() };
        timeout * 2 + self.disk().timeout_allowance()
    }

    pub(crate) const fn stall_limit(&self) -> Duration {
        self.stall_limit
    }

    /// Returns true if a log write has been in progress for too long.
    pub(crate) fn is_stalled(&self) -> bool {
        self.wal.activity.current_write_duration() >= self.stall_limit
    }

    pub(crate) fn has_slow_disk(&self) -> bool {
        let quorum = self.quorum_bound(|contact| contact.sync_time).filter(|_| self.is_leader());
        let own = self.disk().current_write_duration().max(self.disk().last_write_duration());
        own.max(quorum.unwrap_or_default()) >= SLOW_WRITE
    }

    /// Returns how many entries this node has yet to apply, including committed ones that it has not received.
    pub(crate) fn lag(&self, last_log_index: u64) -> u64 {
        let head = self.observations.lock().apply_progress.known_commit.max(last_log_index);
        head.saturating_sub(self.published_state.applied_index().unwrap_or_default())
    }

    /// Returns true if the state machine lags too far to serve a login in time.
    pub(crate) fn is_behind(&self) -> bool {
        let applied = self.published_state.applied_index();
        self.observations.lock().apply_progress.is_behind(applied, self.stall_limit)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(2);

    #[test]
    fn majority_bound_is_set_by_slowest_required_voter() {
        // Node N last responded N seconds ago. Nodes with an ID above 5 never responded.
        let age = |voter| (voter <= 5).then(|| Duration::from_secs(voter));
        let table: [(&[&[NodeId]], _); 7] = [
            (&[&[1]], Some(1)),
            (&[&[1, 2, 3]], Some(2)),
            (&[&[1, 2, 3, 4]], Some(3)),
            (&[&[1, 5, 6]], Some(5)),
            (&[&[1, 6, 7]], None),
            (&[&[1, 2, 3], &[1, 4, 5]], Some(4)),
            (&[], None),
        ];
        for (configs, seconds) in table {
            let voters = configs.iter().map(|ids| ids.iter().copied().collect()).collect();
            let expected = seconds.map(Duration::from_secs);
            assert_eq!(
                majority_bound(&Membership::new_with_defaults(voters, []), age),
                expected,
                "{configs:?}"
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn node_is_behind_until_it_applies_a_commit_in_time() {
        let mut progress = ApplyProgress::default();
        progress.record_commit(100, Some(10), LIMIT);
        assert!(progress.is_behind(Some(99), LIMIT), "the node has just started");
        advance(LIMIT).await;
        progress.record_commit(200, Some(100), LIMIT);
        assert!(progress.is_behind(Some(199), LIMIT), "the previous target took too long");
        progress.record_commit(201, Some(200), LIMIT);
        assert!(!progress.is_behind(Some(200), LIMIT), "brief lag is normal");
        advance(LIMIT).await;
        progress.record_commit(300, Some(200), LIMIT);
        assert!(progress.is_behind(Some(200), LIMIT));
        assert!(progress.is_behind(Some(201), LIMIT), "the target was reached late, and more is committed");
        assert!(!progress.is_behind(Some(300), LIMIT));
    }
}
