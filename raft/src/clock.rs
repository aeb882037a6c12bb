//! Cluster time: the median of the voters' wall clocks, distributed by the leader.
//!
//! A wall clock can jump: it may be wrong at boot, after a suspend, or after a manual change. Each node therefore
//! extrapolates from the leader's last reported time using its monotonic clock, and a new leader continues from the old
//! leader's time. Only the leader compares cluster time with the wall clocks. It slews towards the median and steps
//! only if a large difference persists, so a single wrong clock has no effect.
//!
//! Offsets are measured at the midpoint between request and response, so the error is at most half the round trip.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{
        Mutex, MutexGuard,
        atomic::{AtomicI64, Ordering},
    },
    time::{SystemTime, UNIX_EPOCH},
};

use rustix::time::{ClockId, clock_gettime};
use tessera_core::time::UnixMillis;
use tokio::sync::watch;

use crate::lock::locked;
use crate::{fault, type_config::NodeId};

/// Number of leader time readings kept. The one with the shortest round trip is used.
const READINGS: usize = 8;
/// If two readings differ by this much more than their round trips explain, the leader's time has stepped.
const LEADER_STEP_MS: i64 = 150;
/// Older wall clock readings are ignored.
const FRESH_MS: i64 = 10_000;
/// The leader does not correct differences from the median up to this size.
const CLOSE_MS: i64 = 100;
/// Maximum correction per tick. The leader ticks once a second.
const SLEW_MS: i64 = 50;
/// A larger difference cannot come from clock drift.
const STEP_MS: i64 = 2000;
/// How long a difference above [`STEP_MS`] must persist before the leader steps the time.
const INSIST_MS: i64 = 10_000;
/// How long the first leader after a cold start waits for more clocks if the known ones disagree.
const TIE_BREAK_MS: i64 = 10_000;
/// Readings with a longer round trip are too imprecise to use.
const ROUND_TRIP_MAX_MS: i64 = 1000;

/// A remote clock reading, as an offset from the local monotonic clock.
#[derive(Clone, Copy, Debug)]
struct Reading {
    round_trip_ms: i64,
    offset_ms: i64,
    at: i64,
}

impl Reading {
    /// `sent_at` and `received_at` are local monotonic times.
    fn new(asked: i64, heard: i64, read: u64) -> Self {
        let round_trip_ms = heard.saturating_sub(asked).max(0);
        let read = i64::try_from(read).unwrap_or(i64::MAX);
        Self {
            round_trip_ms,
            offset_ms: read.saturating_sub(asked.saturating_add(round_trip_ms / 2)),
            at: heard,
        }
    }

    /// Returns true if the remote clock does not appear to have stepped between the two readings.
    const fn fits(&self, other: &Self) -> bool {
        let uncertain = (self.round_trip_ms + other.round_trip_ms) / 2;
        self.offset_ms.saturating_sub(other.offset_ms).saturating_abs() <= uncertain + LEADER_STEP_MS
    }
}

#[derive(Debug, Default)]
struct Known {
    leader: Option<NodeId>,
    readings: VecDeque<Reading>,
    /// The other members' wall clocks.
    walls: BTreeMap<NodeId, Reading>,
    /// When the difference from the median first exceeded [`STEP_MS`], if it still does.
    insisting_since: Option<i64>,
    /// When the first leader started waiting for a tie-breaking clock.
    tied_since: Option<i64>,
    /// Whether that wait timed out, making the cluster time a guess.
    is_guess: bool,
}

/// The median of the voters' wall clocks.
#[derive(Clone, Copy, Debug)]
struct Median {
    offset_ms: i64,
    /// Whether the missing readings could move the median by more than [`STEP_MS`].
    is_open: bool,
}

/// Breaks the tie between the two middle clocks.
#[derive(Clone, Copy, Debug)]
enum Reference {
    /// Prefer the clock closer to the current cluster time.
    Offset(i64),
    /// Prefer the earlier clock, because running ahead does more harm, unless it is behind the state's time. Used while
    /// the cluster time is unknown.
    State(UnixMillis),
}

