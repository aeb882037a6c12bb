//! Tests for commits, reads, membership and snapshots in a healthy cluster.

use std::{collections::BTreeSet, time::Duration};

use tessera_core::state::StateRead;
use tessera_core::state::txn::{Dependency, Outcome, Revision};
use tessera_raft::cluster::{ClusterError, CommitError, Role, Store};
use tokio::time::Instant;

use crate::support::{
    CLUSTER, TEST_TIMEOUT, TestCluster, assert_committed, counter, increment, metric, set, short_log_policy,
    usage_key, use_quick_elections, wait_all_reachable, wait_until,
};

#[tokio::test]
async fn commit_from_any_node_reaches_every_node() {
    let nodes = TestCluster::bootstrap(3, |_| {}).await;
    for node in 1..=3 {
        let name = format!("t{node}");
        let revision = assert_committed(nodes.get(node).commit(set(&name, node)).await);
        for store in nodes.all() {
            let state = store.wait_applied(revision, Instant::now() + TEST_TIMEOUT).await.unwrap();
            assert_eq!(counter(&*state, &name), node);
            assert_eq!(state.record(&usage_key(&name)).unwrap().revision, revision);
        }
    }
    assert_eq!(nodes.converged_state().await.audit_head().number, 3);
}

#[tokio::test]
async fn barrier_sees_commits_from_all_nodes() {
    let nodes = TestCluster::bootstrap(3, |_| {}).await;
    for round in 0..30 {
        let revision = assert_committed(nodes.get(1 + round % 3).commit(set("t", round)).await);
        let state = nodes.get(1 + (round + 1) % 3).barrier().await.unwrap();
        assert!(state.revision() >= revision);
        assert_eq!(counter(&*state, "t"), round);
    }
}

/// Increments a shared counter until `times` commits succeed, and returns their revisions.
async fn increment_repeatedly(store: Store, times: usize) -> Vec<Revision> {
    let mut revisions = Vec::new();
    while revisions.len() < times {
        let state = store.view();
        match store.commit(increment(&*state, "shared")).await.unwrap().unwrap_duplicate() {
            Outcome::Committed(revision) => revisions.push(revision),
            Outcome::Conflict(dependency, revision) => {
                assert_eq!(dependency, Dependency::Record(usage_key("shared")));
                store.wait_applied(revision, Instant::now() + TEST_TIMEOUT).await.unwrap();
            }
            other @ (Outcome::Duplicate(_) | Outcome::UnknownSession) => panic!("{other:?}"),
        }
    }
    revisions
}

#[tokio::test]
async fn only_one_conflicting_transaction_commits() {
    let nodes = TestCluster::bootstrap(3, |_| {}).await;
    let tasks: Vec<_> = nodes
        .all()
        .into_iter()
        .flat_map(|store| [store.clone(), store])
        .map(|store| tokio::spawn(increment_repeatedly(store, 10)))
        .collect();
    let mut revisions = BTreeSet::new();
    for task in tasks {
        for revision in task.await.unwrap() {
            assert!(revisions.insert(revision), "two commits with revision {revision:?}");
        }
    }
    assert_eq!(revisions.len(), 60);
    assert_eq!(counter(&*nodes.converged_state().await, "shared"), 60, "an increment was lost or duplicated");
}

#[tokio::test]
async fn state_survives_full_cluster_restart() {
    let mut nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    for value in 1..=20 {
        assert_committed(nodes.get(1 + value % 3).commit(set("t", value)).await);
    }
    let before = nodes.converged_state().await;
    for node in 1..=3 {
        nodes.kill(node).await;
    }
    for node in 1..=3 {
        let store = nodes.start(node).await;
        assert!(store.is_initialized());
        let result = store.bootstrap(nodes.members()).await;
        assert!(matches!(result, Err(ClusterError::AlreadyInitialized)));
    }
    let state = nodes.get(2).barrier().await.unwrap();
    assert_eq!(counter(&*state, "t"), 20);
    assert_eq!((state.revision(), state.audit_head()), (before.revision(), before.audit_head()));
    assert_committed(nodes.get(3).commit(set("t", 21)).await);
}

#[tokio::test]
async fn single_node_cluster_works() {
    let mut nodes = TestCluster::bootstrap(1, |_| {}).await;
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    nodes.kill(1).await;
    let store = nodes.start(1).await;
    let state = store.barrier().await.unwrap();
    assert_eq!(counter(&*state, "t"), 1);
    assert_committed(store.commit(increment(&*state, "t")).await);
    assert!(store.status().has_quorum);
}

#[tokio::test]
async fn bootstrap_rejects_invalid_membership() {
    let mut nodes = TestCluster::new(|_| {});
    nodes.start(1).await;
    nodes.start(2).await;
    let mut peers_only = nodes.members();
    peers_only.remove(&1);
    assert!(matches!(nodes.get(1).bootstrap(peers_only).await, Err(ClusterError::NotAMember(1))));
    let mut duplicates = nodes.members();
    duplicates.insert(2, nodes.member(1));
    assert!(matches!(nodes.get(1).bootstrap(duplicates).await, Err(ClusterError::SameAddress(1, 2))));
    assert!(!nodes.get(1).is_initialized());
}

