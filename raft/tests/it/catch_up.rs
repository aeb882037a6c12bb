//! Tests that a node catches up after a long outage.

use std::fs;
use std::path::Path;
use std::time::Duration;

use tessera_raft::config::SnapshotPolicy;
use tokio::task::JoinSet;

use crate::support::{
    TestCluster, assert_committed, commit_each, counter, metric, set, short_log_policy, wait_until,
};

#[tokio::test(flavor = "multi_thread")]
async fn node_catches_up_on_thousands_of_transactions() {
    assert_catches_up(2_000, 50).await;
}

fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        if entry.path().is_dir() {
            copy_directory(&entry.path(), &to.join(entry.file_name()));
        } else {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

#[tokio::test]
async fn follower_restored_from_an_older_copy_is_reported_and_catches_up() {
    for is_log_purged in [false, true] {
        let mut nodes = TestCluster::bootstrap(3, |config| config.snapshot = short_log_policy()).await;
        let follower = nodes.kill_follower().await;
        let leader = nodes.get(nodes.leader().await);
        let reported = async || {
            let statuses = leader.cluster_status().await;
            statuses.iter().filter(|node| node.rolled_back).map(|node| node.id).collect::<Vec<_>>()
        };
        let mut older = nodes.config(follower);
        older.data_dir.set_extension("copy");
        copy_directory(&nodes.data_dir(follower), &older.data_dir);
        nodes.start(follower).await;
        commit_each(&leader, "t", 1..=20).await;
        wait_until("the follower has acknowledged everything", || leader.lag(follower) == Some(0)).await;
        assert!(reported().await.is_empty(), "a restart is not a rollback");
        nodes.kill(follower).await;
        if is_log_purged {
            leader.snapshot().await.unwrap();
            wait_until("the log is purged", || metric(&leader, "log_entries") < 10).await;
        }
        let restored = nodes.start_with(follower, older).await;
        wait_until("the follower has caught up", || counter(&*restored.view(), "t") == 20).await;
        assert_eq!(reported().await, [follower]);
    }
}

mod soak {
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "soak: 100,000 transactions"]
    async fn node_catches_up_on_100k_transactions() {
        super::assert_catches_up(100_000, 500).await;
    }
}

/// Commits `transactions` from `concurrency` writers while one node is offline, then checks that it catches up.
async fn assert_catches_up(transactions: u64, concurrency: u64) {
    let mut nodes = TestCluster::bootstrap(3, move |config| {
        config.snapshot = SnapshotPolicy {
            transaction_threshold: transactions / 4,
            keep_entries: 10,
            min_interval: Duration::ZERO,
            ..SnapshotPolicy::default()
        };
    })
    .await;
    assert_committed(nodes.get(1).commit(set("before", 1)).await);
    let offline = nodes.any_follower().await;
    let revision_before = nodes.get(offline).barrier().await.unwrap().revision();
    nodes.kill(offline).await;
    let leader = nodes.get(nodes.leader().await);
    let index_before = leader.status().last_log_index;
    let mut writers = JoinSet::new();
    for writer in 0..concurrency {
        let leader = leader.clone();
        writers.spawn(async move {
            for value in 1..=transactions / concurrency {
                assert_committed(leader.commit(set(&writer.to_string(), value)).await);
            }
        });
    }
    while let Some(result) = writers.join_next().await {
        result.unwrap();
    }
    wait_until("the entries that the node needs are purged", || {
        let status = leader.status();
        status.snapshot_index > 0
            && status.last_log_index.saturating_sub(metric(&leader, "log_entries")) > index_before
    })
    .await;

    let restarted = nodes.start(offline).await;
    let state = nodes.converged_state().await;
    assert!(state.revision().0 >= revision_before.0 + transactions);
    for writer in 0..concurrency {
        assert_eq!(counter(&*restarted.view(), &writer.to_string()), transactions / concurrency);
    }
    wait_until("the node has received a snapshot", || metric(&restarted, "snapshots_received_total") > 0)
        .await;
    let rows = state.audit_head().number;
    let audit_log = restarted.audit_log();
    wait_until("the missing audit log rows are fetched", || {
        audit_log.tail().unwrap().number >= rows && audit_log.first_gap(rows).unwrap().is_none()
    })
    .await;
}
