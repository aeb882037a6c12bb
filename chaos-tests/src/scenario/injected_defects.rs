//! Tests the harness on known defects (`raft/src/diagnostics/fault_injection.rs`).
//!
//! Each defect is injected into all nodes and must be detected by the corresponding invariant. Without the defect, the
//! same scenario must report no violations.
//!
//! This shows that passing the invariants in the other scenarios is meaningful.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant::{
    linearizable, liveness, monotonic_counters, no_false_rejection, no_replay, nothing_lost,
};
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::{Listing, TestClient};
use crate::timeline::Record;
use crate::wait;

/// Number of requests that must complete before a fault is injected.
const WARMUP_REQUESTS: usize = 200;

/// Makes nodes acknowledge log entries 200 ms before flushing them. The delay must stay well below the election
/// timeout, because elections wait for the log to be flushed.
const EARLY_ACK_FAULT: &str = "report-before-flush-ms 200";

/// Maximum number of attempts. In about half of the attempts, no data is lost, because the new leader had flushed all
/// entries.
const KILLS_MAX: usize = 20;

/// Number of times that the leader's responses are dropped.
const ROUNDS: usize = 6;

/// A round triggers the defect only if the follower has a login in flight, so more rounds may be needed.
const ROUNDS_MAX: usize = 40;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefectInjected {
    /// Control run without the defect.
    No,
    Yes,
}

struct ViolationCounts {
    replay_violations: usize,
    false_rejections: usize,
    monotonic_counters: usize,
    durability_violations: usize,
    linearizability: usize,
}

impl ViolationCounts {
    fn count(record: &Record, listing: &Listing, summary: &mut ScenarioReport) -> Self {
        let counts = Self {
            replay_violations: no_replay::violations(record).len(),
            false_rejections: no_false_rejection::violations(record).len(),
            monotonic_counters: monotonic_counters::violations(record).len(),
            durability_violations: nothing_lost::violations(record, listing).len(),
            linearizability: linearizable::check(record).violations.len(),
        };
        summary.set_outcomes(record);
        summary.add("violations of no_replay", counts.replay_violations);
        summary.add("violations of no_false_rejection", counts.false_rejections);
        summary.add("violations of monotonic_counters", counts.monotonic_counters);
        summary.add("violations of nothing_lost", counts.durability_violations);
        summary.add("violations of linearizable", counts.linearizability);
        counts
    }

    fn total(&self) -> usize {
        let Self {
            replay_violations: no_replay,
            false_rejections,
            monotonic_counters: decreases,
            durability_violations: nothing_lost,
            linearizability: non_linearizable,
        } = self;
        no_replay + false_rejections + decreases + nothing_lost + non_linearizable
    }
}

/// Checks that each of `detectors` found the injected defect, or that there are no violations if no defect was
/// injected.
fn check_detection(
    injected: DefectInjected,
    counts: &ViolationCounts,
    detectors: &[(&str, usize)],
) -> Result<()> {
    match injected {
        DefectInjected::No => {
            ensure!(counts.total() == 0, "found violations although no defect was injected");
        }
        DefectInjected::Yes => {
            for (name, count) in detectors {
                ensure!(*count > 0, "{name} did not detect the injected defect");
            }
        }
    }
    Ok(())
}

fn options(injected: DefectInjected, defect: &str) -> Options {
    let faults = if injected == DefectInjected::Yes { vec![defect.to_owned()] } else { Vec::new() };
    Options { faults, ..Options::default() }
}

/// Injects a bug that makes nodes apply transactions despite stale reads, then triggers the bug by sending each OTP to
/// all nodes at once.
pub async fn skipped_revision_check(injected: DefectInjected) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        // Enable the defect only after bootstrap. Otherwise one of two concurrent node admissions would be lost.
        for id in cluster.ids().into_iter().filter(|_| injected == DefectInjected::Yes) {
            cluster.set_fault(id, "skip-revision-check")?;
        }
        let node_clients = cluster.node_clients().await?;
        let tokens = load::enroll_hotp(&node_clients, "TWICE", 60, rng).await?;
        for counter in 0..3 {
            // Concurrent logins share log entries, which takes far less time than one entry for each.
            for batch in tokens.chunks(10) {
                join_all(batch.iter().map(|token| load::login_on_all_nodes(&node_clients, token, counter)))
                    .await;
            }
        }
        let listing = node_clients.first().context("there are no nodes")?.tokens().await?;
        let counts = ViolationCounts::count(&cluster.timeline().record(), &listing, summary);
        check_detection(
            injected,
            &counts,
            &[("no_replay", counts.replay_violations), ("linearizable", counts.linearizability)],
        )
    };
    scenario::run("skipped_revision_check", 3, body).await
}

