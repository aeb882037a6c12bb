//! Freezes a follower for three seconds (more than two election timeouts), then resumes it.
//!
//! Clients of the other nodes must be unaffected, and pre-vote must keep the follower from disrupting the leader
//! (Ongaro's thesis, section 9.6).

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::Outcome;
use crate::wait;

const FREEZE_DURATION: Duration = Duration::from_secs(3);

/// Number of logins that must be accepted during each freeze.
const LOGINS_PER_FREEZE: usize = 50;

pub async fn run() -> Result<ScenarioReport> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("frozen_follower", 3, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let observer = cluster.cluster_client().await?;
    let leader = cluster.leader(&observer).await?;
    let follower = cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
    let others: Vec<TestClient> =
        node_clients.iter().filter(|client| client.node != Some(follower)).cloned().collect();
    let leader_client: TestClient = node_clients
        .iter()
        .find(|client| client.node == Some(leader))
        .cloned()
        .context("no client for the leader")?;
    let term = term(&leader_client, leader).await?;

    let tokens = load::enroll_hotp(&node_clients, "ICE", 64, rng).await?;
    let mut clients = Load::default();
    for chunk in tokens.chunks(8) {
        clients.spawn_logins(chunk.to_vec(), &others);
    }
    for _ in 0..2 {
        cluster.freeze(follower)?;
        let (accepted, ()) =
            tokio::join!(cluster.wait_for_logins(LOGINS_PER_FREEZE), wait::pause(FREEZE_DURATION));
        accepted?;
        cluster.thaw(follower)?;
        cluster.wait_ready(&[follower]).await?;
        // The follower has caught up once it answers a request that needs a read barrier.
        let follower_client = node_clients
            .iter()
            .find(|client| client.node == Some(follower))
            .context("no client for the follower")?;
        wait::until("the resumed node to list tokens", || async { follower_client.tokens().await.ok() })
            .await?;
        wait::pause(Duration::from_secs(1)).await;
    }
    clients.stop().await?;

    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    let accepted = record.count(&Outcome::Accepted);
    ensure!(
        accepted == record.attempts.len(),
        "{} logins were not accepted",
        record.attempts.len() - accepted
    );
    ensure!(cluster.leader(&leader_client).await? == leader, "the frozen follower caused a leader change");
    let new_term = self::term(&leader_client, leader).await?;
    ensure!(new_term == term, "the term went from {term} to {new_term}: there was an election");
    invariant::check_timeline(&record)?;
    invariant::audited::check(cluster, &node_clients).await?;
    let listing = invariant::liveness::check(&node_clients, "ice", rng).await?;
    invariant::ensure_no_violations(
        "nothing_lost",
        &invariant::nothing_lost::violations(&cluster.timeline().record(), &listing),
    )
}

async fn term(client: &TestClient, leader: u64) -> Result<u64> {
    let status = client.client().cluster_status().await?;
    let node = status.nodes.iter().find(|node| node.id == leader).context("the leader is not listed")?;
    Ok(node.term)
}
