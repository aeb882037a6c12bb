//! `tessera audit`: search and export the audit log, and verify its integrity on every node.

mod search;
#[cfg(feature = "server")]
mod stopped_node;
#[cfg(feature = "server")]
mod verify_export;

use std::collections::BTreeMap;

use serde::Serialize;
use tessera_client::{AuditGap, GetAuditKey, GetAuditStatus, HistoryCheck};

pub(super) use self::search::note_if_unavailable;
use super::connection::{AdminClient, Connection};
use crate::command::prelude::*;
use crate::exit::CheckIncomplete;
use crate::output::DIGEST_CHARS;

#[derive(Debug, Subcommand)]
pub(crate) enum Audit {
    /// Search the audit log, newest rows first.
    ///
    /// Searches use an index and do not block logins; a node runs two at a time. Results are checked against the next
    /// signature, and failures are reported. Row numbers have gaps because signatures and reports are rows too. Very
    /// long values are stored truncated.
    #[command(after_help = "Examples:\n  tessera audit search --owner alice --failed\n  \
        tessera audit search --action 'admin/*' --at '2026-11-21*' -n 100\n  \
        tessera audit search --where 'info=*realm*' --json")]
    Search(search::Search),
    /// Show how far back the audit log reaches, its size and its gaps.
    #[command(after_help = "Example:\n  tessera audit status")]
    Status,
    /// Export the audit log for offline verification, or as CSV.
    ///
    /// The export has one JSON object per line. The first gives the position in the chain before the first row, and
    /// each further line has a row's `number`, `hash` and contents. The hash is SHA-256 over the previous hash, the
    /// row number as 8 big-endian bytes, and the row as stored.
    ///
    /// A `Seal` row holds an Ed25519 signature of the text `audit trail up to row N, sha256 HASH, signed TIME`. You
    /// can check it with `openssl pkeyutl -verify -pubin -inkey audit-key.pem -rawin -in text -sigfile signature`.
    /// The first line's `end` is such a signature of the last exported row.
    ///
    /// Its `gaps` are the lost ranges. Each signs the text `audit gap FIRST LAST UNSIGNED_FROM SINCE UNTIL
    /// PREVIOUS_HASH NEXT_DIGEST RECORDED_AT`, with hexadecimal hashes and `-` for null. `next_digest` is the hash of
    /// the row after the gap, computed with its own `hash` as the previous one.
    #[command(
        after_help = "Examples:\n  tessera audit export audit.jsonl\n  tessera audit export audit.csv --csv"
    )]
    Export(search::Export),
    /// Print the public key that verifies audit log signatures.
    #[command(
        after_help = "Example:\n  tessera audit key > audit-key.pem\n\nStore the key outside the cluster."
    )]
    Key {
        /// Read the data directory of the stopped node with this configuration file
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
    },
    /// Verify the hash chain and signatures of the audit log on every node, and compare the nodes.
    #[command(
        after_help = "Exits with 1 if a row was modified, lost, removed or reordered, if no rows are signed, or if \
            two nodes differ; with 3 if a node is unreachable. Each node is contacted at the URL in its own \
            configuration. --file works offline, and also fails if the last rows are unsigned. A part of an export \
            can verify too, so check the first and last row that it prints.\n\nExamples:\n  tessera audit verify\n  tessera audit verify --json\n  \
        tessera audit verify --file audit.jsonl --key audit-key.pem"
    )]
    Verify(Verify),
}

#[derive(Args, Debug)]
pub(crate) struct Verify {
    /// Verify an exported audit log instead of the cluster's
    #[arg(long, value_name = "FILE", requires = "key")]
    file: Option<PathBuf>,
    /// Public key, as printed by `tessera audit key`
    #[arg(long, value_name = "FILE", requires = "file")]
    key: Option<PathBuf>,
    /// Accept rows after the last signature. These rows prove nothing
    #[arg(long, requires = "file")]
    allow_unsigned_tail: bool,
    /// Name the recorded gap with exactly these rows, but do not fail because of it; may be repeated
    #[arg(long, value_name = "FIRST-LAST", value_parser = parse_gap)]
    allow_gap: Vec<(u64, u64)>,
}

