//! Kills the leader while the other nodes' disks are too slow to persist a vote within the usual timeout.
//!
//! At least one node must stay ready until the election has taken longer than the commit timeout. After that, all nodes
//! must report that they are not ready.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::scenario::{self, ScenarioReport};
use crate::timeline::Outcome;
use crate::{http, load, wait};

/// Delays each disk sync by twice the usual vote timeout.
const SLOW_DISK: &str = "sync-delay-ms 600";
/// An election needs several sequential writes, so this delay makes the election take longer than the commit timeout.
const VERY_SLOW_DISK: &str = "sync-delay-ms 2000";
/// How long readiness is monitored. It exceeds the time that a partitioned node takes to report not ready.
const OBSERVATION_PERIOD: Duration = Duration::from_millis(1_500);

/// How long the election lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionLength {
    /// The election finishes before logins time out. The disks stay slow throughout.
    WithinCommitTimeout,
    /// Logins time out before the election finishes.
    BeyondCommitTimeout,
}

pub async fn run(election: ElectionLength) -> Result<ScenarioReport> {
    let long_commit_timeout = election == ElectionLength::WithinCommitTimeout;
    let options = Options { long_commit_timeout, ..Options::default() };
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        scenario(election, cluster, rng, summary).await
    };
    scenario::run_with("slow_election", 3, &options, body).await
}

async fn scenario(
    election: ElectionLength,
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let tokens = load::enroll_hotp(&node_clients, "SLOW", 1, rng).await?;
    let observer = cluster.cluster_client().await?;
    let leader = cluster.leader(&observer).await?;
    let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
    let urls: Vec<String> =
        others.iter().map(|id| Ok(cluster.url(*id)?.to_owned())).collect::<Result<_>>()?;
    for id in &others {
        cluster.set_fault(
            *id,
            if election == ElectionLength::WithinCommitTimeout { SLOW_DISK } else { VERY_SLOW_DISK },
        )?;
    }
    let started = Instant::now();
    cluster.kill(&[leader]).await?;

    wait::pause(OBSERVATION_PERIOD).await;
    match election {
        ElectionLength::WithinCommitTimeout => check_stays_ready(&urls).await?,
        ElectionLength::BeyondCommitTimeout => {
            wait::until("all nodes to report not ready", || async {
                (count_ready(&urls).await.ok()? == 0).then_some(())
            })
            .await?;
            summary.add("time ready without a leader", format!("{} ms", started.elapsed().as_millis()));
            others.iter().try_for_each(|id| cluster.clear_fault(*id, "sync-delay-ms"))?;
        }
    }

    cluster.wait_ready(&others).await?;
    let client = cluster.client_for(&others).await?;
    let outcome = client.login(tokens.first().context("there is no token")?, 0).await;
    ensure!(outcome == Outcome::Accepted, "a login after the election returned {outcome:?}");
    summary.add("time to first login", format!("{} ms", started.elapsed().as_millis()));
    cluster.restart(&[leader]).await
}

/// Checks that at least one node stays ready during the election.
async fn check_stays_ready(urls: &[String]) -> Result<()> {
    wait::until("a node to be ready during the election", || async {
        (count_ready(urls).await.ok()? > 0).then_some(())
    })
    .await?;
    let started = Instant::now();
    while started.elapsed() < OBSERVATION_PERIOD {
        wait::pause(Duration::from_millis(50)).await;
        ensure!(
            count_ready(urls).await? > 0,
            "all nodes reported not ready before the commit timeout expired"
        );
    }
    Ok(())
}

async fn count_ready(urls: &[String]) -> Result<usize> {
    let answers = join_all(urls.iter().map(|url| http::request(url, "/readyz", None))).await;
    answers.into_iter().map(|answer| Ok(usize::from(answer?.status == 200))).sum()
}
