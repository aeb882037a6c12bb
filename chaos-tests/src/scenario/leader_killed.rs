//! Sends the same OTPs to all three nodes concurrently while successive leaders are killed or frozen.
//!
//! Every two to three seconds, the leader is either killed and restarted, or frozen until after an election, so that it
//! resumes as a stale leader. At the end, all OTPs are replayed.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::wait;

/// Number of times to kill the leader.
const KILLS: usize = 6;

/// Number of times to freeze the leader.
const FREEZE_COUNT: usize = 4;

/// Number of logins that must be accepted before each fault.
const LOGINS_PER_ROUND: usize = 30;

/// Number of clients, each with its own tokens.
const CLIENTS: usize = 12;

const TOKENS_PER_CLIENT: usize = 40;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    Killed,
    Frozen,
}

pub async fn run() -> Result<ScenarioReport> {
    run_with("leader_killed", Fault::Killed, KILLS).await
}

pub async fn run_with_frozen_leaders() -> Result<ScenarioReport> {
    run_with("leader_frozen", Fault::Frozen, FREEZE_COUNT).await
}

async fn run_with(name: &str, fault: Fault, rounds: usize) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        scenario(cluster, rng, summary, fault, rounds).await
    };
    scenario::run(name, 3, body).await
}

async fn scenario(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
    fault: Fault,
    rounds: usize,
) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let tokens = load::enroll_hotp(&node_clients, "STORM", CLIENTS * TOKENS_PER_CLIENT, rng).await?;
    let mut clients = Load::default();
    for chunk in tokens.chunks(TOKENS_PER_CLIENT) {
        clients.spawn_simultaneous_logins(chunk.to_vec(), &node_clients);
    }
    disrupt_leaders(cluster, rng, fault, rounds, LOGINS_PER_ROUND).await?;
    clients.stop().await?;

    let record = cluster.timeline().record();
    summary.add(&format!("leaders {fault:?}"), rounds);
    summary.set_outcomes(&record);
    invariant::check_timeline(&record)?;
    load::replay_otps(&node_clients, &tokens, &record, load::ALL, rng).await;
    load::replay_otps(&node_clients, &tokens, &record, load::ALL, rng).await;
    invariant::check_all(cluster, &node_clients, rng).await
}

/// Kills or freezes the leader `rounds` times, each time after `logins_per_round` successful logins.
pub(super) async fn disrupt_leaders(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    fault: Fault,
    rounds: usize,
    logins_per_round: usize,
) -> Result<()> {
    let observer = cluster.cluster_client().await?;
    for _ in 0..rounds {
        wait::pause(Duration::from_millis(rng.between(1_200, 1_800))).await;
        cluster.wait_for_logins(logins_per_round).await?;
        let leader = cluster.leader(&observer).await?;
        match fault {
            Fault::Killed => {
                cluster.kill(&[leader]).await?;
                wait::pause(Duration::from_millis(rng.between(600, 1_200))).await;
                cluster.restart(&[leader]).await?;
            }
            Fault::Frozen => {
                cluster.freeze(leader)?;
                wait::pause(Duration::from_millis(rng.between(1_000, 2_500))).await;
                cluster.thaw(leader)?;
                cluster.wait_ready(&[leader]).await?;
            }
        }
    }
    Ok(())
}
