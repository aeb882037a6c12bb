//! The doctor's findings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Checks the configuration and the cluster for problems.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RunDoctor;

operation!(RunDoctor, Route::any("/system/doctor").listing(), DoctorReport);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DoctorReport {
    /// True if there are no serious findings.
    pub ok: bool,
    /// The findings, with serious ones listed first.
    pub findings: Vec<Finding>,
}

/// A weakness and its fix.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DoctorFinding")]
pub struct Finding {
    /// A stable identifier for the check.
    pub code: String,
    /// `serious` or `warning`.
    pub severity: String,
    pub object: AffectedObject,
    /// The names of the affected objects; may be empty.
    pub names: Vec<String>,
    pub message: String,
    pub fix: String,
    /// A command line for the fix, if there is one.
    pub command: Option<String>,
}

/// The kind of object that a finding is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AffectedObject {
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
