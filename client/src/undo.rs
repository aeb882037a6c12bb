//! Undoing token changes and purging tokens (Tessera only).

use reqwest::Method;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// Selects the changes that meet all of the conditions that are set.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UndoFilter {
    /// The ID of an operation; see [`Client::in_operation`].
    pub operation: Option<String>,
    /// The login of the administrator, or the name of the API key, who made the changes.
    pub administrator: Option<String>,
    /// `remove`, `disable`, `unassign`, `reassign`, `set-realms` or `replace`.
    pub change: Option<String>,
    /// The serial of one token.
    pub serial: Option<String>,
    /// The start of the time range, in Unix seconds.
    pub since: Option<u64>,
    /// The exclusive end of the time range, in Unix seconds.
    pub before: Option<u64>,
}

/// The changes that are kept for undo.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UndoOperations {
    /// The newest operations first.
    pub operations: Vec<UndoOperation>,
    /// The number of selected changes, including those of operations beyond the limit.
    pub changes: u64,
    /// The number of days for which new changes are kept.
    pub retention_days: u32,
    /// True if new changes are not being kept, because `undo.max_changes` has been reached.
    pub full: bool,
}

/// The changes of one kind that one command made.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UndoOperation {
    /// The value for [`UndoFilter::operation`].
    pub id: String,
    /// Who made the changes.
    pub administrator: String,
    /// The kind of change, as in [`UndoFilter::change`].
    pub change: String,
    /// The number of tokens.
    pub tokens: u64,
    /// The first few serials.
    pub serials: Vec<String>,
    /// The time of the last change, in ISO 8601.
    pub time: String,
    /// The time until which all of the changes are kept, in ISO 8601.
    pub expires: String,
}

/// The result of one call to [`Client::restore_tokens`].
#[derive(Debug, Clone, Deserialize)]
pub struct UndoBatch {
    /// The tokens whose selected changes were all undone.
    pub restored: Vec<RestoredToken>,
    /// The other tokens.
    pub skipped: Vec<SkippedToken>,
    /// The invitations that stay revoked. They do not count as changes.
    #[serde(default)]
    pub warnings: Vec<SkippedToken>,
    /// If there are more tokens, the value of `after` for the next call.
    pub next: Option<String>,
}

/// A token that is back in its earlier state.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RestoredToken {
    /// The token's serial.
    pub serial: String,
    /// The owner's login; empty if there is none or it is unknown.
    pub owner: String,
}

/// A token with a change that was not undone.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SkippedToken {
    /// The token's serial.
    pub serial: String,
    /// A stable code, such as `changed` or `token_limit`.
    pub code: String,
    /// The cause, for display.
    pub reason: String,
}

impl Client {
    /// Lists up to `limit` operations (`/admin/undo/list`).
    pub async fn undo_operations(
        &self,
        filter: &UndoFilter,
        limit: u32,
    ) -> Result<UndoOperations, ClientError> {
        let owned = filter.parameters([("limit", Some(limit.to_string()))]);
        self.get("/admin/undo/list", &borrowed(&owned)).await?.into_value()
    }

    /// Undoes the selected changes to one batch of tokens (`/admin/undo/restore`). Repeat the call with
    /// [`UndoBatch::next`] as `after` until that is `None`.
    pub async fn restore_tokens(
        &self,
        filter: &UndoFilter,
        after: Option<&str>,
        dry_run: bool,
    ) -> Result<UndoBatch, ClientError> {
        let owned =
            filter.parameters([("after", after.map(str::to_owned)), ("dry_run", Some(dry_run.to_string()))]);
        self.slow_call(Method::POST, "/admin/undo/restore", &borrowed(&owned)).await?.into_value()
    }

    /// Removes a token and its kept copies, so that it cannot be restored (`/admin/purge`).
    ///
    /// # Errors
    /// Transport and API errors; 1102 if there is neither a token nor a copy.
    pub async fn purge_token(&self, serial: &str) -> Result<(), ClientError> {
        self.post("/admin/purge", &[("serial", serial)]).await?.expect_true()
    }
}

impl UndoFilter {
    fn parameters(
        &self,
        more: impl IntoIterator<Item = (&'static str, Option<String>)>,
    ) -> Vec<(&'static str, String)> {
        let own = [
            ("operation", self.operation.clone()),
            ("administrator", self.administrator.clone()),
            ("change", self.change.clone()),
            ("serial", self.serial.clone()),
            ("since", self.since.map(|seconds| seconds.to_string())),
            ("before", self.before.map(|seconds| seconds.to_string())),
        ];
        own.into_iter().chain(more).filter_map(|(name, value)| Some((name, value?))).collect()
    }
}

fn borrowed<'a>(owned: &'a [(&'static str, String)]) -> Vec<(&'a str, &'a str)> {
    owned.iter().map(|(name, value)| (*name, value.as_str())).collect()
}
