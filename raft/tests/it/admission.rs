//! A node cannot participate in the cluster until the cluster has admitted it with its current data directory.

use std::time::Duration;

use tessera_raft::cluster::{ClusterError, CommitError, JoinDecision, JoinResponse, OpenError, Store};
use tokio::time::{Instant, timeout};

use crate::support::{
    TEST_TIMEOUT, TestCluster, assert_committed, assert_stays_true, counter, open, set, wait_until,
};

/// Opens a node's store without admitting the node to the cluster.
async fn open_unadmitted(nodes: &TestCluster, node: u64) -> Store {
    open(nodes.config(node)).await.unwrap()
}

/// Responds to the next join request that `store` receives.
fn respond_to_join(store: &Store, decision: JoinDecision) -> tokio::task::JoinHandle<(u64, [u8; 16], bool)> {
    let mut requests = store.take_join_requests().unwrap();
    tokio::spawn(async move {
        let request = timeout(TEST_TIMEOUT, requests.recv()).await.unwrap().unwrap();
        let seen = (request.node, request.incarnation, request.token.is_some());
        request.respond(decision);
        seen
    })
}

#[tokio::test]
async fn wiped_node_is_excluded_until_admitted() {
    let mut nodes = TestCluster::bootstrap(3, |_| {}).await;
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    let victim = nodes.kill_follower().await;
    std::fs::remove_dir_all(nodes.data_dir(victim)).unwrap();
    let leader = nodes.get(nodes.leader().await);
    let wiped = open_unadmitted(&nodes, victim).await;
    assert!(!wiped.is_admitted());
    wait_until("the leader has contacted the node", || wiped.is_claimed_by_other_cluster()).await;
    assert_committed(leader.commit(set("t", 2)).await);
    let wiped_store = wiped.clone();
    assert_stays_true("the node accepts no entries and does not vote", Duration::from_secs(1), move || {
        !wiped_store.is_initialized() && wiped_store.status().term == 0
    })
    .await;
    let statuses = leader.cluster_status().await;
    assert!(statuses.iter().any(|node| node.id == victim && !node.reachable), "{statuses:?}");

    let address = leader.listen_addr().to_string();
    let handler = respond_to_join(&leader, JoinDecision::Refused("no".to_owned()));
    assert_eq!(
        wiped.request_join(&address, Some("4-x".into())).await,
        JoinResponse::Refused("no".to_owned())
    );
    assert_eq!(handler.await.unwrap(), (victim, wiped.incarnation(), true));
    assert!(!wiped.is_initialized());
    wiped.kill().await;
}

#[tokio::test]
async fn admitted_node_catches_up_and_stays_admitted() {
    let mut nodes = TestCluster::bootstrap(1, |_| {}).await;
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    let new_node = open_unadmitted(&nodes, 2).await;
    let address = nodes.get(1).listen_addr().to_string();
    let handler = respond_to_join(&nodes.get(1), JoinDecision::Admitted);
    let JoinResponse::Admitted(genesis) = new_node.request_join(&address, None).await else {
        panic!("not admitted")
    };
    assert_eq!(handler.await.unwrap(), (2, new_node.incarnation(), false));
    new_node.admit(genesis).await.unwrap();
    let member = tessera_raft::cluster::Member {
        raft_addr: new_node.listen_addr().to_string(),
        api_url: String::new(),
    };
    nodes.get(1).add_learner(2, member).await.unwrap();
    wait_until("the learner has the data", || counter(&*new_node.view(), "t") == 1).await;
    let incarnation = new_node.incarnation();
    new_node.kill().await;
    drop(new_node);
    let restarted = nodes.start(2).await;
    assert!(restarted.is_admitted() && !restarted.is_founder());
    assert_eq!(restarted.incarnation(), incarnation);
}

#[tokio::test]
async fn only_unadmitted_node_can_create_cluster() {
    let nodes = TestCluster::new(|_| {});
    let (founder, other) = (open_unadmitted(&nodes, 1).await, open_unadmitted(&nodes, 2).await);
    let address = founder.listen_addr().to_string();
    assert_eq!(other.request_join(&address, None).await, JoinResponse::NoCluster);
    founder.create_cluster().await.unwrap();
    assert!(founder.is_founder());
    assert!(matches!(founder.create_cluster().await, Err(ClusterError::AlreadyInitialized)));
    assert_committed(founder.commit(set("t", 1)).await);
    // Without a join handler, the node is told to retry.
    drop(founder.take_join_requests());
    assert_eq!(other.request_join(&address, None).await, JoinResponse::TryAgain);
    assert!(matches!(other.request_join("127.0.0.1:1", None).await, JoinResponse::Unreachable(_)));
}

#[tokio::test]
async fn clusters_with_same_id_stay_separate() {
    let mut nodes = TestCluster::new(|_| {});
    let (one, two) = (open_unadmitted(&nodes, 1).await, open_unadmitted(&nodes, 2).await);
    one.create_cluster().await.unwrap();
    two.create_cluster().await.unwrap();
    assert_committed(one.commit(set("t", 1)).await);
    assert_committed(two.commit(set("t", 2)).await);
    let member =
        tessera_raft::cluster::Member { raft_addr: two.listen_addr().to_string(), api_url: String::new() };
    // The learner belongs to its own cluster and accepts nothing from this one.
    one.add_learner(2, member).await.unwrap();
    wait_until("the other cluster has contacted node 2", || two.is_claimed_by_other_cluster()).await;
    assert_committed(one.commit(set("t", 3)).await);
    assert_eq!(counter(&*two.view(), "t"), 2);
    assert_eq!((two.status().leader, one.status().leader), (Some(2), Some(1)));
    let deadline = Instant::now() + Duration::from_millis(500);
    assert_eq!(
        nodes.start(3).await.commit_with_deadline(set("t", 4), deadline).await,
        Err(CommitError::Unavailable)
    );
}

#[tokio::test]
async fn incomplete_data_directory_is_rejected() {
    let mut nodes = TestCluster::bootstrap(1, |_| {}).await;
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    nodes.kill(1).await;
    let dir = nodes.data_dir(1);
    std::fs::rename(dir.join("identity"), dir.join("identity.away")).unwrap();
    let error = open(nodes.config(1)).await.unwrap_err();
    assert!(matches!(error, OpenError::Identity(_)), "{error}");
    assert!(error.to_string().contains("tessera cluster replace 1"), "{error}");
    std::fs::rename(dir.join("identity.away"), dir.join("identity")).unwrap();
    std::fs::remove_dir_all(dir.join("wal")).unwrap();
    std::fs::remove_file(dir.join("wal.mark")).unwrap();
    let error = open(nodes.config(1)).await.unwrap_err();
    assert!(matches!(error, OpenError::Identity(_)), "{error}");
}
