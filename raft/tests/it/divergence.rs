//! Divergence detection, using a node whose on-disk state has been altered.

use std::{
    fs, io,
    path::Path,
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use tempfile::TempDir;
use tessera_core::record::{Key, Record, UsageV1};
use tessera_core::state::txn::Revision;
use tessera_raft::cluster::{CommitError, ComparedState, Store};
use tessera_raft::format::codec;
use tessera_raft::format::type_config::ClusterId;
use tessera_raft::snapshot::{SnapshotDir, SnapshotReader};
use tokio::time::Instant;

use crate::support::{
    CLUSTER, TEST_TIMEOUT, TestCluster, assert_committed, barrier_with_retry, commit_each, commit_with_retry,
    counter, metric, set, short_log_policy, usage_key, use_quick_elections, wait_all_reachable, wait_until,
};

/// ID of the records section in a snapshot file.
const RECORDS_SECTION: u8 = 2;

/// Captures the process's log output. Only one test uses it.
#[derive(Clone)]
struct CapturedLog(Arc<Mutex<Vec<u8>>>);

impl io::Write for CapturedLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn log() -> &'static CapturedLog {
    static LOG: OnceLock<CapturedLog> = OnceLock::new();
    LOG.get_or_init(|| {
        let log = CapturedLog(Arc::default());
        let writer = log.clone();
        tracing_subscriber::fmt()
            .with_max_level(tracing::Level::ERROR)
            .with_ansi(false)
            .with_writer(move || writer.clone())
            .init();
        log
    })
}

fn log_contains(text: &str) -> bool {
    String::from_utf8_lossy(&log().0.lock().unwrap()).contains(text)
}

fn cluster_id() -> ClusterId {
    ClusterId(u128::from_str_radix(&CLUSTER.replace('-', ""), 16).unwrap())
}

/// Changes one record in the latest snapshot while keeping the checksums valid.
fn alter_snapshot(data_dir: &Path, name: &str, value: u64) {
    let snapshots = SnapshotDir::open(&data_dir.join("snapshots"), cluster_id()).unwrap();
    let original = snapshots.newest().unwrap().unwrap();
    let dir = TempDir::new().unwrap();
    let mut writer =
        SnapshotDir::open(dir.path(), cluster_id()).unwrap().begin(original.header.clone()).unwrap();
    let mut reader = SnapshotReader::open(&original.path, cluster_id()).unwrap();
    let mut altered = 0;
    while let Some((section, bytes)) = reader.next_record().unwrap() {
        let mut bytes = bytes.to_vec();
        if section == RECORDS_SECTION {
            let (key, revision, created, record): (Key, Revision, u64, Record) =
                codec::decode_plain(&bytes).unwrap();
            if key == usage_key(name) {
                assert!(matches!(record, Record::Usage(_)));
                let record = Record::Usage(Arc::new(UsageV1 { next_counter: value, ..UsageV1::default() }));
                bytes = codec::encode_plain(&(key, revision, created, record)).unwrap();
                altered += 1;
            }
        }
        writer.push(section, &bytes).unwrap();
    }
    assert_eq!(altered, 1);
    let forged = writer.finish().unwrap();
    fs::copy(&forged.path, &original.path).unwrap();
}

/// Compares states until `running` nodes respond. Retries are needed because members time out after two seconds.
async fn compared_node_states(store: &Store, running: usize) -> Vec<ComparedState> {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        let states = store.compare_states(TEST_TIMEOUT).await.unwrap();
        if states.iter().filter(|state| state.checkpoint.is_some()).count() >= running {
            return states;
        }
        assert!(Instant::now() < deadline, "some running nodes did not respond: {states:?}");
    }
}

#[tokio::test]
async fn identical_states_match_at_every_checkpoint() {
    let nodes =
        TestCluster::bootstrap(3, |config| config.checkpoint_interval = Duration::from_millis(300)).await;
    assert_committed(nodes.get(1).commit(set("t", 1)).await);
    wait_until("checkpoints are created automatically", || {
        nodes.all().iter().all(|store| metric(store, "checkpoint_index") > 0)
    })
    .await;
    let follower = nodes.get(nodes.any_follower().await);
    for value in 2..5 {
        assert_committed(nodes.get(1).commit(set("t", value)).await);
        let states = compared_node_states(&follower, 3).await;
        assert_eq!(states.iter().map(|state| state.node).collect::<Vec<_>>(), [1, 2, 3]);
        assert!(states.iter().all(|state| state.equal && state.checkpoint.is_some()), "{states:?}");
    }
    // With no further writes, the checkpoint digest must match the current state.
    wait_until("the newest checkpoint has the digest of the state", || {
        follower.checkpoints().last().is_some_and(|newest| newest.digest == follower.view().digest())
    })
    .await;
    assert!(nodes.all().iter().all(|store| metric(store, "divergences_total") == 0));
}

