//! Runs the doctor's checks for the API and the admin UI.

pub mod cache;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::system::doctor::{CheckConditions, Finding};
use tessera_core::user::PolicyName;

/// Returns the message and the fix, for replies that list warnings as strings.
#[must_use]
pub fn warning_line(finding: &Finding) -> String {
    format!("{} {}", finding.message, finding.fix)
}

/// Returns the warnings for the reply to a change of these policies.
pub async fn policy_warnings(call: &Call, policies: Vec<PolicyName>) -> Vec<String> {
    match call.run(CheckConditions::Stored(policies)).await {
        Ok(findings) => findings.iter().map(warning_line).collect(),
        // The change has taken away the caller's permission.
        Err(Failure::Refused { .. } | Failure::Unaudited(_)) => Vec::new(),
        Err(_) => vec!["failed to check whom the policies match; run `tessera doctor`".to_owned()],
    }
}
