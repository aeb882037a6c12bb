//! Undoing token changes and purging tokens (Tessera only).

use reqwest::Method;
use tessera_proto::{UndoBatch, UndoOperations};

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
    /// Code 1102 if there is neither a token nor a copy.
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
