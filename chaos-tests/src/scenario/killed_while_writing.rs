//! Repeatedly kills a single node while it is writing or starting up. It must always reopen its data directory without
//! losing an acknowledged enrollment.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::Cluster;
use crate::environment::{self, SeededRng};
use crate::invariant;
use crate::load::Load;
use crate::scenario::{self, ScenarioReport};
use crate::wait;

/// Default for `TESSERA_KILL_ROUNDS`.
const ROUNDS: u64 = 15;

const ENROLLMENT_CLIENTS: u64 = 8;

pub async fn run() -> Result<ScenarioReport> {
    scenario::run("killed_while_writing", 1, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let rounds = environment::number("TESSERA_KILL_ROUNDS", ROUNDS);
    let node_clients = cluster.node_clients().await?;
    let node = cluster.ids();
    let mut slowest = Duration::ZERO;
    for round in 1..=rounds {
        let mut clients = Load::default();
        for admin in 0..ENROLLMENT_CLIENTS {
            clients.spawn_enrollments(&format!("W{round}-{admin}-"), rng.next_u64(), &node_clients);
        }
        wait::until("an enrollment", || async { (clients.completed() > 0).then_some(()) }).await?;
        wait::pause(Duration::from_millis(rng.between(0, 700))).await;
        cluster.kill(&node).await?;
        clients.stop().await?;
        if round % 3 == 0 {
            // Recovery writes to disk as well, so kill the node again while it is recovering.
            for id in &node {
                cluster.launch(*id)?;
            }
            wait::pause(Duration::from_millis(rng.between(1, 400))).await;
            cluster.kill(&node).await?;
        }
        let started = cluster.timeline().now();
        cluster.restart(&node).await?;
        slowest = slowest.max(cluster.timeline().now().saturating_sub(started));
        if let Some(client) = node_clients.first() {
            let listing = client.tokens().await?;
            let record = cluster.timeline().record();
            invariant::ensure_no_violations(
                "nothing_lost",
                &invariant::nothing_lost::violations(&record, &listing),
            )?;
        }
    }
    let record = cluster.timeline().record();
    summary.add("rounds", rounds);
    summary.add("acknowledged enrollments", record.enrollments.iter().filter(|one| one.acknowledged).count());
    summary.add("slowest start", format!("{} ms", slowest.as_millis()));
    invariant::liveness::check(&node_clients, "written", rng).await?;
    invariant::audited::check(cluster, &node_clients).await
}
