//! `tessera audit`: reading the audit trail, and checking that it is complete and unaltered on every node.

mod file;
mod search;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde::Serialize;
use tessera_client::{Client, HistoryCheck};

use super::compare::SHOWN;
use super::connection::{Connected, Connection};
use crate::exit::{Failed, Incomplete};
use crate::output::{self, Format};

#[derive(Debug, Subcommand)]
pub(crate) enum Audit {
    /// Shows rows of the audit trail, the newest first.
    #[command(after_help = "Examples:\n  tessera audit search --owner alice --failed\n  \
        tessera audit search --action 'admin/*' --at '2026-11-21*' -n 100\n  \
        tessera audit search --where 'info=*realm*' --json")]
    Search(search::Search),
    /// Writes the audit trail into a file that can be checked elsewhere, or as CSV.
    #[command(
        after_help = "Examples:\n  tessera audit export trail.jsonl\n  tessera audit export trail.csv --csv"
    )]
    Export(search::Export),
    /// Prints the public key that signatures of the audit trail are checked with.
    #[command(
        after_help = "Example:\n  tessera audit key > audit-key.pem\n\nKeep it apart from the cluster."
    )]
    Key,
    /// Recomputes the hashes and checks the signatures of the audit trail on every node, and compares the nodes.
    #[command(
        after_help = "Exit code 1 if a row was changed, is missing or stands in another place, if no row is signed, or if two \
        nodes differ; 3 if a node could not be asked. Every node is asked under the URL in its own configuration. With \
        --file no server is asked.\n\nExamples:\n  tessera audit verify\n  tessera audit verify --json\n  \
        tessera audit verify --file trail.jsonl --key audit-key.pem"
    )]
    Verify(Verify),
}

#[derive(Args, Debug)]
pub(crate) struct Verify {
    /// Checks an exported trail instead
    #[arg(long, value_name = "FILE", requires = "key")]
    file: Option<PathBuf>,
    /// The public key, written by `tessera audit key`
    #[arg(long, value_name = "FILE", requires = "file")]
    key: Option<PathBuf>,
}

/// The result for one node.
#[derive(Serialize)]
struct Outcome {
    node: String,
    url: String,
    /// Rows that were recomputed.
    rows: u64,
    /// The last row covered by a valid signature.
    signed: u64,
    check: Option<HistoryCheck>,
    /// Why the node could not be asked.
    problem: Option<String>,
}

impl Outcome {
    /// Whether the whole chain is consistent, but no signature covers any of its rows.
    fn is_unsigned(&self) -> bool {
        let is_unsigned = |check: &HistoryCheck| check.fault.is_none() && self.signed <= check.anchor.row;
        self.problem.is_none() && self.check.as_ref().is_some_and(is_unsigned)
    }
}

#[derive(Serialize)]
struct Report {
    ok: bool,
    nodes: Vec<Outcome>,
    /// What is wrong, in words.
    findings: Vec<String>,
}

impl Audit {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        if let Self::Verify(Verify { file: Some(file), key: Some(key) }) = &self {
            return file::verify(file, key, connection.format());
        }
        let connected = connection.connect().await?;
        match self {
            Self::Search(search) => search.run(&connected.client, connection.format()).await?,
            Self::Export(export) => export.run(&connected.client, connection.format()).await?,
            Self::Key => match connected.client.audit_key().await? {
                Some(key) => output::raw(key.as_bytes()),
                None => anyhow::bail!("the cluster has no signing key yet"),
            },
            Self::Verify(_) => return verify_nodes(connected, connection.format()).await,
        }
        connected.finish()
    }
}

/// Makes every node verify its audit trail, and compares the results.
async fn verify_nodes(connected: Connected, format: Format) -> anyhow::Result<()> {
    let status = connected.client.cluster_status().await?;
    let mut nodes = Vec::with_capacity(status.nodes.len());
    for node in status.nodes {
        nodes.push(verify_signed(&connected.client, node.id, node.api_url).await);
    }
    let mut findings: Vec<String> = nodes.iter().filter_map(fault).collect();
    if findings.is_empty()
        && let Some(difference) = difference(&connected.client, &nodes).await?
    {
        findings.push(difference);
    }
    let silent: Vec<String> = nodes
        .iter()
        .filter_map(|node| Some(format!("node {}: {}", node.node, node.problem.as_ref()?)))
        .collect();
    let report = Report { ok: findings.is_empty() && silent.is_empty(), nodes, findings };
    print(&report, format)?;
    connected.finish()?;
    if !report.findings.is_empty() {
        return Err(Failed("the audit trail is not in order".to_owned()).into());
    }
    if !silent.is_empty() {
        return Err(Incomplete(format!("not verified: {}", silent.join("; "))).into());
    }
    Ok(())
}

/// As [`verify`]. A healthy cluster has no signature in its first minute, so it is asked for one before that counts as a fault.
async fn verify_signed(client: &Client, node: String, url: String) -> Outcome {
    let outcome = verify(client, node, url).await;
    if !outcome.is_unsigned() {
        return outcome;
    }
    if let Err(error) = client.sign_history(&outcome.url).await {
        let cause = crate::exit::explain(&error.into());
        output::note(&format!("node {} failed to sign the audit trail: {cause}", outcome.node));
        return outcome;
    }
    verify(client, outcome.node, outcome.url).await
}

