//! Snapshot files that are corrupted or lost while their node is running.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use crate::support::{TestCluster, commit_each, counter, metric, short_log_policy, wait_until};

/// Takes a snapshot, waits until the log before it is purged, and returns the file.
async fn take_snapshot(nodes: &TestCluster, node: u64) -> PathBuf {
    let store = nodes.get(node);
    commit_each(&store, "t", 1..=20).await;
    store.snapshot().await.unwrap();
    wait_until("the log is purged", || metric(&store, "log_entries") < 10).await;
    fs::read_dir(nodes.data_dir(node).join("snapshots")).unwrap().next().unwrap().unwrap().path()
}

/// Keeps the modification time, as a failing disk would.
fn flip_bit(path: &Path) {
    let (mut bytes, modified) = (fs::read(path).unwrap(), fs::metadata(path).unwrap().modified().unwrap());
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(path, bytes).unwrap();
    File::open(path).unwrap().set_modified(modified).unwrap();
}

#[tokio::test]
async fn follower_catches_up_although_the_leaders_snapshot_is_corrupt_or_missing() {
    for damage in [flip_bit, |path: &Path| fs::remove_file(path).unwrap()] {
        let mut nodes = TestCluster::bootstrap(3, |config| config.snapshot = short_log_policy()).await;
        let offline = nodes.kill_follower().await;
        let leader = nodes.leader().await;
        damage(&take_snapshot(&nodes, leader).await);
        let follower = nodes.start(offline).await;
        wait_until("the follower has caught up", || counter(&*follower.view(), "t") == 20).await;
        assert!(nodes.get(leader).is_running());
    }
}

#[tokio::test]
async fn lost_snapshot_is_rebuilt_before_a_restart_needs_it() {
    let mut nodes = TestCluster::bootstrap(1, |config| config.snapshot = short_log_policy()).await;
    fs::remove_dir_all(take_snapshot(&nodes, 1).await.parent().unwrap()).unwrap();
    wait_until("the snapshot is rebuilt", || metric(&nodes.get(1), "snapshots_total") > 1).await;
    nodes.kill(1).await;
    assert_eq!(counter(&*nodes.start(1).await.view(), "t"), 20);
}
