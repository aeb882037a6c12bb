//! `/system/doctor`: the weaknesses of the configuration and the cluster, each with its fix. Not a call of LinOTP.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_api_ops::doctor::{Description, count_serious, describe};
use tessera_core::decide::system::doctor::Severity;

#[derive(Serialize, JsonSchema)]
struct DoctorFinding {
    /// Identifies the check, and never changes.
    code: &'static str,
    /// `serious` or `warning`.
    severity: &'static str,
    #[serde(flatten)]
    description: Description,
}

#[derive(Serialize, JsonSchema)]
struct DoctorReport {
    /// Whether nothing serious was found.
    ok: bool,
    /// The serious ones first.
    findings: Vec<DoctorFinding>,
}

pub(crate) const DOCTOR: Doc =
    Doc::new("Lists the weaknesses of the configuration and the cluster.", &[value::<DoctorReport>()]);

pub(crate) async fn doctor(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    let listed = findings.iter().map(|finding| DoctorFinding {
        code: finding.code(),
        severity: match finding.severity() {
            Severity::Serious => "serious",
            Severity::Warning => "warning",
        },
        description: describe(finding, Language::English),
    });
    Ok(reply::value(DoctorReport { ok: count_serious(&findings) == 0, findings: listed.collect() }))
}
