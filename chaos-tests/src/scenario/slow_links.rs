//! Links on which a replication request takes longer than a heartbeat interval.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::Choices;
use crate::fault::THIN_LINE;
use crate::history::Outcome;
use crate::invariant::ready_serves;
use crate::load;
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};

/// Enough tokens that replicating them over a throttled link takes several heartbeat intervals.
const MISSED_TOKENS: usize = 400;
/// One-way latencies between data centers and between continents.
const DELAYS_MS: [u64; 2] = [20, 100];

/// Lets a follower catch up over a throttled link, then kills the leader while all links have high latency.
pub async fn run() -> Result<Figures> {
    scenario::run("slow_links", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    let leader = cluster.wait_leader().await?;
    let (away, others): (Vec<_>, Vec<_>) = {
        let follower = cluster.ids().into_iter().find(|id| *id != leader);
        sites.iter().cloned().partition(|site| site.node == follower)
    };
    let away = away.first().context("there is no follower")?;
    let follower = away.node.context("expected a single-node client")?;
    cluster.kill(&[follower]).await?;
    let mut tokens = Token::several("THIN", MISSED_TOKENS, Kind::Hotp, choices);
    load::enrol_all(&others, &tokens).await?;

    cluster.network().change_all(|link| link.bytes_per_second = Some(THIN_LINE));
    let begun = Instant::now();
    cluster.restart(&[follower]).await?;
    figures.add("ready over 4 Mbit/s after", format!("{} ms", begun.elapsed().as_millis()));
    let newest = tokens.pop().context("there is no token")?;
    let outcome = away.login(&newest, 0).await;
    ensure!(outcome == Outcome::Accepted, "the ready follower returned {outcome:?} for the newest token");

    cluster.network().heal();
    let mut tokens = tokens.into_iter();
    for delay in DELAYS_MS {
        cluster.network().change_all(|link| link.delay = Duration::from_millis(delay));
        for site in &sites {
            ready_serves::serves(cluster, site, &mut tokens).await?;
        }
    }
    // Administrative calls confirm the leadership first, and an election needs several round trips.
    let leader = cluster.wait_leader().await?;
    cluster.kill(&[leader]).await?;
    let others: Vec<_> = sites.into_iter().filter(|site| site.node != Some(leader)).collect();
    load::enrol_all(&others, &Token::several("FAR", 2, Kind::Hotp, choices)).await?;
    for site in &others {
        ready_serves::serves(cluster, site, &mut tokens).await?;
    }
    Ok(())
}
