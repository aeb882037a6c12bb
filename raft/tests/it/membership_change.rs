//! Tests that a quorum can still elect a leader after a node misses a membership change, or a crash interrupts one.

use std::time::Duration;

use tessera_raft::cluster::{ClusterError, Role};

use crate::support::{
    FrozenRuntime, TestCluster, assert_committed, assert_stays_true, counter, set, use_quick_elections,
    wait_until,
};

/// Starts voters 1 to 3 with node 1 as leader, and node 4 as an up-to-date learner.
async fn three_voters_and_a_learner() -> TestCluster {
    let mut nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    nodes.transfer_leadership(1).await;
    nodes.start(4).await;
    nodes.get(1).add_learner(4, nodes.member(4)).await.unwrap();
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    nodes.converged_state().await;
    wait_until("the learner has caught up", || nodes.get(1).lag(4) == Some(0)).await;
    nodes
}

#[tokio::test]
async fn learner_that_never_responded_is_not_promoted() {
    let mut nodes = TestCluster::bootstrap(2, |_| {}).await;
    nodes.start(3).await;
    nodes.kill(3).await;
    let (leader, follower) = (nodes.get(nodes.leader().await), nodes.any_follower().await);
    assert_committed(leader.commit(set("t", 1)).await);
    leader.add_learner(3, nodes.member(3)).await.unwrap();
    wait_until("the learner is a member", || leader.status().members.contains_key(&3)).await;
    assert!(matches!(leader.promote(3).await, Err(ClusterError::NoResponse(3))));
    assert!(matches!(leader.replace(follower, 3).await, Err(ClusterError::NoResponse(3))));
}

#[tokio::test]
async fn a_voter_that_missed_a_replacement_votes_for_the_new_node() {
    let mut nodes = three_voters_and_a_learner().await;
    nodes.kill(3).await;
    nodes.get(1).replace(2, 4).await.unwrap();
    assert_committed(nodes.get(4).commit(set("t", 2)).await);
    nodes.kill(2).await;
    nodes.kill(1).await;
    let restarted = nodes.start(3).await;
    assert_eq!(counter(&*restarted.barrier().await.unwrap(), "t"), 2);
    assert_eq!(restarted.status().voters, [1, 3, 4]);
}

#[tokio::test]
async fn node_elected_during_its_removal_transfers_leadership() {
    let mut nodes = three_voters_and_a_learner().await;
    nodes.kill(3).await;
    nodes.kill(4).await;
    let (leader, leaving) = (nodes.get(1), nodes.get(2));
    let replace_task = tokio::spawn(async move { leader.replace(2, 4).await });
    wait_until("node 2 has the joint configuration", || leaving.status().in_joint_consensus).await;
    nodes.kill(1).await;
    assert!(replace_task.await.unwrap().is_err());

    // Node 2 has the longest log, so it wins the election.
    let remaining = nodes.start(3).await;
    nodes.start(4).await;
    wait_until("the change is complete", || remaining.status().voters == [1, 3, 4]).await;
    assert_ne!(leaving.status().role, Role::Leader);
    nodes.kill(2).await;
    assert_committed(remaining.commit(set("t", 2)).await);
}

#[tokio::test]
async fn non_voter_receives_membership_entry_only_after_commit() {
    let mut nodes = TestCluster::bootstrap(2, |_| {}).await;
    let (leader, voter) = (nodes.get(nodes.leader().await), nodes.get(nodes.any_follower().await));
    let learner = nodes.start(3).await;
    leader.add_learner(3, nodes.member(3)).await.unwrap();
    nodes.converged_state().await;
    nodes.start(4).await;

    let freeze = FrozenRuntime::freeze(&voter).await;
    let (adding, member) = (leader.clone(), nodes.member(4));
    // Ignore the result: the entry is committed even if the call times out.
    tokio::spawn(async move { adding.add_learner(4, member).await });
    wait_until("the leader has the entry", || leader.status().members.contains_key(&4)).await;
    let has_entry = || learner.status().members.contains_key(&4);
    assert_stays_true("the entry is held back", Duration::from_secs(1), || !has_entry()).await;
    freeze.thaw();
    wait_until("the entry arrives after it is committed", has_entry).await;
}
