//! Prints what a change would do to recent logins.

use serde_json::json;
use tessera_client::{Client, DraftChange, Impact};

use crate::output::{self, Format};

/// The number of names per group. JSON output has all of them.
const NAMES_MAX: usize = 20;

fn lines(impact: &Impact) -> Vec<String> {
    let mut lines = vec![impact.summary.clone()];
    for group in &impact.groups {
        lines.push(format!("  {}", group.message));
        let (named, others) = group.users.split_at(group.users.len().min(NAMES_MAX));
        if !named.is_empty() {
            lines.push(format!("    {}", named.join(", ")));
        }
        if !others.is_empty() {
            lines.push(format!("    and {} more; --json lists all", others.len()));
        }
    }
    lines.extend(impact.notes.iter().cloned());
    lines
}

/// Prints to stderr.
pub(crate) fn note(impact: Option<&Impact>) {
    impact.into_iter().flat_map(lines).for_each(|line| output::note(&line));
}

pub(crate) fn dry_run_lines(impact: Option<&Impact>) -> impl Iterator<Item = String> {
    impact.into_iter().flat_map(lines).chain(["dry run: nothing was changed".to_owned()])
}

/// Implements `--dry-run` for a change to policies or realms.
pub(crate) async fn dry_run(
    client: &Client,
    format: Format,
    change: DraftChange<'_>,
    enforce: bool,
) -> anyhow::Result<()> {
    let impact = client.preview_impact(change, enforce).await?;
    output::print_results(format, dry_run_lines(Some(&impact)), &json!({ "dry_run": true, "impact": impact }))
}
