//! Leader failover, leadership transfer and protection against disruptive nodes.

use std::time::Duration;

use tessera_raft::cluster::{CommitError, Role, Topic};
use tokio::time::Instant;

use crate::support::{
    FrozenRuntime, LONGER_THAN_ELECTION_TIMEOUT, TEST_TIMEOUT, TestCluster, assert_committed,
    assert_stays_true, barrier_with_retry, commit_each, commit_with_retry, counter, set, use_quick_elections,
    wait_until,
};

#[tokio::test]
async fn new_leader_is_elected_after_leader_crash() {
    let mut nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let first = nodes.leader().await;
    let survivor = nodes.any_follower().await;
    assert_committed(nodes.get(survivor).commit(set("t", 1)).await);
    nodes.kill(first).await;
    assert_committed(nodes.get(survivor).commit(set("t", 2)).await);
    let second = nodes.leader().await;
    assert_ne!(second, first);
    let restarted = nodes.start(first).await;
    assert_eq!(counter(&*restarted.barrier().await.unwrap(), "t"), 2);
    assert_eq!(nodes.leader().await, second, "a restarted node must not depose the leader");
}

#[tokio::test]
async fn leadership_transfer_loses_no_commits() {
    let nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let first = nodes.leader().await;
    let target = nodes.any_follower().await;
    let writer = nodes.get(first);
    let write_task = tokio::spawn(async move {
        commit_each(&writer, "t", 1..=200).await;
    });
    wait_until("the cluster is busy", || counter(&*nodes.get(first).view(), "t") > 10).await;
    nodes.transfer_leadership(target).await;
    write_task.await.unwrap();
    let state = nodes.converged_state().await;
    assert_eq!(counter(&*state, "t"), 200);
    assert_eq!(state.audit_head().number, 200, "nothing was applied twice");
}

#[tokio::test]
async fn subscribers_learn_that_leadership_was_won_and_lost() {
    let nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let (first, target) = (nodes.leader().await, nodes.any_follower().await);
    let wait_for_role = |node, is_leader| {
        let store = nodes.get(node);
        let mut changes = store.subscribe(Topic::Leadership);
        async move {
            changes.changed().await;
            while store.is_leader() != is_leader {
                changes.changed().await;
            }
        }
    };
    let (lost, won) = (wait_for_role(first, false), wait_for_role(target, true));
    let all = async { tokio::join!(lost, won, nodes.transfer_leadership(target)) };
    tokio::time::timeout(TEST_TIMEOUT, all).await.unwrap();
}

#[tokio::test]
async fn leadership_transfer_works_with_five_nodes() {
    let nodes = TestCluster::bootstrap(5, use_quick_elections).await;
    for round in 1..=5 {
        let leader = nodes.leader().await;
        let target = 1 + (leader + 1) % 5;
        nodes.transfer_leadership(target).await;
        assert_committed(nodes.get(leader).commit(set("t", round)).await);
    }
}

#[tokio::test]
async fn shutdown_transfers_leadership() {
    let nodes = TestCluster::bootstrap(3, |_| {}).await;
    let first = nodes.leader().await;
    let term = nodes.get(first).status().term;
    let other = nodes.get(nodes.any_follower().await);
    nodes.converged_state().await;
    nodes.get(first).shutdown().await;
    // A stopped node receives no updates, so if its status names the new leader, that leader was elected before the
    // shutdown.
    let last = nodes.get(first).status();
    assert!(last.term > term && last.leader.is_some_and(|leader| leader != first), "no transfer: {last:?}");
    wait_until("the others know the new leader", || other.status().leader == last.leader).await;
    assert!(!nodes.get(first).is_running());
    assert_eq!(nodes.get(first).commit(set("t", 1)).await, Err(CommitError::Stopping));
}

