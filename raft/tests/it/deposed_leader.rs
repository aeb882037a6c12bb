//! Tests a leader that is deposed before it has replicated all its entries to a follower.

use std::time::Duration;

use crate::support::{
    TestCluster, assert_committed, assert_stays_true, commit_each, counter, set, short_log_policy,
    use_quick_elections, wait_until,
};

/// Long enough for the replication backoff to reach its cap of one second.
const TIME_TO_REACH_MAX_BACKOFF: Duration = Duration::from_millis(1600);
const LONGER_THAN_MAX_BACKOFF: Duration = Duration::from_millis(1500);

/// Node roles after the leadership transfer.
struct Roles {
    old_leader: u64,
    successor: u64,
    offline: u64,
}

/// Kills a follower, commits more entries, and transfers leadership while replication to that follower is backing off.
async fn transfer_with_lagging_follower(nodes: &mut TestCluster) -> Roles {
    let (old_leader, follower) = (nodes.leader().await, nodes.any_follower().await);
    assert_committed(nodes.get(old_leader).commit(set("t", 1)).await);
    nodes.converged_state().await;
    nodes.kill(follower).await;
    let pause = tokio::time::sleep(TIME_TO_REACH_MAX_BACKOFF);
    commit_each(&nodes.get(old_leader), "t", 2..=10).await;
    pause.await;
    let successor = nodes.any_follower().await;
    nodes.transfer_leadership(successor).await;
    Roles { old_leader, successor, offline: follower }
}

#[tokio::test]
async fn deposed_leader_survives_purge_of_unreplicated_entries() {
    let mut nodes = TestCluster::bootstrap(3, |config| config.snapshot = short_log_policy()).await;
    let roles = transfer_with_lagging_follower(&mut nodes).await;
    let old_leader = nodes.get(roles.old_leader);
    old_leader.snapshot().await.unwrap();
    wait_until("there is a snapshot", || old_leader.status().snapshot_index > 0).await;
    assert_stays_true("the old leader keeps running", LONGER_THAN_MAX_BACKOFF, || old_leader.is_running())
        .await;
    assert_committed(old_leader.commit(set("t", 11)).await);
    nodes.start(roles.offline).await;
    assert_eq!(counter(&*nodes.converged_state().await, "t"), 11);
}

/// The old leader's log may now contain the new leader's entries. If the old leader sent those entries, the follower
/// could append them after stale entries that the new leader never had.
#[tokio::test]
async fn deposed_leader_sends_nothing_to_follower_in_old_term() {
    let mut nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let leader = nodes.get(nodes.leader().await);
    let term = leader.status().term;
    let roles = transfer_with_lagging_follower(&mut nodes).await;
    nodes.kill(roles.successor).await;
    let restarted = nodes.start(roles.offline).await;
    wait_until("the follower sees a higher term", || {
        let value = counter(&*restarted.view(), "t");
        let term_advanced = restarted.status().term > term;
        assert!(term_advanced || value <= 1, "the follower received entries in the old term");
        term_advanced
    })
    .await;
    assert_eq!(counter(&*nodes.converged_state().await, "t"), 10);
}
