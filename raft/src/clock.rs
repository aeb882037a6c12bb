//! The cluster's time: what most nodes' clocks say, announced by the leader and counted on by every node.
//!
//! A machine's wall clock jumps: it may be wrong at boot, the machine may be suspended, or somebody sets it. So no node
//! takes the cluster's time from its wall clock. It counts on from what the leader last said, using the monotonic
//! clock, and a new leader continues where the old one ended. Only the leader compares the result with the wall clocks
//! of all members: it follows the majority slowly, and steps only when they insist. So a single wrong clock changes
//! nothing, wherever it is.
//!
//! The offset of a reading is measured from the midpoint between question and answer, so it is off by at most half the
//! round trip.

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

/// Readings of the leader's time that are compared; the one with the shortest round trip counts.
const READINGS: usize = 8;
/// If two readings differ by this much more than their round trips explain, the leader's time has stepped.
const LEADER_STEP_MS: i64 = 150;
/// A wall clock reading older than this does not count.
const FRESH_MS: i64 = 10_000;
/// The leader ignores a smaller difference from most wall clocks.
const CLOSE_MS: i64 = 100;
/// How far the leader's time moves towards them with each look, once a second.
const SLEW_MS: i64 = 50;
/// A larger difference cannot come from clock drift.
const STEP_MS: i64 = 2000;
/// Most wall clocks must show such a difference for this long before the leader steps.
const INSIST_MS: i64 = 10_000;
/// At a cold start, how long the first leader waits for more clocks while those that it knows contradict each other.
const TIE_BREAK_MS: i64 = 10_000;
/// A reading with a longer round trip is too vague to count.
const ROUND_TRIP_MAX_MS: i64 = 1000;

/// An offset is what must be added to the monotonic clock.
#[derive(Clone, Copy, Debug)]
struct Reading {
    round_trip_ms: i64,
    offset_ms: i64,
    at: i64,
}

impl Reading {
    /// For a clock that said `read`, asked at `asked` and answered at `heard`.
    fn new(asked: i64, heard: i64, read: u64) -> Self {
        let round_trip_ms = heard.saturating_sub(asked).max(0);
        let read = i64::try_from(read).unwrap_or(i64::MAX);
        Self {
            round_trip_ms,
            offset_ms: read.saturating_sub(asked.saturating_add(round_trip_ms / 2)),
            at: heard,
        }
    }

    /// Whether both can be readings of a clock that did not step.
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
    /// Since when most wall clocks have been further away than [`STEP_MS`]; `None` if they are not.
    insisting_since: Option<i64>,
    /// Since when the first leader has been waiting for a clock that breaks a tie.
    tied_since: Option<i64>,
    /// Whether it gave up waiting, so that the cluster's time is a guess.
    is_guess: bool,
}

/// The median of the voters' wall clocks.
#[derive(Clone, Copy, Debug)]
struct Median {
    offset_ms: i64,
    /// Whether the clocks that are still unknown could move it by more than [`STEP_MS`].
    is_open: bool,
}

/// What decides between two clocks.
#[derive(Clone, Copy, Debug)]
enum Reference {
    /// The cluster's time so far.
    Offset(i64),
    /// Where that is unknown, the latest time in the state: the cluster's time cannot be earlier. Otherwise the earlier
    /// clock counts, because running ahead is the worse mistake.
    State(UnixMillis),
}

/// This node's idea of the cluster's time.
#[derive(Debug)]
pub(crate) struct Clock {
    node: NodeId,
    offset_ms: AtomicI64,
    /// Whether the offset is based on more than this node's own wall clock at its start.
    agreed: watch::Sender<bool>,
    known: Mutex<Known>,
}

/// The node's own wall clock, in milliseconds since 1970.
pub(crate) fn wall_clock() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX).saturating_add_signed(fault::clock_step_ms())
}

/// Milliseconds since the machine was started, sleep included. Nobody can set this clock.
pub(crate) fn counted() -> i64 {
    let time = clock_gettime(ClockId::Boottime);
    time.tv_sec.saturating_mul(1000).saturating_add(time.tv_nsec / 1_000_000)
}

/// What must be added to the monotonic clock to get this node's wall clock.
fn own_offset(counted: i64) -> i64 {
    i64::try_from(wall_clock()).unwrap_or(i64::MAX).saturating_sub(counted)
}