#[tokio::test]
async fn unreachable_node_is_not_reported_as_equal() {
    let mut nodes = TestCluster::bootstrap(3, |_| {}).await;
    let offline = nodes.kill_follower().await;
    let leader = nodes.get(nodes.leader().await);
    for state in compared_node_states(&leader, 2).await {
        assert_eq!((state.equal, state.checkpoint.is_some()), (state.node != offline, state.node != offline));
    }
    assert!(leader.status().diverged_from.is_empty(), "an unreachable node has not diverged");
}

/// Returns three nodes and the follower among them whose state is wrong. No comparison has run yet.
async fn cluster_with_altered_node() -> (TestCluster, u64) {
    let mut nodes = TestCluster::bootstrap(3, |config| {
        config.snapshot = short_log_policy();
        config.checkpoint_interval = Duration::from_secs(3600);
    })
    .await;
    commit_each(&nodes.get(1), "t", 1..=20).await;
    assert_committed(nodes.get(1).commit(set("other", 7)).await);
    nodes.converged_state().await;
    let victim = nodes.any_follower().await;
    nodes.get(victim).snapshot().await.unwrap();
    wait_until("the follower has a snapshot", || nodes.get(victim).status().snapshot_index > 20).await;
    nodes.kill(victim).await;
    alter_snapshot(&nodes.data_dir(victim), "other", 8);
    let store = nodes.start(victim).await;
    assert_committed(store.commit(set("t", 21)).await);
    assert_eq!(counter(&*store.barrier().await.unwrap(), "other"), 8);
    (nodes, victim)
}

#[tokio::test]
async fn outvoted_leader_stops_serving_and_leading_also_after_a_restart() {
    let (mut nodes, victim) = cluster_with_altered_node().await;
    nodes.transfer_leadership(victim).await;
    let healthy = nodes.get(nodes.any_follower().await);
    compared_node_states(&healthy, 3).await;
    wait_until("another node leads", || healthy.status().leader.is_some_and(|id| id != victim)).await;
    assert_eq!(nodes.get(victim).commit(set("t", 22)).await, Err(CommitError::Unavailable));

    // Overwriting the altered record makes the digests equal again.
    assert_committed(healthy.commit(set("other", 9)).await);
    nodes.kill(victim).await;
    assert_eq!(nodes.start(victim).await.barrier().await.err(), Some(CommitError::Unavailable));
    assert!(compared_node_states(&healthy, 3).await.iter().all(|state| state.equal));
    for node in wait_all_reachable(&healthy).await {
        assert_eq!([node.quarantined, node.diverged], [node.id == victim; 2], "{node:?}");
    }
    let leader = nodes.get(nodes.leader().await);
    assert!(leader.transfer_leadership(victim).await.is_err());
    assert_ne!(nodes.leader().await, victim);
}

#[tokio::test]
async fn a_quarantined_node_with_the_newest_entry_passes_it_on() {
    let mut nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let quarantined = nodes.kill_follower().await;
    fs::write(nodes.data_dir(quarantined).join("quarantined"), "").unwrap();
    nodes.start(quarantined).await;
    let leader = nodes.leader().await;
    let behind = (1..=3).find(|id| ![leader, quarantined].contains(id)).unwrap();
    nodes.kill(behind).await;
    commit_with_retry(&nodes.get(leader), &set("t", 1)).await;
    nodes.kill(leader).await;
    let store = nodes.start(behind).await;
    wait_until("the healthy node leads", || store.status().leader == Some(behind)).await;
    assert_eq!(counter(&*barrier_with_retry(&store).await, "t"), 1);
}

#[tokio::test]
async fn altered_node_is_detected_and_reported() {
    log();
    let (nodes, victim) = cluster_with_altered_node().await;
    let leader = nodes.leader().await;
    let compared = compared_node_states(&nodes.get(leader), 3).await;
    for state in compared {
        assert_eq!(state.equal, state.node != victim, "{state:?}");
        assert!(state.checkpoint.is_some());
    }
    assert_eq!(nodes.get(leader).status().diverged_from, [victim]);
    assert_eq!(metric(&nodes.get(leader), "diverged_nodes"), 1);
    // Every node runs its own comparison, including the altered one.
    wait_until("the node sees that it differs from both others", || {
        nodes.get(victim).status().diverged_from.len() == 2
    })
    .await;
    let statuses = wait_all_reachable(&nodes.get(leader)).await;
    assert!(statuses.iter().all(|node| node.diverged == (node.id == victim)), "{statuses:?}");
    let victim_status = statuses.iter().find(|node| node.id == victim).unwrap();
    assert_eq!(victim_status.diverged_from.len(), 2);
    let index = victim_status.checkpoint.unwrap().index;
    let line = format!("the states of node {leader} and node {victim} differ at log index {index}");
    assert!(log_contains(&line), "{line} not logged");
}
