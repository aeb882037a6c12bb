//! Scenarios combine a workload with faults. Each starts its own cluster and returns a report, or an error that
//! includes the seed and logs.

pub mod all_killed;
pub mod clock_skew;
pub mod concurrent_replay;
pub mod corrupt_log;
pub mod failover_time;
pub mod frozen_follower;
pub mod full_disk;
pub mod group_commit;
pub mod hiccups;
pub mod idempotent_retries;
pub mod injected_defects;
pub mod killed_while_writing;
pub mod lagging_follower;
pub mod leader_killed;
pub mod leader_partition;
pub mod measure;
pub mod membership;
pub mod mixed;
pub mod push_logins;
pub mod quorum_loss;
pub mod readiness;
pub mod replication_panic;
pub mod rolled_back;
pub mod rolling_restart;
pub mod slow_election;
pub mod slow_follower;
pub mod slow_links;
pub mod sms_delivery;
pub mod snapshot_crash;
pub mod unwritten_entry;
pub mod upgrade;
pub mod zones;

use std::fmt;
use std::future::Future;

use anyhow::{Context as _, Result};

use crate::cluster::{Cluster, Options};
use crate::environment::{self, SeededRng};
use crate::timeline::{Outcome, Record};

#[derive(Debug, Default)]
pub struct ScenarioReport {
    title: String,
    lines: Vec<(String, String)>,
}

impl ScenarioReport {
    pub fn add(&mut self, name: &str, value: impl fmt::Display) {
        self.lines.push((name.to_owned(), value.to_string()));
    }

    /// Adds a line to the report, replacing any existing line with the same name.
    pub fn set(&mut self, name: &str, value: impl fmt::Display) {
        match self.lines.iter_mut().find(|(known, _)| known == name) {
            Some((_, old)) => *old = value.to_string(),
            None => self.add(name, value),
        }
    }

    /// Adds a summary of all login outcomes so far.
    pub fn set_outcomes(&mut self, record: &Record) {
        let text = format!(
            "{} accepted, {} rejected, {} got 503, {} with unknown outcome in total, {} not sent",
            record.count(&Outcome::Accepted),
            record.count(&Outcome::Rejected),
            record.count(&Outcome::Unavailable),
            record.count_unknown(),
            record.count(&Outcome::NotSent),
        );
        self.set("logins", text);
    }
}

impl fmt::Display for ScenarioReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.title)?;
        self.lines.iter().try_for_each(|(name, value)| writeln!(f, "  {name}: {value}"))
    }
}

/// Runs a scenario on a new cluster with the given number of nodes.
pub async fn run<F>(name: &str, nodes: u16, body: F) -> Result<ScenarioReport>
where
    F: AsyncFnOnce(&mut Cluster, &mut SeededRng, &mut ScenarioReport) -> Result<()>,
{
    run_with(name, nodes, &Options::default(), body).await
}

/// Like [`run`], with custom cluster options.
pub async fn run_with<F>(name: &str, nodes: u16, options: &Options, body: F) -> Result<ScenarioReport>
where
    F: AsyncFnOnce(&mut Cluster, &mut SeededRng, &mut ScenarioReport) -> Result<()>,
{
    let seed = environment::seed();
    let mut rng = SeededRng::new(seed);
    let title = format!("scenario {name}, TESSERA_CHAOS_SEED={seed}");
    let mut summary = ScenarioReport { title, lines: Vec::new() };
    let mut cluster = Cluster::start_with(nodes, options, &mut rng).await?;
    let started = cluster.timeline().now();
    cluster.relax_limits().await.context("failed to apply the test settings")?;
    let result = body(&mut cluster, &mut rng, &mut summary).await;
    summary.add("duration", format!("{} ms", cluster.timeline().now().saturating_sub(started).as_millis()));
    match result {
        Ok(()) => Ok(summary),
        Err(error) => Err(error.context(format!("{summary}\n{}", cluster.logs()))),
    }
}

/// Prints progress during a long run.
#[expect(clippy::print_stderr, reason = "progress output, captured by the test runner")]
pub fn report_progress(cluster: &Cluster, description: &str) {
    eprintln!("{:>8} ms  {description}", cluster.timeline().now().as_millis());
}

/// Runs a future on a multi-threaded runtime, as real clients do.
pub fn block_on<T>(future: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?.block_on(future)
}
