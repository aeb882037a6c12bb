//! `tessera cluster status`.

use clap::Args;
use serde_json::json;
use tessera_client::{Client, ClusterStatus, NodeStatus};

use super::compare;
use super::progress::quorum_summary;
use crate::output::{self, Format};

#[derive(Args, Debug)]
pub(crate) struct Status {
    /// Also show log positions; implied on wide terminals and when output is redirected
    #[arg(long)]
    wide: bool,
}

/// Each column's header, and whether it appears only in wide output.
///
/// Scripts select columns by position, so a new one goes last, after the optional `ZONE`.
const COLUMNS: [(&str, bool); 13] = [
    ("ID", false),
    ("NAME", false),
    ("ROLE", false),
    ("VOTE", false),
    ("TERM", true),
    ("LAST", true),
    ("APPLIED", true),
    ("SNAPSHOT", true),
    ("LAG", false),
    ("VERSION", false),
    ("LEVEL", true),
    ("STATE", false),
    ("REACHABLE", false),
];

/// Drops the columns that appear only in wide output.
fn compact_row<T>(cells: impl IntoIterator<Item = T>) -> Vec<T> {
    cells
        .into_iter()
        .zip(COLUMNS)
        .filter(|(_, (_, is_wide_only))| !is_wide_only)
        .map(|(cell, _)| cell)
        .collect()
}

impl Status {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let status = client.cluster_status().await?;
        if format == Format::Json {
            return output::json(&json!(status));
        }
        let is_wide = self.wide || output::is_wide();
        let head = COLUMNS.map(|(name, _)| name);
        let mut head = if is_wide { head.to_vec() } else { compact_row(head) };
        head.extend(status.nodes.iter().any(|node| node.zone.is_some()).then_some("ZONE"));
        let rows = status.nodes.iter().map(|node| {
            let mut cells = if is_wide { row(node) } else { compact_row(row(node)) };
            cells.extend(node.zone.clone());
            cells.resize(head.len(), "-".to_owned());
            cells
        });
        output::table(&head, rows);
        output::line(&quorum_summary(&status));
        compare::alarms(&status.nodes).iter().for_each(|alarm| output::line(alarm));
        for line in pending_changes(&status).iter().chain(&status.warnings) {
            output::line(line);
        }
        Ok(())
    }
}

/// Describes the membership changes in progress.
fn pending_changes(status: &ClusterStatus) -> Vec<String> {
    let mut lines = Vec::new();
    for node in &status.nodes {
        match node.condition.as_str() {
            "joining" => {
                lines.push(format!("node {} is joining and will become a voter once caught up", node.id));
            }
            "leaving" if node.hindrance.is_empty() => {
                lines.push(format!("node {} is being removed", node.id));
            }
            "leaving" => lines.push(format!("node {} cannot be removed yet: {}", node.id, node.hindrance)),
            _ => {}
        }
    }
    lines.extend(status.expected.iter().map(|id| format!("node {id} is expected but has not joined yet")));
    lines
        .extend(status.invited.iter().map(|id| format!("node {id} has a join token but has not joined yet")));
    lines
}

fn row(node: &NodeStatus) -> Vec<String> {
    let number = |number: Option<i64>| match number {
        Some(number) if node.reachable => number.to_string(),
        _ => "-".to_owned(),
    };
    let text = |text: &str| if text.is_empty() { "-".to_owned() } else { text.to_owned() };
    vec![
        node.id.clone(),
        text(&node.name),
        text(&node.role),
        if node.voter { "yes" } else { "no" }.to_owned(),
        number(node.term),
        number(node.last),
        number(node.applied),
        number(node.snapshot),
        number(node.lag),
        text(&node.version),
        number(node.supported_level),
        compare::state(node).to_owned(),
        if node.reachable { "yes" } else { "no" }.to_owned(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_has_the_documented_fields_and_a_numeric_id() {
        let node = NodeStatus {
            id: "2".to_owned(),
            role: "leader".to_owned(),
            voter: true,
            condition: "settled".to_owned(),
            term: Some(3),
            last: Some(40),
            reachable: true,
            version: "1.2.3".to_owned(),
            name: "otp-1".to_owned(),
            ..NodeStatus::default()
        };
        let json = json!(node);
        let keys: Vec<&str> = json.as_object().unwrap().keys().map(String::as_str).collect();
        let mut expected = [
            "id",
            "name",
            "role",
            "term",
            "last",
            "applied",
            "snapshot",
            "lag",
            "version",
            "level",
            "checkpoint",
            "diverged_from",
            "diverged",
            "quarantined",
            "reachable",
            "voter",
            "condition",
            "hindrance",
            "raft_addr",
            "api_url",
            "zone",
        ];
        expected.sort_unstable();
        let mut keys = keys;
        keys.sort_unstable();
        assert_eq!(keys, expected);
        assert_eq!((json["id"].as_u64(), json["term"].as_i64()), (Some(2), Some(3)));
        assert_eq!(
            row(&node),
            ["2", "otp-1", "leader", "yes", "3", "40", "-", "-", "-", "1.2.3", "-", "-", "yes"]
        );
        assert_eq!(compact_row(row(&node)), ["2", "otp-1", "leader", "yes", "-", "1.2.3", "-", "yes"]);
        let offline_node = NodeStatus { reachable: false, ..node };
        assert_eq!(row(&offline_node)[4..6], ["-", "-"]);
    }

    #[test]
    fn columns_keep_their_positions() {
        let expected = "ID NAME ROLE VOTE TERM LAST APPLIED SNAPSHOT LAG VERSION LEVEL STATE REACHABLE";
        assert_eq!(COLUMNS.map(|(name, _)| name).join(" "), expected);
    }

    #[test]
    fn pending_membership_changes_are_listed() {
        let node = |id: &str, condition: &str, blocker: &str| NodeStatus {
            id: id.to_owned(),
            condition: condition.to_owned(),
            hindrance: blocker.to_owned(),
            ..NodeStatus::default()
        };
        let nodes = vec![
            node("1", "settled", ""),
            node("2", "joining", ""),
            node("3", "leaving", ""),
            node("4", "leaving", "no majority"),
        ];
        let status = ClusterStatus { nodes, expected: vec![5], invited: vec![6], ..ClusterStatus::default() };
        let lines = pending_changes(&status);
        assert_eq!(lines.len(), 5, "{lines:?}");
        assert!(lines[0].starts_with("node 2 is joining") && lines[1] == "node 3 is being removed");
        assert_eq!(lines[2], "node 4 cannot be removed yet: no majority");
        assert_eq!(json!(status)["invited"], json!([6]));
    }
}
