//! Injects every fault, alone and in pairs, under load, then checks all invariants.
//!
//! By default the faults follow a fixed sequence. With `TESSERA_CHAOS_SECONDS`, they run for that long in a seeded
//! random order: each occurs once before any repeats, usually paired with another fault. Between rounds the cluster is
//! healed, and every node must become ready and logins must succeed.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Cluster, Disks, Options};
use crate::environment::{self, SeededRng};
use crate::fault::{ActiveFaults, Fault};
use crate::invariant::{self, linearizable, no_replay, nothing_lost, recovers};
use crate::load::{self, Load};
use crate::oracle::{Token, TokenKind};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::{Outcome, Record};
use crate::wait;

/// The default rounds. The faults of a round are injected in order and healed together.
const FAULT_SEQUENCE: [&[Fault]; 15] = [
    &[Fault::LeaderKilled],
    &[Fault::FollowerKilled, Fault::Snapshot],
    &[Fault::ClockStep, Fault::LeaderFrozen],
    &[Fault::SlowDisks, Fault::LeaderOutboundCut],
    &[Fault::SlowDisk, Fault::AllKilled],
    &[Fault::NodeJoins, Fault::LeaderIsolated],
    &[Fault::Delay, Fault::FollowerFrozen],
    &[Fault::ResponsesLost],
    &[Fault::LowBandwidth, Fault::OneWayPartition],
    &[Fault::DiskFull],
    &[Fault::DiskHangs],
    &[Fault::LeaderInboundCut],
    &[Fault::MinorityCutOff, Fault::LeaderKilled],
    &[Fault::PacketLoss, Fault::BridgedPartition],
    &[Fault::RollingRestart],
];

/// Number of logins that must be accepted before each round, and after the last one.
const LOGINS_PER_ROUND: usize = 50;

/// Default for `TESSERA_CHAOS_NODES`.
const NODES: u64 = 3;

/// Number of OTPs per token to replay at the end.
const REPLAYED_OTPS: usize = 6;

/// Keeps so few log entries after a snapshot that a lagging node has to install the snapshot.
const KEEP_ENTRIES: &str = "keep-entries 100";

/// A longer run continues on a new cluster. Otherwise the audit log would outgrow the small disk, and the timelines
/// would become too long for the linearizability search.
const SECONDS_PER_CLUSTER: u64 = 600;

pub async fn run() -> Result<ScenarioReport> {
    let nodes = u16::try_from(environment::number("TESSERA_CHAOS_NODES", NODES)).unwrap_or(3);
    let Some(seconds) = environment::optional_number("TESSERA_CHAOS_SECONDS") else {
        return scenario::run_with("mixed", nodes, &options(), async |cluster, rng, summary| {
            check_under_load(cluster, rng, summary, run_fixed_rounds).await
        })
        .await;
    };
    let parts = seconds.div_ceil(SECONDS_PER_CLUSTER).max(1);
    let duration = Duration::from_secs(seconds.div_ceil(parts));
    let mut report = ScenarioReport { title: format!("{seconds} s of mixed faults"), lines: Vec::new() };
    for part in 1..=parts {
        let name = format!("part {part} of {parts}");
        let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
            let rng = &mut SeededRng::new(rng.next_u64().wrapping_add(part));
            check_under_load(cluster, rng, summary, async |cluster, rng| {
                run_random_rounds(cluster, rng, duration).await
            })
            .await?;
            scenario::report_progress(cluster, &format!("{name} passed"));
            Ok(())
        };
        let summary = scenario::run_with("mixed", nodes, &options(), body).await;
        let summary = summary.with_context(|| format!("{name}, in {report}"))?;
        report.add(&name, summary);
    }
    Ok(report)
}

fn options() -> Options {
    Options {
        faults: vec![KEEP_ENTRIES.to_owned()],
        disks: Disks::LastSmall,
        sinks: true,
        ..Options::default()
    }
}

