//! Cluster time: the median of the voters' wall clocks, distributed by the leader.
//!
//! A wall clock can jump: it may be wrong at boot, after a suspend, or after a manual change. Each node therefore
//! extrapolates from the leader's last reported time using its monotonic clock, and a new leader continues from the old
//! leader's time. Only the leader compares cluster time with the wall clocks. It slews towards the median and steps
//! only if a large difference persists, so a single wrong clock has no effect.
//!
//! Offsets are measured at the midpoint between request and response, so the error is at most half the round trip.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tessera_core::time::UnixMillis;
use tokio::sync::watch;

use crate::diagnostics::fault_injection;
use crate::format::type_config::NodeId;

/// Number of leader time readings kept. The one with the shortest round trip is used.
const MAX_READINGS: usize = 8;
/// The leader's time is assumed to have jumped if two readings differ by more than this plus their round-trip error.
const LEADER_STEP_MS: i64 = 150;
/// Heartbeats bring the leader's time once a second. A follower asks for it if its last reading is older than this.
const RECENT_READING_MS: i64 = 1500;
/// Wall clock readings older than this are ignored.
const MAX_READING_AGE_MS: i64 = 10_000;
/// The leader makes no correction while the cluster time is within this distance of the median.
const TOLERANCE_MS: i64 = 100;
/// Maximum correction per tick. The leader ticks once a second.
const MAX_SLEW_PER_TICK_MS: i64 = 50;
/// Clock differences up to this size are treated as drift and corrected gradually. Larger differences are corrected in
/// a single jump.
const STEP_THRESHOLD_MS: i64 = 2000;
/// How long a difference above [`STEP_THRESHOLD_MS`] must persist before the leader steps the time.
const STEP_DELAY_MS: i64 = 10_000;
/// If the known clocks disagree after a cold start, the first leader waits this long for more readings.
const TIE_BREAK_TIMEOUT_MS: i64 = 10_000;
/// Readings with a longer round trip are too imprecise to use.
const ROUND_TRIP_MAX_MS: i64 = 1000;

/// A remote clock reading, as an offset from the local monotonic clock.
#[derive(Clone, Copy, Debug)]
struct ClockReading {
    round_trip_ms: i64,
    offset_ms: i64,
    at: i64,
}

impl ClockReading {
    /// `sent_at` and `received_at` are local monotonic times.
    fn new(sent_at: i64, received_at: i64, remote_ms: u64) -> Self {
        let round_trip_ms = received_at.saturating_sub(sent_at).max(0);
        let remote_ms = i64::try_from(remote_ms).unwrap_or(i64::MAX);
        Self {
            round_trip_ms,
            offset_ms: remote_ms.saturating_sub(sent_at.saturating_add(round_trip_ms / 2)),
            at: received_at,
        }
    }

    /// Returns true if the remote clock does not appear to have stepped between the two readings.
    const fn is_consistent_with(&self, other: &Self) -> bool {
        let uncertainty = (self.round_trip_ms + other.round_trip_ms) / 2;
        self.offset_ms.saturating_sub(other.offset_ms).saturating_abs() <= uncertainty + LEADER_STEP_MS
    }
}

#[derive(Debug, Default)]
struct SyncState {
    leader: Option<NodeId>,
    readings: VecDeque<ClockReading>,
    /// The other members' wall clocks.
    wall_clocks: BTreeMap<NodeId, ClockReading>,
    /// The time at which the clock's difference from the median first exceeded [`STEP_THRESHOLD_MS`]. `None` while it
    /// is within that limit.
    skewed_since: Option<i64>,
    /// The time at which the first leader started waiting for another node's clock to break the tie.
    awaiting_tiebreak_since: Option<i64>,
    /// True if the cluster time is unconfirmed because the wait for a tie-breaking clock timed out.
    is_provisional: bool,
}

/// The median of the voters' wall clocks.
#[derive(Clone, Copy, Debug)]
struct Median {
    offset_ms: i64,
    /// Whether the missing clock readings could move the median by more than [`STEP_THRESHOLD_MS`].
    is_uncertain: bool,
}

