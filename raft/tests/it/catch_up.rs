//! Tests that a node catches up after a long outage.

use std::time::Duration;

use tessera_raft::config::SnapshotPolicy;
use tokio::task::JoinSet;

use crate::support::{TestCluster, assert_committed, counter, set, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn node_catches_up_on_thousands_of_transactions() {
    assert_catches_up(2_000, 50).await;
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
            && status.last_log_index.saturating_sub(leader.metrics().log_entries) > index_before
    })
    .await;

    let restarted = nodes.start(offline).await;
    let state = nodes.converged_state().await;
    assert!(state.revision().0 >= revision_before.0 + transactions);
    for writer in 0..concurrency {
        assert_eq!(counter(&*restarted.view(), &writer.to_string()), transactions / concurrency);
    }
    wait_until("the node has received a snapshot", || restarted.metrics().snapshots_received > 0).await;
    let rows = state.history().number;
    let history = restarted.history();
    wait_until("the missing audit log rows are fetched", || {
        history.tail().unwrap().number >= rows && history.first_gap(rows).unwrap().is_none()
    })
    .await;
}
