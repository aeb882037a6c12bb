//! Tests the harness on a real defect: a data directory is replaced by an older copy of itself.
//!
//! A node cannot detect that its only data directory was rolled back, so it loses acknowledged enrollments and accepts
//! used OTPs. The invariant checks must detect this; otherwise, their success in other scenarios would prove nothing.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant::{no_replay, nothing_lost};
use crate::load;
use crate::scenario::{self, ScenarioReport};

pub async fn run() -> Result<ScenarioReport> {
    scenario::run("rolled_back", 1, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let client = node_clients.first().context("there are no nodes")?;
    let early = load::enroll_hotp(&node_clients, "EARLY", 5, rng).await?;
    let node = cluster.ids();
    let data = cluster.data_dir(client.node.context("expected a single-node client")?)?.to_owned();
    let copy = data.with_extension("copy");
    cluster.kill(&node).await?;
    copy_directory(&data, &copy)?;
    cluster.restart(&node).await?;

    load::enroll_hotp(&node_clients, "LATE", 5, rng).await?;
    for token in &early {
        client.login(token, 0).await;
    }
    cluster.kill(&node).await?;
    fs::remove_dir_all(&data)?;
    fs::rename(&copy, &data)?;
    cluster.restart(&node).await?;

    let before = cluster.timeline().record();
    ensure!(no_replay::violations(&before).is_empty(), "replay detected before the rollback");
    let listing = client.tokens().await?;
    let lost = nothing_lost::violations(&before, &listing);
    for token in &early {
        client.login(token, 0).await;
    }
    let replays = no_replay::violations(&cluster.timeline().record());
    summary.add("losses found", lost.len());
    summary.add("replays found", replays.len());
    // Five enrollments and five counter updates are lost, and five OTPs are replayed.
    ensure!(lost.len() == 10, "not all lost changes were detected: {lost:?}");
    ensure!(replays.len() == 5, "not all replays were detected: {replays:?}");
    Ok(())
}

fn copy_directory(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_directory(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), &target)?;
        }
    }
    Ok(())
}
