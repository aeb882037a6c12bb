//! Prints the most important parts of the report.

use std::collections::{BTreeMap, BTreeSet};

use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_migrate::Plan;
use tessera_migrate::report::{Effect, Entry, Kind, Outcome, Report};

use super::earlier_runs::{EarlierRuns, item};
use crate::command::prelude::*;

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

/// The configuration that the cluster does not have yet. Only `run` writes it, so the other commands point it out.
#[derive(Default)]
pub(super) struct Pending {
    /// The items that a run would write, as `kind:name`.
    needs_run: BTreeSet<String>,
    /// The differences that a run would leave. `None` if the report shows them.
    needs_review: Option<Vec<String>>,
    /// Why the configuration could not be compared.
    error: Option<String>,
}

impl Pending {
    pub(super) fn unknown(cause: String) -> Self {
        Self { error: Some(cause), ..Self::default() }
    }

    /// Takes what a dry run has left in `plan`, and the policies and administrators that it would have written.
    pub(super) fn new(
        plan: &mut Plan,
        earlier_runs: &EarlierRuns,
        policies: &[String],
        admins: &[String],
    ) -> Self {
        let mut items = Vec::new();
        items.extend(plan.resolvers.iter().map(|resolver| (Kind::Resolver, resolver.old_name.clone())));
        items.extend(
            plan.realms.keys().filter(|name| *name != ADMIN_REALM).map(|name| (Kind::Realm, name.clone())),
        );
        items.extend(plan.providers.iter().map(|new| (Kind::Provider, new.full_name())));
        items.extend(plan.settings.keys().map(|key| (Kind::Setting, key.clone())));
        items.retain(|(kind, name)| plan.report.entry(*kind, name).outcome != Outcome::LeftOut);
        items.extend(plan.default_realm.iter().map(|_| (Kind::Setting, "DefaultRealm".to_owned())));
        items.extend(earlier_runs.extends_admin_realm(plan).then(|| (Kind::Realm, ADMIN_REALM.to_owned())));
        items.extend(policies.iter().map(|name| (Kind::Policy, plan.policies.origin(name).to_owned())));
        items.extend(admins.iter().map(|login| (Kind::Administrator, login.clone())));
        Self { needs_run: items.iter().map(|(kind, name)| item(*kind, name)).collect(), ..Self::default() }
    }

    pub(super) fn with_losses(self, report: &Report) -> Self {
        let mut losses = report.entries();
        losses.retain(|(kind, _, entry)| *kind != Kind::Token && entry.is_loss());
        Self { needs_review: Some(losses.iter().map(|(kind, name, _)| item(*kind, name)).collect()), ..self }
    }

    pub(super) fn to_json(&self) -> Value {
        let needs_run = self.error.is_none().then_some(&self.needs_run);
        json!({ "needs_run": needs_run, "needs_review": self.needs_review, "error": self.error })
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(cause) = &self.error {
            lines.push(format!("cannot tell whether the configuration needs `tessera migrate run`: {cause}"));
        }
        if let Some(items) = self.needs_review.as_ref().filter(|items| !items.is_empty()) {
            lines.push(format!(
                "configuration that differs even after a run; see `tessera migrate check`: {}",
                items.join(", ")
            ));
        }
        if !self.needs_run.is_empty() {
            let items: Vec<&str> = self.needs_run.iter().map(String::as_str).collect();
            lines.push(format!(
                "configuration that needs `tessera migrate run` before you switch: {}",
                items.join(", ")
            ));
        }
        lines
    }
}
