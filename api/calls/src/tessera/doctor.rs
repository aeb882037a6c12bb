//! `/system/doctor`: reports configuration and cluster problems, each with a fix. Tessera extension.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_api_ops::doctor::{Description, count_serious, describe};
use tessera_core::decide::system::doctor::{Finding, Severity};

#[derive(Debug, Serialize, JsonSchema)]
struct DoctorFinding {
    /// A stable identifier for the check.
    code: &'static str,
    /// `serious` or `warning`.
    severity: &'static str,
    #[serde(flatten)]
    description: Description,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DoctorReport {
    /// True if there are no serious findings.
    ok: bool,
    /// The findings, with serious ones listed first.
    findings: Vec<DoctorFinding>,
}

pub(crate) const DOCTOR: Doc =
    Doc::new("Checks the configuration and the cluster for problems.", &[value::<DoctorReport>()]).listing();

pub(crate) async fn doctor(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    Ok(reply::value(DoctorReport::new(&findings)))
}

impl DoctorReport {
    #[must_use]
    pub fn new(findings: &[Finding]) -> Self {
        let entries = findings.iter().map(|finding| DoctorFinding {
            code: finding.code(),
            severity: match finding.severity() {
                Severity::Serious => "serious",
                Severity::Warning => "warning",
            },
            description: describe(finding, Language::English),
        });
        Self { ok: count_serious(findings) == 0, findings: entries.collect() }
    }
}
