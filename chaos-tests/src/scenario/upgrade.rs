//! Performs a rolling upgrade from the latest release under load. No login may fail, and no OTP may be accepted twice.
//!
//! Two of three nodes are upgraded, rolled back and upgraded again before the last one follows. The old and new versions
//! each take a turn as leader and send a snapshot to the other.

mod callers;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};

use super::measure;
use crate::cluster::{Cluster, Options};
use crate::environment::{self, SeededRng};
use crate::oracle::Token;
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::Outcome;
use crate::{invariant, load, operator, wait};

const LOGINS_PER_STEP: usize = 500;
/// More than the one MiB of log that the nodes keep.
const BYTES_TO_FILL_LOG: u64 = 1_300_000;
const WRITTEN_METRIC: &str = "tessera_raft_log_written_bytes_total";
/// A node checks the size of its log once a second.
const PURGE_DELAY: Duration = Duration::from_secs(3);
const SNAPSHOT_ATTEMPTS: usize = 5;
const LEVEL_METRIC: &str = "tessera_raft_format_level";

/// Starts three nodes with `old_program` and upgrades them to the program under test.
pub async fn run(old_program: &Path) -> Result<ScenarioReport> {
    let options = Options {
        log_mib: Some(1),
        initial_program: Some(old_program.to_owned()),
        wan_timing: true,
        ..Options::default()
    };
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, report: &mut ScenarioReport| {
        let new_program = environment::binary_under_test()?;
        callers::add(cluster).await?;
        let (clients, node_clients) = measure::start_load(cluster, rng).await?;
        let tokens = load::enroll_hotp(&node_clients, "REPLAY", node_clients.len(), rng).await?;
        let mut replays = Replays { node_clients: &node_clients, tokens, counter: 0 };
        replays.check().await?;
        callers::check(cluster).await?;
        let old_level = cluster.metric(1, LEVEL_METRIC).await?;

        // The last column is the leader that sends a snapshot. Without one, the node continues from its own log.
        for (name, node, program, snapshot_leader) in [
            ("old leader, new follower", 2, &*new_program, Some(1)),
            ("new leader, old follower", 3, old_program, Some(2)),
            ("old leader, two new followers", 3, &*new_program, Some(1)),
            ("new leader, follower rolled back", 2, old_program, Some(3)),
            ("all nodes rolled back", 3, old_program, None),
            ("rolled-back leader, new follower", 2, &*new_program, Some(3)),
            ("two nodes upgraded again", 3, &*new_program, None),
        ] {
            cluster.set_program(node, program);
            match snapshot_leader {
                Some(leader) => restart_from_snapshot(cluster, leader, node).await.context(name)?,
                None => restart(cluster, node).await.context(name)?,
            }
            replays.check().await.context(name)?;
            callers::check(cluster).await.context(name)?;
            ensure_level(cluster, old_level).await.context(name)?;
            report.add(name, "every node serves");
        }
        cluster.set_program(1, &new_program);
        restart(cluster, 1).await?;
        callers::check(cluster).await?;
        let new_level = wait_for_newest_level(cluster).await?;
        report.add("format level", format!("{old_level}, then {new_level}"));
        // The sessions of 0.4.0 end at this point, as the changelog says.
        cluster.log_in_again(&node_clients).await?;
        cluster.wait_for_logins(LOGINS_PER_STEP).await?;
        replays.check().await?;
        callers::check(cluster).await?;
        clients.stop().await?;
        // The replays went to single nodes, whereas the load fails over.
        let mut record = cluster.timeline().record();
        record.attempts.retain(|attempt| attempt.node.is_none());
        invariant::ensure_all_accepted(&record)?;
        report.add("nodes with matching digests", invariant::equal_digests::check(&node_clients, 3).await?);
        measure::finish(cluster, &node_clients, rng, report).await
    };
    scenario::run_with("upgrade", 3, &options, body).await
}

/// A token for each node, which is used once per step.
struct Replays<'a> {
    node_clients: &'a [TestClient],
    tokens: Vec<Token>,
    counter: u64,
}

impl Replays<'_> {
    /// Checks that every node rejects the OTPs of the previous step, and accepts a new one.
    async fn check(&mut self) -> Result<()> {
        for (client, token) in self.node_clients.iter().zip(&self.tokens) {
            if let Some(used) = self.counter.checked_sub(1) {
                let outcomes = load::login_on_all_nodes(self.node_clients, token, used).await;
                let are_rejected = outcomes.iter().all(|outcome| *outcome == Outcome::Rejected);
                ensure!(are_rejected, "the nodes returned {outcomes:?} for a used OTP");
            }
            let outcome = client.login(token, self.counter).await;
            ensure!(
                outcome == Outcome::Accepted,
                "node {:?} returned {outcome:?} for a new OTP",
                client.node
            );
        }
        self.counter += 1;
        Ok(())
    }
}

pub(super) async fn ensure_level(cluster: &Cluster, expected: u64) -> Result<()> {
    for id in cluster.ids() {
        let level = cluster.metric(id, LEVEL_METRIC).await?;
        ensure!(level == expected, "node {id} is at format level {level} instead of {expected}");
    }
    Ok(())
}

/// Waits until all nodes use the highest format level that their program supports, and returns that level.
pub(super) async fn wait_for_newest_level(cluster: &Cluster) -> Result<u64> {
    let newest = cluster.metric(1, "tessera_raft_supported_format_level").await?;
    wait::until("the new format level", || async { ensure_level(cluster, newest).await.ok() }).await?;
    Ok(newest)
}

async fn restart(cluster: &mut Cluster, node: u64) -> Result<()> {
    cluster.terminate(node).await?;
    cluster.restart(&[node]).await?;
    cluster.wait_for_logins(LOGINS_PER_STEP).await
}

/// Keeps `follower` down until `leader` has purged the entries that the follower is missing.
async fn restart_from_snapshot(cluster: &mut Cluster, leader: u64, follower: u64) -> Result<()> {
    // Several attempts may be needed: openraft does not purge log entries that are being replicated, so the follower
    // may catch up without a snapshot.
    for _ in 0..SNAPSHOT_ATTEMPTS {
        operator::transfer_leadership(cluster, leader).await?;
        cluster.terminate(follower).await?;
        let full = cluster.metric(leader, WRITTEN_METRIC).await? + BYTES_TO_FILL_LOG;
        while cluster.metric(leader, WRITTEN_METRIC).await? < full {
            cluster.wait_for_logins(LOGINS_PER_STEP).await?;
        }
        operator::run_ok(cluster, &[leader], &["cluster", "snapshot", &leader.to_string()]).await?;
        wait::pause(PURGE_DELAY).await;
        cluster.restart(&[follower]).await?;
        cluster.wait_for_logins(LOGINS_PER_STEP).await?;
        let received = cluster.metric(follower, "tessera_raft_snapshots_received_total").await?;
        if received > 0 && cluster.wait_for_leader().await? == leader {
            return Ok(());
        }
    }
    bail!("node {leader} sent no snapshot to node {follower}")
}