fn parse_gap(text: &str) -> Result<(u64, u64), &'static str> {
    let rows = text.split_once('-').and_then(|(first, last)| first.parse().ok().zip(last.parse().ok()));
    rows.ok_or("expected two row numbers, such as 120-180")
}

/// The verification result for one node.
#[derive(Serialize)]
struct NodeResult {
    node: String,
    url: String,
    /// Number of rows whose hashes were recomputed.
    rows: u64,
    /// The last row covered by a valid signature.
    signed: u64,
    check: Option<HistoryCheck>,
    gaps: Vec<AuditGap>,
    /// The error, if the request to the node failed.
    problem: Option<String>,
}

impl NodeResult {
    /// Returns true if the hash chain is intact but none of its rows are signed.
    fn is_unsigned(&self) -> bool {
        let is_unsigned = |check: &HistoryCheck| check.fault.is_none() && self.signed <= check.anchor.row;
        self.problem.is_none() && self.check.as_ref().is_some_and(is_unsigned)
    }
}

#[derive(Serialize)]
struct Report {
    ok: bool,
    nodes: Vec<NodeResult>,
    /// Human-readable descriptions of the integrity violations.
    findings: Vec<String>,
}

impl Audit {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        #[cfg(feature = "server")]
        if let Self::Verify(Verify { file: Some(file), key: Some(key), allow_unsigned_tail, allow_gap }) =
            &self
        {
            return verify_export::verify(file, key, *allow_unsigned_tail, allow_gap, connection.format());
        }
        #[cfg(not(feature = "server"))]
        if let Self::Verify(Verify {
            file: Some(_), key: Some(_), allow_unsigned_tail: true | false, ..
        }) = &self
        {
            return Err(super::server_only::unavailable("audit verify --file").into());
        }
        if let Self::Export(search::Export { config: Some(config), .. })
        | Self::Key { config: Some(config) } = &self
        {
            #[cfg(feature = "server")]
            return stopped_node::run(&self, config, connection.format());
            #[cfg(not(feature = "server"))]
            return Err(
                super::server_only::unavailable(&format!("audit ... --config {}", config.display())).into()
            );
        }
        let admin = connection.connect().await?;
        match self {
            Self::Search(search) => search.run(&admin.client, connection.format()).await?,
            Self::Export(export) => export.run(&admin.client, connection.format()).await?,
            Self::Key { .. } => match admin.client.run(&GetAuditKey).await?.public_key {
                Some(key) => output::print_raw(key.as_bytes()),
                None => anyhow::bail!("the cluster has no signing key yet"),
            },
            Self::Status => show_status(&admin.client, connection.format()).await?,
            Self::Verify(options) => {
                return verify_nodes(admin, &options.allow_gap, connection.format()).await;
            }
        }
        admin.finish()
    }
}

/// Asks every node to verify its audit log, then compares the results.
async fn verify_nodes(admin: AdminClient, allowed_gaps: &[(u64, u64)], format: Format) -> anyhow::Result<()> {
    let status = admin.client.cluster_status().await?;
    let mut nodes = Vec::with_capacity(status.nodes.len());
    for node in status.nodes {
        nodes.push(sign_and_verify(&admin.client, node.id.to_string(), node.api_url).await);
    }
    let mut findings: Vec<String> = nodes.iter().filter_map(describe_violation).collect();
    if findings.is_empty()
        && let Some(difference) = first_difference(&admin.client, &nodes).await?
    {
        findings.push(difference);
    }
    let gaps: BTreeMap<_, _> =
        nodes.iter().flat_map(|node| &node.gaps).map(|gap| ((gap.first, gap.last), &gap.text)).collect();
    for ((first, last), text) in gaps {
        if allowed_gaps.contains(&(first, last)) {
            output::note(&format!("allowed gap: {text}"));
        } else {
            findings.push(format!("gap: {text}; once you know the cause, pass --allow-gap {first}-{last}"));
        }
    }
    let unreachable: Vec<String> = nodes
        .iter()
        .filter_map(|node| Some(format!("node {}: {}", node.node, node.problem.as_ref()?)))
        .collect();
    let report = Report { ok: findings.is_empty() && unreachable.is_empty(), nodes, findings };
    output::show(format, &report, print)?;
    admin.finish()?;
    anyhow::ensure!(report.findings.is_empty(), "audit log verification failed");
    if !unreachable.is_empty() {
        return Err(CheckIncomplete(format!("verification is incomplete: {}", unreachable.join("; "))).into());
    }
    Ok(())
}