/// Makes one node verify its whole audit trail.
async fn verify(client: &Client, node: String, url: String) -> Outcome {
    let mut outcome = Outcome { node, url, rows: 0, signed: 0, check: None, problem: None };
    let mut from = 1;
    loop {
        match client.verify_history(&outcome.url, from).await {
            Ok(check) => {
                let before = from.saturating_sub(1).max(check.anchor.row);
                outcome.rows += check.verified.row.saturating_sub(before);
                outcome.signed = outcome.signed.max(check.signed);
                let complete = check.complete;
                from = check.verified.row.saturating_add(1);
                outcome.check = Some(check);
                if complete {
                    return outcome;
                }
            }
            Err(error) => {
                outcome.problem = Some(crate::exit::explain(&error.into()));
                return outcome;
            }
        }
    }
}

fn fault(outcome: &Outcome) -> Option<String> {
    if outcome.is_unsigned() {
        return Some(format!("node {}: no row of the audit trail is signed", outcome.node));
    }
    let fault = outcome.check.as_ref()?.fault.as_ref()?;
    Some(format!("node {}: {}", outcome.node, fault.text))
}

/// The first row that differs between two nodes with valid chains.
async fn difference(client: &Client, nodes: &[Outcome]) -> anyhow::Result<Option<String>> {
    let good: Vec<(&Outcome, &HistoryCheck)> =
        nodes.iter().filter_map(|node| Some((node, node.check.as_ref()?))).collect();
    let Some(((first, first_check), others)) = good.split_first() else { return Ok(None) };
    for (other, other_check) in others {
        let last = first_check.verified.row.min(other_check.verified.row);
        let start = first_check.anchor.row.max(other_check.anchor.row);
        if last <= start || same(client, first, other, last).await? {
            continue;
        }
        // All rows before the first difference are equal, and all after it differ.
        let (mut equal, mut different) = (start, last);
        while equal + 1 < different {
            let middle = equal + (different - equal) / 2;
            if same(client, first, other, middle).await? { equal = middle } else { different = middle }
        }
        return Ok(Some(format!(
            "node {} and node {} have different rows {different}; each chain fits in itself",
            first.node, other.node
        )));
    }
    Ok(None)
}

async fn same(client: &Client, one: &Outcome, other: &Outcome, row: u64) -> anyhow::Result<bool> {
    Ok(client.history_hash(&one.url, row).await? == client.history_hash(&other.url, row).await?)
}

fn print(report: &Report, format: Format) -> anyhow::Result<()> {
    match format {
        Format::Json => output::json(report)?,
        Format::Text => {
            output::table(
                &["ID", "ROWS", "FIRST", "LAST", "SIGNED", "HASH", "RESULT"],
                report.nodes.iter().map(row),
            );
            for finding in &report.findings {
                output::line(finding);
            }
        }
    }
    Ok(())
}

fn row(outcome: &Outcome) -> Vec<String> {
    let Some(check) = &outcome.check else {
        let dash = || "-".to_owned();
        return vec![outcome.node.clone(), dash(), dash(), dash(), dash(), dash(), "not asked".to_owned()];
    };
    let result = match (&check.fault, &outcome.problem) {
        (Some(fault), _) => format!("BAD from row {}", fault.row),
        (None, Some(_)) => "incomplete".to_owned(),
        (None, None) if outcome.is_unsigned() => "NOT SIGNED".to_owned(),
        (None, None) => "good".to_owned(),
    };
    vec![
        outcome.node.clone(),
        outcome.rows.to_string(),
        (check.anchor.row + 1).to_string(),
        check.verified.row.to_string(),
        outcome.signed.to_string(),
        check.verified.hash.chars().take(SHOWN).collect(),
        result,
    ]
}

#[cfg(test)]
mod tests {
    use tessera_client::{ChainFault, ChainPlace};

    use super::*;

    fn outcome(fault: Option<u64>) -> Outcome {
        let place = |row| ChainPlace { row, hash: "ab".repeat(32) };
        let check = HistoryCheck {
            node: 2,
            anchor: place(10),
            head: place(50),
            verified: place(fault.map_or(50, |row| row - 1)),
            signatures: 1,
            signed: 20,
            fault: fault.map(|row| ChainFault { row, text: format!("row {row} is missing") }),
            complete: true,
        };
        Outcome {
            node: "2".to_owned(),
            url: String::new(),
            rows: 40,
            signed: 20,
            check: Some(check),
            problem: None,
        }
    }

    #[test]
    fn a_trail_without_a_signature_for_its_rows_is_a_fault() {
        // Retention has removed the rows up to 10.
        for (signed, result) in [(0, "NOT SIGNED"), (10, "NOT SIGNED"), (11, "good")] {
            let outcome = Outcome { signed, ..outcome(None) };
            assert_eq!((row(&outcome)[6].as_str(), fault(&outcome).is_none()), (result, result == "good"));
        }
        let broken = Outcome { signed: 0, ..outcome(Some(31)) };
        assert_eq!(fault(&broken).unwrap(), "node 2: row 31 is missing");
    }

    #[test]
    fn the_first_bad_row_is_named() {
        assert_eq!(fault(&outcome(None)), None);
        assert_eq!(fault(&outcome(Some(31))).unwrap(), "node 2: row 31 is missing");
        assert_eq!(row(&outcome(Some(31)))[2..], ["11", "30", "20", "abababababababab", "BAD from row 31"]);
        assert_eq!(row(&outcome(None))[6], "good");
        let silent = Outcome { check: None, problem: Some("x".to_owned()), ..outcome(None) };
        assert_eq!((row(&silent)[6].as_str(), fault(&silent)), ("not asked", None));
    }
}
