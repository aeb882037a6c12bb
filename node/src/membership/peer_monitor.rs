//! Polls the other members, publishes voter metrics, and logs once when a peer becomes unreachable or reachable again.
//!
//! Heartbeats answer most polls. The others also tell every peer this node's current IP address.

use std::collections::BTreeMap;

use tessera_raft::cluster::NodeStatus;
use tessera_raft::concurrency::ticks::{TICK, next_tick};

use crate::node::Node;

/// A peer is reported after this many consecutive failed polls, so a quick restart logs nothing.
const FAILURES_BEFORE_WARNING: u32 = 5;

#[derive(Debug, PartialEq, Eq)]
enum Change {
    Unreachable,
    Recovered,
}

/// Counts a peer's consecutive failed polls.
#[derive(Default)]
struct Failures(u32);

impl Failures {
    fn record(&mut self, is_reachable: bool) -> Option<Change> {
        if is_reachable {
            return (std::mem::take(&mut self.0) >= FAILURES_BEFORE_WARNING).then_some(Change::Recovered);
        }
        self.0 = self.0.saturating_add(1);
        (self.0 == FAILURES_BEFORE_WARNING).then_some(Change::Unreachable)
    }
}

pub(crate) async fn run(node: Node) {
    let mut failures = BTreeMap::<u64, Failures>::new();
    loop {
        // A slow peer must not stretch the interval: a follower measures its lag by what the other peers have applied.
        let next_poll = next_tick(TICK);
        let members = node.describe_members(node.store().recent_cluster_status().await).await;
        failures.retain(|id, _| members.names.contains_key(id));
        for (NodeStatus { id, raft_addr: address, reachable, error, .. }, _) in &members.nodes {
            let name = members.name(*id);
            match failures.entry(*id).or_default().record(*reachable) {
                Some(Change::Unreachable) => {
                    tracing::warn!(node = id, name, address, error, "a peer is unreachable");
                }
                Some(Change::Recovered) => tracing::info!(node = id, name, "a peer is reachable again"),
                None => {}
            }
        }
        let unreachable = members.nodes.iter().filter(|(member, _)| member.voter && !member.reachable);
        node.metrics().unreachable_voters.set(unreachable.count().try_into().unwrap_or(i64::MAX));
        node.metrics().missing_voters.set(members.missing_voters.len().try_into().unwrap_or(i64::MAX));
        let tolerance = members.failure_tolerance.and_then(|voters| voters.try_into().ok());
        node.metrics().failure_tolerance.set(tolerance.unwrap_or(-1));
        node.metrics().quarantined.set(node.store().is_quarantined().into());
        next_poll.await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_outage_is_reported_once_and_short_outage_is_ignored() {
        let changes = |polls: &str| {
            let mut failures = Failures::default();
            polls.chars().filter_map(|poll| failures.record(poll == '+')).collect::<Vec<_>>()
        };
        assert_eq!(changes("+----+----+"), []);
        assert_eq!(
            changes("------------++-----"),
            [Change::Unreachable, Change::Recovered, Change::Unreachable]
        );
    }
}
