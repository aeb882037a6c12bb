//! Kills leaders while clients retry each login with the same `Idempotency-Key`. Every login must succeed, even if the
//! response to its first attempt was lost.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::timeline::Outcome;
use crate::wait;

const CONNECTIONS: usize = 32;
const TOKENS_PER_CLIENT: usize = 4;
const KILL_COUNT: usize = 4;

/// Runs the scenario, which repeatedly kills the current leader.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("idempotent_retries", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let cluster_client = cluster.cluster_client().await?;
    let tokens = load::enroll_hotp(&node_clients, "RETRY", CONNECTIONS * TOKENS_PER_CLIENT, rng).await?;
    let mut clients = Load::default();
    for chunk in tokens.chunks(TOKENS_PER_CLIENT) {
        clients.spawn_retrying_logins(chunk.to_vec(), std::slice::from_ref(&cluster_client));
    }
    for _ in 0..KILL_COUNT {
        wait::pause(Duration::from_millis(rng.between(700, 1_500))).await;
        let leader = cluster.leader(&cluster_client).await?;
        cluster.kill(&[leader]).await?;
        wait::pause(Duration::from_millis(rng.between(500, 1_500))).await;
        cluster.restart(&[leader]).await?;
    }
    clients.stop().await?;
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    let failed: Vec<_> = record.attempts.iter().filter(|a| a.outcome != Outcome::Accepted).collect();
    ensure!(failed.is_empty(), "{} logins failed, for example {:?}", failed.len(), failed.first());
    invariant::check_all(cluster, &node_clients, rng).await
}
