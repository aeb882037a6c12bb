//! `tessera cluster compare`: check that all nodes hold the same state.

use tessera_client::{CompareStates, NodeStatus, StateComparison};

use crate::command::connection::Connection;
use crate::exit::CheckIncomplete;
use crate::output::{self, DIGEST_CHARS};

pub(super) async fn run(connection: &Connection) -> anyhow::Result<()> {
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
