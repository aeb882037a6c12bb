//! Restoring an archive into a new cluster.

use tessera_core::state::txn::Txn;
use tessera_core::time::UnixMillis;
use tessera_raft::cluster::{JoinDecision, JoinResponse, Member, Store};
use tessera_raft::recovery::backup_archive::{self, ArchiveReader};
use tessera_raft::recovery::restore::{RestoreError, RestoreTarget};

use crate::support::{
    CLUSTER, TestCluster, assert_committed, commit_each, counter, increment, open, set, use_quick_elections,
    wait_until,
};

const OLD_CLUSTER: &str = "9a0d7f3c-1111-4222-8333-444455556666";

/// Archives the state of a cluster with one counter.
async fn sample_archive() -> Vec<u8> {
    let nodes = TestCluster::bootstrap(1, |_| {}).await;
    let store = nodes.get(1);
    commit_each(&store, "a", [3, 7]).await;
    let state = store.barrier().await.unwrap();
    let header = backup_archive::header(&state, OLD_CLUSTER, 1, UnixMillis(5), Vec::new());
    let mut bytes = Vec::new();
    backup_archive::write(&state, &header, &mut bytes).unwrap();
    bytes
}

fn restore(target: &RestoreTarget, bytes: &[u8]) -> Result<(), RestoreError> {
    target.restore(ArchiveReader::open(bytes).unwrap(), |_| Ok(set("restored", 1)))
}

/// Accepts every join request sent to `store`.
fn admit_all(store: &Store) {
    let mut requests = store.take_join_requests().unwrap();
    tokio::spawn(async move {
        while let Some(request) = requests.recv().await {
            request.respond(JoinDecision::Admitted);
        }
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn archive_restores_into_three_node_cluster() {
    let bytes = sample_archive().await;
    let mut nodes = TestCluster::new(use_quick_elections);
    let target = nodes.restore_target().await;
    restore(&target, &bytes).unwrap();
    assert!(matches!(restore(&target, &bytes), Err(RestoreError::NotEmpty(_))));
    let first = nodes.start(1).await;
    assert!(first.is_founder());
    nodes.leader().await;
    admit_all(&first);
    for node in 2..=3 {
        let joining = open(nodes.config(node)).await.unwrap();
        let response = joining.request_join(&first.listen_addr().to_string(), None).await;
        let JoinResponse::Admitted(genesis) = response else { panic!("{response:?}") };
        joining.admit(genesis).await.unwrap();
        joining.kill().await;
        drop(joining);
        nodes.start(node).await;
        first.add_learner(node, nodes.member(node)).await.unwrap();
        wait_until("the learner has caught up", || first.lag(node) == Some(0)).await;
        first.promote(node).await.unwrap();
    }
    nodes.leader().await;
    let state = nodes.converged_state().await;
    assert_eq!((counter(&*state, "a"), counter(&*state, "restored")), (7, 1));
    assert_eq!(state.audit_head().number, 1, "the audit log restarts with one row");
    assert_eq!(nodes.get(1).audit_log().range(1, 10, 10).unwrap().len(), 1);
    for store in nodes.all() {
        let txn = increment(&*store.barrier().await.unwrap(), "a");
        assert_committed(store.commit(txn).await);
    }
    let state = nodes.converged_state().await;
    assert_eq!(counter(&*state, "a"), 10);
    // The restored cluster must survive a full restart.
    drop(first);
    for node in 1..=3 {
        nodes.kill(node).await;
    }
    for node in 1..=3 {
        nodes.start(node).await;
    }
    nodes.leader().await;
    assert_eq!(counter(&*nodes.converged_state().await, "a"), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_target_is_rejected_and_left_untouched() {
    let bytes = sample_archive().await;
    let temp_dir = tempfile::tempdir().unwrap();
    let target = |cluster: &str, dir: &str| RestoreTarget {
        data_dir: temp_dir.path().join(dir),
        cluster_id: cluster.to_owned(),
        node_id: 1,
        advertised_member: Member { raft_addr: "a:1".into(), api_url: String::new() },
    };
    assert!(matches!(restore(&target(OLD_CLUSTER, "a"), &bytes), Err(RestoreError::SameCluster(_))));
    assert!(matches!(restore(&target("x", "a"), &bytes), Err(RestoreError::InvalidTarget(_))));
    std::fs::create_dir(temp_dir.path().join("b")).unwrap();
    std::fs::write(temp_dir.path().join("b/file"), "x").unwrap();
    let used = target(CLUSTER, "b");
    assert!(matches!(restore(&used, &bytes), Err(RestoreError::NotEmpty(_))));
    let fresh = RestoreTarget { data_dir: temp_dir.path().join("c"), ..used };
    let outcome =
        fresh.restore(ArchiveReader::open(bytes.as_slice()).unwrap(), |_| Err::<Txn, _>("unfit".to_owned()));
    assert!(matches!(outcome, Err(RestoreError::InvalidState(_))));
    assert!(!temp_dir.path().join("a").exists() && !temp_dir.path().join("c").exists());
    assert_eq!(std::fs::read_dir(temp_dir.path().join("b")).unwrap().count(), 1);
}
