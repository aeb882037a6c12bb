//! Tracks how long each member has been healthy or unreachable.

use std::collections::BTreeMap;

use tessera_raft::cluster::{MAX_PROMOTION_LAG, NodeStatus};
use tokio::time::Instant;

use super::plan::Health;

/// Member health observed since this node became leader.
#[derive(Debug, Default)]
pub(super) struct HealthTracker(BTreeMap<u64, Observed>);

#[derive(Clone, Copy, Debug, Default)]
struct Observed {
    healthy_since: Option<Instant>,
    unreachable_since: Option<Instant>,
    lag: Option<u64>,
}

impl HealthTracker {
    /// Records one round of statuses. `lag` returns a member's replication lag.
    pub(super) fn record(&mut self, answers: &[NodeStatus], now: Instant, lag: impl Fn(u64) -> Option<u64>) {
        let earlier = std::mem::take(&mut self.0);
        for status in answers {
            let (earlier, lag) = (earlier.get(&status.id).copied().unwrap_or_default(), lag(status.id));
            let is_close = lag.is_some_and(|lag| lag < MAX_PROMOTION_LAG);
            let is_healthy = status.is_live() && !status.quarantined && is_close;
            let healthy_since = is_healthy.then(|| earlier.healthy_since.unwrap_or(now));
            let unreachable_since = (!status.reachable).then(|| earlier.unreachable_since.unwrap_or(now));
            self.0.insert(status.id, Observed { healthy_since, unreachable_since, lag });
        }
    }

    /// Resets a member's healthy-since timestamp.
    pub(super) fn reset_health(&mut self, id: u64) {
        self.0.entry(id).and_modify(|member| member.healthy_since = None);
    }

    pub(super) fn health(&self, now: Instant) -> BTreeMap<u64, Health> {
        let time = |since: Option<Instant>| since.map(|at| now.saturating_duration_since(at));
        let health = |member: &Observed| Health {
            healthy_for: time(member.healthy_since),
            unreachable_for: time(member.unreachable_since),
            lag: member.lag,
        };
        self.0.iter().map(|(id, member)| (*id, health(member))).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn answer(id: u64, reachable: bool) -> NodeStatus {
        NodeStatus { id, voter: true, reachable, ..NodeStatus::default() }
    }

    #[test]
    fn durations_reset_on_every_state_change() {
        let (start, second) = (Instant::now(), Duration::from_secs(1));
        let mut watch = HealthTracker::default();
        let mut at = |seconds: u32, reachable: bool, lag: u64| {
            let now = start + second * seconds;
            watch.record(&[answer(2, reachable)], now, |_| Some(lag));
            watch.health(now).get(&2).copied().unwrap()
        };
        let health = |healthy_for: Option<u64>, unreachable_for: Option<u64>, lag| Health {
            healthy_for: healthy_for.map(Duration::from_secs),
            unreachable_for: unreachable_for.map(Duration::from_secs),
            lag: Some(lag),
        };
        assert_eq!(at(0, true, MAX_PROMOTION_LAG), health(None, None, MAX_PROMOTION_LAG));
        assert_eq!(at(1, true, 5), health(Some(0), None, 5));
        assert_eq!(at(3, true, 0), health(Some(2), None, 0));
        assert_eq!(at(4, false, 0), health(None, Some(0), 0));
        assert_eq!(at(9, false, 0), health(None, Some(5), 0));
        assert_eq!(at(10, true, 0), health(Some(0), None, 0));
    }

    #[test]
    fn removed_members_are_dropped() {
        let now = Instant::now();
        let mut watch = HealthTracker::default();
        watch.record(&[answer(2, true), answer(3, false)], now, |_| Some(0));
        watch.record(&[answer(2, true)], now, |_| Some(0));
        assert_eq!(watch.health(now).into_keys().collect::<Vec<_>>(), [2]);
    }
}
