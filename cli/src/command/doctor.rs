//! `tessera doctor`: report problems in the configuration and the cluster, each with a fix.

use tessera_client::{Finding, RunDoctor};

use super::connection::Connection;
use crate::command::prelude::*;

#[derive(Args, Debug)]
#[command(
    after_help = "Exits with 1 if any finding is serious, and with 0 otherwise. Without quorum, it exits with 3; \
    use `tessera cluster status` then.\n\n\
    Changes nothing, and requires read access in scope `system`. Only the certificates that the nodes report are \
    checked, not those of proxies.\n\n\
    With --json, prints the report of `/system/doctor`: `ok`, and `findings` with the fields `code`, `severity`, \
    `object`, `names`, `message`, `fix` and `command` (which may be null).\n\n\
    Examples:\n  tessera doctor\n  tessera doctor --json"
)]
pub(crate) struct Doctor {}

impl Doctor {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let admin = connection.connect().await?;
        let report = admin.client.run(&RunDoctor).await?;
        output::show(connection.format(), &report, |report| print_report(&report.findings))?;
        admin.finish()?;
        anyhow::ensure!(report.ok, "serious problems found");
        Ok(())
    }
}

pub(super) fn print_report(findings: &[Finding]) {
    findings.iter().for_each(print);
    output::line(&summary(findings));
}

/// A severity that this version does not know counts as serious.
fn is_serious(finding: &Finding) -> bool {
    finding.severity != "warning"
}

fn print(finding: &Finding) {
    let severity = if is_serious(finding) { "SERIOUS" } else { "warning" };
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
    let serious_count = findings.iter().filter(|finding| is_serious(finding)).count();
    let warnings = findings.len() - serious_count;
    format!("{serious_count} serious, {warnings} {}", if warnings == 1 { "warning" } else { "warnings" })
}
