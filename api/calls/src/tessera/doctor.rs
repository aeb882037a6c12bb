//! `/system/doctor`: reports configuration and cluster problems, each with a fix. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_core::decide::system::doctor::Finding;
use tessera_proto as proto;

pub(crate) async fn doctor(call: Call, _: proto::RunDoctor) -> Result<proto::DoctorReport, Failure> {
    let findings = call.shared.extension::<DoctorCache>().check(&call).await?;
    Ok(doctor_report(&findings))
}

#[must_use]
pub fn doctor_report(findings: &[Finding]) -> proto::DoctorReport {
    let entries = findings.iter().cloned().map(|finding| proto::Finding {
        code: finding.code.to_owned(),
        severity: finding.severity.name().to_owned(),
        object: finding.object,
        names: finding.names,
        message: finding.message.to_string(),
        fix: finding.fix.to_string(),
        command: finding.command,
    });
    proto::DoctorReport { ok: !findings.iter().any(Finding::is_serious), findings: entries.collect() }
}
