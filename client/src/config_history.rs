//! `/system/config`: the configuration history and configuration files (Tessera only).

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::Client;
use crate::error::ClientError;
use crate::impact::Impact;

/// A page of the configuration history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigHistory {
    /// The oldest version that is still available.
    pub oldest: u64,
    /// The current version.
    pub current: u64,
    /// Newest first.
    pub changes: Vec<ConfigChange>,
    /// Whether older changes also match.
    pub has_more: bool,
}

/// One transaction that changed the configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigChange {
    /// The version that the change created.
    pub version: u64,
    /// RFC 3339, in UTC.
    pub time: String,
    /// `None` if the caller may not read the audit log.
    pub administrator: Option<String>,
    /// The administrator's address, or `None` if the caller may not read the audit log.
    pub client: Option<String>,
    /// The action in the audit log.
    pub action: String,
    /// Up to five of the changed items.
    pub first_items: Vec<String>,
    /// The number of changed items.
    pub item_count: u64,
}

/// The difference between two versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigDiff {
    /// The version of the `before` values.
    pub from: u64,
    /// The version of the `after` values.
    pub to: u64,
    /// Set if the difference is a single change.
    pub change: Option<ConfigChange>,
    /// The items that differ.
    pub items: Vec<ConfigItemDiff>,
}

/// A changed policy, realm, setting or other item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigItemDiff {
    /// The section and name, such as `policies.vpn`.
    pub item: String,
    /// `added`, `changed` or `removed`.
    pub operation: String,
    /// The fields that differ.
    pub fields: Vec<ConfigFieldDiff>,
}

/// A changed field. Secrets are masked, so both sides may be equal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigFieldDiff {
    /// The field's name in a configuration file.
    pub name: String,
    /// `None` if the field was added.
    pub before: Option<String>,
    /// `None` if the field was removed.
    pub after: Option<String>,
}

/// The result of applying a file or rolling back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigReport {
    /// If set, nothing was stored.
    pub dry_run: bool,
    /// The version after the request.
    pub version: u64,
    /// Empty if nothing changes.
    pub items: Vec<ConfigItemDiff>,
    /// Consequences that `items` does not show.
    pub warnings: Vec<String>,
    /// Only for a dry run that changes something.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
}

/// Options for applying a file or rolling back.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ConfigChangeOptions {
    /// Runs every check and reports the changes, but stores nothing.
    pub dry_run: bool,
    /// Proceeds even if administrators could be locked out or would lose all restrictions.
    pub enforce: bool,
    /// Removes realms and resolvers even if they have tokens.
    pub orphan_tokens: bool,
    /// Fails unless this is the current version.
    pub expected_version: Option<u64>,
}

/// What a rollback reverts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RollbackTarget {
    /// Every change after this version.
    Version(u64),
    /// Only this change.
    Undo(u64),
}

#[derive(Default)]
struct OwnedParameters(Vec<(&'static str, String)>);

impl OwnedParameters {
    fn from_options(options: ConfigChangeOptions) -> Self {
        Self::default()
            .with("dry_run", Some(options.dry_run))
            .with("enforce", Some(options.enforce))
            .with("orphan_tokens", Some(options.orphan_tokens))
            .with("expected_version", options.expected_version)
    }

    fn with(mut self, name: &'static str, value: Option<impl ToString>) -> Self {
        self.0.extend(value.map(|value| (name, value.to_string())));
        self
    }

    fn pairs(&self) -> Vec<(&str, &str)> {
        self.0.iter().map(|(name, value)| (*name, value.as_str())).collect()
    }
}

impl Client {
    /// Lists up to `limit` changes to items whose path contains `item`.
    pub async fn config_history(&self, item: Option<&str>, limit: u64) -> Result<ConfigHistory, ClientError> {
        let parameters = OwnedParameters::default().with("item", item).with("limit", Some(limit));
        self.get("/system/config/history", &parameters.pairs()).await?.into_value()
    }

    /// Compares two versions. `to` defaults to the current version, and `from` to the one before `to`.
    pub async fn config_diff(&self, from: Option<u64>, to: Option<u64>) -> Result<ConfigDiff, ClientError> {
        let parameters = OwnedParameters::default().with("from", from).with("to", to);
        self.get("/system/config/diff", &parameters.pairs()).await?.into_value()
    }

    /// Restores an earlier configuration, as a new version.
    pub async fn roll_back_config(
        &self,
        target: RollbackTarget,
        options: ConfigChangeOptions,
    ) -> Result<ConfigReport, ClientError> {
        let (name, number) = match target {
            RollbackTarget::Version(version) => ("version", version),
            RollbackTarget::Undo(change) => ("undo", change),
        };
        let parameters = OwnedParameters::from_options(options).with(name, Some(number));
        self.slow_call(reqwest::Method::POST, "/system/config/rollback", &parameters.pairs())
            .await?
            .into_value()
    }

    /// Returns the whole configuration, with secrets masked.
    pub async fn export_config(&self) -> Result<Value, ClientError> {
        self.get("/system/config/export", &[]).await?.into_value()
    }

    /// Applies a document like that of [`Self::export_config`] in one transaction. `prune` removes the items it lacks.
    pub async fn apply_config(
        &self,
        document: &Value,
        prune: bool,
        options: ConfigChangeOptions,
    ) -> Result<ConfigReport, ClientError> {
        let parameters = OwnedParameters::from_options(options).with("prune", Some(prune));
        let content = document.to_string();
        self.slow_upload("/system/config/apply", &parameters.pairs(), "config.json", content.as_bytes())
            .await?
            .into_value()
    }
}
