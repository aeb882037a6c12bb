//! A node that says that it is ready can answer a login.
//!
//! A node needs a moment to notice a fault. So the fault is kept up until each node either accepts a login or has said for
//! some seconds without a break that it is not ready.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};

use crate::cluster::Cluster;
use crate::history::Outcome;
use crate::oracle::Token;
use crate::site::Site;
use crate::{http, wait};

/// Longer than a leader without a majority falls silent and calls again.
const STEADY: Duration = Duration::from_secs(3);

/// Waits until a node is ready and accepts a login with the next of these unused tokens.
///
/// # Errors
/// If it never does.
pub async fn serves(
    cluster: &mut Cluster,
    site: &Site,
    tokens: &mut impl Iterator<Item = Token>,
) -> Result<()> {
    let node = site.node.context("the site has several nodes")?;
    for token in tokens {
        cluster.wait_ready(&[node]).await?;
        let outcome = site.login(&token, 0).await;
        if outcome == Outcome::Accepted {
            return Ok(());
        }
        ensure!(outcome.is_unknown(), "node {node} answered a right OTP with {outcome:?}");
    }
    bail!("node {node} says that it is ready, but answers no login")
}

/// Waits until a node that cannot serve says so steadily; returns its reason.
///
/// # Errors
/// If it keeps saying that it is ready, all the time or now and then.
pub async fn is_not_ready(cluster: &Cluster, node: u64) -> Result<String> {
    let (begun, mut last_ready) = (Instant::now(), Instant::now());
    loop {
        let answer = http::request(cluster.url(node)?, "/readyz", None).await?;
        if answer.status == 200 {
            last_ready = Instant::now();
        } else if last_ready.elapsed() >= STEADY {
            return Ok(String::from_utf8_lossy(&answer.body).trim().to_owned());
        }
        ensure!(begun.elapsed() < wait::LIMIT, "node {node} cannot serve, but says that it is ready");
        wait::pause(Duration::from_millis(50)).await;
    }
}
