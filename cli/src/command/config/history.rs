//! `tessera config history`, `diff` and `rollback`, and the report that `apply` shares with them.

use tessera_client::{
    ChangeOptions, ConfigChange, ConfigReport, DiffConfig, GetConfigHistory, RollbackConfig,
};

use crate::command::prelude::*;
use crate::command::prompt::Confirmation;
use crate::command::timestamp::{format_for_output, format_seconds};
use crate::command::what_changed::diff_lines;
use crate::impact;

pub(super) async fn list(request: &GetConfigHistory, client: &Client, format: Format) -> anyhow::Result<()> {
    let history = client.run(request).await?;
    if matches!(format, Format::Json) {
        return output::json(&history);
    }
    output::table_with_long_text(
        &["VERSION", "TIME", "ADMINISTRATOR", "ACTION", "ITEMS"],
        history.changes.into_iter().map(row),
    );
    if history.has_more {
        output::note("there are older changes; raise --limit to see them");
    }
    Ok(())
}

fn row(change: ConfigChange) -> Vec<String> {
    let items = match change.item_count.saturating_sub(change.first_items.len() as u64) {
        0 => change.first_items.join(", "),
        more => format!("{} and {more} more", change.first_items.join(", ")),
    };
    let time = format_for_output(&change.time, format_seconds);
    vec![change.version.to_string(), time, change.administrator.unwrap_or_default(), change.action, items]
}

#[derive(Args, Debug)]
pub(crate) struct Diff {
    /// Show the change that created this version [default: the latest change]
    #[arg(id = "number", value_name = "VERSION")]
    version: Option<u64>,
    /// Compare VERSION with this version instead
    other: Option<u64>,
    /// Compare this version with the current configuration
    #[arg(long, value_name = "VERSION", conflicts_with = "number")]
    since: Option<u64>,
}

impl Diff {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (from, to) =
            if self.other.is_some() { (self.version, self.other) } else { (self.since, self.version) };
        let diff = client.run(&DiffConfig { from, to }).await?;
        let mut heading = format!("version {} to {}", diff.from, diff.to);
        if let Some(change) = &diff.change {
            heading += &format!(": {} at {}", change.action, change.time);
            for (word, value) in [("by", &change.administrator), ("from", &change.client)] {
                heading.extend(
                    value.iter().filter(|value| !value.is_empty()).map(|value| format!(" {word} {value}")),
                );
            }
        } else if diff.items.is_empty() {
            heading += ": no differences";
        }
        output::print_results(format, [heading].into_iter().chain(diff_lines(&diff.items)), &diff)
    }
}

#[derive(Args, Debug)]
pub(crate) struct Rollback {
    /// Version to restore; all later changes are reverted
    #[arg(id = "number", value_name = "VERSION")]
    version: u64,
    /// Instead, revert only the change that created VERSION
    ///
    /// This fails if one of its items has changed again.
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    options: ChangeOptions,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Rollback {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (version, undo) = if self.undo { (None, Some(self.version)) } else { (Some(self.version), None) };
        let roll_back = async |options| client.run(&RollbackConfig { version, undo, options }).await;
        let mut options = self.options;
        if options.dry_run || !self.confirmation.needs_prompt() {
            return print_report(format, &roll_back(options).await?);
        }
        options.dry_run = true;
        let preview = roll_back(options).await?;
        if preview.items.is_empty() {
            return print_report(format, &preview);
        }
        diff_lines(&preview.items).iter().for_each(|line| output::note(line));
        print_warnings(&preview);
        impact::note(preview.impact.as_ref());
        self.confirmation.confirm("Apply these changes?")?;
        (options.dry_run, options.expected_version) = (false, Some(preview.version));
        let report = roll_back(options).await?;
        output::result(format, &summary(&report), &report)
    }
}

fn print_warnings(report: &ConfigReport) {
    for warning in &report.warnings {
        output::note(&format!("warning: {warning}"));
    }
}

fn summary(report: &ConfigReport) -> String {
    let items =
        if report.items.len() == 1 { "1 item".to_owned() } else { format!("{} items", report.items.len()) };
    let outcome = match (report.items.is_empty(), report.dry_run) {
        (true, _) => "no changes".to_owned(),
        (false, true) => format!("dry run: {items} would change"),
        (false, false) => format!("{items} changed"),
    };
    format!("{outcome}; the configuration is at version {}", report.version)
}

pub(super) fn print_report(format: Format, report: &ConfigReport) -> anyhow::Result<()> {
    print_warnings(report);
    impact::note(report.impact.as_ref());
    output::print_results(format, diff_lines(&report.items).into_iter().chain([summary(report)]), report)
}
