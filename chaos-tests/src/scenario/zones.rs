//! Checks that `cluster status` warns if one zone holds a quorum, and that leadership moves to the preferred zone.

use anyhow::{Context as _, Result, ensure};

use super::measure;
use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::scenario::{self, ScenarioReport};
use crate::{invariant, operator, wait};

/// Runs under load with two nodes in one zone, and makes the third node's zone the preferred leader zone.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("zones", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, report: &mut ScenarioReport) -> Result<()> {
    for (id, zone) in [(1, "east"), (2, "east"), (3, "west")] {
        cluster.terminate(id).await?;
        cluster.set_zone(id, zone);
        cluster.restart(&[id]).await?;
    }
    wait::until("the zones and the warning in `cluster status`", || async {
        let status = operator::run_ok(cluster, &[1], &["cluster", "status"]).await.ok()?;
        let has_label = status.lines().any(|line| line.starts_with('3') && line.ends_with("west"));
        (has_label && status.contains("zone east has 2 of 3 voters")).then_some(())
    })
    .await?;

    let (clients, node_clients) = measure::start_load(cluster, rng).await?;
    let client = node_clients.first().context("the cluster has no node")?.client();
    let (zone, targets) =
        if cluster.wait_for_leader().await? == 3 { ("east", 1..=2) } else { ("west", 3..=3) };
    client.set_config("autopilot.leader_zone", zone, None).await?;
    let moved = || async { cluster.current_leader().await.filter(|id| targets.contains(id)) };
    wait::until("a leader in the preferred zone", moved).await?;
    cluster.wait_for_logins(50).await?;
    clients.stop().await?;
    invariant::ensure_all_accepted(&cluster.timeline().record())?;

    // The zone is only a preference: if it is down, a node in another zone becomes leader.
    client.set_config("autopilot.leader_zone", "west", None).await?;
    cluster.kill(&[3]).await?;
    ensure!(cluster.wait_for_leader().await? != 3, "a dead node is reported as the leader");
    cluster.restart(&[3]).await?;
    measure::finish(cluster, &node_clients, rng, report).await
}
