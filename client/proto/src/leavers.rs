//! The job that retires orphaned and unused tokens.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
