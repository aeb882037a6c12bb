//! SMS provider failover.

use std::collections::BTreeSet;

use tessera_core::message::failover::{Failover, NextStep, SendOutcome};
use tessera_core::time::UnixMillis;
use tessera_core::time::backoff::Backoff;
use tessera_core::user::ProviderName;

const AT_SECOND: fn(u64) -> UnixMillis = UnixMillis::from_seconds;

/// A node and its providers, some of them unreachable.
#[derive(Default)]
struct Node {
    backoff: Backoff,
    down_providers: BTreeSet<&'static str>,
    rejecting_providers: BTreeSet<&'static str>,
}

impl Node {
    fn with_outages(down: &[&'static str]) -> Self {
        Self { down_providers: down.iter().copied().collect(), ..Self::default() }
    }

    /// Sends a message at the time given by `seconds`. Returns the providers tried and the outcome.
    fn send(&mut self, providers: &str, seconds: u64) -> (String, NextStep) {
        let mut route = Failover::new(providers.split(' ').map(ProviderName::from).collect());
        let mut next = route.begin(&self.backoff, AT_SECOND(seconds));
        let mut tried = Vec::new();
        while let NextStep::Try(provider) = next {
            let delivery = match provider.as_str() {
                name if self.down_providers.contains(name) => SendOutcome::Unavailable,
                name if self.rejecting_providers.contains(name) => SendOutcome::Refused,
                _ => SendOutcome::Sent,
            };
            tried.push(provider.to_string());
            next = route.report(delivery, &mut self.backoff, AT_SECOND(seconds));
        }
        (tried.join(" "), next)
    }

    #[track_caller]
    fn assert_sends(&mut self, seconds: u64, tried: &str) {
        assert_eq!(self.send("pA pB pC", seconds), (tried.to_owned(), NextStep::Sent), "at {seconds} s");
    }
}

#[test]
fn the_first_provider_sends_when_all_are_up() {
    Node::default().assert_sends(0, "pA");
}

#[test]
fn failing_provider_is_retried_with_backoff() {
    let mut node = Node::with_outages(&["pA"]);
    node.assert_sends(0, "pA pB");
    node.assert_sends(10, "pB");
    node.assert_sends(59, "pB");
    node.assert_sends(60, "pA pB");
    node.assert_sends(149, "pB");
    node.assert_sends(150, "pA pB");
    node.assert_sends(299, "pB");
    node.down_providers.clear();
    node.assert_sends(300, "pA");
    node.down_providers.insert("pA");
    node.assert_sends(310, "pA pB");
    node.assert_sends(369, "pB");
    node.assert_sends(370, "pA pB");
}

#[test]
fn backoff_is_capped() {
    let mut node = Node::with_outages(&["pA"]);
    let mut now = 0;
    for wait in [60, 90, 150, 270, 510, 990, 1950, 3870, 7710, 7710] {
        node.assert_sends(now, "pA pB");
        now += wait;
        node.assert_sends(now - 1, "pB");
    }
}

#[test]
fn a_message_fails_while_no_provider_can_be_reached() {
    let mut node = Node::with_outages(&["pA", "pB", "pC"]);
    assert_eq!(node.send("pA pB pC", 0), ("pA pB pC".to_owned(), NextStep::NoneReachable));
    assert_eq!(node.send("pA pB pC", 10), (String::new(), NextStep::NoneReachable));
    node.down_providers.clear();
    node.assert_sends(60, "pA");
}

#[test]
fn rejected_message_does_not_fail_over() {
    let mut node = Node::default();
    node.rejecting_providers.insert("pA");
    assert_eq!(node.send("pA pB", 0), ("pA".to_owned(), NextStep::Refused));
    assert_eq!(node.send("pA pB", 1), ("pA".to_owned(), NextStep::Refused));
}

#[test]
fn each_list_of_providers_has_its_own_order() {
    let mut node = Node::with_outages(&["pA"]);
    node.assert_sends(0, "pA pB");
    assert_eq!(node.send("pB pA", 1), ("pB".to_owned(), NextStep::Sent));
}

/// Backoff state is per node, so the next leader tries pA again.
#[test]
fn backoff_is_per_node() {
    Node::with_outages(&["pA"]).assert_sends(0, "pA pB");
    Node::with_outages(&["pA"]).assert_sends(10, "pA pB");
}

/// Twenty concurrent failures count as one: provider `pA` is skipped for 60 seconds, and for 90 seconds the next time.
#[test]
fn failures_at_the_same_time_count_once() {
    let mut backoff = Backoff::default();
    for (now, wait) in [(0, 60), (60, 90)] {
        let mut routes = vec![Failover::new(["pA", "pB"].map(ProviderName::from).to_vec()); 20];
        for route in &mut routes {
            assert_eq!(route.begin(&backoff, AT_SECOND(now)), NextStep::Try("pA".into()));
        }
        for route in &mut routes {
            let next = route.report(SendOutcome::Unavailable, &mut backoff, AT_SECOND(now));
            assert_eq!(next, NextStep::Try("pB".into()));
            assert_eq!(route.report(SendOutcome::Sent, &mut backoff, AT_SECOND(now)), NextStep::Sent);
        }
        assert_eq!(backoff.blocked_until("pA", AT_SECOND(now)), Some(AT_SECOND(now + wait)));
    }
}
