//! `/system/doctor`: checks the configuration and the cluster for weaknesses.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// How urgent a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// A risk that an operator may accept.
    Warning,
    /// The second factor can be bypassed, or the cluster is about to fail. Unknown severities also map to
    /// this variant.
    #[serde(other)]
    Serious,
}

/// A weakness and its fix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// A stable identifier for the check.
    pub code: String,
    /// How urgently the finding needs attention.
    pub severity: Severity,
    /// The kind of object affected, such as `policy` or `node`.
    pub object: String,
    /// The names of the affected objects; may be empty.
    pub names: Vec<String>,
    /// A description of the problem.
    pub message: String,
    /// The recommended fix.
    pub fix: String,
    /// A command that applies the fix, if there is one.
    pub command: Option<String>,
}

/// The result of all checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DoctorReport {
    /// True if there are no serious findings.
    pub ok: bool,
    /// All findings, serious ones first.
    pub findings: Vec<Finding>,
}

impl Client {
    /// Checks the configuration and the cluster for weaknesses (`/system/doctor`, Tessera only).
    pub async fn doctor(&self) -> Result<DoctorReport, ClientError> {
        self.slow_call(reqwest::Method::GET, "/system/doctor", &[]).await?.into_value()
    }
}
