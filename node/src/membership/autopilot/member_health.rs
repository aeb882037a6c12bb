//! Tracks how long each member has been healthy or unreachable.

use std::collections::BTreeMap;

use tessera_raft::cluster::{MAX_PROMOTION_LAG, NodeStatus};
use tokio::time::Instant;

use super::NodeTimestamps;
use super::plan::Health;

/// Member health observed since this node became leader.
#[derive(Debug, Default)]
pub(super) struct HealthTracker {
    healthy_since: NodeTimestamps,
    unreachable_since: NodeTimestamps,
    lag: BTreeMap<u64, Option<u64>>,
}

impl HealthTracker {
    /// Records one round of statuses. `lag` returns a member's replication lag.
    pub(super) fn record(&mut self, answers: &[NodeStatus], now: Instant, lag: impl Fn(u64) -> Option<u64>) {
        self.lag = answers.iter().map(|status| (status.id, lag(status.id))).collect();
        self.healthy_since.retain(|id, _| self.lag.contains_key(id));
        self.unreachable_since.retain(|id, _| self.lag.contains_key(id));
        for status in answers {
            let id = status.id;
            let close = self.lag.get(&id).copied().flatten().is_some_and(|lag| lag < MAX_PROMOTION_LAG);
            track_condition_start(
                &mut self.healthy_since,
                id,
                now,
                status.is_live() && !status.quarantined && close,
            );
            track_condition_start(&mut self.unreachable_since, id, now, !status.reachable);
        }
    }

    /// Resets a member's healthy-since timestamp.
    pub(super) fn reset_health(&mut self, id: u64) {
        self.healthy_since.remove(&id);
    }

    pub(super) fn health(&self, now: Instant) -> BTreeMap<u64, Health> {
        let time =
            |since: &NodeTimestamps, id: &u64| since.get(id).map(|at| now.saturating_duration_since(*at));
        self.lag
            .iter()
            .map(|(id, lag)| {
                let healthy_for = time(&self.healthy_since, id);
                (*id, Health { healthy_for, unreachable_for: time(&self.unreachable_since, id), lag: *lag })
            })
            .collect()
    }
}

/// Records when a condition became true, and clears the time when it is false.
fn track_condition_start(since: &mut NodeTimestamps, id: u64, now: Instant, condition: bool) {
    if condition {
        since.entry(id).or_insert(now);
    } else {
        since.remove(&id);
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
