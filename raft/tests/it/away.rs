//! Catch-up after a long outage.

use std::time::Duration;

use tessera_raft::config::SnapshotPolicy;
use tokio::task::JoinSet;

use crate::support::{Nodes, committed, counter, set, until};

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_missed_thousands_of_transactions_catches_up_by_itself() {
    catches_up(2_000, 50).await;
}

mod soak {
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "soak: 100,000 transactions"]
    async fn a_node_that_missed_a_hundred_thousand_transactions_catches_up_by_itself() {
        super::catches_up(100_000, 500).await;
    }
}

/// Commits `transactions` from `concurrency` writers while one node is offline, then checks that it catches up.
async fn catches_up(transactions: u64, at_once: u64) {
    let mut nodes = Nodes::cluster(3, move |config| {
        config.snapshot = SnapshotPolicy {
            transactions: transactions / 4,
            keep_entries: 10,
            pause: Duration::ZERO,
            ..SnapshotPolicy::default()
        };
    })
    .await;
    committed(nodes.get(1).commit(set("before", 1)).await);
    let away = nodes.a_follower().await;
    let had = nodes.get(away).barrier().await.unwrap().revision();
    nodes.kill(away).await;
    let leader = nodes.get(nodes.leader().await);
    let last_before = leader.status().last_log_index;
    let mut writers = JoinSet::new();
    for writer in 0..at_once {
        let leader = leader.clone();
        writers.spawn(async move {
            for value in 1..=transactions / at_once {
                committed(leader.commit(set(&writer.to_string(), value)).await);
            }
        });
    }
    while let Some(ended) = writers.join_next().await {
        ended.unwrap();
    }
    until("the entries that the node needs are purged", || {
        let status = leader.status();
        status.snapshot_index > 0
            && status.last_log_index.saturating_sub(leader.metrics().log_entries) > last_before
    })
    .await;

    let back = nodes.start(away).await;
    let state = nodes.agreed().await;
    assert!(state.revision().0 >= had.0 + transactions);
    for writer in 0..at_once {
        assert_eq!(counter(&*back.view(), &writer.to_string()), transactions / at_once);
    }
    until("the node has received a snapshot", || back.metrics().snapshots_received > 0).await;
    let rows = state.history().number;
    let history = back.history();
    until("the missing audit log rows are fetched", || {
        history.tail().unwrap().number >= rows && history.missing(rows).unwrap().is_none()
    })
    .await;
}
