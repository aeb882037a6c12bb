//! Partitions the leader in several ways: completely, in one direction only, and from half of the nodes.
//!
//! The majority must resume serving, the old leader must return no wrong results, and all nodes must agree afterwards.
//!
//! The worst case is a leader that can send but not receive: its heartbeats prevent an election until its connections
//! break.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::fault::{ActiveFaults, Fault};
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::wait;

const PARTITIONS: [Fault; 4] =
    [Fault::LeaderIsolated, Fault::LeaderOutboundCut, Fault::LeaderInboundCut, Fault::BridgedPartition];

/// Number of logins that must be accepted during each partition.
const LOGINS_PER_PARTITION: usize = 30;

pub async fn run(options: &Options) -> Result<ScenarioReport> {
    scenario::run_with("leader_partition", 3, options, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let tokens = load::enroll_hotp(&node_clients, "CUT", 48, rng).await?;
    let mut clients = Load::default();
    for (chunk, client) in tokens.chunks(8).zip(node_clients.iter().cycle()) {
        clients.spawn_logins(chunk.to_vec(), std::slice::from_ref(client));
    }
    for cut in PARTITIONS {
        let leader = cluster.wait_for_leader().await?;
        let mut active_faults = ActiveFaults::default();
        cut.inject(cluster, rng, &mut active_faults).await?;
        let started = cluster.timeline().now();
        let timeline = cluster.timeline().clone();
        let served = || async { timeline.accepted_elsewhere_since(started, leader).then_some(()) };
        wait::until("a login on a node other than the old leader", served)
            .await
            .with_context(|| format!("fault: {}", cut.name()))?;
        let elapsed = cluster.timeline().now().saturating_sub(started);
        summary.add(
            &format!("{}: time to first login on another node", cut.name()),
            format!("{} ms", elapsed.as_millis()),
        );
        wait::pause(Duration::from_secs(1)).await;
        cluster.wait_for_logins(LOGINS_PER_PARTITION).await?;
        active_faults.heal(cluster).await?;
    }
    clients.stop().await?;
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    invariant::check_all(cluster, &node_clients, rng).await
}