/// Like [`verify`], but if the log is unsigned, asks the cluster to sign it and tries again. Even a healthy cluster has
/// no audit log signature during the first minute after it is created.
async fn sign_and_verify(client: &Client, node: String, url: String) -> NodeResult {
    let outcome = verify(client, node, url).await;
    if !outcome.is_unsigned() {
        return outcome;
    }
    if let Err(error) = client.sign_history(&outcome.url).await {
        let cause = crate::exit::explain_error(&error.into());
        output::note(&format!("node {} failed to sign the audit log: {cause}", outcome.node));
        return outcome;
    }
    verify(client, outcome.node, outcome.url).await
}

/// Asks one node to verify its entire audit log.
async fn verify(client: &Client, node: String, url: String) -> NodeResult {
    let mut outcome =
        NodeResult { node, url, rows: 0, signed: 0, check: None, gaps: Vec::new(), problem: None };
    let mut from = 1;
    loop {
        match client.verify_history_with_gaps(&outcome.url, from).await {
            Ok((check, gaps)) => {
                let before = from.saturating_sub(1).max(check.anchor.row);
                let passed = gaps.iter().filter(|gap| (before..check.verified.row).contains(&gap.last));
                let lost: u64 = passed.map(|gap| gap.last.saturating_sub(gap.first) + 1).sum();
                outcome.rows += check.verified.row.saturating_sub(before + lost);
                outcome.gaps = gaps;
                outcome.signed = outcome.signed.max(check.signed);
                let complete = check.complete;
                from = check.verified.row.saturating_add(1);
                outcome.check = Some(check);
                if complete {
                    return outcome;
                }
            }
            Err(error) => {
                outcome.problem = Some(crate::exit::explain_error(&error.into()));
                return outcome;
            }
        }
    }
}

fn describe_violation(outcome: &NodeResult) -> Option<String> {
    if outcome.is_unsigned() {
        return Some(format!("node {}: the audit log has no signed rows", outcome.node));
    }
    let error = outcome.check.as_ref()?.fault.as_ref()?;
    Some(format!("node {}: {}", outcome.node, error.text))
}

/// Finds the first row at which two nodes' audit logs diverge, even though both hash chains are valid.
async fn first_difference(client: &Client, nodes: &[NodeResult]) -> anyhow::Result<Option<String>> {
    let checked: Vec<(&NodeResult, &HistoryCheck)> =
        nodes.iter().filter_map(|node| Some((node, node.check.as_ref()?))).collect();
    let Some(((first, first_check), others)) = checked.split_first() else { return Ok(None) };
    for (other, other_check) in others {
        let last = first_check.verified.row.min(other_check.verified.row);
        let start = first_check.anchor.row.max(other_check.anchor.row);
        if last <= start || hashes_match(client, first, other, last).await? {
            continue;
        }
        // Binary search: hashes match before the first differing row and differ from there on.
        let (mut equal, mut different) = (start, last);
        while equal + 1 < different {
            let middle = equal + (different - equal) / 2;
            if hashes_match(client, first, other, middle).await? {
                equal = middle;
            } else {
                different = middle;
            }
        }
        return Ok(Some(format!(
            "node {} and node {} differ at row {different}, although each hash chain is valid",
            first.node, other.node
        )));
    }
    Ok(None)
}

async fn hashes_match(
    client: &Client,
    one: &NodeResult,
    other: &NodeResult,
    row: u64,
) -> anyhow::Result<bool> {
    Ok(client.history_hash(&one.url, row).await? == client.history_hash(&other.url, row).await?)
}

fn print(report: &Report) {
    output::table(&["ID", "ROWS", "FIRST", "LAST", "SIGNED", "HASH", "RESULT"], report.nodes.iter().map(row));
    report.findings.iter().for_each(|finding| output::line(finding));
}

