//! The token changes that can be undone.

use clap::Args;
use clap::builder::{NonEmptyStringValueParser, RangedU64ValueParser};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::named_enum::choice_enum;
use crate::operation::{Route, operation};

/// Lists the token changes that are kept for undo, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct ListUndoOperations {
    #[serde(flatten)]
    #[command(flatten)]
    pub filter: UndoFilter,
    /// The number of operations, at most 1,000; 50 by default.
    #[arg(long, value_parser = RangedU64ValueParser::<usize>::new().range(1..=1000))]
    pub limit: Option<usize>,
}

operation!(ListUndoOperations, Route::get("/admin/undo/list").listing(), UndoOperations);

/// Undoes the changes to up to 100 tokens.
///
/// Requires `operation`, `serial`, or `administrator` and `since`. Repeat the call until `next` is null.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct RestoreTokens {
    #[serde(flatten)]
    #[command(flatten)]
    pub filter: UndoFilter,
    /// `next` from the previous reply.
    #[arg(skip)]
    pub after: Option<String>,
    /// List the tokens without changing them.
    #[serde(default)]
    #[arg(long)]
    pub dry_run: bool,
}

operation!(RestoreTokens, Route::post("/admin/undo/restore").listing(), UndoBatch);

/// Selects the changes that meet all of the conditions that are set.
// The server ignores empty parameters, so an unset shell variable would widen the selection.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Args)]
pub struct UndoFilter {
    /// The ID of an operation, as printed by the command that made the changes.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub operation: Option<String>,
    /// Select changes made by this administrator or API key.
    #[arg(long = "by", value_name = "LOGIN", value_parser = NonEmptyStringValueParser::new())]
    pub administrator: Option<String>,
    /// Select changes of this kind.
    #[arg(long, value_name = "KIND")]
    pub change: Option<UndoAction>,
    /// Select changes to this token.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    pub serial: Option<String>,
    /// The start of the time range, in Unix seconds.
    #[arg(skip)]
    pub since: Option<u64>,
    /// The exclusive end of the time range, in Unix seconds.
    #[arg(skip)]
    pub before: Option<u64>,
}

impl UndoFilter {
    /// Returns true if the filter is specific enough for a restore. A broader one would also undo deliberate changes,
    /// such as the disabling of a stolen token.
    #[must_use]
    pub const fn is_specific(&self) -> bool {
        self.operation.is_some()
            || self.serial.is_some()
            || (self.administrator.is_some() && self.since.is_some())
    }
}

choice_enum! {
    /// A kind of change that can be undone. Variants are stored by position, so only append new ones.
    pub enum UndoAction {
        Remove = "remove",
        Disable = "disable",
        Unassign = "unassign",
        /// A token that already had an owner was assigned.
        Reassign = "reassign",
        SetRealms = "set-realms",
        /// An import gave the token another seed.
        Replace = "replace",
    }
}

impl UndoAction {
    /// Returns true if the entry has the whole token and its usage.
    #[must_use]
    pub const fn keeps_seed(self) -> bool {
        matches!(self, Self::Remove | Self::Replace)
    }

    #[must_use]
    pub const fn changes_owner(self) -> bool {
        matches!(self, Self::Unassign | Self::Reassign)
    }
}

/// Removes a token and its kept copies, so that it cannot be restored.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PurgeToken {
    /// The serial number of the token.
    pub serial: String,
}

operation!(PurgeToken, Route::post("/admin/purge"), bool);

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
