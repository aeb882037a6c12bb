//! Transactions retried after an unknown outcome are applied at most once.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use tessera_core::audit::AuditLogRow;
use tessera_core::state::txn::Outcome;
use tessera_raft::cluster::{CommitError, Store};
use tessera_raft::format::codec;

use crate::support::{TestCluster, commit_with_retry, set, use_quick_elections, wait_until};

/// The names of transactions that were acknowledged or had an unknown outcome.
#[derive(Default)]
struct ClientResults {
    acknowledged: BTreeSet<String>,
    unknown_outcomes: BTreeSet<String>,
}

/// Commits in a loop. Each transaction writes a uniquely named audit log row.
async fn write(store: Store, client: u64, stop: Arc<AtomicBool>, done: Arc<AtomicU64>) -> ClientResults {
    let mut results = ClientResults::default();
    let mut number = 0;
    while !stop.load(Ordering::SeqCst) {
        number += 1;
        let name = format!("c{client}");
        let row = format!("{name}={number}");
        match store.commit(set(&name, number)).await {
            Ok(outcome) => {
                assert!(matches!(outcome.unwrap_duplicate(), Outcome::Committed(_)));
                results.acknowledged.insert(row);
                done.fetch_add(1, Ordering::SeqCst);
            }
            Err(CommitError::OutcomeUnknown | CommitError::Stopping) => {
                results.unknown_outcomes.insert(row);
            }
            // The transaction was not applied; the test verifies this against the audit log.
            Err(CommitError::Unavailable | CommitError::Busy) => {}
            Err(error @ CommitError::TooLarge) => panic!("{error}"),
        }
    }
    results
}

#[tokio::test]
async fn transactions_are_applied_once_while_leaders_are_killed() {
    let mut nodes = TestCluster::bootstrap(3, use_quick_elections).await;
    let (stop, done) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    // Node 3 is never killed here, so its clients see every leader change.
    let clients: Vec<_> =
        (0..8).map(|client| tokio::spawn(write(nodes.get(3), client, stop.clone(), done.clone()))).collect();
    for _ in 0..3 {
        let before = done.load(Ordering::SeqCst);
        wait_until("the clients make progress", || done.load(Ordering::SeqCst) > before + 50).await;
        let mut leader = nodes.leader().await;
        if leader == 3 {
            nodes.transfer_leadership(1).await;
            leader = 1;
        }
        nodes.kill(leader).await;
        let before = done.load(Ordering::SeqCst);
        wait_until("the clients resume after failover", || done.load(Ordering::SeqCst) > before + 50).await;
        nodes.start(leader).await;
    }
    stop.store(true, Ordering::SeqCst);
    let mut results = ClientResults::default();
    for client in clients {
        let more = client.await.unwrap();
        results.acknowledged.extend(more.acknowledged);
        results.unknown_outcomes.extend(more.unknown_outcomes);
    }
    let state = nodes.converged_state().await;
    let head = state.audit_head().number;
    for store in nodes.all() {
        wait_until("the audit log is complete", || store.audit_log().status().contiguous_up_to >= head).await;
        let mut applied: BTreeMap<String, u32> = BTreeMap::new();
        for row in store.audit_log().range(1, head, usize::MAX).unwrap() {
            let AuditLogRow::Audit(row) = codec::decode_plain(&row.bytes).unwrap() else { panic!() };
            *applied.entry(row.info.into()).or_default() += 1;
        }
        assert!(applied.values().all(|times| *times == 1), "a transaction was applied twice");
        let names: BTreeSet<String> = applied.into_keys().collect();
        assert!(results.acknowledged.is_subset(&names), "an acknowledged transaction is lost");
        let maybe_applied = &results.acknowledged | &results.unknown_outcomes;
        assert!(names.is_subset(&maybe_applied), "an unexpected transaction was applied");
    }
}

#[tokio::test]
async fn idle_session_expires_and_is_replaced() {
    let nodes = TestCluster::bootstrap(3, |config| {
        config.commit_timeout = Duration::from_millis(500);
        config.session_idle_timeout = Duration::from_secs(5);
    })
    .await;
    let store = nodes.get(2);
    commit_with_retry(&store, &set("t", 1)).await;
    let sessions = || {
        store
            .view()
            .sessions()
            .filter(|(_, session)| session.node == 2)
            .map(|(id, _)| *id)
            .collect::<Vec<_>>()
    };
    // A timed-out attempt to open a session may have left an extra session behind.
    let mut first = Vec::new();
    wait_until("the session is applied locally", || {
        first = sessions();
        !first.is_empty()
    })
    .await;
    wait_until("the session expires", || sessions().is_empty()).await;
    commit_with_retry(&store, &set("t", 2)).await;
    wait_until("a new session is open", || sessions().iter().any(|id| !first.contains(id))).await;
}
