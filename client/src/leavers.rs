//! The job that retires orphaned and unused tokens (Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// The state of the leavers job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaversStatus {
    /// Whether the job runs daily.
    pub enabled: bool,
    /// Whether a requested run has yet to finish.
    pub pending: bool,
    /// Since when login times have been recorded.
    pub recording_since: Option<String>,
    /// `None` if the job has never run.
    pub last_run: Option<LeaversRun>,
}

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SkippedResolver {
    /// The resolver's name.
    pub resolver: String,
    /// `unavailable`, `truncated`, `empty` or `undefined`.
    pub problem: String,
}

/// What a run would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaversPlan {
    /// Identifies exactly these changes in [`Client::run_leavers`].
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
    /// `None` if the owner has left.
    pub username: Option<String>,
    /// The last known name of an owner who has left.
    pub former_username: Option<String>,
}

impl Client {
    /// Returns the state of the leavers job (`/system/leavers/status`).
    ///
    /// # Errors
    /// Transport errors, or no permission to read the configuration.
    pub async fn leavers_status(&self) -> Result<LeaversStatus, ClientError> {
        self.get("/system/leavers/status", &[]).await?.into_value()
    }

    /// Returns what the job would change now (`/system/leavers/plan`).
    ///
    /// # Errors
    /// Transport errors, or no permission to read the configuration and see all tokens.
    pub async fn leavers_plan(&self) -> Result<LeaversPlan, ClientError> {
        self.get("/system/leavers/plan", &[]).await?.into_value()
    }

    /// Starts the job, optionally approving a plan, and returns without waiting (`/system/leavers/run`).
    ///
    /// # Errors
    /// Transport errors, a malformed ID, or a caller who is not an Owner.
    pub async fn run_leavers(&self, approve: Option<&str>) -> Result<(), ClientError> {
        self.post("/system/leavers/run", &[("approve", approve.unwrap_or_default())])
            .await?
            .into_value::<bool>()
            .map(drop)
    }
}
