//! The configuration's history, and what a change would do.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Lists changes to the configuration.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct GetConfigHistory {
    /// Show only changes to items whose path contains this text, such as `policies.vpn`.
    pub item: Option<String>,
    /// Show only changes below this version.
    #[arg(skip)]
    pub before: Option<u64>,
    /// The maximum number of changes; 50 by default.
    #[arg(long)]
    pub limit: Option<usize>,
}

operation!(GetConfigHistory, Route::get("/system/config/history"), ConfigHistory);

/// Compares two versions of the configuration.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DiffConfig {
    /// The older version; by default, the one before `to`.
    pub from: Option<u64>,
    /// The newer version; by default, the current one.
    pub to: Option<u64>,
}

operation!(DiffConfig, Route::get("/system/config/diff"), ConfigDiff);

/// Restores an earlier configuration, as a new version.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RollbackConfig {
    /// The version to restore.
    pub version: Option<u64>,
    /// Instead of `version`, the single change to revert.
    pub undo: Option<u64>,
    #[serde(flatten)]
    pub options: ChangeOptions,
}

operation!(RollbackConfig, Route::post("/system/config/rollback").listing(), ConfigReport);

/// Returns the whole configuration, with secrets masked.
///
/// The value has the structure of a configuration file.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExportConfig {
    /// Use the commands' words and leave out defaults, as `tessera config export` does.
    #[serde(default)]
    pub short: bool,
}

operation!(ExportConfig, Route::get("/system/config/export"), serde_json::Value);

/// Applies a configuration in one transaction.
///
/// `file` is JSON as from `/system/config/export`, with the structure of the configuration file but without references.
/// A masked secret keeps its stored value.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct ApplyConfig {
    /// Also remove the items that the file lacks.
    ///
    /// This applies to all sections, and resets settings to their defaults. An empty file is rejected.
    ///
    /// Pruning keeps the admin realm, `site_name`, the choice of default realm and providers, imported resolvers, and the
    /// settings that say how long data is kept. It also keeps roles, administrators' exemptions, the portal's policy and
    /// the passkey domain, unless the file has `[roles]` or a policy of the same kind, as an export does.
    #[serde(default)]
    #[arg(long)]
    pub prune: bool,
    #[serde(flatten)]
    #[command(flatten)]
    pub options: ChangeOptions,
}

operation!(ApplyConfig, Route::post("/system/config/apply").upload(), ConfigReport);

/// The options of a file and of a rollback.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Args)]
#[serde(default)]
pub struct ChangeOptions {
    /// Run every check and show the changes, but store nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Proceed even if administrators could be locked out.
    ///
    /// You need this if you could no longer change the configuration, or if no local Owner would remain. You also need it
    /// if someone who tried to log in during the last week would need fewer factors, to swap a resolver that policies
    /// depend on, and to hand an application's addresses or RADIUS clients back to the policies.
    #[arg(long)]
    pub enforce: bool,
    /// Remove realms and resolvers even if they have tokens.
    #[arg(long)]
    pub orphan_tokens: bool,
    /// Fail unless the configuration is at this version.
    #[arg(long, value_name = "VERSION")]
    pub expected_version: Option<u64>,
}

/// Shows whether users can enroll their first token themselves.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetSelfEnrollment;

operation!(GetSelfEnrollment, Route::get("/system/getSelfEnrollment"), SelfEnrollment);

/// Turns self-enrollment on or off.
///
/// Writes the policies `self_enrollment` and `self_enrollment_portal`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct SetSelfEnrollment {
    /// Whether users without a token may sign in to the portal and enroll one.
    #[arg(skip)]
    pub enabled: bool,
    /// Let enrolled users manage their tokens even if `enabled` is false.
    #[serde(default)]
    #[arg(skip)]
    pub portal: bool,
    /// The URL at which users reach the cluster; its host becomes the domain of passkeys. By default, `selfservice.url`.
    #[arg(id = "public_url", long = "public-url", value_name = "URL")]
    pub url: Option<String>,
}