/// Selects which of the two middle clock readings is used as the median.
#[derive(Clone, Copy, Debug)]
enum TieBreaker {
    /// Prefer the clock closer to the current cluster time.
    Offset(i64),
    /// Prefer the earlier clock, because running fast does more harm than running slow. The later clock wins only if
    /// the earlier one is behind this value, the timestamp of the replicated state. Used while the cluster time is
    /// unknown.
    State(UnixMillis),
}

/// This node's estimate of the cluster time.
#[derive(Debug)]
pub(crate) struct Clock {
    node: NodeId,
    offset_ms: AtomicI64,
    /// False while the offset is based only on the local wall clock at startup.
    synced: watch::Sender<bool>,
    sync_state: Mutex<SyncState>,
}

/// Returns the local wall clock time in milliseconds since the Unix epoch.
pub(crate) fn wall_clock() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis())
        .unwrap_or(u64::MAX)
        .saturating_add_signed(fault_injection::current().clock_step_ms)
}

/// Returns the milliseconds since boot, including time spent suspended.
pub(crate) fn monotonic_ms() -> i64 {
    #[cfg(target_os = "linux")]
    let time = clock_gettime(ClockId::Boottime);
    // On macOS, this clock keeps running during sleep.
    #[cfg(not(target_os = "linux"))]
    let time = clock_gettime(ClockId::Monotonic);
    time.tv_sec.saturating_mul(1000).saturating_add(time.tv_nsec / 1_000_000)
}

/// Returns the offset of the local wall clock from the monotonic clock.
fn local_offset(now_ms: i64) -> i64 {
    i64::try_from(wall_clock()).unwrap_or(i64::MAX).saturating_sub(now_ms)
}

impl Clock {
    /// Creates an unsynchronized clock that starts at the local wall clock time.
    pub(crate) fn new(node: NodeId) -> Self {
        Self {
            node,
            offset_ms: AtomicI64::new(local_offset(monotonic_ms())),
            synced: watch::Sender::new(false),
            sync_state: Mutex::default(),
        }
    }

    pub(crate) fn is_synced(&self) -> bool {
        *self.synced.borrow()
    }

    /// Waits for synchronization. Requests must not run until then, because the local clock may be wrong.
    pub(crate) async fn wait_synced(&self) {
        if !self.is_synced() {
            // Waiting cannot fail, because the channel's sender lives as long as `self`.
            let _ = self.synced.subscribe().wait_for(|synced| *synced).await;
        }
    }

    fn mark_synced(&self) {
        self.synced.send_if_modified(|synced| !std::mem::replace(synced, true));
    }

    pub(crate) fn now(&self) -> UnixMillis {
        self.time_at(monotonic_ms())
    }

    /// Returns the cluster time at a reading of [`monotonic_ms`].
    pub(crate) fn time_at(&self, now_ms: i64) -> UnixMillis {
        let time = now_ms.saturating_add(self.offset_ms.load(Ordering::Relaxed));
        UnixMillis(u64::try_from(time).unwrap_or_default())
    }

    /// Returns the cluster time minus the local wall clock time.
    pub(crate) fn wall_offset_ms(&self) -> i64 {
        self.offset_ms.load(Ordering::Relaxed).saturating_sub(local_offset(monotonic_ms()))
    }

    /// Records the cluster time reported by the leader.
    pub(crate) fn record_leader_time(&self, leader: NodeId, sent_at: i64, received_at: i64, remote_ms: u64) {
        let reading = ClockReading::new(sent_at, received_at, remote_ms);
        let mut sync = self.sync_state.lock();
        sync.set_leader(leader);
        sync.readings.retain(|earlier| earlier.is_consistent_with(&reading));
        sync.readings.push_back(reading);
        sync.readings.retain_back(MAX_READINGS);
        if let Some(best) = sync.readings.iter().min_by_key(|reading| reading.round_trip_ms) {
            self.offset_ms.store(best.offset_ms, Ordering::Relaxed);
        }
        self.mark_synced();
    }

    /// Returns true if there is no need to ask `leader` for the time.
    pub(crate) fn has_recent_time_from(&self, leader: NodeId) -> bool {
        let sync = self.sync_state.lock();
        let is_recent =
            |reading: &ClockReading| monotonic_ms().saturating_sub(reading.at) < RECENT_READING_MS;
        sync.leader == Some(leader) && sync.readings.back().is_some_and(is_recent)
    }

