//! `tessera cluster status`.

use tessera_client::{ClusterStatus, NodeStatus};

use super::maintenance;
use super::progress::quorum_summary;
use crate::command::prelude::*;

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
            return output::json(&to_json(&status));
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
        maintenance::alarms(&status.nodes).iter().for_each(|alarm| output::line(alarm));
        for line in pending_changes(&status).iter().chain(&status.warnings) {
            output::line(line);
        }
        Ok(())
    }
}

/// Scripts know `supported_level` as `level`, and expect a string in `role` and `hindrance`.
fn to_json(status: &ClusterStatus) -> Value {
    let node = |node: &NodeStatus| {
        let mut fields = json!(node);
        output::add_field(&mut fields, "level", node.supported_level);
        output::add_field(&mut fields, "role", node.role.as_deref().unwrap_or_default());
        output::add_field(&mut fields, "hindrance", node.hindrance.as_deref().unwrap_or_default());
        fields
    };
    let mut fields = json!(status);
    output::add_field(&mut fields, "nodes", status.nodes.iter().map(node).collect::<Value>());
    fields
}

/// Describes the membership changes in progress.
fn pending_changes(status: &ClusterStatus) -> Vec<String> {
    let mut lines = Vec::new();
    for NodeStatus { id, condition, hindrance, .. } in &status.nodes {
        lines.push(match (condition.as_str(), hindrance) {
            ("joining", _) => format!("node {id} is joining and will become a voter once caught up"),
            ("leaving", None) => format!("node {id} is being removed"),
            ("leaving", Some(hindrance)) => format!("node {id} cannot be removed yet: {hindrance}"),
            _ => continue,
        });
    }
    lines.extend(status.expected.iter().map(|id| format!("node {id} is expected but has not joined yet")));
    lines
        .extend(status.invited.iter().map(|id| format!("node {id} has a join token but has not joined yet")));
    lines
}

fn row(node: &NodeStatus) -> Vec<String> {
    let number = |number: u64| if node.reachable { number.to_string() } else { "-".to_owned() };
    let text = |text: &str| if text.is_empty() { "-".to_owned() } else { text.to_owned() };
    vec![
        node.id.to_string(),
        text(&node.name),
        text(node.role.as_deref().unwrap_or_default()),
        if node.voter { "yes" } else { "no" }.to_owned(),
        number(node.term),
        number(node.last),
        number(node.applied),
        number(node.snapshot),
        number(node.lag),
        text(&node.version),
        number(node.supported_level.into()),
        maintenance::state(node).to_owned(),
        if node.reachable { "yes" } else { "no" }.to_owned(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_has_the_documented_fields_and_a_numeric_id() {
        let node = NodeStatus {
            id: 2,
            role: Some("leader".to_owned()),
            voter: true,
            condition: "settled".to_owned(),
            term: 3,
            last: 40,
            supported_level: 7,
            reachable: true,
            version: "1.2.3".to_owned(),
            name: "otp-1".to_owned(),
            ..NodeStatus::default()
        };
        let json =
            &to_json(&ClusterStatus { nodes: vec![node.clone()], ..ClusterStatus::default() })["nodes"][0];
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
            "supported_level",
            "digest",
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
        assert_eq!((json["level"].as_u64(), json["hindrance"].as_str()), (Some(7), Some("")));
        assert_eq!(
            row(&node),
            ["2", "otp-1", "leader", "yes", "3", "40", "0", "0", "0", "1.2.3", "7", "-", "yes"]
        );
        assert_eq!(compact_row(row(&node)), ["2", "otp-1", "leader", "yes", "0", "1.2.3", "-", "yes"]);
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
        let node = |id, condition: &str, blocker: &str| NodeStatus {
            id,
            condition: condition.to_owned(),
            hindrance: (!blocker.is_empty()).then(|| blocker.to_owned()),
            ..NodeStatus::default()
        };
        let nodes = vec![
            node(1, "settled", ""),
            node(2, "joining", ""),
            node(3, "leaving", ""),
            node(4, "leaving", "no majority"),
        ];
        let status = ClusterStatus { nodes, expected: vec![5], invited: vec![6], ..ClusterStatus::default() };
        let lines = pending_changes(&status);
        assert_eq!(lines.len(), 5, "{lines:?}");
        assert!(lines[0].starts_with("node 2 is joining") && lines[1] == "node 3 is being removed");
        assert_eq!(lines[2], "node 4 cannot be removed yet: no majority");
        assert_eq!(json!(status)["invited"], json!([6]));
    }
}
