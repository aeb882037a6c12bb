//! Measures audit log queries on one durable in-process node with a million signed rows.
//!
//! Run `cargo bench -p tessera-benches --bench audit`. Set `TESSERA_BENCH_ROWS=100000` for a shorter log.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "benchmarks print their results and panic on failure"
)]

#[path = "support/audit_row.rs"]
mod audit_row;

use std::time::{Duration, Instant};

use tessera_benches::{full_or_brief, size};
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::state::txn::Txn;
use tessera_node::Node;
use tessera_node::config::testing;

/// Audit rows written per transaction. Each batch is signed after it commits.
const ROWS_PER_TRANSACTION: u64 = 1000;

async fn populate(node: &Node, rows: u64) {
    let store = node.store();
    for first in (0..rows).step_by(1000) {
        let now = store.now();
        let audit_rows =
            (first..first + ROWS_PER_TRANSACTION).map(|number| audit_row::row(number, now)).collect();
        store.commit(Txn { now, audit_rows, ..Txn::default() }).await.unwrap();
        // The node may already have signed these rows in the background.
        node.sign_audit_head().await.unwrap();
    }
}

fn like_condition(column: Column, pattern: &str) -> Vec<Condition> {
    vec![Condition { column, any_of: vec![Pattern::from_like_pattern(pattern)] }]
}

/// Prints the median and maximum latency of one page, including the read barrier, the search and the row
/// proofs.
async fn measure(node: &Node, name: &str, conditions: Vec<Condition>, sort: Column) {
    let mut times = Vec::new();
    let mut total = 0;
    let rounds = full_or_brief(50, 1);
    for _ in 0..rounds {
        let query =
            Query { conditions: conditions.clone(), sort, descending: true, take: 15, ..Query::default() };
        let start = Instant::now();
        let audit_log = node.audit_log().await.unwrap();
        let found = audit_log.search(query).await.unwrap();
        let rows = audit_log.rows(found.row_numbers).await.unwrap();
        times.push(start.elapsed());
        assert!(!rows.is_empty() && rows.iter().all(|row| row.integrity_verified), "{name}");
        total = found.total;
    }
    times.sort_unstable();
    let ms = |time: Duration| format!("{}.{:02} ms", time.as_millis(), time.as_micros() % 1000 / 10);
    println!(
        "{name:<32} {total:>8} rows match, median {}, max {}",
        ms(times[rounds / 2]),
        ms(times[rounds - 1])
    );
}

#[tokio::main]
async fn main() {
    let rows = size("TESSERA_BENCH_ROWS", 1_000_000, 1000).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(testing::single_node_config(dir.path()).unwrap()).await.unwrap();
    while node.readiness().is_err() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let start = Instant::now();
    populate(&node, rows).await;
    println!("{rows} rows written in {} s", start.elapsed().as_secs());
    let start = Instant::now();
    node.audit_log().await.unwrap().search(Query::default()).await.unwrap();
    println!("first search after writing: {} ms", start.elapsed().as_millis());
    for (name, conditions, sort) in [
        ("newest page", Vec::new(), Column::Number),
        ("user", like_condition(Column::User, "user7919"), Column::Number),
        ("serial", like_condition(Column::Serial, "HOTP00001EEF"), Column::Number),
        ("action", like_condition(Column::Action, "admin/%"), Column::Number),
        ("administrator", like_condition(Column::Administrator, "admin3@%"), Column::Number),
        ("date", like_condition(Column::Date, "20%"), Column::Number),
        ("any text: action_detail", like_condition(Column::ActionDetail, "%'user47%"), Column::Number),
        ("sorted by user", Vec::new(), Column::User),
    ] {
        measure(&node, name, conditions, sort).await;
    }
    node.shutdown().await;
}
