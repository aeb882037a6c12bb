//! The options and output that `config apply`, `diff` and `rollback` share.

use clap::Args;
use tessera_client::{ConfigChangeOptions, ConfigReport};

use crate::command::what_changed::diff_lines;
use crate::impact;
use crate::output::{self, Format};

#[derive(Args, Clone, Copy, Debug)]
pub(super) struct ChangeFlags {
    /// Run every check and show the changes, but store nothing
    #[arg(long)]
    dry_run: bool,
    /// Proceed even if administrators could be locked out
    ///
    /// You need this if you could no longer change the configuration, or if no local Owner would remain.
    /// You also need it if someone who tried to log in during the last week would need fewer factors, to swap a
    /// resolver that policies depend on, and to hand an
    /// application's addresses or RADIUS clients back to the policies.
    #[arg(long)]
    enforce: bool,
    /// Remove realms and resolvers even if they have tokens
    #[arg(long)]
    orphan_tokens: bool,
    /// Fail unless the configuration is at this version
    #[arg(long, value_name = "VERSION")]
    expected_version: Option<u64>,
}

impl ChangeFlags {
    pub(super) fn options(self) -> ConfigChangeOptions {
        let Self { dry_run, enforce, orphan_tokens, expected_version } = self;
        ConfigChangeOptions { dry_run, enforce, orphan_tokens, expected_version }
    }
}

pub(super) fn print_warnings(report: &ConfigReport) {
    for warning in &report.warnings {
        output::note(&format!("warning: {warning}"));
    }
}

pub(super) fn summary(report: &ConfigReport) -> String {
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