/// This node's estimate of the cluster time.
#[derive(Debug)]
pub(crate) struct Clock {
    node: NodeId,
    offset_ms: AtomicI64,
    /// False while the offset is based only on the local wall clock at startup.
    agreed: watch::Sender<bool>,
    known: Mutex<Known>,
}

/// Returns the local wall clock time in milliseconds since the Unix epoch.
pub(crate) fn wall_clock() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX).saturating_add_signed(fault::clock_step_ms())
}

/// Returns the milliseconds since boot, including time spent suspended.
pub(crate) fn counted() -> i64 {
    let time = clock_gettime(ClockId::Boottime);
    time.tv_sec.saturating_mul(1000).saturating_add(time.tv_nsec / 1_000_000)
}

/// Returns the offset of the local wall clock from the monotonic clock.
fn own_offset(counted: i64) -> i64 {
    i64::try_from(wall_clock()).unwrap_or(i64::MAX).saturating_sub(counted)
}

impl Clock {
    /// Creates an unsynchronized clock that starts at the local wall clock time.
    pub(crate) fn new(node: NodeId) -> Self {
        Self {
            node,
            offset_ms: AtomicI64::new(own_offset(counted())),
            agreed: watch::Sender::new(false),
            known: Mutex::default(),
        }
    }

    pub(crate) fn is_agreed(&self) -> bool {
        *self.agreed.borrow()
    }

    /// Waits for synchronization. No request may be decided earlier, because the local clock may be wrong.
    pub(crate) async fn agreed(&self) {
        if !self.is_agreed() {
            // The sender lives as long as `self`.
            let _ = self.agreed.subscribe().wait_for(|agreed| *agreed).await;
        }
    }

    fn agree(&self) {
        self.agreed.send_if_modified(|agreed| !std::mem::replace(agreed, true));
    }

    pub(crate) fn now(&self) -> UnixMillis {
        self.at(counted())
    }

    fn at(&self, counted: i64) -> UnixMillis {
        let time = counted.saturating_add(self.offset_ms.load(Ordering::Relaxed));
        UnixMillis(u64::try_from(time).unwrap_or_default())
    }

    /// Returns the cluster time minus the local wall clock time.
    pub(crate) fn wall_offset_ms(&self) -> i64 {
        self.offset_ms.load(Ordering::Relaxed).saturating_sub(own_offset(counted()))
    }

    /// Records the cluster time reported by the leader.
    pub(crate) fn follow(&self, leader: NodeId, asked: i64, heard: i64, read: u64) {
        let reading = Reading::new(asked, heard, read);
        let mut known = self.known();
        known.led_by(leader);
        known.readings.retain(|earlier| earlier.fits(&reading));
        known.readings.push_back(reading);
        if known.readings.len() > READINGS {
            known.readings.pop_front();
        }
        let best = known.readings.iter().min_by_key(|reading| reading.round_trip_ms);
        if let Some(best) = best {
            self.offset_ms.store(best.offset_ms, Ordering::Relaxed);
        }
        self.agree();
    }

    /// Records a peer's wall clock. Older versions do not report it and send 0.
    pub(crate) fn note_wall(&self, member: NodeId, asked: i64, heard: i64, read: u64) {
        if read != 0 && heard.saturating_sub(asked) <= ROUND_TRIP_MAX_MS {
            self.known().walls.insert(member, Reading::new(asked, heard, read));
        }
    }

    /// Adopts the previous leader's time. Otherwise a newly started node that becomes leader could not serve requests
    /// until it had sampled a majority of the wall clocks.
    pub(crate) fn inherit(&self, read: u64) {
        if read != 0 && !self.is_agreed() {
            let read = i64::try_from(read).unwrap_or(i64::MAX);
            self.offset_ms.store(read.saturating_sub(counted()), Ordering::Relaxed);
            self.agree();
        }
    }

    /// Initializes an unsynchronized clock from the median wall clock before an election. `state` is the latest time in
    /// the replicated state.
    pub(crate) fn prepare(&self, voters: &BTreeSet<NodeId>, state: UnixMillis) {
        let counted = counted();
        self.prepare_at(counted, own_offset(counted), voters, state);
    }

