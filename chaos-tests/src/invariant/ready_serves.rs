//! A node that reports ready can serve logins.
//!
//! Nodes take a moment to notice a fault, so the fault stays active until each node either accepts a login or has
//! continuously reported not ready for a few seconds.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};

use crate::cluster::Cluster;
use crate::oracle::Token;
use crate::test_client::TestClient;
use crate::timeline::Outcome;
use crate::{http, wait};

/// How long a node must stay unready. This is longer than a leader without quorum takes to pause and then resume its
/// heartbeats.
const STABLE_PERIOD: Duration = Duration::from_secs(3);

/// Waits until the node reports ready and accepts a login with an unused token.
pub async fn wait_until_serving(
    cluster: &mut Cluster,
    client: &TestClient,
    tokens: &mut impl Iterator<Item = Token>,
) -> Result<()> {
    let node = client.node.context("expected a single-node client")?;
    for token in tokens {
        cluster.wait_ready(&[node]).await?;
        let outcome = client.login(&token, 0).await;
        if outcome == Outcome::Accepted {
            return Ok(());
        }
        ensure!(outcome.is_unknown(), "node {node} returned {outcome:?} for a valid OTP");
    }
    bail!("node {node} reports ready but serves no logins")
}

/// Waits until a node consistently reports not ready, and returns the reason it gives.
pub async fn wait_until_not_ready(cluster: &Cluster, node: u64) -> Result<String> {
    let (started, mut last_ready) = (Instant::now(), Instant::now());
    loop {
        let answer = http::request(cluster.url(node)?, "/readyz", None).await?;
        if answer.status == 200 {
            last_ready = Instant::now();
        } else if last_ready.elapsed() >= STABLE_PERIOD {
            return Ok(String::from_utf8_lossy(&answer.body).trim().to_owned());
        }
        ensure!(started.elapsed() < wait::TIMEOUT, "node {node} reports ready but cannot serve logins");
        wait::pause(Duration::from_millis(50)).await;
    }
}