/// Runs `inject_faults` under every workload, then checks all invariants.
async fn check_under_load(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
    inject_faults: impl AsyncFnOnce(&mut Cluster, &mut SeededRng) -> Result<()>,
) -> Result<()> {
    let round_trip = environment::number("TESSERA_CHAOS_ROUND_TRIP_MS", 0);
    cluster.network().set_round_trip(Duration::from_millis(round_trip));
    summary.add("nodes", cluster.ids().len());
    summary.add("network", format!("a proxy on every link, which adds {round_trip} ms per round trip"));
    let disk = if cluster.small_disk_node().is_some() { "a tmpfs, and a switch" } else { "a switch" };
    summary.add("disk-full method", disk);
    let node_clients = cluster.node_clients().await?;
    let tokens = Tokens::new(rng);
    tokens.enroll(&node_clients).await?;
    let clients = tokens.spawn_clients(&node_clients, rng);
    cluster.wait_for_logins(LOGINS_PER_ROUND).await?;
    let result = inject_faults(cluster, rng).await;
    // Report the progress so far even if a node failed to recover.
    add_statistics(summary, &cluster.timeline().record());
    result?;
    clients.stop().await?;

    scenario::report_progress(cluster, "fault injection finished");
    load::replay_otps(&node_clients, &tokens.all(), &cluster.timeline().record(), REPLAYED_OTPS, rng).await;
    let listing = invariant::liveness::check(&node_clients, "mixed", rng).await?;
    invariant::audited::check(cluster, &node_clients).await?;
    let compared = invariant::equal_digests::check(&node_clients, cluster.ids().len()).await?;
    let compared = if compared == 0 { "not reported".to_owned() } else { compared.to_string() };
    summary.add("nodes with matching digests", compared);
    scenario::report_progress(cluster, "consistency checks passed");
    let record = cluster.timeline().record();
    // Free the CPU for the checks below.
    cluster.kill(&cluster.running()).await?;
    let report = linearizable::check(&record);
    let lost = nothing_lost::violations(&record, &listing);
    add_statistics(summary, &record);
    summary.add("OTPs accepted twice", no_replay::violations(&record).len());
    summary.add("fresh OTPs rejected", invariant::no_false_rejection::violations(&record).len());
    summary.add("acknowledged changes lost", lost.len());
    summary.add(
        "tokens with a linearizable history",
        format!(
            "{} of {}, {} undecided",
            report.linearizable,
            report.linearizable + report.violations.len() + report.undecided,
            report.undecided
        ),
    );
    invariant::ensure_no_violations("nothing_lost", &lost)?;
    invariant::check_timeline(&record)?;
    ensure!(
        report.undecided * 20 <= report.linearizable,
        "the linearizability check was inconclusive for too many tokens"
    );
    Ok(())
}

/// The tokens, grouped by workload.
struct Tokens {
    /// Tokens whose OTPs are sent to all nodes concurrently.
    shared_tokens: Vec<Token>,
    /// Tokens whose logins rotate across the nodes.
    regular: Vec<Token>,
    /// Tokens whose OTPs an attacker tries to guess.
    guess_targets: Vec<Token>,
    /// TOTP tokens whose OTPs are sent to all nodes concurrently.
    totp: Vec<Token>,
}

impl Tokens {
    fn new(rng: &mut SeededRng) -> Self {
        Self {
            shared_tokens: Token::generate_batch("CONTESTED", 160, TokenKind::Hotp, rng),
            regular: Token::generate_batch("OWNED", 64, TokenKind::Hotp, rng),
            guess_targets: Token::generate_batch("GUESSED", 12, TokenKind::Hotp, rng),
            totp: Token::generate_batch("TIMED", 60, TokenKind::Totp, rng),
        }
    }

    fn all(&self) -> Vec<Token> {
        [&self.shared_tokens, &self.regular, &self.guess_targets].into_iter().flatten().cloned().collect()
    }

    async fn enroll(&self, node_clients: &[TestClient]) -> Result<()> {
        for tokens in [&self.shared_tokens, &self.regular, &self.guess_targets, &self.totp] {
            load::enroll_all(node_clients, tokens).await?;
        }
        Ok(())
    }

    fn spawn_clients(&self, node_clients: &[TestClient], rng: &mut SeededRng) -> Load {
        let mut clients = Load::default();
        for chunk in self.shared_tokens.chunks(20) {
            clients.spawn_simultaneous_logins(chunk.to_vec(), node_clients);
        }
        for chunk in self.regular.chunks(8) {
            clients.spawn_logins(chunk.to_vec(), node_clients);
        }
        for chunk in self.guess_targets.chunks(4) {
            clients.spawn_wrong_otp_logins(chunk.to_vec(), node_clients);
        }
        clients.spawn_simultaneous_totp_logins(self.totp.clone(), node_clients);
        for admin in 0..2 {
            clients.spawn_enrollments(&format!("NEW-{admin}-"), rng.next_u64(), node_clients);
        }
        clients.spawn_token_reads(self.shared_tokens.clone(), node_clients);
        clients.spawn_token_reads([self.regular.clone(), self.guess_targets.clone()].concat(), node_clients);
        clients
    }
}

