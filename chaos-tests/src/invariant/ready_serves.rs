//! A node that reports ready can serve logins.
//!
//! Nodes take a moment to notice a fault, so the fault stays active until each node either accepts a login or has
//! continuously reported not ready for a few seconds.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};

use crate::cluster::Cluster;
use crate::history::Outcome;
use crate::oracle::Token;
use crate::site::Site;
use crate::{http, wait};

/// Longer than the cycle in which a leader without quorum pauses and resumes its heartbeats.
const STEADY: Duration = Duration::from_secs(3);

/// Waits until a node is ready and accepts a login with the next of these unused tokens.
pub async fn serves(
    cluster: &mut Cluster,
    site: &Site,
    tokens: &mut impl Iterator<Item = Token>,
) -> Result<()> {
    let node = site.node.context("expected a single-node client")?;
    for token in tokens {
        cluster.wait_ready(&[node]).await?;
        let outcome = site.login(&token, 0).await;
        if outcome == Outcome::Accepted {
            return Ok(());
        }
        ensure!(outcome.is_unknown(), "node {node} returned {outcome:?} for a valid OTP");
    }
    bail!("node {node} reports ready but serves no logins")
}

/// Waits until a node consistently reports not ready, and returns the reason it gives.
pub async fn is_not_ready(cluster: &Cluster, node: u64) -> Result<String> {
    let (begun, mut last_ready) = (Instant::now(), Instant::now());
    loop {
        let answer = http::request(cluster.url(node)?, "/readyz", None).await?;
        if answer.status == 200 {
            last_ready = Instant::now();
        } else if last_ready.elapsed() >= STEADY {
            return Ok(String::from_utf8_lossy(&answer.body).trim().to_owned());
        }
        ensure!(begun.elapsed() < wait::LIMIT, "node {node} reports ready but cannot serve logins");
        wait::pause(Duration::from_millis(50)).await;
    }
}
