//! `tessera doctor`: report problems in the configuration and the cluster, each with a fix.

mod catalogue;
mod condition;
mod inventory;
#[cfg(test)]
mod reference;
mod upgrade;

use clap::Args;
use tessera_client::{ClientError, Finding, Severity};

use super::connection::Connection;
use crate::exit::CheckFailed;
use crate::output::{self, Format};

#[derive(Args, Debug)]
#[command(
    after_help = "Exits with 1 if any finding is serious, and with 0 otherwise. Without quorum, it exits with 3; \
    use `tessera cluster status` then.\n\n\
    Changes nothing, and requires read access in scope `system`. Only the certificates that the nodes report are \
    checked, not those of proxies.\n\n\
    With --json, prints the report of `/system/doctor`: `ok`, and `findings` with the fields `code`, `severity`, \
    `object`, `names`, `message`, `fix` and `command` (which may be null).\n\n\
    With --upgrade, lists the steps for upgrading the cluster to this program's version instead, and exits with 0. \
    This works before, during and after the upgrade.\n\n\
    Examples:\n  tessera doctor\n  tessera doctor --json\n  tessera doctor --upgrade"
)]
pub(crate) struct Doctor {
    /// List the upgrade steps that apply to this cluster
    #[arg(long)]
    upgrade: bool,
    /// Version that the upgrade starts from; detected if omitted
    #[arg(long, value_name = "VERSION", requires = "upgrade")]
    from: Option<catalogue::Release>,
    /// Also print the full text of the steps that you must check yourself
    #[arg(long, requires = "upgrade")]
    full: bool,
}

impl Doctor {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let admin = connection.connect().await?;
        if self.upgrade {
            Box::pin(upgrade::report(&admin.client, self.from, self.full, connection.format())).await?;
            return admin.finish();
        }
        let report = admin.client.doctor().await.inspect_err(|error| {
            if matches!(error, ClientError::Status { code: 404 }) {
                output::note("if the cluster runs an older version, use `tessera doctor --upgrade`");
            }
        })?;
        match connection.format() {
            Format::Json => output::json(&report)?,
            Format::Text => print_report(&report.findings),
        }
        admin.finish()?;
        if report.ok { Ok(()) } else { Err(CheckFailed("serious problems found".to_owned()).into()) }
    }
}

pub(super) fn print_report(findings: &[Finding]) {
    findings.iter().for_each(print);
    output::line(&summary(findings));
}

fn print(finding: &Finding) {
    let severity = match finding.severity {
        Severity::Serious => "SERIOUS",
        Severity::Warning => "warning",
    };
    output::line(&format!("{severity} {}", finding.code));
    output::line(&format!("  {}", finding.message));
    output::line(&format!("  Fix: {}", finding.fix));
    if let Some(command) = &finding.command {
        output::line(&format!("    {command}"));
    }
    output::line("");
}

fn summary(findings: &[Finding]) -> String {
    if findings.is_empty() {
        return "no problems found".to_owned();
    }
    let serious_count = findings.iter().filter(|finding| finding.severity == Severity::Serious).count();
    let warnings = findings.len() - serious_count;
    format!("{serious_count} serious, {warnings} {}", if warnings == 1 { "warning" } else { "warnings" })
}
