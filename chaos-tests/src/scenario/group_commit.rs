//! Blocks a follower's disk while entries arrive one by one. Afterwards, one sync must cover them all.

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::scenario::{self, ScenarioReport};
use crate::{invariant, load, wait};

/// Fewer than the requests that a leader sends without a reply.
const BACKLOG_ENTRIES: u64 = 16;
const ENTRIES: &str = "tessera_raft_log_entries";
const SYNCS: &str = "tessera_raft_syncs_total";

pub async fn run() -> Result<ScenarioReport> {
    scenario::run_with("group_commit", 3, &Options { wan_timing: true, ..Options::default() }, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let token =
        load::enroll_hotp(&node_clients, "GROUP", 1, rng).await?.pop().context("there is no token")?;
    let leader = cluster.wait_for_leader().await?;
    let follower = cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
    let client = cluster.client_for(&[leader]).await?;
    let unacknowledged = format!("tessera_raft_follower_lag_entries{{node=\"{follower}\"}}");

    cluster.set_fault(follower, "disk-hangs")?;
    let mut counter = 0;
    wait::until_ok("a backlog", async || {
        client.login(&token, counter).await;
        counter += 1;
        let backlog = cluster.metric(leader, &unacknowledged).await?;
        ensure!(backlog >= BACKLOG_ENTRIES, "the follower acknowledges entries that it has not written");
        Ok(())
    })
    .await?;
    let entries = cluster.metric(leader, ENTRIES).await?;
    wait::until("the follower to take entries while its disk is busy, and to report its lag", || async {
        let lag = cluster.metric(follower, "tessera_raft_lag_entries").await.ok()?;
        (cluster.metric(follower, ENTRIES).await.ok()? >= entries && lag >= BACKLOG_ENTRIES / 2).then_some(())
    })
    .await?;

    let syncs_before = cluster.metric(follower, SYNCS).await?;
    cluster.clear_fault(follower, "disk-hangs")?;
    wait::until("the follower to acknowledge the backlog", || async {
        (cluster.metric(leader, &unacknowledged).await.ok()? == 0).then_some(())
    })
    .await?;
    let syncs = cluster.metric(follower, SYNCS).await?.saturating_sub(syncs_before);
    let later_entries = cluster.metric(leader, ENTRIES).await?.saturating_sub(entries);
    summary.add("syncs", syncs);
    // The blocked sync, one for the backlog, and at most one for each later entry.
    ensure!(syncs <= 2 + later_entries, "{syncs} syncs for the backlog and {later_entries} later entries");
    invariant::check_all(cluster, &node_clients, rng).await
}
