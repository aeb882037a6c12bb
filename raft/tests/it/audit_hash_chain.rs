//! The audit log's hash chain in a running cluster: tamper detection, retention and repair.

use tessera_core::record::{AuditAnchorV1, AuditGapV1, Key, Record};
use tessera_core::state::txn::Txn;
use tessera_core::time::UnixMillis;
use tessera_raft::audit_log::{AuditLog, ChainedRow, next_chain_hash};
use tessera_raft::cluster::{AuditLogHead, ChainError, Store};

use crate::support::{
    TestCluster, assert_committed, commit_each, commit_with_retry, metric, set, short_log_policy, wait_until,
};

/// Stops a node and passes each of its rows to `change`. They are stored as 0.4.0 does, which is converted unchecked.
async fn tamper(nodes: &mut TestCluster, victim: u64, mut change: impl FnMut(&mut ChainedRow)) {
    let rows = nodes.get(victim).audit_log().range(1, u64::MAX, usize::MAX).unwrap();
    nodes.kill(victim).await;
    let path = nodes.data_dir(victim).join("history");
    std::fs::rename(&path, path.with_extension("genuine")).unwrap();
    let database = sled::open(path).unwrap();
    let blocks = database.open_tree("rows").unwrap();
    for mut row in rows {
        change(&mut row);
        let length = u32::try_from(row.bytes.len()).unwrap().to_be_bytes();
        let key = [row.number.to_be_bytes().as_slice(), &[0, 0]].concat();
        blocks.insert(key, [[0, 1].as_slice(), &row.hash, &length, &row.bytes].concat()).unwrap();
    }
    database.flush().unwrap();
}

async fn cluster_with_rows(count: u64) -> TestCluster {
    let nodes = TestCluster::bootstrap(3, |config| config.snapshot = short_log_policy()).await;
    commit_each(&nodes.get(1), "t", 1..=count).await;
    nodes.converged_state().await;
    for store in nodes.all() {
        let check = store.verify_chain(1, 1000).await.unwrap();
        assert_eq!((check.error, check.verified), (None, store.view().audit_head()));
        assert!(check.is_complete());
    }
    nodes
}

async fn chain_error(store: &Store) -> Option<ChainError> {
    store.verify_chain(1, 1000).await.unwrap().error
}

#[tokio::test]
async fn modified_row_is_reported() {
    let mut nodes = cluster_with_rows(30).await;
    let victim = nodes.any_follower().await;
    tamper(&mut nodes, victim, |row| *row.bytes.last_mut().unwrap() ^= u8::from(row.number == 17)).await;
    let store = nodes.start(victim).await;
    assert_eq!(chain_error(&store).await, Some(ChainError::Modified(17)));
    let other = nodes.get(nodes.leader().await);
    assert_eq!(chain_error(&other).await, None);
    // Apply the documented fix: delete the node's audit log, so that it fetches all rows from its peers.
    nodes.kill(victim).await;
    let audit_log = nodes.data_dir(victim).join("history");
    std::fs::rename(&audit_log, audit_log.with_file_name("history.bad")).unwrap();
    let store = nodes.start(victim).await;
    wait_until("the rows are fetched from the others", || store.audit_log().status().contiguous_up_to == 30)
        .await;
    assert_eq!(chain_error(&store).await, None);
}

#[tokio::test]
async fn rewritten_chain_does_not_match_replicated_head() {
    let mut nodes = cluster_with_rows(30).await;
    let victim = nodes.any_follower().await;
    nodes.get(victim).snapshot().await.unwrap();
    wait_until("the snapshot covers all rows", || nodes.get(victim).status().snapshot_index >= 30).await;
    let original_hash = nodes.get(victim).audit_log().hash(10).unwrap().unwrap();
    let mut previous = [0; 32];
    tamper(&mut nodes, victim, |row| {
        *row.bytes.last_mut().unwrap() ^= u8::from(row.number == 17);
        previous = next_chain_hash(&previous, row.number, &row.bytes);
        row.hash = previous;
    })
    .await;
    let store = nodes.start(victim).await;
    nodes.leader().await;
    assert_eq!(store.audit_log().hash(10).unwrap(), Some(original_hash), "earlier rows must be unchanged");
    assert_eq!(chain_error(&store).await, Some(ChainError::HeadMismatch(30)));
}

