//! Measures logins at a follower whose disk is slower than the leader's.
//!
//! Each user logs in at the leader, and then with the next OTP at the follower. Users arrive at a fixed rate, so a
//! follower that falls behind does not lower the load.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;

use super::measure;
use crate::scenario::{self, ScenarioReport};
use crate::{invariant, load, wait};

const SYNCS: &str = "tessera_raft_syncs_total";
const SYNC_DELAY: Duration = Duration::from_millis(100);
const USERS_PER_SECOND: u32 = 50;
const LATENCY_TARGET: Duration = Duration::from_secs(1);

/// Fails unless the follower accepts every login within a second.
pub async fn measure_latency(seconds: usize) -> Result<ScenarioReport> {
    scenario::run("slow_follower", 3, async |cluster, rng, summary| {
        let node_clients = cluster.node_clients().await?;
        let users = seconds.saturating_mul(usize::try_from(USERS_PER_SECOND)?);
        let tokens = load::enroll_hotp(&node_clients, "SLOW", users, rng).await?;
        let leader = cluster.wait_for_leader().await?;
        let follower = cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
        let (fast, slow) = (&cluster.client_for(&[leader]).await?, &cluster.client_for(&[follower]).await?);
        cluster.set_fault(follower, &format!("sync-delay-ms {}", SYNC_DELAY.as_millis()))?;
        let (started, syncs_before) = (Instant::now(), cluster.metric(follower, SYNCS).await?);
        let latencies = join_all(tokens.iter().zip(1..).map(|(token, position)| async move {
            wait::pause(Duration::from_secs(position) / USERS_PER_SECOND).await;
            fast.login(token, 0).await;
            let started = Instant::now();
            slow.login(token, 1).await;
            started.elapsed()
        }))
        .await;
        let worst = latencies.iter().max().copied().unwrap_or_default();
        measure::report_times(summary, "login at the slow follower", latencies);
        invariant::ensure_all_accepted(&cluster.timeline().record())?;
        let syncs = u32::try_from(cluster.metric(follower, SYNCS).await?.saturating_sub(syncs_before))?;
        summary.add("syncs at the slow follower", syncs);
        ensure!(SYNC_DELAY * syncs < started.elapsed() * 2, "the disk was not slow; use a debug build");
        ensure!(worst <= LATENCY_TARGET, "the slowest login took {} ms", worst.as_millis());
        ensure!(cluster.wait_for_leader().await? == leader, "the leader changed");
        measure::finish(cluster, &node_clients, rng, summary).await
    })
    .await
}