impl Clock {
    /// Until more is known, the time is that of the node's wall clock.
    pub(crate) fn new(node: NodeId) -> Self {
        Self {
            node,
            offset_ms: AtomicI64::new(own_offset(counted())),
            agreed: watch::Sender::new(false),
            known: Mutex::default(),
        }
    }

    /// Whether the time is based on more than this node's wall clock.
    pub(crate) fn is_agreed(&self) -> bool {
        *self.agreed.borrow()
    }

    /// Waits until it is. Nothing may be decided before: the node may have started with a wrong clock.
    pub(crate) async fn agreed(&self) {
        if !self.is_agreed() {
            // The sender lives as long as `self`.
            let _ = self.agreed.subscribe().wait_for(|agreed| *agreed).await;
        }
    }

    fn agree(&self) {
        self.agreed.send_if_modified(|agreed| !std::mem::replace(agreed, true));
    }

    /// The cluster's time as far as known.
    pub(crate) fn now(&self) -> UnixMillis {
        self.at(counted())
    }

    fn at(&self, counted: i64) -> UnixMillis {
        let time = counted.saturating_add(self.offset_ms.load(Ordering::Relaxed));
        UnixMillis(u64::try_from(time).unwrap_or_default())
    }

    /// What must be added to the node's wall clock to get the cluster's time, in milliseconds.
    pub(crate) fn wall_offset_ms(&self) -> i64 {
        self.offset_ms.load(Ordering::Relaxed).saturating_sub(own_offset(counted()))
    }

    /// Notes the cluster's time as told by the leader.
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

    /// Notes the wall clock of another member; versions that do not report it send 0.
    pub(crate) fn note_wall(&self, member: NodeId, asked: i64, heard: i64, read: u64) {
        if read != 0 && heard.saturating_sub(asked) <= ROUND_TRIP_MAX_MS {
            self.known().walls.insert(member, Reading::new(asked, heard, read));
        }
    }

    /// Takes over the time from the former leader. A freshly started node has not asked for it yet, and as leader could
    /// not decide anything until it had compared most wall clocks.
    pub(crate) fn inherit(&self, read: u64) {
        if read != 0 && !self.is_agreed() {
            let read = i64::try_from(read).unwrap_or(i64::MAX);
            self.offset_ms.store(read.saturating_sub(counted()), Ordering::Relaxed);
            self.agree();
        }
    }

    /// Called before this node leads for the first time since its start: nobody has told it the time, so it takes that
    /// of most wall clocks. `state` is the latest time in the replicated state.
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

    /// The leader's look at the members' wall clocks, once a second. Returns whether the cluster's time is close to
    /// most of them; a state whose time is ahead of it is then wrong.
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
        tracing::warn!(difference_ms = difference, "the cluster's time steps to that of most nodes' clocks");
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

    /// The offset of the median of the voters' wall clocks, if those of a majority are known.
    ///
    /// Of two in the middle, the one that better fits what is known counts.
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
    /// The true time is the monotonic clock plus this.
    const TRUE: i64 = 1_795_000_000_000;

    fn voters(count: u64) -> BTreeSet<NodeId> {
        (1..=count).collect()
    }

    fn time(millis: i64) -> UnixMillis {
        UnixMillis(u64::try_from(millis).unwrap())
    }

    /// Node 1 with a wall clock that is wrong by `own`, beside others that are wrong by `others`.
    struct Cluster {
        clock: Clock,
        own: i64,
        others: Vec<i64>,
        /// Voters that do not answer.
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

        /// The leader's look, a second after the last one.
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
        assert_eq!(cluster.error(), 0, "from then on the clocks have to insist");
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
        assert_eq!(cluster.error(), 0, "a mistake of seconds changes nothing");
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
        assert!(!clock.is_agreed(), "the former leader did not know it");
        let told = u64::try_from(counted() + TRUE).unwrap();
        clock.inherit(told);
        let counts_on = || {
            let now = clock.now().0;
            (told..=u64::try_from(counted() + TRUE).unwrap()).contains(&now)
        };
        assert!(clock.is_agreed() && counts_on());
        clock.inherit(told + 60_000);
        assert!(counts_on(), "it knows the time already");
    }

    #[test]
    fn follower_steps_at_once_with_its_leader() {
        let clock = Cluster::new(0, &[]).clock;
        clock.follow(2, 1000, 1000, u64::try_from(1000 + TRUE).unwrap());
        clock.follow(2, 2000, 2010, u64::try_from(2005 + TRUE + DAY).unwrap());
        assert_eq!(clock.at(3000), time(3000 + TRUE + DAY));
    }
}
