//! The streams that nodes share from format level 8, and the switch from the calls of level 7.

use futures::future::join_all;
use tessera_core::state::txn::Outcome;
use tessera_raft::cluster::{NodeStatus, Store};
use tokio::time::Instant;

use crate::format_levels::raise_format_level;
use crate::support::{TEST_TIMEOUT, TestCluster, assert_committed, commit_each, counter, set};

fn old_calls(nodes: &TestCluster) -> Vec<u64> {
    nodes.all().iter().map(Store::old_calls_received).collect()
}

/// Writes and reads on every node at once, until `is_done` and a few times more. No outcome may need a second attempt.
async fn use_all_nodes(nodes: &TestCluster, is_done: impl Fn(&Store) -> bool) {
    let client = async |store: Store| {
        let name = format!("n{}", store.status().node_id);
        let mut remaining = 5;
        while remaining > 0 {
            let value = counter(&*store.view(), &name) + 1;
            let outcome = store.commit(set(&name, value)).await;
            assert!(matches!(outcome, Ok(Outcome::Committed(_))), "{outcome:?}");
            assert_eq!(counter(&*store.barrier().await.unwrap(), &name), value);
            remaining -= u32::from(is_done(&store));
        }
    };
    join_all(nodes.all().into_iter().map(client)).await;
}

#[tokio::test]
async fn old_calls_end_at_level_8_and_the_switch_loses_no_outcome() {
    let mut nodes = TestCluster::bootstrap_at_level(3, 7, |_| {}).await;
    let before = old_calls(&nodes);
    use_all_nodes(&nodes, |_| true).await;
    nodes.converged_state().await;
    assert!(before.iter().zip(old_calls(&nodes)).all(|(before, after)| *before < after));

    let store = nodes.get(nodes.any_follower().await);
    let raise = async { assert_committed(store.commit(raise_format_level(&store.view(), 8)).await) };
    tokio::join!(use_all_nodes(&nodes, |store| store.status().format_level == 8), raise);
    nodes.converged_state().await;

    let before = old_calls(&nodes);
    nodes.transfer_leadership(nodes.any_follower().await).await;
    use_all_nodes(&nodes, |_| true).await;
    assert_eq!(old_calls(&nodes), before);

    // The leader opens new streams to a follower that has restarted and missed entries.
    let follower = nodes.kill_follower().await;
    commit_each(&nodes.get(nodes.leader().await), "missed", 1..=3).await;
    let restarted = nodes.start(follower).await;
    assert_committed(restarted.commit(set("t", 1)).await);
    assert_eq!(counter(&*restarted.barrier().await.unwrap(), "missed"), 3);
    assert_eq!(restarted.old_calls_received(), 0);
}

#[tokio::test]
async fn heartbeats_report_members_to_monitors_but_not_to_those_who_ask_now() {
    let mut nodes = TestCluster::bootstrap(3, |config| config.timing.heartbeat_ms = 100).await;
    let (leader, observed) = (nodes.leader().await, nodes.any_follower().await);
    let observer = nodes.get((1..=3).find(|id| ![leader, observed].contains(id)).unwrap());
    let find = |members: Vec<NodeStatus>| members.into_iter().find(|member| member.id == observed).unwrap();
    let deadline = Instant::now() + TEST_TIMEOUT;
    // Only a report can have an earlier announcement.
    for round in 0.. {
        nodes.get(observed).set_announcement(round.to_string());
        let member = find(observer.recent_cluster_status().await);
        if member.announcement.parse().is_ok_and(|reported: u32| reported < round) {
            break;
        }
        assert!(Instant::now() < deadline, "no report arrived");
        observer.barrier().await.unwrap();
    }
    let difference_ms = observer.clock_offset_ms().abs_diff(nodes.get(leader).clock_offset_ms());
    assert!(u128::from(difference_ms) < TEST_TIMEOUT.as_millis(), "the heartbeats told a wrong time");

    nodes.kill(observed).await;
    assert!(!find(observer.cluster_status().await).reachable);
    assert!(!find(observer.recent_cluster_status().await).reachable, "a report outweighed a failed request");
}