    /// Records a peer's wall clock. 0 is an unset field, which must not pull the median back to 1970.
    pub(crate) fn record_wall_clock(&self, member: NodeId, sent_at: i64, received_at: i64, remote_ms: u64) {
        if remote_ms != 0 && received_at.saturating_sub(sent_at) <= ROUND_TRIP_MAX_MS {
            self.sync_state
                .lock()
                .wall_clocks
                .insert(member, ClockReading::new(sent_at, received_at, remote_ms));
        }
    }

    /// Adopts the previous leader's time. Otherwise a newly started node that becomes leader could not serve requests
    /// until it had sampled the wall clocks of a majority of nodes.
    pub(crate) fn adopt_leader_time(&self, remote_ms: u64) {
        if remote_ms != 0 && !self.is_synced() {
            let remote_ms = i64::try_from(remote_ms).unwrap_or(i64::MAX);
            self.offset_ms.store(remote_ms.saturating_sub(monotonic_ms()), Ordering::Relaxed);
            self.mark_synced();
        }
    }

    /// Initializes an unsynchronized clock from the median wall clock before an election. `state` is the latest time in
    /// the replicated state.
    pub(crate) fn prepare(&self, voters: &BTreeSet<NodeId>, state: UnixMillis) {
        let now_ms = monotonic_ms();
        self.prepare_at(now_ms, local_offset(now_ms), voters, state);
    }

    fn prepare_at(&self, now_ms: i64, local_offset_ms: i64, voters: &BTreeSet<NodeId>, state: UnixMillis) {
        let median = self.sync_state.lock().median(
            self.node,
            local_offset_ms,
            voters,
            now_ms,
            TieBreaker::State(state),
        );
        if let Some(median) = median.filter(|median| !median.is_uncertain && !self.is_synced()) {
            self.offset_ms.store(median.offset_ms, Ordering::Relaxed);
            self.mark_synced();
        }
    }

    /// Adjusts the cluster time towards the median wall clock. The leader calls this once a second.
    ///
    /// Returns true if the cluster time is close to the median, which makes it more reliable than the timestamp in the
    /// replicated state.
    pub(crate) fn leader_tick(&self, voters: &BTreeSet<NodeId>, state: UnixMillis) -> bool {
        let now_ms = monotonic_ms();
        self.leader_tick_at(now_ms, local_offset(now_ms), voters, state)
    }

    fn leader_tick_at(
        &self,
        now_ms: i64,
        local_offset_ms: i64,
        voters: &BTreeSet<NodeId>,
        state: UnixMillis,
    ) -> bool {
        let mut sync = self.sync_state.lock();
        sync.set_leader(self.node);
        let offset = self.offset_ms.load(Ordering::Relaxed);
        let reference = if self.is_synced() { TieBreaker::Offset(offset) } else { TieBreaker::State(state) };
        let Some(Median { offset_ms: median_ms, is_uncertain: uncertain }) =
            sync.median(self.node, local_offset_ms, voters, now_ms, reference)
        else {
            // If the other nodes run a version that does not report clock readings, the leader has to trust its own
            // clock.
            let since = *sync.skewed_since.get_or_insert(now_ms);
            if self.is_synced() || now_ms.saturating_sub(since) >= STEP_THRESHOLD_MS {
                self.mark_synced();
                sync.skewed_since = None;
            }
            return false;
        };
        let is_first_reading = !self.is_synced() || (sync.is_provisional && !uncertain);
        if is_first_reading {
            if uncertain
                && now_ms.saturating_sub(*sync.awaiting_tiebreak_since.get_or_insert(now_ms))
                    < TIE_BREAK_TIMEOUT_MS
            {
                return false;
            }
            sync.is_provisional = uncertain;
        }
        let difference = median_ms.saturating_sub(offset);
        if difference.saturating_abs() <= STEP_THRESHOLD_MS {
            self.mark_synced();
            sync.skewed_since = None;
            if difference.saturating_abs() > TOLERANCE_MS {
                let step = difference.clamp(-MAX_SLEW_PER_TICK_MS, MAX_SLEW_PER_TICK_MS);
                self.offset_ms.store(offset.saturating_add(step), Ordering::Relaxed);
            }
            return true;
        }
        let since = *sync.skewed_since.get_or_insert(now_ms);
        if !is_first_reading && now_ms.saturating_sub(since) < STEP_DELAY_MS {
            return false;
        }
        tracing::warn!(
            difference_ms = difference,
            "stepping cluster time to the median of the nodes' clocks"
        );
        self.offset_ms.store(median_ms, Ordering::Relaxed);
        self.mark_synced();
        sync.skewed_since = None;
        true
    }
}

