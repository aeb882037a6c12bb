//! `/system/doctor`: the weaknesses of the configuration and the cluster.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// How urgent a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// A risk that an operator may accept.
    Warning,
    /// The second factor can be bypassed, or the cluster is about to fail. A severity that this client does not know counts as
    /// serious too.
    #[serde(other)]
    Serious,
}

/// A weakness and its fix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Identifies the check, and never changes.
    pub code: String,
    /// How urgent it is.
    pub severity: Severity,
    /// The kind of object concerned, such as `policy` or `node`.
    #[serde(default)]
    pub object: String,
    /// The names of the objects; may be empty.
    #[serde(default)]
    pub names: Vec<String>,
    /// What is wrong.
    pub message: String,
    /// What to do.
    #[serde(default)]
    pub fix: String,
    /// A command line for the fix, if there is one.
    pub command: Option<String>,
}

/// The result of all checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DoctorReport {
    /// Whether nothing serious was found.
    pub ok: bool,
    /// The serious ones first.
    pub findings: Vec<Finding>,
}

impl Client {
    /// Checks the configuration and the cluster for weaknesses (`/system/doctor`, Tessera only).
    ///
    /// # Errors
    /// Transport errors, missing session, or no right to read the configuration.
    pub async fn doctor(&self) -> Result<DoctorReport, ClientError> {
        self.patient(reqwest::Method::GET, "/system/doctor", &[]).await?.into_value()
    }
}
