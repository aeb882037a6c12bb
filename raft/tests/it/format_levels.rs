//! Nodes of different versions in one cluster, as during a rolling upgrade.

use std::time::Duration;

use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead;
use tessera_core::state::txn::{Dependency, Expectation, Txn};
use tessera_raft::cluster::{CommitError, State, Store};
use tessera_raft::config::StoreConfig;
use tessera_raft::format::format_level::FIRST_LEVEL;
use tokio::time::Instant;

use crate::support::{
    TEST_TIMEOUT, TestCluster, assert_committed, assert_stays_true, counter, open, set, short_log_policy,
    use_quick_elections, wait_all_reachable, wait_until,
};

/// The format level of a simulated newer version that is one level ahead.
const NEXT_LEVEL: u32 = FIRST_LEVEL + 1;

/// Builds the transaction that raises the format level.
pub(crate) fn raise_format_level(state: &State, level: u32) -> Txn {
    let revision = state.record(&Key::FormatLevel).map(|slot| slot.revision).unwrap_or_default();
    Txn {
        expects: vec![Expectation { dependency: Dependency::Record(Key::FormatLevel), revision }],
        writes: vec![(Key::FormatLevel, Some(Record::FormatLevel(level)))],
        ..Txn::default()
    }
}

fn with_next_format_level(mut config: StoreConfig) -> StoreConfig {
    config.format_level = NEXT_LEVEL;
    config
}

/// Starts three nodes of the newer version and raises the format level.
async fn upgraded_cluster() -> TestCluster {
    let nodes = TestCluster::bootstrap_at_level(3, FIRST_LEVEL, |config| {
        config.format_level = NEXT_LEVEL;
        config.snapshot = short_log_policy();
    })
    .await;
    let store = nodes.get(1);
    wait_until("a leader is elected", || store.status().leader.is_some()).await;
    assert_eq!(wait_for_upgrade(&store).await, NEXT_LEVEL);
    assert_committed(store.commit(raise_format_level(&store.view(), NEXT_LEVEL)).await);
    nodes.converged_state().await;
    nodes
}

async fn available_upgrade(store: &Store) -> Option<u32> {
    wait_all_reachable(store).await;
    store.available_format_upgrade().await
}

/// Waits until the format level can be raised, which requires every member to respond in time.
async fn wait_for_upgrade(store: &Store) -> u32 {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        if let Some(level) = available_upgrade(store).await {
            return level;
        }
        assert!(Instant::now() < deadline, "the level cannot be raised");
    }
}

/// Formats an error and all its sources.
fn error_chain(error: &dyn std::error::Error) -> String {
    let chain = std::iter::successors(Some(error), |&error| error.source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

#[tokio::test]
async fn format_level_is_not_raised_until_all_nodes_are_upgraded() {
    let mut nodes = TestCluster::bootstrap_at_level(3, FIRST_LEVEL, |config| {
        use_quick_elections(config);
        config.format_level = FIRST_LEVEL;
    })
    .await;
    for node in 1..=3 {
        assert_committed(nodes.get(node).commit(set("t", node)).await);
        let status = nodes.get(node).status();
        assert_eq!((status.format_level, status.supported_level), (FIRST_LEVEL, FIRST_LEVEL));
        let any = nodes.get(1 + node % 3);
        assert_eq!(available_upgrade(&any).await, None, "node {node} and later ones are still old");
        nodes.kill(node).await;
        nodes.leader().await;
        let config = with_next_format_level(nodes.config(node));
        nodes.start_with(node, config).await;
        nodes.leader().await;
        assert_committed(nodes.get(node).commit(set("t", 10 + node)).await);
    }
    let store = nodes.get(2);
    assert_eq!(wait_for_upgrade(&store).await, NEXT_LEVEL);
    assert_committed(store.commit(raise_format_level(&store.view(), NEXT_LEVEL)).await);
    let state = nodes.converged_state().await;
    assert_eq!((state.format_level(), counter(&*state, "t")), (NEXT_LEVEL, 13));
    assert_eq!(available_upgrade(&store).await, None, "already at the highest level");
}

#[tokio::test]
async fn level_is_not_raised_while_a_member_is_unreachable() {
    let mut nodes =
        TestCluster::bootstrap_at_level(3, FIRST_LEVEL, |config| config.format_level = NEXT_LEVEL).await;
    nodes.kill_follower().await;
    let leader = nodes.get(nodes.leader().await);
    assert_eq!(leader.available_format_upgrade().await, None);
}

#[tokio::test]
async fn downgraded_node_stops_with_clear_error() {
    let mut nodes = upgraded_cluster().await;
    let victim = nodes.kill_follower().await;
    let mut old = nodes.config(victim);
    old.format_level = FIRST_LEVEL;
    // Without a snapshot, the node running the old version stops when it reaches the log entry that raised the format
    // level, or when it first receives a message from a peer.
    match open(old.clone()).await {
        Err(error) => {
            let text = error_chain(&error);
            assert!(text.contains("level 2") && text.contains("upgrade this node"), "{text}");
        }
        Ok(store) => {
            wait_until("the node stops", || !store.status().running).await;
            assert_eq!(store.view().format_level(), FIRST_LEVEL, "nothing of the new level is applied");
            store.kill().await;
        }
    }
    // Repeat with a snapshot at the newer level.
    nodes.start(victim).await;
    nodes.leader().await;
    nodes.converged_state().await;
    nodes.get(victim).snapshot().await.unwrap();
    wait_until("there is a snapshot", || nodes.get(victim).status().snapshot_index > 0).await;
    nodes.kill(victim).await;
    let error = open(old).await.expect_err("loaded a snapshot with an unsupported level");
    let text = error_chain(&error);
    assert!(text.contains("format level 2") && text.contains("upgrade this node"), "{text}");
    // After upgrading, the node rejoins.
    nodes.start(victim).await;
    assert_committed(nodes.get(victim).commit(set("t", 1)).await);
}

#[tokio::test]
async fn old_version_that_joins_a_newer_cluster_is_refused() {
    let mut nodes = upgraded_cluster().await;
    let mut old = nodes.config(4);
    old.format_level = FIRST_LEVEL;
    old.commit_timeout = Duration::from_secs(1);
    let leader = nodes.get(nodes.leader().await);
    let joining = nodes.start_with(4, old).await;
    // The other nodes can commit the membership change without the old node.
    leader.add_learner(4, nodes.member(4)).await.unwrap();
    assert_stays_true("nothing reaches the old node", Duration::from_secs(2), || !joining.is_initialized())
        .await;
    assert!(matches!(joining.commit(set("t", 1)).await, Err(CommitError::Unavailable)));
    let status = leader.cluster_status().await;
    let old_node = status.iter().find(|node| node.id == 4).unwrap();
    assert!(!old_node.reachable);
    assert_committed(leader.commit(set("t", 2)).await);
}
