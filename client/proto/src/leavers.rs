//! The job that retires orphaned and unused tokens.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Returns the state of the leavers job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetLeaversStatus;

operation!(GetLeaversStatus, Route::get("/system/leavers/status"), LeaversStatus);

/// Lists what the leavers job would change now.
///
/// Also requires permission to see the tokens of all realms.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PlanLeavers;

operation!(PlanLeavers, Route::get("/system/leavers/plan").listing(), LeaversPlan);

/// Starts the leavers job.
///
/// Requires the Owner role. The result appears in `/system/leavers/status`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RunLeavers {
    /// Apply the plan with this ID even if it changes more than 1 % of the tokens.
    #[arg(long, value_name = "PLAN")]
    pub approve: Option<String>,
}

operation!(RunLeavers, Route::post("/system/leavers/run"), bool);

/// The state of the leavers job.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct LeaversStatus {
    /// Whether the job runs daily.
    pub enabled: bool,
    /// Whether a requested run has yet to finish.
    pub pending: bool,
    /// Since when login times have been recorded.
    pub recording_since: Option<String>,
    /// `null` if the job has never run.
    pub last_run: Option<LeaversRun>,
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct LeaversRun {
    /// When the run ended.
    pub finished: String,
    /// Whether the run changed nothing because it needs approval.
    pub halted: bool,
    /// Number of tokens checked.
    pub assigned_tokens: u64,
    /// Number of tokens that were due to be disabled or removed.
    pub planned: u64,
    /// Number of tokens disabled.
    pub disabled: u64,
    /// Number of tokens removed.
    pub removed: u64,
    /// Resolvers whose tokens were not checked.
    pub skipped_resolvers: Vec<SkippedResolver>,
}

/// A resolver that cannot tell who has left.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SkippedResolver {
    /// The resolver's name.
    pub resolver: String,
    /// `unavailable`, `truncated`, `empty` or `undefined`.
    pub problem: String,
}

/// What a run would change.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct LeaversPlan {
    /// Identifies exactly these changes when a run is approved.
    pub id: String,
    /// Whether the changes exceed the job's limit.
    pub needs_approval: bool,
    /// Number of tokens checked.
    pub assigned_tokens: u64,
    /// One entry per affected token.
    pub changes: Vec<LeaverChange>,
    /// Resolvers whose tokens were not checked.
    pub skipped_resolvers: Vec<SkippedResolver>,
}

/// A planned change to one token.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct LeaverChange {
    /// Serial number.
    pub serial: String,
    /// `disable`, `remove`, or `keep` if the owner is back.
    pub action: String,
    /// `orphaned` or `unused`.
    pub reason: String,
    /// The owner's resolver.
    pub resolver: String,
    /// The owner's ID in that resolver.
    pub user_id: String,
    /// `null` if the owner has left.
    pub username: Option<String>,
    /// The last known name of an owner who has left.
    pub former_username: Option<String>,
}
