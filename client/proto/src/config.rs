//! The configuration's history, and what a change would do.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A page of the configuration history.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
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