/// Makes nodes report entries as durable before flushing them, and exposes this by killing all nodes under load.
///
/// Only two of the three nodes are restarted. The third may have applied entries that the other two lost; Raft cannot
/// recover from that, and the node would stop. With just two nodes, whichever is elected has every entry that the other
/// has.
pub async fn reported_before_flush(injected: DefectInjected) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        let mut node_clients = cluster.node_clients().await?;
        let (mut lost, mut kills) = (0, 0);
        while lost == 0 && kills < KILLS_MAX && (kills == 0 || injected == DefectInjected::Yes) {
            kills += 1;
            lost = kill_all_under_load(cluster, &mut node_clients, &format!("{kills}"), rng).await?;
        }
        let listing = node_clients.first().context("there are no nodes")?.tokens().await?;
        let mut counts = ViolationCounts::count(&cluster.timeline().record(), &listing, summary);
        counts.durability_violations = counts.durability_violations.saturating_add(lost);
        summary.add("full-cluster kills", kills);
        summary.add("acknowledged changes lost in the last kill", lost);
        check_detection(injected, &counts, &[("nothing_lost", lost)])
    };
    let options = options(injected, EARLY_ACK_FAULT);
    scenario::run_with("reported_before_flush", 3, &options, body).await
}

/// Kills all nodes, restarts a majority and replays every OTP. Returns the number of acknowledged writes lost. The
/// client list is truncated to the restarted nodes.
async fn kill_all_under_load(
    cluster: &mut Cluster,
    node_clients: &mut Vec<TestClient>,
    name: &str,
    rng: &mut SeededRng,
) -> Result<usize> {
    let users = load::enroll_hotp(node_clients, &format!("LOST-{name}-"), 64, rng).await?;
    let mut clients = Load::default();
    for chunk in users.chunks(8) {
        clients.spawn_logins(chunk.to_vec(), node_clients);
    }
    for admin in 0..4 {
        clients.spawn_enrollments(&format!("NEW-{name}-{admin}-"), rng.next_u64(), node_clients);
    }
    wait_for_requests(&clients).await?;
    cluster.kill(&cluster.running()).await?;
    clients.stop().await?;
    let before = cluster.timeline().record();
    node_clients.truncate(cluster.ids().len() / 2 + 1);
    cluster.restart(&node_clients.iter().filter_map(|client| client.node).collect::<Vec<_>>()).await?;
    let listed = || async { node_clients.first()?.tokens().await.ok() };
    let listing = wait::until("a list of tokens", listed).await?;
    load::replay_otps(node_clients, &users, &before, load::ALL, rng).await;
    Ok(nothing_lost::violations(&before, &listing).len())
}

/// Injects a defect that makes nodes discard the reply table. To trigger the defect, the scenario drops the leader's
/// responses, so that a follower proposes its transactions again.
pub async fn dropped_reply_table(injected: DefectInjected) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        let node_clients = cluster.node_clients().await?;
        let users = load::enroll_hotp(&node_clients, "AGAIN", 96, rng).await?;
        let guess_targets = load::enroll_hotp(&node_clients, "GUESSED", 16, rng).await?;
        let mut clients = Load::default();
        for chunk in users.chunks(6) {
            clients.spawn_logins(chunk.to_vec(), &node_clients);
        }
        for chunk in guess_targets.chunks(2) {
            clients.spawn_wrong_otp_logins(chunk.to_vec(), &node_clients);
        }
        wait_for_requests(&clients).await?;
        for round in 0..ROUNDS_MAX {
            let is_exposed = || !no_false_rejection::violations(&cluster.timeline().record()).is_empty();
            if round >= ROUNDS && (injected == DefectInjected::No || is_exposed()) {
                break;
            }
            // On a busy machine, the previous round may have caused an election.
            let leader = cluster.wait_for_leader().await?;
            let follower =
                cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
            drop_responses(cluster, leader, follower).await;
            // The next round needs requests in flight.
            cluster.wait_for_logins(1).await?;
        }
        clients.stop().await?;
        let listing = liveness::check(&node_clients, "again", rng).await?;
        let counts = ViolationCounts::count(&cluster.timeline().record(), &listing, summary);
        let detectors =
            [("no_false_rejection", counts.false_rejections), ("linearizable", counts.linearizability)];
        check_detection(injected, &counts, &detectors)
    };
    scenario::run_with("dropped_reply_table", 3, &options(injected, "drop-replies"), body).await
}

/// Drops the leader's responses to a follower, then resets the connections.
async fn drop_responses(cluster: &Cluster, leader: u64, follower: u64) {
    let network = cluster.network();
    network.cut(leader, follower);
    wait::pause(Duration::from_millis(200)).await;
    network.reset(follower, leader);
    network.heal();
    wait::pause(Duration::from_millis(400)).await;
}

async fn wait_for_requests(clients: &Load) -> Result<()> {
    wait::until("requests to be answered", || async {
        (clients.completed() >= WARMUP_REQUESTS).then_some(())
    })
    .await
}
