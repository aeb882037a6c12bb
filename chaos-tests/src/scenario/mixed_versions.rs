//! Injects every fault into a cluster of two versions, once with each version as leader, and then rolls it back.
//!
//! A release build ignores fault switches, so its clock and disk stay healthy. [`super::upgrade`] checks that snapshots
//! are sent in both directions.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::mixed::{self, FAULT_SEQUENCE, LOGINS_PER_ROUND};
use crate::cluster::{Cluster, Options};
use crate::environment::{self, SeededRng};
use crate::operator;
use crate::scenario::{self, ScenarioReport};

/// This node is never upgraded, so the format level cannot rise.
const OLD_NODE: u64 = 1;
const NEW_NODE: u64 = 2;

pub async fn run(old_program: &Path, nodes: u16) -> Result<ScenarioReport> {
    let options =
        Options { initial_program: Some(old_program.to_owned()), log_mib: Some(1), ..mixed::options() };
    scenario::run_with("mixed_versions", nodes, &options, async |cluster, rng, summary| {
        mixed::check_under_load(cluster, rng, summary, async |cluster, rng| {
            inject_faults(cluster, rng, old_program).await?;
            roll_back(cluster, old_program).await.context("the rollback")
        })
        .await
    })
    .await
}

async fn inject_faults(cluster: &mut Cluster, rng: &mut SeededRng, old_program: &Path) -> Result<()> {
    let new_program = environment::binary_under_test()?;
    restart_with(cluster, &[NEW_NODE], &new_program).await?;
    let mut majorities = [("old", old_program), ("new", &*new_program)];
    rng.shuffle(&mut majorities);
    for (faults, (majority, program)) in FAULT_SEQUENCE.into_iter().zip(majorities.into_iter().cycle()) {
        for id in cluster.ids().into_iter().filter(|id| *id > NEW_NODE) {
            restart_with(cluster, &[id], program).await?;
        }
        for (version, leader) in [("old", OLD_NODE), ("new", NEW_NODE)] {
            let name = format!("{version} leader, {majority} majority");
            scenario::report_progress(cluster, &name);
            operator::transfer_leadership(cluster, leader).await?;
            let duration = Duration::from_millis(rng.between(1_500, 2_500));
            let round = mixed::run_round(cluster, rng, faults, duration).await;
            round.with_context(|| format!("{faults:?} with {name}"))?;
        }
    }
    Ok(())
}

/// The old version must start from the vote, log and snapshot that a crashed leader of the new version left behind.
async fn roll_back(cluster: &mut Cluster, old_program: &Path) -> Result<()> {
    operator::transfer_leadership(cluster, NEW_NODE).await?;
    let snapshot = ["cluster", "snapshot", &NEW_NODE.to_string()];
    operator::retry_while_unavailable(cluster, &[NEW_NODE], &snapshot).await?;
    cluster.wait_for_logins(LOGINS_PER_ROUND).await?;
    let ids = cluster.ids();
    restart_with(cluster, &ids, old_program).await?;
    operator::transfer_leadership(cluster, NEW_NODE).await?;
    cluster.wait_for_logins(LOGINS_PER_ROUND).await
}

async fn restart_with(cluster: &mut Cluster, ids: &[u64], program: &Path) -> Result<()> {
    cluster.kill(ids).await?;
    for id in ids {
        cluster.set_program(*id, program);
    }
    cluster.restart(ids).await
}
