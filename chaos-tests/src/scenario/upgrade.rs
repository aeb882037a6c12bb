//! Performs a rolling upgrade from a released binary under load. No login may fail.
//!
//! The old and new versions each take a turn as leader and send a snapshot to the other. One node is rolled back on
//! the way. The checks of the format level can fail only with a release of a lower level.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};

use super::measure;
use crate::cluster::{Cluster, Options};
use crate::environment::{self, SeededRng};
use crate::scenario::{self, ScenarioReport};
use crate::{invariant, operator, wait};

const LOGINS_PER_STEP: usize = 500;
/// A login writes over 200 bytes, so these steps exceed the one MiB of log that the nodes keep.
const STEPS_TO_FILL_LOG: usize = 11;
/// A node checks the size of its log once a second.
const PURGE_DELAY: Duration = Duration::from_secs(3);
const SNAPSHOT_ATTEMPTS: usize = 5;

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
        let (clients, node_clients) = measure::start_load(cluster, rng).await?;
        let observer = cluster.cluster_client().await?;
        let status = || async { observer.client().cluster_status().await.ok() };
        let old_level = wait::until("the cluster status", status).await?.format_level;

        for (name, leader, follower, program) in [
            ("old leader, new follower", 1, 2, &*new_program),
            ("new leader, old follower", 2, 3, old_program),
            ("old leader, two new followers", 1, 3, &*new_program),
            ("new leader, follower rolled back", 3, 2, old_program),
            ("rolled-back leader, new follower", 2, 1, &*new_program),
        ] {
            cluster.set_program(follower, program);
            restart_from_snapshot(cluster, leader, follower).await.context(name)?;
            report.add(name, "snapshot installed");
            let level = wait::until("the cluster status", status).await?.format_level;
            ensure!(level == old_level, "the format level changed while an old node was a member");
        }
        cluster.set_program(2, &new_program);
        cluster.terminate(2).await?;
        cluster.restart(&[2]).await?;
        let new_status = wait::until("the new format level", || async {
            status()
                .await
                .filter(|status| status.nodes.iter().all(|node| node.supported_level == status.format_level))
        });
        let new_level = new_status.await?.format_level;
        report.add("format level", format!("{}, then {}", old_level.unwrap_or(1), new_level.unwrap_or(1)));
        cluster.wait_for_logins(LOGINS_PER_STEP).await?;
        clients.stop().await?;
        invariant::ensure_all_accepted(&cluster.timeline().record())?;
        report.add("nodes with matching digests", invariant::equal_digests::check(&node_clients, 3).await?);
        measure::finish(cluster, &node_clients, rng, report).await
    };
    scenario::run_with("upgrade", 3, &options, body).await
}

/// Keeps `follower` down until `leader` has purged the entries that the follower is missing.
async fn restart_from_snapshot(cluster: &mut Cluster, leader: u64, follower: u64) -> Result<()> {
    let leader_id = leader.to_string();
    // Several attempts may be needed: openraft does not purge log entries that are being replicated, so the follower
    // may catch up without a snapshot.
    for _ in 0..SNAPSHOT_ATTEMPTS {
        if cluster.wait_for_leader().await? != leader {
            operator::run_ok(cluster, &[leader], &["cluster", "transfer-leadership", &leader_id]).await?;
        }
        cluster.terminate(follower).await?;
        for _ in 0..STEPS_TO_FILL_LOG {
            cluster.wait_for_logins(LOGINS_PER_STEP).await?;
        }
        operator::run_ok(cluster, &[leader], &["cluster", "snapshot", &leader_id]).await?;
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
