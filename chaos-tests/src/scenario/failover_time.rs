//! Measures login downtime when the leader is killed, with 64 connections that can fail over to any node.
//!
//! The target is 2 s. The measured downtime is reported but not asserted, because it depends on machine load.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::wait;

const CONNECTIONS: usize = 64;
const TOKENS_PER_CLIENT: usize = 4;
const KILLS: usize = 3;

/// Kills the current leader three times in a row.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("failover_time", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let cluster_client = cluster.cluster_client().await?;
    let tokens = load::enroll_hotp(&node_clients, "GAP", CONNECTIONS * TOKENS_PER_CLIENT, rng).await?;
    let mut clients = Load::default();
    for chunk in tokens.chunks(TOKENS_PER_CLIENT) {
        clients.spawn_logins(chunk.to_vec(), std::slice::from_ref(&cluster_client));
    }
    for kill in 1..=KILLS {
        wait::pause(Duration::from_millis(rng.between(1_500, 2_000))).await;
        let leader = cluster.leader(&cluster_client).await?;
        let killed_at = cluster.timeline().now();
        cluster.kill(&[leader]).await?;
        let timeline = cluster.timeline().clone();
        wait::until("a successful login after the leader was killed", || async {
            timeline.accepted_since(killed_at).then_some(())
        })
        .await?;
        wait::pause(Duration::from_secs(2)).await;
        let record = timeline.record();
        let gap = record.longest_gap(killed_at);
        summary.add(
            &format!("kill {kill}: longest gap in successful logins"),
            format!("{} ms", gap.as_millis()),
        );
        let slowest = record.slowest_login(killed_at);
        summary.add(&format!("kill {kill}: slowest successful login"), format!("{} ms", slowest.as_millis()));
        cluster.restart(&[leader]).await?;
    }
    clients.stop().await?;
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    invariant::check_all(cluster, &node_clients, rng).await
}
