//! Prints the most important parts of the report.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::json;
use tessera_migrate::Plan;
use tessera_migrate::report::{Effect, Entry, Kind, Outcome};

use super::pending::Pending;
use crate::output::{self, Format};

/// Only tokens are cut off, so that thousands of them cannot hide a warning about the configuration.
const LISTED_TOKENS_MAX: usize = 30;
const NOTE_CHARS_MAX: usize = 200;

/// The number of tokens written, grouped by result.
pub(super) type TokenCounts = BTreeMap<&'static str, usize>;

pub(super) fn print(
    plan: &Plan,
    written: &TokenCounts,
    pending: &Pending,
    file: &Path,
    format: Format,
) -> anyhow::Result<()> {
    let mut entries = plan.report.entries();
    entries.retain(|(_, _, entry)| entry.is_loss() || !entry.notes.is_empty());
    let counts = Kind::ALL.map(|kind| {
        (kind.name(), Outcome::ALL.map(|outcome| (outcome.name(), plan.report.count(kind, outcome))))
    });
    if format == Format::Json {
        let findings = entries.iter().map(|(kind, name, entry)| {
            json!({
                "kind": kind.name(), "name": name, "outcome": entry.outcome.name(),
                "weakens_security": entry.weakens_security, "notes": entry.notes,
                "affects": entry.affects.iter().map(Effect::to_json).collect::<Vec<_>>(),
            })
        });
        let counts = BTreeMap::from(counts.map(|(kind, numbers)| (kind, BTreeMap::from(numbers))));
        let findings: Vec<_> = findings.collect();
        return output::json(&json!({
            "source": plan.source, "counts": counts, "findings": findings, "tokens": written,
            "configuration": pending.to_json(),
        }));
    }
    output::line(&format!("{}; the key file matches", plan.source));
    let rows = counts.iter().filter(|(_, numbers)| numbers.iter().any(|(_, count)| *count > 0));
    let rows = rows.map(|(kind, numbers)| {
        std::iter::once((*kind).to_owned()).chain(numbers.map(|(_, count)| count.to_string())).collect()
    });
    output::table(&["KIND", "COPIED", "TRANSLATED", "PARTIAL", "LEFT OUT"], rows);
    print_findings(&entries);
    output::line("");
    if !written.is_empty() {
        let results: Vec<String> =
            written.iter().map(|(result, count)| format!("{count} {result}")).collect();
        output::line(&format!("tokens: {}", results.join(", ")));
    }
    output::line(&format!("full report: {}", file.display()));
    for line in pending.lines() {
        output::line(&line);
    }
    Ok(())
}

fn print_findings(entries: &[(Kind, &str, &Entry)]) {
    let mut token_count = 0;
    let mut previous_heading = "";
    for (kind, name, entry) in entries {
        token_count += usize::from(*kind == Kind::Token);
        if *kind == Kind::Token && token_count > LISTED_TOKENS_MAX {
            continue;
        }
        let heading = match (entry.weakens_security, entry.is_loss()) {
            (true, _) => "Left out, which may weaken security:",
            (false, true) if !entry.affects.is_empty() => "Left out, which may lock users out:",
            (false, true) => "Left out, entirely or in part:",
            (false, false) => "Notes:",
        };
        if std::mem::replace(&mut previous_heading, heading) != heading {
            output::line("");
            output::line(heading);
        }
        let mut lines = entry.notes.iter().cloned().chain(entry.affects.iter().map(Effect::to_string));
        output::line(&format!("  {}:{name}  {}", kind.name(), shorten(&lines.next().unwrap_or_default())));
        for line in lines {
            output::line(&format!("    {}", shorten(&line)));
        }
    }
    if token_count > LISTED_TOKENS_MAX {
        output::line(&format!("  and {} more tokens", token_count - LISTED_TOKENS_MAX));
    }
}

fn shorten(text: &str) -> String {
    let ellipsis = if text.chars().count() > NOTE_CHARS_MAX { "…" } else { "" };
    format!("{text:.NOTE_CHARS_MAX$}{ellipsis}")
}
