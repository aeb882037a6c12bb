//! Tests links so slow that a replication request takes longer than the heartbeat interval.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::fault::LOW_BANDWIDTH;
use crate::invariant::ready_serves;
use crate::load;
use crate::scenario::{self, ScenarioReport};
use crate::timeline::Outcome;

/// Enough tokens that replicating them over a throttled link takes several heartbeat intervals.
const BACKLOG_TOKENS: usize = 400;
/// One-way latencies between data centers and between continents.
const DELAYS_MS: [u64; 2] = [20, 100];

/// Lets a follower catch up over a throttled link, then kills the leader while all links have high latency.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("slow_links", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let leader = cluster.wait_for_leader().await?;
    let (slow_client, others): (Vec<_>, Vec<_>) = {
        let follower = cluster.ids().into_iter().find(|id| *id != leader);
        node_clients.iter().cloned().partition(|client| client.node == follower)
    };
    let slow_client = slow_client.first().context("there is no follower")?;
    let follower = slow_client.node.context("expected a single-node client")?;
    cluster.kill(&[follower]).await?;
    let mut tokens = load::enroll_hotp(&others, "THIN", BACKLOG_TOKENS, rng).await?;

    cluster.network().update_all_links(|link| link.bytes_per_second = Some(LOW_BANDWIDTH));
    let started = Instant::now();
    cluster.restart(&[follower]).await?;
    summary.add("time to ready at 4 Mbit/s", format!("{} ms", started.elapsed().as_millis()));
    let newest = tokens.pop().context("there is no token")?;
    let outcome = slow_client.login(&newest, 0).await;
    ensure!(outcome == Outcome::Accepted, "the ready follower returned {outcome:?} for the newest token");

    cluster.network().heal();
    let mut tokens = tokens.into_iter();
    for delay in DELAYS_MS {
        cluster.network().update_all_links(|link| link.delay = Duration::from_millis(delay));
        for client in &node_clients {
            ready_serves::wait_until_serving(cluster, client, &mut tokens).await?;
        }
    }
    // Exercise failover and enrollment too: an election needs several round trips, and admin requests confirm
    // leadership first.
    let leader = cluster.wait_for_leader().await?;
    cluster.kill(&[leader]).await?;
    let others: Vec<_> = node_clients.into_iter().filter(|client| client.node != Some(leader)).collect();
    load::enroll_hotp(&others, "FAR", 2, rng).await?;
    for client in &others {
        ready_serves::wait_until_serving(cluster, client, &mut tokens).await?;
    }
    Ok(())
}
