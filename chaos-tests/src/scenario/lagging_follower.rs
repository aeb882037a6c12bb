//! Slows a follower down until it cannot answer a login in time, although it stays in contact with the leader.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant::{self, ready_serves};
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::{http, wait};

/// One sync stays below half the default commit timeout, but an entry that waits for two does not.
const SLOW_SYNC: &str = "sync-delay-ms 2200";
/// Exceeds half the default commit timeout by more than the interval between status requests.
const LINK_DELAY: Duration = Duration::from_millis(4500);
/// Shorter than an election timeout, so that the follower notices no silence as the delay grows.
const LINK_DELAY_STEP: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug)]
pub enum Bottleneck {
    Disk,
    /// Everything from the leader waits in a queue, including heartbeats.
    Link,
}

pub async fn run(bottleneck: Bottleneck) -> Result<ScenarioReport> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("lagging_follower", 3, &options, async |cluster, rng, _| {
        scenario(cluster, rng, bottleneck).await
    })
    .await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, bottleneck: Bottleneck) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let tokens = load::enroll_hotp(&node_clients, "LAG", 8, rng).await?;
    let leader = cluster.wait_for_leader().await?;
    let follower = cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
    let mut clients = Load::default();
    clients.spawn_logins(tokens, &[cluster.client_for(&[leader]).await?]);

    match bottleneck {
        Bottleneck::Disk => cluster.set_fault(follower, SLOW_SYNC)?,
        Bottleneck::Link => {
            for delay in (1..).map(|step| LINK_DELAY_STEP * step).take_while(|delay| *delay <= LINK_DELAY) {
                cluster.network().update_link(leader, follower, |link| link.delay = delay);
                wait::pause(LINK_DELAY_STEP).await;
            }
        }
    }
    ready_serves::wait_until_not_ready(cluster, follower).await?;
    // The verdict must hold throughout a sync, and while delayed requests arrive.
    for _ in 0..50 {
        let status = http::request(cluster.url(follower)?, "/readyz", None).await?.status;
        ensure!(status == 503, "the follower is ready again although it still lags");
        let lag = cluster.metric(follower, "tessera_raft_lag_entries").await?;
        ensure!(lag > 0, "the follower reports no lag");
        wait::pause(Duration::from_millis(50)).await;
    }

    clients.stop().await?;
    cluster.network().heal();
    cluster.clear_fault(follower, "sync-delay-ms")?;
    cluster.wait_ready(&[follower]).await?;
    invariant::check_all(cluster, &node_clients, rng).await
}