fn row(outcome: &NodeResult) -> Vec<String> {
    let Some(check) = &outcome.check else {
        let dash = || "-".to_owned();
        return vec![outcome.node.clone(), dash(), dash(), dash(), dash(), dash(), "unreachable".to_owned()];
    };
    let result = match (&check.fault, &outcome.problem) {
        (Some(fault), _) => format!("BAD from row {}", fault.row),
        (None, Some(_)) => "incomplete".to_owned(),
        (None, None) if outcome.is_unsigned() => "NOT SIGNED".to_owned(),
        (None, None) if !outcome.gaps.is_empty() => "GAP".to_owned(),
        (None, None) => "good".to_owned(),
    };
    vec![
        outcome.node.clone(),
        outcome.rows.to_string(),
        (check.anchor.row + 1).to_string(),
        check.verified.row.to_string(),
        outcome.signed.to_string(),
        check.verified.hash.chars().take(DIGEST_CHARS).collect(),
        result,
    ]
}

async fn show_status(client: &Client, format: Format) -> anyhow::Result<()> {
    let status = client.run(&GetAuditStatus).await.inspect_err(note_if_unavailable)?;
    if format == Format::Json {
        return output::json(&status);
    }
    if let (Some(first), Some(oldest)) = (status.first, &status.oldest) {
        let oldest = oldest.get(..19).unwrap_or(oldest).replace('T', " ");
        output::line(&format!(
            "the audit log reaches back to {oldest} UTC (rows {first} to {})",
            status.last
        ));
    }
    output::line(&format!("{} rows take {} MB on this node", status.rows, status.bytes.div_ceil(1_000_000)));
    output::line(&match (status.retention_days, status.retention_rows) {
        (Some(days), Some(rows)) => format!("retention keeps {days} days, but at most {rows} rows"),
        (Some(days), None) => format!("retention keeps {days} days"),
        (None, Some(rows)) => format!("retention keeps {rows} rows"),
        (None, None) => "retention has no limit".to_owned(),
    });
    for gap in &status.gaps {
        output::line(&format!("gap: {}", gap.text));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tessera_client::{ChainFault, ChainPlace};

    use super::*;

    fn outcome(bad_row: Option<u64>) -> NodeResult {
        let position = |row| ChainPlace { row, hash: "ab".repeat(32) };
        let check = HistoryCheck {
            node: 2,
            anchor: position(10),
            head: position(50),
            verified: position(bad_row.map_or(50, |row| row - 1)),
            signatures: 1,
            signed: 20,
            fault: bad_row.map(|row| ChainFault { row, text: format!("row {row} is missing") }),
            complete: true,
        };
        NodeResult {
            node: "2".to_owned(),
            url: String::new(),
            rows: 40,
            signed: 20,
            check: Some(check),
            gaps: Vec::new(),
            problem: None,
        }
    }

    #[test]
    fn an_unsigned_audit_log_fails_verification() {
        // Retention has removed rows 1 to 10.
        for (signed, result) in [(0, "NOT SIGNED"), (10, "NOT SIGNED"), (11, "good")] {
            let outcome = NodeResult { signed, ..outcome(None) };
            assert_eq!(
                (row(&outcome)[6].as_str(), describe_violation(&outcome).is_none()),
                (result, result == "good")
            );
        }
        let broken = NodeResult { signed: 0, ..outcome(Some(31)) };
        assert_eq!(describe_violation(&broken).unwrap(), "node 2: row 31 is missing");
    }

    #[test]
    fn reports_the_first_bad_row() {
        assert_eq!(describe_violation(&outcome(None)), None);
        assert_eq!(describe_violation(&outcome(Some(31))).unwrap(), "node 2: row 31 is missing");
        assert_eq!(row(&outcome(Some(31)))[2..], ["11", "30", "20", "abababababababab", "BAD from row 31"]);
        assert_eq!(row(&outcome(None))[6], "good");
        let unreachable = NodeResult { check: None, problem: Some("x".to_owned()), ..outcome(None) };
        assert_eq!((row(&unreachable)[6].as_str(), describe_violation(&unreachable)), ("unreachable", None));
    }
}