    fn prepare_at(&self, counted: i64, own: i64, voters: &BTreeSet<NodeId>, state: UnixMillis) {
        let most = self.known().most(self.node, own, voters, counted, Reference::State(state));
        if let Some(most) = most.filter(|most| !most.is_open && !self.is_agreed()) {
            self.offset_ms.store(most.offset_ms, Ordering::Relaxed);
            self.agree();
        }
    }

    /// Adjusts the cluster time towards the median wall clock. The leader calls this once a second.
    ///
    /// Returns true if the two are close, in which case any later time in the state is wrong.
    pub(crate) fn lead(&self, voters: &BTreeSet<NodeId>, state: UnixMillis) -> bool {
        let counted = counted();
        self.lead_at(counted, own_offset(counted), voters, state)
    }

    fn lead_at(&self, counted: i64, own: i64, voters: &BTreeSet<NodeId>, state: UnixMillis) -> bool {
        let mut known = self.known();
        known.led_by(self.node);
        let offset = self.offset_ms.load(Ordering::Relaxed);
        let reference = if self.is_agreed() { Reference::Offset(offset) } else { Reference::State(state) };
        let Some(Median { offset_ms: most, is_open }) =
            known.most(self.node, own, voters, counted, reference)
        else {
            // If the others run a version that does not report its clock, the leader has to trust its own.
            let since = *known.insisting_since.get_or_insert(counted);
            if self.is_agreed() || counted.saturating_sub(since) >= STEP_MS {
                self.agree();
                known.insisting_since = None;
            }
            return false;
        };
        let is_first_reading = !self.is_agreed() || (known.is_guess && !is_open);
        if is_first_reading {
            if is_open && counted.saturating_sub(*known.tied_since.get_or_insert(counted)) < TIE_BREAK_MS {
                return false;
            }
            known.is_guess = is_open;
        }
        let difference = most.saturating_sub(offset);
        if difference.saturating_abs() <= STEP_MS {
            self.agree();
            known.insisting_since = None;
            if difference.saturating_abs() > CLOSE_MS {
                let step = difference.clamp(-SLEW_MS, SLEW_MS);
                self.offset_ms.store(offset.saturating_add(step), Ordering::Relaxed);
            }
            return true;
        }
        let since = *known.insisting_since.get_or_insert(counted);
        if !is_first_reading && counted.saturating_sub(since) < INSIST_MS {
            return false;
        }
        tracing::warn!(difference_ms = difference, "stepping cluster time to the median of the nodes' clocks");
        self.offset_ms.store(most, Ordering::Relaxed);
        self.agree();
        known.insisting_since = None;
        true
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        locked(&self.known)
    }
}