operation!(SetSelfEnrollment, Route::post("/system/setSelfEnrollment"), bool);

/// A page of the configuration history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ConfigChange {
    /// The version that the change created.
    pub version: u64,
    /// RFC 3339, in UTC.
    pub time: String,
    /// `time` in Unix milliseconds, for the server's own pages. Never sent.
    #[doc(hidden)]
    #[serde(skip)]
    pub unix_millis: u64,
    /// Empty if no administrator made the change; `null` if the caller may not read the audit log.
    pub administrator: Option<String>,
    /// `null` if the caller may not read the audit log.
    pub client: Option<String>,
    /// The action in the audit log.
    pub action: String,
    /// Up to five of the changed items.
    pub first_items: Vec<String>,
    /// The number of changed items.
    pub item_count: u64,
}

/// The difference between two versions.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ConfigDiff {
    /// The version of the `before` values.
    pub from: u64,
    /// The version of the `after` values.
    pub to: u64,
    /// Whether `to` is older than the current version, for the server's own pages. Never sent.
    #[doc(hidden)]
    #[serde(skip)]
    pub has_later_changes: bool,
    /// Set if the difference is a single change.
    pub change: Option<ConfigChange>,
    /// The items that differ.
    pub items: Vec<ConfigItemDiff>,
}

/// A changed policy, realm, setting or other item.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ConfigItemDiff {
    /// The section and name, such as `policies.vpn`.
    pub item: String,
    /// `added`, `changed` or `removed`.
    pub operation: String,
    /// The fields that differ.
    pub fields: Vec<ConfigFieldDiff>,
}

/// A changed field. Secrets are masked, so both sides may be equal.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ConfigFieldDiff {
    /// The field's name in a configuration file.
    pub name: String,
    /// `null` if the field was added.
    pub before: Option<String>,
    /// `null` if the field was removed.
    pub after: Option<String>,
}

/// The result of applying a file or rolling back.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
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
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
}

/// What a change would do to the last week's logins, assuming correct credentials.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct Impact {
    /// One sentence in English.
    pub summary: String,
    /// The number of people whose logins were evaluated.
    pub evaluated: usize,
    /// False if there were no logins, or some were not evaluated. Empty `groups` then do not mean "no change".
    pub complete: bool,
    /// The most serious effects come first.
    pub groups: Vec<ImpactGroup>,
    /// Which logins were left out.
    pub notes: Vec<String>,
}

/// People whom a change affects in the same way.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ImpactGroup {
    /// `rejected`, `fewer_factors`, `admitted`, `forwarded`, `other_method`, `other_input` or `unknown`.
    pub effect: String,
    /// The application that they used.
    pub application: Option<String>,
    /// Set for a RADIUS client that belongs to no application.
    pub radius_client: Option<String>,
    /// One sentence in English.
    pub message: String,
    /// The number of people.
    pub count: usize,
    /// As `login@realm`. Empty for API keys.
    pub users: Vec<String>,
}

/// The changes that a policy import would make, by policy name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "PolicyImportPreview")]
pub struct PoliciesPreview {
    /// Policies that would be created.
    pub created: Vec<String>,
    /// Policies that would be changed.
    pub changed: Vec<String>,
    /// Policies that already match the file.
    pub unchanged: Vec<String>,
    /// Only if the import changes something.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
}

/// The state of self-enrollment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SelfEnrollment {
    /// Whether self-enrollment is enabled.
    pub enabled: bool,
    /// Whether the switch has opened the portal to enrolled users.
    pub portal: bool,
    /// The cluster's public URL.
    pub url: Option<String>,
    /// The domain of passkeys; `null` if passkeys cannot be enrolled at the public URL.
    pub passkey_domain: Option<String>,
    /// Policies that also allow enrollment in the portal, and that the switch does not control.
    pub other_policies: Vec<String>,
}