#[tokio::test]
async fn follower_that_was_frozen_does_not_depose_the_leader() {
    let nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let leader = nodes.get(nodes.leader().await);
    let frozen = nodes.get(nodes.any_follower().await);
    let term = leader.status().term;
    let freeze = FrozenRuntime::freeze(&frozen).await;
    let deadline = Instant::now() + LONGER_THAN_ELECTION_TIMEOUT;
    let mut value = 0;
    while Instant::now() < deadline {
        value += 1;
        assert_committed(leader.commit(set("t", value)).await);
    }
    freeze.thaw();
    wait_until("the frozen node has caught up", || counter(&*frozen.view(), "t") == value).await;
    let (status, own) = (leader.clone(), leader.status().node_id);
    assert_stays_true("the leader and term are unchanged", Duration::from_secs(1), move || {
        let status = status.status();
        status.role == Role::Leader && status.leader == Some(own) && status.term == term
    })
    .await;
    assert_committed(frozen.commit(set("t", 0)).await);
}

#[tokio::test]
async fn isolated_node_does_not_increment_term() {
    let mut nodes = TestCluster::bootstrap(3, |config| {
        use_quick_elections(config);
        config.commit_timeout = Duration::from_secs(2);
    })
    .await;
    commit_with_retry(&nodes.get(1), &set("t", 1)).await;
    let isolated = nodes.any_follower().await;
    let others = nodes.kill_all_but(isolated).await;
    let store = nodes.get(isolated);
    let term = store.status().term;
    wait_until("the node detects quorum loss", || !store.status().has_quorum).await;
    let isolated_store = store.clone();
    assert_stays_true("the term is unchanged", LONGER_THAN_ELECTION_TIMEOUT, move || {
        isolated_store.status().term == term
    })
    .await;
    assert_ne!(store.status().role, Role::Leader);
    assert!(!store.status().electing);
    assert!(matches!(store.barrier().await, Err(CommitError::Unavailable)));
    for id in others {
        nodes.start(id).await;
    }
    nodes.leader().await;
    commit_with_retry(&store, &set("t", 2)).await;
}

#[tokio::test]
async fn commit_respects_request_deadline() {
    let mut nodes = TestCluster::bootstrap(3, |config| {
        config.commit_timeout = TEST_TIMEOUT * 60;
        config.session_idle_timeout = TEST_TIMEOUT * 600;
    })
    .await;
    let follower = nodes.any_follower().await;
    nodes.kill_all_but(follower).await;
    let (store, deadline) = (nodes.get(follower), Instant::now() + Duration::from_millis(200));
    let result = tokio::time::timeout(TEST_TIMEOUT, store.commit_with_deadline(set("t", 1), deadline)).await;
    assert!(matches!(result, Ok(Err(CommitError::Unavailable | CommitError::OutcomeUnknown))), "{result:?}");
}

#[tokio::test]
async fn leader_without_quorum_reports_it_and_commits_nothing() {
    let mut nodes = TestCluster::bootstrap(3, |config| {
        use_quick_elections(config);
        config.commit_timeout = Duration::from_secs(3);
    })
    .await;
    let leader_id = nodes.leader().await;
    let leader = nodes.get(leader_id);
    commit_with_retry(&leader, &set("t", 1)).await;
    let others = nodes.kill_all_but(leader_id).await;
    wait_until("the leader detects quorum loss", || !leader.status().has_quorum).await;
    // The commit must not succeed. Its outcome may be unknown, if the entry was proposed before the leader noticed
    // the loss of quorum.
    let result = leader.commit(set("t", 2)).await;
    assert!(matches!(result, Err(CommitError::Unavailable | CommitError::OutcomeUnknown)), "{result:?}");
    assert!(matches!(leader.barrier().await, Err(CommitError::Unavailable)));
    for id in others {
        nodes.start(id).await;
    }
    nodes.leader().await;
    let state = barrier_with_retry(&leader).await;
    if result == Err(CommitError::Unavailable) {
        assert_eq!(counter(&*state, "t"), 1, "a commit that failed as Unavailable was applied");
    }
    commit_with_retry(&leader, &set("t", 3)).await;
}
