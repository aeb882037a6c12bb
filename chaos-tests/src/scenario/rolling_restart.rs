//! Restarts the nodes one by one with SIGTERM under load. No login may fail, and no node may log an error.
//!
//! A variant restarts them with a higher format level, so that the cluster temporarily runs two versions.
//!
//! The target for the longest gap is half a second. It is reported but not asserted, because it depends on machine
//! load.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::upgrade;
use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::wait;

const CONNECTIONS: usize = 32;
const TOKENS_PER_CLIENT: usize = 4;
/// The format level before that of the program under test.
const PREVIOUS_LEVEL: u64 = 7;

/// Restarts the leader first, then the others.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("rolling_restart", 3, scenario).await
}

/// Starts the nodes with the previous format level, and restarts them with the current one.
pub async fn run_rolling_upgrade() -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        upgrade::ensure_level(cluster, PREVIOUS_LEVEL).await?;
        cluster.upgrade();
        scenario(cluster, rng, summary).await?;
        let level = upgrade::wait_for_newest_level(cluster).await?;
        ensure!(level == PREVIOUS_LEVEL + 1, "the format level is {level}; update PREVIOUS_LEVEL");
        summary.add("format level", format!("{PREVIOUS_LEVEL}, then {level}"));
        Ok(())
    };
    let options = Options { format_level: Some(PREVIOUS_LEVEL), ..Options::default() };
    scenario::run_with("rolling_upgrade", 3, &options, body).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let cluster_client = cluster.cluster_client().await?;
    let tokens = load::enroll_hotp(&node_clients, "ROLL", CONNECTIONS * TOKENS_PER_CLIENT, rng).await?;
    let mut clients = Load::default();
    for chunk in tokens.chunks(TOKENS_PER_CLIENT) {
        clients.spawn_logins(chunk.to_vec(), std::slice::from_ref(&cluster_client));
    }
    wait::pause(Duration::from_secs(1)).await;
    let leader = cluster.leader(&cluster_client).await?;
    let logs_before = read_logs(cluster)?;
    let mut order = cluster.ids();
    order.sort_by_key(|id| *id != leader);
    for id in order {
        let role = if cluster.leader(&cluster_client).await? == id { "leader" } else { "follower" };
        let started = cluster.timeline().now();
        cluster.terminate(id).await?;
        let stopped_at = cluster.timeline().now();
        cluster.restart(&[id]).await?;
        wait::pause(Duration::from_secs(1)).await;
        cluster.wait_for_logins(1).await?;
        let gap = cluster.timeline().record().longest_gap(started);
        summary.add(
            &format!("restart of {role} {id}"),
            format!(
                "stopped within {} ms, longest gap in successful logins {} ms",
                stopped_at.saturating_sub(started).as_millis(),
                gap.as_millis()
            ),
        );
    }
    clients.stop().await?;
    for (log, before) in read_logs(cluster)?.iter().zip(&logs_before) {
        let added = log.strip_prefix(before).unwrap_or(log);
        ensure!(
            !added.contains("ERROR") && !added.contains("openraft"),
            "a planned restart produced unexpected log output:\n{added}"
        );
    }
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    invariant::ensure_all_accepted(&record)?;
    invariant::check_all(cluster, &node_clients, rng).await
}

fn read_logs(cluster: &Cluster) -> std::io::Result<Vec<String>> {
    cluster.layout().nodes.iter().map(|node| std::fs::read_to_string(&node.log)).collect()
}
