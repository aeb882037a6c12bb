//! `/system/doctor`: reports configuration and cluster problems, each with a fix. Tessera extension.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::decide::system::doctor::{self as checks, Finding};

/// The kind of object that a finding is about.
#[derive(Serialize, JsonSchema)]
#[serde(remote = "checks::AffectedObject", rename_all = "snake_case")]
#[schemars(rename = "AffectedObject")]
enum AffectedObject {
    Setting,
    Policy,
    Administrator,
    Resolver,
    RadiusClient,
    Token,
    Node,
    Cluster,
    Provider,
    Application,
    Realm,
}

#[derive(Debug, Serialize, JsonSchema)]
struct DoctorFinding {
    /// A stable identifier for the check.
    code: &'static str,
    /// `serious` or `warning`.
    severity: &'static str,
    #[serde(with = "AffectedObject")]
    object: checks::AffectedObject,
    /// The names of the affected objects; may be empty.
    names: Vec<String>,
    message: String,
    fix: String,
    /// A command line for the fix, if there is one.
    command: Option<String>,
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
        let entries = findings.iter().cloned().map(|finding| DoctorFinding {
            code: finding.code,
            severity: finding.severity.name(),
            object: finding.object,
            names: finding.names,
            message: finding.message.to_string(),
            fix: finding.fix.to_string(),
            command: finding.command,
        });
        Self { ok: !findings.iter().any(Finding::is_serious), findings: entries.collect() }
    }
}
