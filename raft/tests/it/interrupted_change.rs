//! Membership changes that a node misses or a leader crash interrupts. A connected quorum must still elect a leader.

use std::time::Duration;

use tessera_raft::cluster::Role;

use crate::support::{Frozen, Nodes, committed, counter, holds, quick_elections, set, until};

/// Starts voters 1 to 3 with node 1 as leader, and node 4 as an up-to-date learner.
async fn three_and_a_learner() -> Nodes {
    let mut nodes = Nodes::cluster(3, quick_elections).await;
    nodes.hand_over(1).await;
    nodes.start(4).await;
    nodes.get(1).add_learner(4, nodes.member(4)).await.unwrap();
    committed(nodes.get(1).commit(set("t", 1)).await);
    nodes.agreed().await;
    nodes
}

#[tokio::test]
async fn a_voter_that_missed_a_replacement_votes_for_the_new_node() {
    let mut nodes = three_and_a_learner().await;
    nodes.kill(3).await;
    nodes.get(1).replace(2, 4).await.unwrap();
    committed(nodes.get(4).commit(set("t", 2)).await);
    nodes.kill(2).await;
    nodes.kill(1).await;
    let back = nodes.start(3).await;
    assert_eq!(counter(&*back.barrier().await.unwrap(), "t"), 2);
    assert_eq!(back.status().voters, [1, 3, 4]);
}

#[tokio::test]
async fn a_node_that_is_elected_during_its_own_removal_leaves_the_rest_to_another() {
    let mut nodes = three_and_a_learner().await;
    nodes.kill(3).await;
    nodes.kill(4).await;
    let (leader, leaving) = (nodes.get(1), nodes.get(2));
    let replacing = tokio::spawn(async move { leader.replace(2, 4).await });
    until("node 2 has the joint configuration", || leaving.status().joint).await;
    nodes.kill(1).await;
    assert!(replacing.await.unwrap().is_err());

    // Node 2 has the longest log, so it wins.
    let stays = nodes.start(3).await;
    nodes.start(4).await;
    until("the change is complete", || stays.status().voters == [1, 3, 4]).await;
    assert_ne!(leaving.status().role, Role::Leader);
    nodes.kill(2).await;
    committed(stays.commit(set("t", 2)).await);
}

#[tokio::test]
async fn a_node_learns_only_after_the_commit_of_members_among_which_it_has_no_vote() {
    let mut nodes = Nodes::cluster(2, |_| {}).await;
    let (leader, voter) = (nodes.get(nodes.leader().await), nodes.get(nodes.a_follower().await));
    let without_vote = nodes.start(3).await;
    leader.add_learner(3, nodes.member(3)).await.unwrap();
    nodes.agreed().await;
    nodes.start(4).await;

    let ice = Frozen::freeze(&voter).await;
    let (adding, member) = (leader.clone(), nodes.member(4));
    // Ignore the result: the entry is committed even if the call times out.
    tokio::spawn(async move { adding.add_learner(4, member).await });
    until("the leader has the entry", || leader.status().members.contains_key(&4)).await;
    let knows = || without_vote.status().members.contains_key(&4);
    holds("the entry is held back", Duration::from_secs(1), || !knows()).await;
    ice.thaw();
    until("the entry arrives after it is committed", knows).await;
}