#[tokio::test]
async fn node_using_another_nodes_certificate_is_rejected() {
    let mut nodes = TestCluster::new(|config| config.commit_timeout = Duration::from_secs(2));
    nodes.start(1).await;
    let mut config = nodes.config(2);
    config.tls = nodes.pki.node(7, CLUSTER);
    nodes.start_with(2, config).await;
    nodes.get(1).bootstrap(nodes.members()).await.unwrap();
    assert!(matches!(nodes.get(1).commit(set("t", 1)).await, Err(CommitError::Unavailable)));
    let status = nodes.get(1).cluster_status().await;
    assert_eq!(
        status.iter().map(|node| (node.id, node.reachable)).collect::<Vec<_>>(),
        [(1, true), (2, false)]
    );
    assert!(!nodes.get(2).is_initialized(), "node 2 must receive nothing from node 1");
}

#[tokio::test]
async fn node_from_another_cluster_is_rejected() {
    let mut nodes = TestCluster::new(|config| config.commit_timeout = Duration::from_secs(2));
    nodes.start(1).await;
    let other = "7c9e6679-7425-40de-944b-e07fc1f90ae7";
    let mut config = nodes.config(2);
    config.tls = nodes.pki.node(2, other);
    config.cluster_id = other.into();
    nodes.start_with(2, config).await;
    nodes.get(1).bootstrap(nodes.members()).await.unwrap();
    assert!(matches!(nodes.get(1).commit(set("t", 1)).await, Err(CommitError::Unavailable)));
    assert!(!nodes.get(2).is_initialized());
}

#[tokio::test]
async fn lagging_node_receives_snapshot_and_audit_log() {
    let mut nodes = TestCluster::bootstrap(3, |config| config.snapshot = short_log_policy()).await;
    assert_committed(nodes.get(1).commit(set("t", 0)).await);
    nodes.converged_state().await;
    let offline = nodes.kill_follower().await;
    let mut last = Revision(0);
    for value in 1..=50 {
        last = assert_committed(nodes.all()[0].commit(set("t", value)).await);
    }
    // Take a snapshot on both running nodes, because either may be the leader when the third node comes back.
    for store in nodes.all() {
        store.wait_applied(last, Instant::now() + TEST_TIMEOUT).await.unwrap();
        store.snapshot().await.unwrap();
        wait_until("the node has a snapshot and purged its log", || {
            store.status().snapshot_index >= 50 && metric(&store, "log_entries") < 20
        })
        .await;
    }
    let restarted = nodes.start(offline).await;
    let state = nodes.converged_state().await;
    assert_eq!(counter(&*state, "t"), 50);
    wait_until("the node has installed a snapshot", || restarted.status().snapshot_index >= 50).await;
    wait_until("the audit log is complete", || restarted.audit_log().status().contiguous_up_to == 51).await;
    assert_eq!(restarted.audit_log().verify(1, u64::MAX, usize::MAX).unwrap().last, state.audit_head());
    assert_eq!(state.audit_head().number, 51);
}

#[tokio::test]
async fn node_is_added_promoted_and_removed() {
    let mut nodes = TestCluster::bootstrap(3, |_| {}).await;
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    let leader_id = nodes.leader().await;
    let leader = nodes.get(leader_id);
    let new_node = nodes.start(4).await;
    leader.add_learner(4, nodes.member(4)).await.unwrap();
    leader.add_learner(4, nodes.member(4)).await.unwrap();
    let result = leader.add_learner(5, nodes.member(4)).await;
    assert!(matches!(result, Err(ClusterError::SameAddress(4, 5))));
    wait_until("the learner is in sync", || {
        leader.lag(4) == Some(0) && new_node.status().role == Role::Learner
    })
    .await;
    assert_eq!(counter(&*new_node.barrier().await.unwrap(), "t"), 1);
    assert_committed(new_node.commit(set("t", 2)).await);
    leader.promote(4).await.unwrap();
    wait_until("node 4 is a voter", || {
        new_node.status().voters == [1, 2, 3, 4] && !new_node.status().in_joint_consensus
    })
    .await;
    assert!(matches!(leader.remove(leader_id).await, Err(ClusterError::IsLeader(id)) if id == leader_id));
    let rejection = new_node.remove(1).await;
    assert!(matches!(rejection, Err(ClusterError::NotLeader { leader: Some(id) }) if id == leader_id));
    leader.remove(4).await.unwrap();
    wait_until("the node is removed", || leader.status().members.into_keys().eq([1, 2, 3])).await;
    nodes.kill(4).await;
    assert_committed(nodes.get(2).commit(set("t", 3)).await);
    let status = wait_all_reachable(&leader).await;
    assert!(status.iter().all(|node| node.voter && node.version == env!("CARGO_PKG_VERSION")));
    assert_eq!(status.iter().filter(|node| node.role == Some(Role::Leader)).count(), 1);
}
