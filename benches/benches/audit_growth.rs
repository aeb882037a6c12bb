//! Measures a node's start with a long audit log, and the log's size on disk under retention.
//!
//! Run `cargo bench -p tessera-benches --bench audit_growth`. `TESSERA_BENCH_ROWS` sets the length of the log, and
//! `TESSERA_BENCH_ROWS_PER_COMMIT` how many rows are synced together.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "benchmarks print their results and panic on failure"
)]

#[path = "support/audit_row.rs"]
mod audit_row;

use std::path::Path;
use std::time::{Duration, Instant};

use tessera_benches::size;
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::decision::facts::Caller;
use tessera_core::state::txn::Txn;
use tessera_node::config::testing;
use tessera_node::{Node, NodeConfig};

/// How often the retained rows are replaced by new ones.
const TURNOVERS: u64 = 4;
/// Retention allows a tenth more rows than the limit.
const TRIMS_PER_TURNOVER: u64 = 8;

async fn start(config: &NodeConfig) -> Node {
    let started = Instant::now();
    let node = Node::start(config.clone()).await.unwrap();
    while node.readiness().is_err() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    println!("ready after {} ms", started.elapsed().as_millis());
    node
}

async fn write(node: &Node, rows: u64) {
    let (store, per_commit) = (node.store(), size("TESSERA_BENCH_ROWS_PER_COMMIT", 1000_u64, 100).unwrap());
    let first = store.view().audit_head().number;
    for from in (first..first + rows).step_by(per_commit.try_into().unwrap()) {
        let now = store.now();
        let audit_rows = (from..from + per_commit).map(|number| audit_row::row(number, now)).collect();
        store.commit(Txn { now, audit_rows, ..Txn::default() }).await.unwrap();
        // Otherwise rows that are committed one after another would share a block.
        store.flush_audit_log().await.unwrap();
    }
}

async fn trim(node: &Node) {
    let anchor = || node.store().view().audit_anchor().number;
    loop {
        let before = anchor();
        match node.trim_audit().await {
            Ok(0) => return,
            Ok(_) => {}
            // The node's own job may remove the rows that this call is verifying.
            Err(error) => assert_ne!(anchor(), before, "{error}"),
        }
    }
}

fn bytes_in(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| bytes_in(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |metadata| metadata.len()),
    }
}

fn print_size(node: &Node) {
    let (rows, segments) =
        (node.store().view().audit_head().number, node.store().audit_log().size_on_disk().unwrap());
    let total = bytes_in(&node.config().node.data_dir);
    println!(
        "after {rows} rows: segments {} MB, data directory {} MB",
        segments / 1_000_000,
        total / 1_000_000
    );
}

#[tokio::main]
async fn main() {
    let rows = size("TESSERA_BENCH_ROWS", 10_000_000, 10_000).unwrap();
    let turnovers = size("TESSERA_BENCH_TURNOVERS", TURNOVERS, 1).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let config = testing::single_node_config(dir.path()).unwrap();
    let mut node = start(&config).await;
    write(&node, rows).await;
    print_size(&node);
    // The second start has lost the index, which it rebuilds in the background.
    for loses_index in [false, true] {
        node.shutdown().await;
        drop(node);
        let index = config.node.data_dir.join("history.index");
        if loses_index && index.exists() {
            std::fs::rename(index, dir.path().join("lost-index")).unwrap();
        }
        node = start(&config).await;
    }
    let limit = SetConfig::Bulk([("audit.retention_rows".to_owned(), rows.to_string())].into());
    node.run(limit, Caller { action: "system/setConfig".into(), ..Caller::default() })
        .await
        .unwrap()
        .unwrap();
    for _ in 0..turnovers {
        for _ in 0..TRIMS_PER_TURNOVER {
            write(&node, rows / TRIMS_PER_TURNOVER).await;
            trim(&node).await;
        }
        print_size(&node);
    }
    assert!(node.store().view().audit_anchor().number > 0, "retention has removed nothing");
    node.shutdown().await;
    drop(node);
    start(&config).await.shutdown().await;
}