impl Known {
    fn led_by(&mut self, leader: NodeId) {
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            self.readings.clear();
            self.insisting_since = None;
        }
    }

    /// Returns the median of the voters' wall clocks, or `None` without readings from a majority.
    ///
    /// With an even number of readings, `reference` chooses between the middle two.
    fn most(
        &self,
        node: NodeId,
        own: i64,
        voters: &BTreeSet<NodeId>,
        counted: i64,
        reference: Reference,
    ) -> Option<Median> {
        let offset = |voter: &NodeId| {
            if *voter == node {
                return Some(own);
            }
            let wall = self.walls.get(voter)?;
            (counted.saturating_sub(wall.at) <= FRESH_MS).then_some(wall.offset_ms)
        };
        let mut offsets: Vec<i64> = voters.iter().filter_map(offset).collect();
        if offsets.len() <= voters.len() / 2 {
            return None;
        }
        offsets.sort_unstable();
        let (earlier, later) = (*offsets.get((offsets.len() - 1) / 2)?, *offsets.get(offsets.len() / 2)?);
        let is_later = match reference {
            Reference::Offset(present) => present.abs_diff(later) < present.abs_diff(earlier),
            Reference::State(state) => {
                let state = i64::try_from(state.0).unwrap_or(i64::MAX);
                earlier.saturating_add(counted).saturating_add(STEP_MS) < state
            }
        };
        let offset_ms = if is_later { later } else { earlier };
        let is_close = |other: &&i64| other.saturating_sub(offset_ms).saturating_abs() <= STEP_MS;
        let has_majority = offsets.iter().filter(is_close).count() > voters.len() / 2;
        let is_proven = is_later && matches!(reference, Reference::State(_));
        Some(Median { offset_ms, is_open: offsets.len() < voters.len() && !has_majority && !is_proven })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: i64 = 60_000;
    const DAY: i64 = 1440 * MINUTE;
    /// Offset of the true time from the monotonic clock.
    const TRUE: i64 = 1_795_000_000_000;

    fn voters(count: u64) -> BTreeSet<NodeId> {
        (1..=count).collect()
    }

    fn time(millis: i64) -> UnixMillis {
        UnixMillis(u64::try_from(millis).unwrap())
    }

    /// The cluster as seen by node 1. `own` and `others` are wall clock errors in milliseconds.
    struct Cluster {
        clock: Clock,
        own: i64,
        others: Vec<i64>,
        /// Number of unreachable voters.
        absent: u64,
        counted: i64,
    }

    impl Cluster {
        fn new(own: i64, others: &[i64]) -> Self {
            let clock = Clock::new(1);
            clock.offset_ms.store(TRUE + own, Ordering::Relaxed);
            Self { clock, own, others: others.to_vec(), absent: 0, counted: 5000 }
        }

        fn error(&self) -> i64 {
            self.clock.offset_ms.load(Ordering::Relaxed) - TRUE
        }

        /// Advances one second and runs a leader tick.
        fn look(&mut self) -> bool {
            self.counted += 1000;
            for (member, wrong) in (2..).zip(&self.others) {
                let wall = u64::try_from(self.counted + TRUE + wrong).unwrap();
                self.clock.note_wall(member, self.counted - 1, self.counted + 1, wall);
            }
            let voters = voters(1 + self.absent + u64::try_from(self.others.len()).unwrap());
            self.clock.lead_at(self.counted, TRUE + self.own, &voters, UnixMillis(0))
        }
    }

    #[test]
    fn first_leader_takes_the_time_of_most_clocks() {
        for (own, others, expected) in [
            (DAY, vec![0, 0], 0),
            (-DAY, vec![0, 0], 0),
            (DAY, vec![0], 0),
            (0, vec![DAY], 0),
            (0, vec![DAY, DAY, 0, -DAY], 0),
            (7, vec![], 7),
        ] {
            let mut cluster = Cluster::new(own, &others);
            assert!(cluster.look());
            assert_eq!(cluster.error(), expected, "{own} {others:?}");
        }
    }

    #[test]
    fn at_a_cold_start_a_third_clock_decides_between_two() {
        for (own, second) in [(-DAY, 0), (0, -DAY), (DAY, 0), (0, DAY)] {
            let mut cluster = Cluster { absent: 1, ..Cluster::new(own, &[second]) };
            assert!(!cluster.look());
            cluster.clock.prepare_at(cluster.counted, TRUE + own, &voters(3), UnixMillis(0));
            assert!(!cluster.clock.is_agreed(), "{own} {second}");
            (cluster.others, cluster.absent) = (vec![second, 0], 0);
            assert!(cluster.look() && cluster.clock.is_agreed());
            assert_eq!(cluster.error(), 0, "{own} {second}");
        }
    }

    #[test]
    fn without_a_third_clock_the_leader_guesses_and_is_corrected_at_once() {
        let mut cluster = Cluster { absent: 1, ..Cluster::new(0, &[-DAY]) };
        for _ in 0..20 {
            cluster.look();
        }
        assert_eq!((cluster.clock.is_agreed(), cluster.error()), (true, -DAY));
        (cluster.others, cluster.absent) = (vec![-DAY, 0], 0);
        cluster.look();
        assert_eq!(cluster.error(), 0);
        cluster.others = vec![DAY, DAY];
        cluster.look();
        assert_eq!(cluster.error(), 0, "later steps require a sustained difference");
    }

    #[test]
    fn two_clocks_that_agree_need_no_third() {
        let mut cluster = Cluster { absent: 1, ..Cluster::new(0, &[5]) };
        assert!(cluster.look() && cluster.clock.is_agreed());
    }

    #[test]
    fn of_two_clocks_the_one_before_the_state_is_wrong() {
        let clock = Cluster::new(-DAY, &[]).clock;
        let counted = 10 * MINUTE;
        clock.note_wall(2, counted, counted, u64::try_from(counted + TRUE).unwrap());
        clock.prepare_at(counted, TRUE - DAY, &voters(3), time(TRUE));
        assert_eq!(clock.offset_ms.load(Ordering::Relaxed), TRUE);
    }

    #[test]
    fn leader_goes_on_counting_when_its_own_clock_steps() {
        let mut cluster = Cluster::new(0, &[0, 0]);
        cluster.look();
        cluster.own = DAY;
        for _ in 0..60 {
            assert!(cluster.look());
        }
        assert_eq!(cluster.error(), 0);
    }

    #[test]
    fn of_two_clocks_the_one_that_steps_is_wrong() {
        for step in [-DAY, DAY] {
            let mut cluster = Cluster::new(0, &[0]);
            cluster.look();
            cluster.others = vec![step];
            for _ in 0..60 {
                assert!(cluster.look());
            }
            assert_eq!(cluster.error(), 0, "{step}");
        }
    }

    #[test]
    fn most_clocks_have_to_insist() {
        let mut cluster = Cluster::new(0, &[0, 0]);
        cluster.look();
        cluster.others = vec![DAY, DAY];
        for _ in 0..9 {
            assert!(!cluster.look());
        }
        assert_eq!(cluster.error(), 0, "a brief clock error must be ignored");
        cluster.others = vec![0, 0];
        assert!(cluster.look());
        cluster.others = vec![-DAY, -DAY];
        for _ in 0..11 {
            cluster.look();
        }
        assert_eq!(cluster.error(), -DAY);
    }

    #[test]
    fn small_differences_are_made_up_slowly() {
        let mut cluster = Cluster::new(0, &[0, 0]);
        cluster.look();
        cluster.others = vec![1000, 1000];
        assert!(cluster.look());
        assert_eq!(cluster.error(), SLEW_MS);
        for _ in 0..60 {
            cluster.look();
        }
        assert!((900..=1000).contains(&cluster.error()), "{}", cluster.error());
    }

    #[test]
    fn clocks_that_are_not_told_do_not_count() {
        let mut cluster = Cluster::new(3, &[]);
        assert!(!cluster.clock.lead_at(cluster.counted, TRUE, &voters(3), UnixMillis(0)));
        assert_eq!(cluster.error(), 3);
        cluster.clock.note_wall(2, 1, 1, 0);
        assert!(!cluster.clock.lead_at(cluster.counted, TRUE, &voters(3), UnixMillis(0)));
        cluster.others = vec![0, 0];
        cluster.look();
        assert_eq!(cluster.error(), 3);
    }

    #[test]
    fn follower_counts_on_from_the_reading_with_the_shortest_round_trip() {
        let clock = Cluster::new(DAY, &[]).clock;
        clock.follow(2, 1000, 1002, u64::try_from(1001 + TRUE).unwrap());
        clock.follow(2, 2000, 2400, u64::try_from(2350 + TRUE).unwrap());
        assert_eq!(clock.at(3000), time(3000 + TRUE));
    }

    #[test]
    fn a_new_leader_goes_on_with_the_time_of_the_former_one() {
        let clock = Cluster::new(DAY, &[]).clock;
        clock.inherit(0);
        assert!(!clock.is_agreed(), "the previous leader was not synchronized");
        let told = u64::try_from(counted() + TRUE).unwrap();
        clock.inherit(told);
        let counts_on = || {
            let now = clock.now().0;
            (told..=u64::try_from(counted() + TRUE).unwrap()).contains(&now)
        };
        assert!(clock.is_agreed() && counts_on());
        clock.inherit(told + 60_000);
        assert!(counts_on(), "a synchronized clock must not change");
    }

    #[test]
    fn follower_steps_at_once_with_its_leader() {
        let clock = Cluster::new(0, &[]).clock;
        clock.follow(2, 1000, 1000, u64::try_from(1000 + TRUE).unwrap());
        clock.follow(2, 2000, 2010, u64::try_from(2005 + TRUE + DAY).unwrap());
        assert_eq!(clock.at(3000), time(3000 + TRUE + DAY));
    }
}
