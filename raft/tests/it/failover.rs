//! Leader failover, leadership transfer and protection against disruptive nodes.

use std::time::Duration;

use tessera_raft::cluster::{CommitError, Role};
use tokio::time::Instant;

use crate::support::{
    Frozen, LONG, Nodes, SILENCE, barrier_at_last, committed, committed_at_last, counter, holds,
    quick_elections, set, until,
};

#[tokio::test]
async fn another_node_leads_when_the_leader_stops() {
    let mut nodes = Nodes::cluster(3, quick_elections).await;
    let first = nodes.leader().await;
    let survivor = nodes.a_follower().await;
    committed(nodes.get(survivor).commit(set("t", 1)).await);
    nodes.kill(first).await;
    committed(nodes.get(survivor).commit(set("t", 2)).await);
    let second = nodes.leader().await;
    assert_ne!(second, first);
    let back = nodes.start(first).await;
    assert_eq!(counter(&*back.barrier().await.unwrap(), "t"), 2);
    assert_eq!(nodes.leader().await, second, "a restarted node must not depose the leader");
}

#[tokio::test]
async fn leadership_is_handed_over_without_a_lost_commit() {
    let nodes = Nodes::cluster(3, quick_elections).await;
    let first = nodes.leader().await;
    let target = nodes.a_follower().await;
    let writer = nodes.get(first);
    let writing = tokio::spawn(async move {
        for value in 1..=200 {
            committed(writer.commit(set("t", value)).await);
        }
    });
    until("the cluster is busy", || counter(&*nodes.get(first).view(), "t") > 10).await;
    nodes.hand_over(target).await;
    writing.await.unwrap();
    let state = nodes.agreed().await;
    assert_eq!(counter(&*state, "t"), 200);
    assert_eq!(state.history().number, 200, "nothing was applied twice");
}

#[tokio::test]
async fn leadership_is_handed_over_among_five_nodes() {
    let nodes = Nodes::cluster(5, quick_elections).await;
    for round in 1..=5 {
        let leader = nodes.leader().await;
        let target = 1 + (leader + 1) % 5;
        nodes.hand_over(target).await;
        committed(nodes.get(leader).commit(set("t", round)).await);
    }
}

#[tokio::test]
async fn stopping_the_leader_hands_over_first() {
    let nodes = Nodes::cluster(3, |_| {}).await;
    let first = nodes.leader().await;
    let term = nodes.get(first).status().term;
    let other = nodes.get(nodes.a_follower().await);
    nodes.agreed().await;
    nodes.get(first).shutdown().await;
    // A stopped node receives no updates, so the new leader must have been elected before shutdown.
    let last = nodes.get(first).status();
    assert!(last.term > term && last.leader.is_some_and(|leader| leader != first), "no transfer: {last:?}");
    until("the others know the new leader", || other.status().leader == last.leader).await;
    assert!(!nodes.get(first).is_running());
    assert_eq!(nodes.get(first).commit(set("t", 1)).await, Err(CommitError::Stopping));
}

#[tokio::test]
async fn follower_that_was_frozen_does_not_depose_the_leader() {
    let nodes = Nodes::cluster(3, quick_elections).await;
    let leader = nodes.get(nodes.leader().await);
    let frozen = nodes.get(nodes.a_follower().await);
    let term = leader.status().term;
    let ice = Frozen::freeze(&frozen).await;
    let until_then = Instant::now() + SILENCE;
    let mut value = 0;
    while Instant::now() < until_then {
        value += 1;
        committed(leader.commit(set("t", value)).await);
    }
    ice.thaw();
    until("the frozen node has caught up", || counter(&*frozen.view(), "t") == value).await;
    let (status, own) = (leader.clone(), leader.status().node_id);
    holds("the leader and term are unchanged", Duration::from_secs(1), move || {
        let status = status.status();
        status.role == Role::Leader && status.leader == Some(own) && status.term == term
    })
    .await;
    committed(frozen.commit(set("t", 0)).await);
}

#[tokio::test]
async fn node_alone_neither_leads_nor_raises_the_term() {
    let mut nodes = Nodes::cluster(3, |config| {
        quick_elections(config);
        config.commit_timeout = Duration::from_secs(2);
    })
    .await;
    committed_at_last(&nodes.get(1), &set("t", 1)).await;
    let alone = nodes.a_follower().await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != alone).collect();
    for id in &others {
        nodes.kill(*id).await;
    }
    let store = nodes.get(alone);
    let term = store.status().term;
    until("the node detects quorum loss", || !store.status().quorum).await;
    let watched = store.clone();
    holds("the term is unchanged", SILENCE, move || watched.status().term == term).await;
    assert_ne!(store.status().role, Role::Leader);
    assert!(!store.status().electing);
    assert!(matches!(store.barrier().await, Err(CommitError::Unavailable)));
    for id in others {
        nodes.start(id).await;
    }
    nodes.leader().await;
    committed_at_last(&store, &set("t", 2)).await;
}

#[tokio::test]
async fn a_commit_is_given_up_at_the_deadline_of_its_request() {
    let mut nodes = Nodes::cluster(3, |config| {
        config.commit_timeout = LONG * 60;
        config.session_idle = LONG * 600;
    })
    .await;
    let follower = nodes.a_follower().await;
    for other in (1..=3).filter(|id| *id != follower) {
        nodes.kill(other).await;
    }
    let (store, deadline) = (nodes.get(follower), Instant::now() + Duration::from_millis(200));
    let ended = tokio::time::timeout(LONG, store.commit_by(set("t", 1), deadline)).await;
    assert!(matches!(ended, Ok(Err(CommitError::Unavailable | CommitError::OutcomeUnknown))), "{ended:?}");
}

#[tokio::test]
async fn leader_without_majority_says_so_and_commits_nothing() {
    let mut nodes = Nodes::cluster(3, |config| {
        quick_elections(config);
        config.commit_timeout = Duration::from_secs(3);
    })
    .await;
    let leader_id = nodes.leader().await;
    let leader = nodes.get(leader_id);
    committed_at_last(&leader, &set("t", 1)).await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != leader_id).collect();
    for id in &others {
        nodes.kill(*id).await;
    }
    until("the leader detects quorum loss", || !leader.status().quorum).await;
    // The outcome may be unknown if the entry was proposed before the quorum loss was detected, but it is never a
    // success.
    let lost = leader.commit(set("t", 2)).await;
    assert!(matches!(lost, Err(CommitError::Unavailable | CommitError::OutcomeUnknown)), "{lost:?}");
    assert!(matches!(leader.barrier().await, Err(CommitError::Unavailable)));
    for id in others {
        nodes.start(id).await;
    }
    nodes.leader().await;
    let state = barrier_at_last(&leader).await;
    if lost == Err(CommitError::Unavailable) {
        assert_eq!(counter(&*state, "t"), 1, "a commit that failed as Unavailable was applied");
    }
    committed_at_last(&leader, &set("t", 3)).await;
}