impl SyncState {
    fn set_leader(&mut self, leader: NodeId) {
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            self.readings.clear();
            self.skewed_since = None;
        }
    }

    /// Returns the median of the voters' wall clocks, or `None` unless a majority of voters have provided a reading.
    ///
    /// With an even number of readings, `reference` chooses between the middle two.
    fn median(
        &self,
        node: NodeId,
        own: i64,
        voters: &BTreeSet<NodeId>,
        now_ms: i64,
        reference: TieBreaker,
    ) -> Option<Median> {
        let offset = |voter: &NodeId| {
            if *voter == node {
                return Some(own);
            }
            let wall = self.wall_clocks.get(voter)?;
            (now_ms.saturating_sub(wall.at) <= MAX_READING_AGE_MS).then_some(wall.offset_ms)
        };
        let mut offsets: Vec<i64> = voters.iter().filter_map(offset).collect();
        if offsets.len() <= voters.len() / 2 {
            return None;
        }
        offsets.sort_unstable();
        let (earlier, later) = (*offsets.get((offsets.len() - 1) / 2)?, *offsets.get(offsets.len() / 2)?);
        let use_later = match reference {
            TieBreaker::Offset(current) => current.abs_diff(later) < current.abs_diff(earlier),
            TieBreaker::State(state) => {
                let state = i64::try_from(state.0).unwrap_or(i64::MAX);
                earlier.saturating_add(now_ms).saturating_add(STEP_THRESHOLD_MS) < state
            }
        };
        let offset_ms = if use_later { later } else { earlier };
        let is_close = |other: &&i64| other.saturating_sub(offset_ms).saturating_abs() <= STEP_THRESHOLD_MS;
        let has_majority = offsets.iter().filter(is_close).count() > voters.len() / 2;
        let is_confirmed = use_later && matches!(reference, TieBreaker::State(_));
        Some(Median {
            offset_ms,
            is_uncertain: offsets.len() < voters.len() && !has_majority && !is_confirmed,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: i64 = 60_000;
    const DAY: i64 = 1440 * MINUTE;
    /// Offset of the true time from the monotonic clock.
    const TRUE_OFFSET: i64 = 1_795_000_000_000;

    fn voters(count: u64) -> BTreeSet<NodeId> {
        (1..=count).collect()
    }

    fn time(millis: i64) -> UnixMillis {
        UnixMillis(u64::try_from(millis).unwrap())
    }

    /// The cluster as seen by node 1. Clock skews are in milliseconds.
    struct Cluster {
        clock: Clock,
        local_skew: i64,
        peer_skews: Vec<i64>,
        /// Number of unreachable voters.
        unreachable_voters: u64,
        now_ms: i64,
    }

    impl Cluster {
        fn new(local_skew: i64, peer_skews: &[i64]) -> Self {
            let clock = Clock::new(1);
            clock.offset_ms.store(TRUE_OFFSET + local_skew, Ordering::Relaxed);
            Self { clock, local_skew, peer_skews: peer_skews.to_vec(), unreachable_voters: 0, now_ms: 5000 }
        }

        fn clock_error_ms(&self) -> i64 {
            self.clock.offset_ms.load(Ordering::Relaxed) - TRUE_OFFSET
        }

        /// Advances one second and runs a leader tick.
        fn tick(&mut self) -> bool {
            self.now_ms += 1000;
            for (member, skew) in (2..).zip(&self.peer_skews) {
                let wall = u64::try_from(self.now_ms + TRUE_OFFSET + skew).unwrap();
                self.clock.record_wall_clock(member, self.now_ms - 1, self.now_ms + 1, wall);
            }
            let voters = voters(1 + self.unreachable_voters + u64::try_from(self.peer_skews.len()).unwrap());
            self.clock.leader_tick_at(self.now_ms, TRUE_OFFSET + self.local_skew, &voters, UnixMillis(0))
        }
    }

    #[test]
    fn first_leader_uses_median_clock() {
        for (own, others, expected) in [
            (DAY, vec![0, 0], 0),
            (-DAY, vec![0, 0], 0),
            (DAY, vec![0], 0),
            (0, vec![DAY], 0),
            (0, vec![DAY, DAY, 0, -DAY], 0),
            (7, vec![], 7),
        ] {
            let mut cluster = Cluster::new(own, &others);
            assert!(cluster.tick());
            assert_eq!(cluster.clock_error_ms(), expected, "{own} {others:?}");
        }
    }

    #[test]
    fn third_clock_breaks_tie_at_cold_start() {
        for (own, second) in [(-DAY, 0), (0, -DAY), (DAY, 0), (0, DAY)] {
            let mut cluster = Cluster { unreachable_voters: 1, ..Cluster::new(own, &[second]) };
            assert!(!cluster.tick());
            cluster.clock.prepare_at(cluster.now_ms, TRUE_OFFSET + own, &voters(3), UnixMillis(0));
            assert!(!cluster.clock.is_synced(), "{own} {second}");
            (cluster.peer_skews, cluster.unreachable_voters) = (vec![second, 0], 0);
            assert!(cluster.tick() && cluster.clock.is_synced());
            assert_eq!(cluster.clock_error_ms(), 0, "{own} {second}");
        }
    }

    #[test]
    fn guessed_time_is_corrected_when_third_clock_appears() {
        let mut cluster = Cluster { unreachable_voters: 1, ..Cluster::new(0, &[-DAY]) };
        for _ in 0..20 {
            cluster.tick();
        }
        assert_eq!((cluster.clock.is_synced(), cluster.clock_error_ms()), (true, -DAY));
        (cluster.peer_skews, cluster.unreachable_voters) = (vec![-DAY, 0], 0);
        cluster.tick();
        assert_eq!(cluster.clock_error_ms(), 0);
        cluster.peer_skews = vec![DAY, DAY];
        cluster.tick();
        assert_eq!(cluster.clock_error_ms(), 0, "later steps require a sustained difference");
    }

    #[test]
    fn no_tie_breaker_is_needed_when_two_clocks_agree() {
        let mut cluster = Cluster { unreachable_voters: 1, ..Cluster::new(0, &[5]) };
        assert!(cluster.tick() && cluster.clock.is_synced());
    }

    #[test]
    fn a_clock_that_lags_the_state_time_loses_the_tie_break() {
        let clock = Cluster::new(-DAY, &[]).clock;
        let now_ms = 10 * MINUTE;
        clock.record_wall_clock(2, now_ms, now_ms, u64::try_from(now_ms + TRUE_OFFSET).unwrap());
        clock.prepare_at(now_ms, TRUE_OFFSET - DAY, &voters(3), time(TRUE_OFFSET));
        assert_eq!(clock.offset_ms.load(Ordering::Relaxed), TRUE_OFFSET);
    }

    #[test]
    fn leader_ignores_jump_in_local_wall_clock() {
        let mut cluster = Cluster::new(0, &[0, 0]);
        cluster.tick();
        cluster.local_skew = DAY;
        for _ in 0..60 {
            assert!(cluster.tick());
        }
        assert_eq!(cluster.clock_error_ms(), 0);
    }

    #[test]
    fn clock_that_jumped_loses_the_tie_break() {
        for step in [-DAY, DAY] {
            let mut cluster = Cluster::new(0, &[0]);
            cluster.tick();
            cluster.peer_skews = vec![step];
            for _ in 0..60 {
                assert!(cluster.tick());
            }
            assert_eq!(cluster.clock_error_ms(), 0, "{step}");
        }
    }

    #[test]
    fn clock_steps_only_after_sustained_offset() {
        let mut cluster = Cluster::new(0, &[0, 0]);
        cluster.tick();
        cluster.peer_skews = vec![DAY, DAY];
        for _ in 0..9 {
            assert!(!cluster.tick());
        }
        assert_eq!(cluster.clock_error_ms(), 0, "a brief clock error must be ignored");
        cluster.peer_skews = vec![0, 0];
        assert!(cluster.tick());
        cluster.peer_skews = vec![-DAY, -DAY];
        for _ in 0..11 {
            cluster.tick();
        }
        assert_eq!(cluster.clock_error_ms(), -DAY);
    }

    #[test]
    fn small_differences_are_slewed() {
        let mut cluster = Cluster::new(0, &[0, 0]);
        cluster.tick();
        cluster.peer_skews = vec![1000, 1000];
        assert!(cluster.tick());
        assert_eq!(cluster.clock_error_ms(), MAX_SLEW_PER_TICK_MS);
        for _ in 0..60 {
            cluster.tick();
        }
        assert!((900..=1000).contains(&cluster.clock_error_ms()), "{}", cluster.clock_error_ms());
    }

    #[test]
    fn unreported_clocks_are_ignored() {
        let mut cluster = Cluster::new(3, &[]);
        assert!(!cluster.clock.leader_tick_at(cluster.now_ms, TRUE_OFFSET, &voters(3), UnixMillis(0)));
        assert_eq!(cluster.clock_error_ms(), 3);
        cluster.clock.record_wall_clock(2, 1, 1, 0);
        assert!(!cluster.clock.leader_tick_at(cluster.now_ms, TRUE_OFFSET, &voters(3), UnixMillis(0)));
        cluster.peer_skews = vec![0, 0];
        cluster.tick();
        assert_eq!(cluster.clock_error_ms(), 3);
    }

    #[test]
    fn follower_uses_reading_with_shortest_round_trip() {
        let clock = Cluster::new(DAY, &[]).clock;
        clock.record_leader_time(2, 1000, 1002, u64::try_from(1001 + TRUE_OFFSET).unwrap());
        clock.record_leader_time(2, 2000, 2400, u64::try_from(2350 + TRUE_OFFSET).unwrap());
        assert_eq!(clock.time_at(3000), time(3000 + TRUE_OFFSET));
    }

    #[test]
    fn follower_asks_for_the_time_without_a_recent_reading_from_this_leader() {
        let (clock, now_ms) = (Clock::new(1), monotonic_ms());
        clock.record_leader_time(2, now_ms - RECENT_READING_MS, now_ms - RECENT_READING_MS, 1);
        assert!(!clock.has_recent_time_from(2));
        clock.record_leader_time(2, now_ms + MINUTE, now_ms + MINUTE, 1);
        assert_eq!([2, 3].map(|leader| clock.has_recent_time_from(leader)), [true, false]);
    }

    #[test]
    fn new_leader_inherits_cluster_time() {
        let clock = Cluster::new(DAY, &[]).clock;
        clock.adopt_leader_time(0);
        assert!(!clock.is_synced(), "the previous leader was not synchronized");
        let leader_time = u64::try_from(monotonic_ms() + TRUE_OFFSET).unwrap();
        clock.adopt_leader_time(leader_time);
        let tracks_leader_time = || {
            let now = clock.now().0;
            (leader_time..=u64::try_from(monotonic_ms() + TRUE_OFFSET).unwrap()).contains(&now)
        };
        assert!(clock.is_synced() && tracks_leader_time());
        clock.adopt_leader_time(leader_time + 60_000);
        assert!(tracks_leader_time(), "a synchronized clock must not change");
    }

    #[test]
    fn follower_adopts_leader_clock_step_immediately() {
        let clock = Cluster::new(0, &[]).clock;
        clock.record_leader_time(2, 1000, 1000, u64::try_from(1000 + TRUE_OFFSET).unwrap());
        clock.record_leader_time(2, 2000, 2010, u64::try_from(2005 + TRUE_OFFSET + DAY).unwrap());
        assert_eq!(clock.time_at(3000), time(3000 + TRUE_OFFSET + DAY));
    }
}
