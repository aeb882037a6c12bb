//! Measures login downtime when the leader is killed or stopped, and during a rolling
//! restart.
//!
//! Sixteen clients that can fail over to any node log in continuously with fresh OTPs. The usual invariants are
//! checked.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant::{self, no_false_rejection};
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::{Outcome, Record};
use crate::wait;

const CLIENTS: usize = 16;
const TOKENS_PER_CLIENT: usize = 8;

/// How long to keep measuring after the leader stops. Downtime longer than this would be a bug.
const OBSERVATION_PERIOD: Duration = Duration::from_millis(2_500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StopMode {
    /// The node is killed with SIGKILL.
    Killed,
    /// SIGTERM: the leader transfers leadership first.
    Graceful,
}

/// Measures downtime after killing the leader.
pub async fn measure_failover(times: usize) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        stop_leaders(cluster, rng, summary, StopMode::Killed, times).await
    };
    scenario::run("failover", 3, body).await
}

/// Measures downtime after stopping the leader gracefully.
pub async fn measure_handover(times: usize) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        stop_leaders(cluster, rng, summary, StopMode::Graceful, times).await
    };
    scenario::run("handover", 3, body).await
}

/// Measures downtime during rolling restarts.
pub async fn rolling_restart(times: usize) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        let (clients, node_clients) = start_load(cluster, rng).await?;
        let mut gaps = Vec::new();
        for _ in 0..times {
            for id in cluster.ids() {
                let stopped_at = cluster.timeline().now();
                cluster.terminate(id).await?;
                cluster.restart(&[id]).await?;
                wait::pause(Duration::from_secs(1)).await;
                gaps.push(cluster.timeline().record().longest_gap(stopped_at));
            }
        }
        clients.stop().await?;
        report_times(summary, "longest gap in successful logins around each restart", gaps);
        finish(cluster, &node_clients, rng, summary).await
    };
    scenario::run("rolling_restart", 3, body).await
}

pub(super) async fn start_load(cluster: &Cluster, rng: &mut SeededRng) -> Result<(Load, Vec<TestClient>)> {
    let node_clients = cluster.node_clients().await?;
    let cluster_client = cluster.cluster_client().await?;
    let tokens = load::enroll_hotp(&node_clients, "BUSY", CLIENTS * TOKENS_PER_CLIENT, rng).await?;
    let mut clients = Load::default();
    for chunk in tokens.chunks(TOKENS_PER_CLIENT) {
        clients.spawn_logins(chunk.to_vec(), std::slice::from_ref(&cluster_client));
    }
    Ok((clients, node_clients))
}

async fn stop_leaders(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
    mode: StopMode,
    times: usize,
) -> Result<()> {
    let (clients, node_clients) = start_load(cluster, rng).await?;
    let cluster_client = cluster.cluster_client().await?;
    let mut gaps = Vec::new();
    for time in 1..=times {
        wait::pause(Duration::from_millis(rng.between(700, 1_200))).await;
        let leader = cluster.leader(&cluster_client).await?;
        let stopped_at = cluster.timeline().now();
        match mode {
            StopMode::Killed => cluster.kill(&[leader]).await?,
            StopMode::Graceful => cluster.terminate(leader).await?,
        }
        let timeline = cluster.timeline().clone();
        let accepted = || async { timeline.accepted_since(stopped_at).then_some(()) };
        wait::until("a successful login after the leader stopped", accepted).await?;
        let elapsed = cluster.timeline().now().saturating_sub(stopped_at);
        wait::pause(OBSERVATION_PERIOD.saturating_sub(elapsed)).await;
        let gap = timeline.record().longest_gap(stopped_at);
        scenario::report_progress(
            cluster,
            &format!("run {time} of {times}: {} ms without a successful login", gap.as_millis()),
        );
        gaps.push(gap);
        cluster.restart(&[leader]).await?;
    }
    clients.stop().await?;
    report_times(summary, "longest gap in successful logins after each stop", gaps);
    finish(cluster, &node_clients, rng, summary).await
}

pub(super) fn report_times(summary: &mut ScenarioReport, name: &str, mut gaps: Vec<Duration>) {
    gaps.sort_unstable();
    let percentile =
        |percent: usize| gaps.get((gaps.len() * percent / 100).min(gaps.len().saturating_sub(1)));
    let ms = |gap: Option<&Duration>| gap.map_or(0, Duration::as_millis);
    summary.add("times", gaps.len());
    summary.add(
        name,
        format!(
            "min {} ms, median {} ms, p90 {} ms, max {} ms",
            ms(gaps.first()),
            ms(percentile(50)),
            ms(percentile(90)),
            ms(gaps.last())
        ),
    );
}

pub(super) async fn finish(
    cluster: &Cluster,
    node_clients: &[TestClient],
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
) -> Result<()> {
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    summary.add("valid OTPs rejected", no_false_rejection::violations(&record).len());
    summary.add("requests with no definite result", count_indeterminate(&record));
    invariant::check_all(cluster, node_clients, rng).await
}

/// Counts the logins that were neither accepted nor rejected, among those sent by clients that can fail over.
fn count_indeterminate(record: &Record) -> usize {
    let attempts = record.attempts.iter().filter(|attempt| attempt.node.is_none());
    attempts.filter(|attempt| !matches!(attempt.outcome, Outcome::Accepted | Outcome::Rejected)).count()
}