#[tokio::test]
async fn old_database_is_deleted_when_the_format_level_rises() {
    let mut nodes = TestCluster::bootstrap_at_level(3, 7, |_| {}).await;
    commit_each(&nodes.get(1), "t", 1..=5).await;
    nodes.converged_state().await;
    for store in nodes.all() {
        store.wait_for_audit_log().await.unwrap();
    }
    let victim = nodes.any_follower().await;
    tamper(&mut nodes, victim, |_| {}).await;
    let (store, database) = (nodes.start(victim).await, nodes.data_dir(victim).join("history/db"));
    commit_with_retry(&store, &set("t", 6)).await;
    assert!(database.exists());
    let writes = vec![(Key::FormatLevel, Some(Record::FormatLevel(8)))];
    commit_with_retry(&store, &Txn { writes, ..Txn::default() }).await;
    wait_until("the database is deleted", || !database.exists()).await;
    assert_eq!(chain_error(&store).await, None);
}

fn trim(to: AuditLogHead) -> Txn {
    let anchor = AuditAnchorV1 { number: to.number, hash: to.hash, at: UnixMillis(1) };
    let mut txn = set("trimmed", to.number);
    txn.writes.push((Key::AuditAnchor, Some(Record::AuditAnchor(anchor))));
    txn
}

#[tokio::test]
async fn retention_applies_to_all_nodes_including_offline_ones() {
    let mut nodes = cluster_with_rows(30).await;
    let offline = nodes.kill_follower().await;
    let leader = nodes.get(nodes.leader().await);
    let hash = leader.audit_log().hash(20).unwrap().unwrap();
    let anchor = AuditLogHead { number: 20, hash };
    assert_committed(leader.commit(trim(anchor)).await);
    commit_each(&leader, "t", 31..=40).await;
    wait_until("both nodes have removed the rows", || {
        nodes.all().iter().all(|store| store.audit_log().anchor() == anchor)
    })
    .await;
    assert_eq!(leader.audit_log().range(1, 99, 99).unwrap()[0].number, 21);
    let check = leader.verify_chain(1, 1000).await.unwrap();
    assert_eq!((check.error, check.anchor, check.verified.number), (None, anchor, 41));

    // The offline node has also lost its audit log, and must fetch only the retained rows.
    let audit_log = nodes.data_dir(offline).join("history");
    std::fs::rename(&audit_log, audit_log.with_file_name("history.bad")).unwrap();
    leader.snapshot().await.unwrap();
    wait_until("the log is purged", || metric(&leader, "log_entries") < 20).await;
    let restarted = nodes.start(offline).await;
    nodes.converged_state().await;
    wait_until("the rows are fetched from the others", || {
        restarted.audit_log().status().contiguous_up_to == 41
    })
    .await;
    let check = restarted.verify_chain(1, 1000).await.unwrap();
    assert_eq!((check.error, check.anchor, check.verified), (None, anchor, restarted.view().audit_head()));
    assert_eq!(restarted.audit_log().range(1, 99, 99).unwrap()[0].number, 21);
}

#[tokio::test]
async fn rows_are_lost_only_when_every_member_has_said_that_it_lacks_them() {
    let mut nodes = cluster_with_rows(30).await;
    let rows = nodes.get(1).audit_log().range(1, 30, 30).unwrap();
    for store in nodes.all() {
        let applied = store.status().applied_index;
        store.snapshot().await.unwrap();
        wait_until("the snapshot covers all rows", || store.status().snapshot_index >= applied).await;
    }
    for (node, missing) in [(1, 5..=25), (2, 8..=30), (3, 11..=20)] {
        nodes.kill(node).await;
        let path = nodes.data_dir(node).join("history");
        std::fs::rename(&path, path.with_extension("bad")).unwrap();
        let kept = rows.iter().filter(|row| !missing.contains(&row.number));
        AuditLog::open(&path).unwrap().append(kept.cloned().collect()).unwrap();
    }
    let store = nodes.start(1).await;
    nodes.start(2).await;
    let is_stuck_at =
        |row| store.audit_log().status().contiguous_up_to == row && store.audit_log().has_unavailable_rows();
    wait_until("node 2 has provided what it has", || is_stuck_at(7)).await;
    assert_eq!(store.find_lost_rows().await.unwrap(), None, "node 3 may have the rows");

    nodes.start(3).await;
    wait_until("node 3 has provided what it has", || is_stuck_at(10)).await;
    nodes.converged_state().await;
    let lost = store.find_lost_rows().await.unwrap().unwrap();
    assert_eq!((lost.first, &lost.next), (11, &rows[20]));
    let (previous_hash, next_digest) = (rows[9].hash, lost.next.digest());
    let gap = AuditGapV1 { first: 11, last: 20, previous_hash, next_digest, ..AuditGapV1::default() };
    let writes = vec![(Key::AuditGaps, Some(Record::AuditGaps(vec![gap].into())))];
    commit_with_retry(&store, &Txn { writes, ..Txn::default() }).await;
    for store in nodes.all() {
        wait_until("the later rows are fetched", || store.audit_log().status().contiguous_up_to == 30).await;
        assert_eq!((chain_error(&store).await, store.audit_log().problem()), (None, None));
    }
}
