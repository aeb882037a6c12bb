//! The output that `config apply`, `diff` and `rollback` share.

use tessera_client::ConfigReport;

use crate::command::what_changed::diff_lines;
use crate::impact;
use crate::output::{self, Format};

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