/// Yields faults in random order, without repeating any until all have been used.
struct ShuffledFaults {
    all: Vec<Fault>,
    remaining: Vec<Fault>,
}

impl ShuffledFaults {
    fn new(all: &[Fault]) -> Self {
        Self { all: all.to_vec(), remaining: Vec::new() }
    }

    fn next(&mut self, rng: &mut SeededRng) -> Option<Fault> {
        if self.remaining.is_empty() {
            self.remaining.clone_from(&self.all);
            rng.shuffle(&mut self.remaining);
        }
        self.remaining.pop()
    }
}

async fn run_fixed_rounds(cluster: &mut Cluster, rng: &mut SeededRng) -> Result<()> {
    for faults in FAULT_SEQUENCE {
        let fault_duration = Duration::from_millis(rng.between(1_500, 2_500));
        run_round(cluster, rng, faults, fault_duration).await?;
    }
    Ok(())
}

async fn run_random_rounds(cluster: &mut Cluster, rng: &mut SeededRng, duration: Duration) -> Result<()> {
    let started = cluster.timeline().now();
    let (mut hard, mut soft) =
        (ShuffledFaults::new(&Fault::OUTAGE_FAULTS), ShuffledFaults::new(&Fault::DEGRADATION_FAULTS));
    while cluster.timeline().now().saturating_sub(started) < duration {
        wait::pause(Duration::from_millis(rng.between(500, 1_200))).await;
        let Some(first) = hard.next(rng) else { continue };
        let second = match rng.between(0, 3) {
            0 => None,
            1 | 2 => soft.next(rng),
            // A rolling restart waits for each node to be ready, which another hard fault may prevent.
            _ if first == Fault::RollingRestart => None,
            _ => rng.pick(&Fault::OUTAGE_FAULTS).copied().filter(|second| *second != Fault::RollingRestart),
        };
        let faults: Vec<Fault> = second.into_iter().chain([first]).collect();
        let fault_duration = Duration::from_millis(rng.between(500, 3_500));
        run_round(cluster, rng, &faults, fault_duration).await?;
    }
    Ok(())
}

/// Injects faults, heals them after `fault_duration`, and waits until the cluster accepts logins again.
async fn run_round(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    faults: &[Fault],
    fault_duration: Duration,
) -> Result<()> {
    let mut active_faults = ActiveFaults::default();
    for fault in faults {
        scenario::report_progress(cluster, fault.name());
        fault.inject(cluster, rng, &mut active_faults).await?;
    }
    wait::pause(fault_duration).await;
    active_faults.heal(cluster).await?;
    scenario::report_progress(cluster, "healed");
    cluster.wait_for_logins(LOGINS_PER_ROUND).await
}

fn add_statistics(summary: &mut ScenarioReport, record: &Record) {
    let total: usize = record.fault_counts.values().sum();
    let kinds: Vec<String> =
        record.fault_counts.iter().map(|(name, count)| format!("{count} {name}")).collect();
    summary.set("faults injected", format!("{total}: {}", kinds.join(", ")));
    let logins = record.attempts.len() - record.count(&Outcome::NotSent);
    summary.set("requests sent", logins + record.enrollments.len() + record.reads.len());
    summary.set(
        "enrollments acknowledged",
        record.enrollments.iter().filter(|enrollment| enrollment.acknowledged).count(),
    );
    summary.set_outcomes(record);
    let mut recoveries = recovers::recovery_times(record);
    recoveries.sort_unstable();
    let median = recoveries.get(recoveries.len() / 2).copied().unwrap_or_default();
    let worst = recoveries.last().copied().unwrap_or_default();
    summary.set(
        "time from quorum to first response",
        format!(
            "{} times, median {} ms, worst {} ms",
            recoveries.len(),
            median.as_millis(),
            worst.as_millis()
        ),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fixed_sequence_has_every_kind_of_fault() {
        for fault in Fault::OUTAGE_FAULTS.iter().chain(&Fault::DEGRADATION_FAULTS) {
            assert!(FAULT_SEQUENCE.iter().any(|round| round.contains(fault)), "{fault:?}");
        }
    }
}
