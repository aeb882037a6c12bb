//! The token changes that can be undone.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The changes that are kept for undo.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UndoOperations {
    /// The newest operations first.
    pub operations: Vec<UndoOperation>,
    /// The number of selected changes, including those of operations beyond `limit`.
    pub changes: u64,
    /// The number of days for which new changes are kept.
    pub retention_days: u32,
    /// True if new changes are not being kept, because `undo.max_changes` has been reached.
    pub full: bool,
}

/// The changes of one kind that one command made.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UndoOperation {
    /// The value for the filter `operation`.
    pub id: String,
    /// Who made the changes.
    pub administrator: String,
    /// `remove`, `disable`, `unassign`, `reassign`, `set-realms` or `replace`.
    pub change: String,
    /// The number of tokens.
    pub tokens: u64,
    /// The first three serials.
    pub serials: Vec<String>,
    /// The time of the last change.
    pub time: String,
    /// The time until which all of the changes are kept, in ISO 8601.
    pub expires: String,
}

/// The result of restoring one batch of tokens.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UndoBatch {
    /// The tokens whose selected changes were all undone.
    pub restored: Vec<RestoredToken>,
    /// The other tokens.
    pub skipped: Vec<SkippedToken>,
    /// The restored tokens that stay disabled, and the invitations that stay revoked, which do not count as changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<SkippedToken>,
    /// If there are more tokens, the value of `after` for the next call.
    pub next: Option<String>,
}

/// A token that is back in its earlier state.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RestoredToken {
    /// The token's serial.
    pub serial: String,
    /// The owner's login; empty if there is none or it is unknown.
    pub owner: String,
}

/// A token with a change that was not undone.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SkippedToken {
    /// The token's serial.
    pub serial: String,
    /// A stable code, such as `changed` or `token_limit`.
    pub code: String,
    /// The cause, for display.
    pub reason: String,
}
