//! Corrupts the middle or the end of a stopped follower's write-ahead log.
//!
//! The follower must refuse to start and explain how to rejoin, while the other nodes keep serving. With entries
//! missing from its log, it could cast a vote that loses acknowledged writes. It then rejoins as a new node, as
//! documented.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant;
use crate::load;
use crate::operator;
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;

/// The error message must state the problem and the fix.
const EXPECTED_PHRASES: [&str; 3] = ["corrupt", "wipe its data directory", "tessera cluster join"];

/// The part of the log to corrupt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogPart {
    Middle,
    /// The last acknowledged record.
    Tail,
}

pub async fn run(part: LogPart) -> Result<ScenarioReport> {
    let scenario = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        scenario(part, cluster, rng, summary).await
    };
    scenario::run("corrupt_log", 3, scenario).await
}

async fn scenario(
    part: LogPart,
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    load::enroll_hotp(&node_clients, "CORRUPT", 200, rng).await?;
    let observer = cluster.cluster_client().await?;
    let leader = cluster.leader(&observer).await?;
    let follower = cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
    match part {
        LogPart::Middle => cluster.kill(&[follower]).await?,
        // Stop gracefully. After a kill, the last record might be unacknowledged, and the node could safely discard it.
        LogPart::Tail => cluster.terminate(follower).await?,
    }

    let segment = largest_segment(cluster.data_dir(follower)?)?;
    let offset = corrupt(&segment, part)?;
    summary
        .add("corrupted", format!("{} at byte {offset}", segment.file_name().unwrap_or_default().display()));
    let (status, text) = cluster.launch_expecting_exit(follower).await?;
    summary.add("exit status", status);
    summary.add("message", text.lines().last().unwrap_or_default());
    ensure!(!status.success(), "expected a startup failure, but the node exited with {status}");
    for part in EXPECTED_PHRASES {
        ensure!(text.contains(part), "the message does not contain {part:?}:\n{text}");
    }
    ensure!(!text.contains("panicked"), "the node panicked:\n{text}");

    let others: Vec<TestClient> =
        node_clients.into_iter().filter(|client| client.node != Some(follower)).collect();
    invariant::liveness::check(&others, "corrupt", rng).await?;

    fs::remove_dir_all(cluster.data_dir(follower)?)?;
    let survivors: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != follower).collect();
    let new = operator::replace_node(cluster, &survivors, follower).await?;
    summary.add("rejoined as node", new);
    let node_clients = cluster.node_clients().await?;
    let listing = invariant::liveness::check(&node_clients, "replaced", rng).await?;
    invariant::audited::check(cluster, &node_clients).await?;
    invariant::equal_digests::check(&node_clients, 3).await?;
    let record = cluster.timeline().record();
    invariant::check_timeline(&record)?;
    invariant::ensure_no_violations("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))
}

fn largest_segment(data_dir: &Path) -> Result<PathBuf> {
    let mut directories = vec![data_dir.to_owned()];
    let mut segments: Vec<(u64, PathBuf)> = Vec::new();
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(&directory)? {
            let path = entry?.path();
            if path.is_dir() {
                directories.push(path);
            } else if path.extension().is_some_and(|end| end == "wal") {
                segments.push((fs::metadata(&path)?.len(), path));
            }
        }
    }
    segments.sort();
    Ok(segments.pop().with_context(|| format!("no write-ahead log found in {}", data_dir.display()))?.1)
}

/// Corrupts a few bytes in the used part of a segment and returns their offset.
fn corrupt(segment: &Path, part: LogPart) -> Result<u64> {
    const CORRUPT_BYTES: usize = 8;
    let bytes = fs::read(segment)?;
    // The file is filled with zeros after the last record.
    let used = bytes.iter().rposition(|byte| *byte != 0).context("the segment is empty")?;
    let first = match part {
        LogPart::Middle => used / 2,
        LogPart::Tail => used.saturating_sub(CORRUPT_BYTES),
    };
    let changed: Vec<u8> = bytes.iter().skip(first).take(CORRUPT_BYTES).map(|byte| byte ^ 0x55).collect();
    let offset = u64::try_from(first)?;
    OpenOptions::new().write(true).open(segment)?.write_all_at(&changed, offset)?;
    Ok(offset)
}
