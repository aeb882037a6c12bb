//! `/system/config`: the configuration history and configuration files (Tessera only).

use serde_json::Value;
use tessera_proto::{ConfigDiff, ConfigHistory, ConfigReport};

use crate::client::Client;
use crate::error::ClientError;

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
