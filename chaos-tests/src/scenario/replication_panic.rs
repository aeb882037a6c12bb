//! One of the leader's replication tasks panics while the rest of the process keeps running.
//!
//! The node must exit with an error so that its supervisor restarts it. Otherwise it would report ready and return 503
//! for every login.

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};

/// The fault switches that cause a panic (`raft/src/diagnostics/fault_injection.rs`).
const PANIC_POINTS: [&str; 4] = ["panic-in-batch", "panic-in-append", "panic-in-write", "panic-in-apply"];

/// Runs one round under load for each panic location.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("replication_panic", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    for (round, panic) in PANIC_POINTS.into_iter().enumerate() {
        let users = load::enroll_hotp(&node_clients, &format!("PANIC-{round}-"), 4, rng).await?;
        let leader = cluster.wait_for_leader().await?;
        let mut clients = Load::default();
        clients.spawn_logins(users, &node_clients);
        let started = cluster.timeline().now();
        cluster.timeline().mark_down(leader);
        cluster.set_fault(leader, panic)?;
        let status = cluster.wait_for_exit(leader).await.context(panic)?;
        ensure!(!status.success(), "node {leader} exited with {status} after {panic}");
        let elapsed = cluster.timeline().now().saturating_sub(started);
        summary.add(&format!("time from {panic} to exit"), format!("{} ms", elapsed.as_millis()));
        clients.stop().await?;
        cluster.clear_fault(leader, panic)?;
        cluster.restart(&[leader]).await?;
    }
    let listing = invariant::liveness::check(&node_clients, "after", rng).await?;
    invariant::audited::check(cluster, &node_clients).await?;
    invariant::equal_digests::check(&node_clients, 3).await?;
    let record = cluster.timeline().record();
    invariant::ensure_no_violations("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))?;
    invariant::check_timeline(&record)
}
