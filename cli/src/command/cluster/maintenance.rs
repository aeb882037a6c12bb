//! `tessera cluster compare` and `snapshot`: check that all nodes hold the same state, and take snapshots of it.

use std::collections::BTreeMap;

use tessera_client::{ClusterStatus, CompareStates, NodeStatus, StateComparison, TakeSnapshot};

use super::progress::{self, Poll};
use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::exit::CheckIncomplete;
use crate::output::DIGEST_CHARS;

pub(super) async fn compare(connection: &Connection) -> anyhow::Result<()> {
    let admin = connection.connect().await?;
    // The server must respond before the client's own timeout expires.
    let limit = connection.timeout.saturating_sub(2).max(1);
    let comparison = admin.client.run(&CompareStates { limit: Some(limit) }).await?;
    let head = ["ID", "LOG INDEX", "DIGEST", "STATE"];
    output::list(connection.format(), &comparison, &head, rows(&comparison))?;
    admin.finish()?;
    ensure_equal(&comparison)
}

fn rows(comparison: &StateComparison) -> impl Iterator<Item = Vec<String>> {
    comparison.nodes.iter().map(|node| {
        let state = match (&node.digest, node.equal) {
            (None, _) => "no answer",
            (Some(_), true) => "equal",
            (Some(_), false) => "DIFFERS",
        };
        vec![
            node.id.to_string(),
            node.index.map_or("-".to_owned(), |index| index.to_string()),
            node.digest
                .as_deref()
                .map_or("-".to_owned(), |digest| digest.chars().take(DIGEST_CHARS).collect()),
            state.to_owned(),
        ]
    })
}

fn ensure_equal(comparison: &StateComparison) -> anyhow::Result<()> {
    if !comparison.equal {
        let others = comparison.nodes.iter().filter(|node| node.index.is_some() && !node.equal);
        anyhow::bail!(
            "state mismatch: node {} differs from {}",
            comparison.node,
            names(others.map(|node| node.id))
        );
    }
    if !comparison.complete {
        let unreachable = comparison.nodes.iter().filter(|node| node.index.is_none()).map(|node| node.id);
        return Err(CheckIncomplete(format!("no response from {}", names(unreachable))).into());
    }
    Ok(())
}

fn names(ids: impl Iterator<Item = u64>) -> String {
    let ids: Vec<String> = ids.map(|id| format!("node {id}")).collect();
    ids.join(", ")
}

/// Returns the value of the STATE column in `tessera cluster status`.
pub(super) fn state(node: &NodeStatus) -> &'static str {
    match (node.diverged, node.checkpoint) {
        (true, _) => "DIFFERS",
        (false, Some(_)) if node.reachable => "equal",
        (false, _) => "-",
    }
}

/// Returns an alarm message for each node whose state has diverged.
pub(super) fn alarms(nodes: &[NodeStatus]) -> Vec<String> {
    let diverged = nodes.iter().filter(|node| node.diverged && !node.diverged_from.is_empty());
    diverged
        .map(|node| {
            let others = names(node.diverged_from.iter().copied());
            format!("ALARM: the state of node {} differs from that of {others}", node.id)
        })
        .collect()
}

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

#[cfg(test)]
mod tests {
    use tessera_client::ComparedState;

    use super::*;
    use crate::exit;

    fn comparison(states: &[(u64, Option<bool>)]) -> StateComparison {
        let nodes: Vec<ComparedState> = states
            .iter()
            .map(|(id, equal)| ComparedState {
                id: *id,
                index: equal.map(|_| 40),
                digest: equal.map(|_| "00".repeat(32)),
                equal: *equal == Some(true),
            })
            .collect();
        StateComparison {
            node: 1,
            equal: nodes.iter().all(|node| node.equal || node.index.is_none()),
            complete: nodes.iter().all(|node| node.index.is_some()),
            nodes,
        }
    }

    #[test]
    fn the_exit_code_distinguishes_divergence_from_unreachable_nodes() {
        assert!(ensure_equal(&comparison(&[(1, Some(true)), (2, Some(true))])).is_ok());
        let error = ensure_equal(&comparison(&[(1, Some(true)), (2, None), (3, Some(false))])).unwrap_err();
        assert_eq!(exit::code(&error), exit::FAILED);
        assert!(error.to_string().ends_with("node 3"), "{error}");
        let error = ensure_equal(&comparison(&[(1, Some(true)), (2, None)])).unwrap_err();
        assert_eq!(exit::code(&error), exit::UNREACHABLE);
        assert_eq!(rows(&comparison(&[(2, Some(false))])).next().unwrap()[3], "DIFFERS");
    }

    #[test]
    fn only_the_outvoted_node_is_marked() {
        let node = |diverged: bool| NodeStatus {
            reachable: true,
            checkpoint: Some(9),
            diverged_from: vec![3],
            diverged,
            ..NodeStatus::default()
        };
        assert_eq!([state(&node(false)), state(&node(true))], ["equal", "DIFFERS"]);
        assert_eq!(alarms(&[node(false), node(true)]).len(), 1);
    }

    #[test]
    fn a_divergence_alarm_lists_the_disagreeing_nodes() {
        let node = NodeStatus { id: 3, diverged: true, diverged_from: vec![1, 2], ..NodeStatus::default() };
        assert_eq!(
            alarms(&[node, NodeStatus::default()]),
            ["ALARM: the state of node 3 differs from that of node 1, node 2"]
        );
    }
}
