//! `tessera cluster snapshot`.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use serde_json::json;
use tessera_client::{ClusterStatus, TakeSnapshot};

use super::progress::{self, Poll};
use crate::command::connection::Connection;
use crate::output;

/// Default wait time. A snapshot of a million tokens normally takes seconds, but much longer on a slow disk.
const WAIT_SECONDS: u64 = 300;

#[derive(Args, Debug)]
pub(crate) struct Snapshot {
    #[command(flatten)]
    request: TakeSnapshot,
    /// Seconds to wait for the snapshot
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    wait: u64,
}

impl Snapshot {
    pub(super) async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        let admin = connection.connect().await?;
        let client = &admin.client;
        let before = client.cluster_status().await?;
        let requests = client.run(&self.request).await?;
        let targets: BTreeMap<u64, u64> = requests
            .iter()
            .filter(|requests| requests.problem.is_none())
            .map(|requests| (requests.node, applied_index(&before, requests.node)))
            .collect();
        let limit = Duration::from_secs(self.wait);
        let finished = progress::wait_for_status(client, "the snapshot", limit, |now| {
            let waiting = now
                .nodes
                .iter()
                .filter(|node| targets.get(&node.id).is_some_and(|index| node.snapshot < *index));
            let waiting: Vec<String> = waiting.map(|node| node.id.to_string()).collect();
            if waiting.is_empty() {
                return Poll::Done(now);
            }
            Poll::Pending(format!("waiting for the snapshot on node {}", waiting.join(", ")))
        })
        .await?;
        let nodes = finished.nodes.iter().filter(|node| targets.contains_key(&node.id));
        let positions: BTreeMap<String, u64> =
            nodes.map(|node| (node.id.to_string(), node.snapshot)).collect();
        let lines: Vec<String> =
            positions.iter().map(|(id, index)| format!("node {id}: snapshot up to entry {index}")).collect();
        output::print_results(connection.format(), lines, &json!({ "snapshots": positions }))?;
        let failed: Vec<String> = requests
            .into_iter()
            .filter_map(|requests| Some(format!("node {}: {}", requests.node, requests.problem?)))
            .collect();
        admin.finish()?;
        anyhow::ensure!(failed.is_empty(), "the snapshot failed on some nodes: {}", failed.join("; "));
        Ok(())
    }
}

fn applied_index(status: &ClusterStatus, node: u64) -> u64 {
    status.nodes.iter().find(|member| member.id == node).map_or(0, |member| member.applied)
}
