//! Kills two of three nodes. Without a quorum, the survivor must return an empty 503 after the commit timeout, never
//! `false`. Logins must work again once one node is back.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::http;
use crate::invariant;
use crate::load;
use crate::oracle::Token;
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::Outcome;

/// The server waits this long for a leader before it answers 503 (`commit_timeout`).
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run() -> Result<ScenarioReport> {
    scenario::run("quorum_loss", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let tokens = load::enroll_hotp(&node_clients, "ALONE", 20, rng).await?;
    let observer = cluster.cluster_client().await?;
    let leader = cluster.leader(&observer).await?;
    let mut followers = cluster.ids().into_iter().filter(|id| *id != leader);
    let (survivor, other) = (
        followers.next().context("there is no follower")?,
        followers.next().context("expected a second follower")?,
    );
    let client = node_clients
        .iter()
        .find(|client| client.node == Some(survivor))
        .context("no client for the surviving node")?;
    cluster.kill(&[leader, other]).await?;

    let url = cluster.url(survivor)?.to_owned();
    let form = format!(
        "serial={}&pass=000000",
        tokens.first().map(|token| token.serial.as_str()).unwrap_or_default()
    );
    let answer = http::request(&url, "/validate/check_s", Some(&form)).await?;
    summary
        .add("response without quorum", format!("{} after {} ms", answer.status, answer.elapsed.as_millis()));
    ensure!(answer.status == 503 && answer.body.is_empty(), "expected an empty 503, got {answer:?}");
    ensure!(answer.elapsed > COMMIT_TIMEOUT / 2, "got 503 after only {} ms", answer.elapsed.as_millis());
    let ready = http::request(&url, "/readyz", None).await?;
    ensure!(ready.status == 503, "the survivor reports ready: {}", ready.status);
    let outcomes: Vec<Outcome> = join_all(tokens.iter().map(|token| client.login(token, 0))).await;
    for outcome in &outcomes {
        ensure!(*outcome == Outcome::Unavailable, "a login without quorum returned {outcome:?}");
    }

    cluster.restart(&[other]).await?;
    cluster.wait_ready(&[survivor]).await?;
    let live_clients: Vec<TestClient> =
        node_clients.iter().filter(|client| client.node != Some(leader)).cloned().collect();
    check_logins_succeed(&live_clients, &tokens).await?;
    cluster.restart(&[leader]).await?;
    invariant::audited::check(cluster, &node_clients).await?;
    let listing = invariant::liveness::check(&node_clients, "alone", rng).await?;
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    invariant::check_timeline(&record)?;
    // Exclude the first token, because its request on the raw connection is not in the timeline.
    let raw = tokens.first().map(|token| token.serial.clone());
    let mut record = record;
    record.attempts.retain(|attempt| Some(&attempt.serial) != raw.as_ref());
    invariant::ensure_no_violations("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))
}

async fn check_logins_succeed(node_clients: &[TestClient], tokens: &[Token]) -> Result<()> {
    for (token, client) in tokens.iter().zip(node_clients.iter().cycle()) {
        let outcome = client.login(token, 1).await;
        ensure!(
            outcome == Outcome::Accepted,
            "after quorum was restored, the login with {} returned {outcome:?}",
            token.serial
        );
    }
    Ok(())
}
