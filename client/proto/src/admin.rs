//! Local administrators, their roles, and API keys.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::secret::{Secret, plain};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct Administrator {
    pub username: String,
}

/// The metadata of an API key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ApiKey {
    /// The unique name of the key.
    pub name: String,
    /// The scopes that the key grants.
    pub scopes: Vec<String>,
    /// Unix timestamp in seconds.
    pub created: u64,
    /// The administrator who created the key.
    pub created_by: String,
    /// Unix timestamp in seconds; `null` if the key never expires.
    pub expires: Option<u64>,
    /// Whether restoring a backup has ended the key, regardless of `expires`.
    pub invalidated: bool,
}

/// A newly created API key. The server returns the key only once.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "CreatedApiKey")]
pub struct NewApiKey {
    /// The key. It is shown only once.
    #[serde(with = "plain")]
    #[schemars(with = "String")]
    pub key: Secret,
    /// Unix timestamp in seconds; `null` if the key never expires.
    pub expires: Option<u64>,
}

/// The holder of a role. Set exactly one of `username`, `group` and `api_key`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RoleHolder {
    /// A local administrator or, with `resolver`, a directory user. `*` selects all users of the resolver.
    pub username: Option<String>,
    /// The DN of a directory group. Requires `resolver`.
    pub group: Option<String>,
    /// The resolver of the user or group.
    pub resolver: Option<String>,
    /// The name of an API key.
    pub api_key: Option<String>,
}

/// An assigned role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RoleAssignment {
    /// The user, group or API key that has the role.
    #[serde(flatten)]
    pub holder: RoleHolder,
    /// `owner`, `administrator`, `helpdesk`, `auditor` or `custom`.
    pub role: String,
    /// Empty for all realms.
    pub realms: Vec<String>,
    /// Whether the role's policies have been edited by hand.
    pub modified: bool,
    /// Other policies that grant permissions to the same holder.
    pub other_policies: Vec<String>,
    /// `present`, `renamed`, `gone` (the role has no effect) or `unknown`. For a group, only its resolver is checked.
    pub holder_status: String,
    /// The current login of a renamed user.
    pub renamed_to: Option<String>,
}
