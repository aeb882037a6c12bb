//! Local administrators, their roles, and API keys.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::named_enum::choice_enum;
use crate::operation::{Route, operation};
use crate::secret::{Secret, plain};

/// Lists the local administrators.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListAdmins;

operation!(ListAdmins, Route::get("/admins/list"), Vec<Administrator>);

/// Creates a local administrator.
///
/// `detail` has the link with which the administrator enrolls a token. `/admins/add` and `/admins/roles/add` are the
/// same call.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct AddAdmin {
    /// The login name.
    #[arg(value_name = "LOGIN")]
    pub username: String,
    /// The password, of at least 8 characters and not a common one.
    #[serde(serialize_with = "plain")]
    #[arg(skip)]
    pub password: Secret,
    /// The role to assign; may be omitted only if every administrative scope has policies.
    #[arg(long)]
    pub role: Option<RoleName>,
    /// Limit the role to these realms; omit for all.
    #[arg(long = "realm", value_name = "REALM", requires = "role")]
    pub realms: Option<Vec<String>>,
    /// Let the account sign in without a token, for a plugin that can send only a password.
    #[serde(default)]
    #[arg(long)]
    pub password_only: bool,
}

operation!(AddAdmin, Route::post("/admins/add"), bool);

/// Sets a local administrator's password and ends their sessions.
///
/// Change your own with `/tools/setPassword`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SetAdminPassword {
    /// The login name.
    pub username: String,
    /// The new password, of at least 8 characters and not a common one.
    #[serde(serialize_with = "plain")]
    pub password: Secret,
}

operation!(SetAdminPassword, Route::post("/admins/password"), bool);

/// Removes a local administrator, ends their sessions, and disables and unassigns their tokens.
///
/// The last administrator cannot be removed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RemoveAdmin {
    /// The login name.
    #[arg(value_name = "LOGIN")]
    pub username: String,
}

operation!(RemoveAdmin, Route::post("/admins/remove"), bool);

/// Lists the assigned roles.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListRoles;

operation!(ListRoles, Route::get("/admins/roles"), Vec<RoleAssignment>);

/// Assigns a role, replacing the holder's previous role.
///
/// Other administrators keep their permissions. The resolver is added to the admin realm if necessary. For an account
/// that needs a token and has none, `detail` has an enrollment link.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct SetRole {
    #[serde(flatten)]
    #[command(flatten)]
    pub holder: RoleHolder,
    /// The role to assign.
    #[arg(long)]
    pub role: RoleName,
    /// Limit the role to these realms; omit for all.
    #[arg(long = "realm", value_name = "REALM")]
    pub realms: Option<Vec<String>>,
}

operation!(SetRole, Route::post("/admins/roles/set"), RoleAssignment);

/// Removes a role. Returns false if the holder had none.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RemoveRole {
    #[serde(flatten)]
    #[command(flatten)]
    pub holder: RoleHolder,
}

operation!(RemoveRole, Route::post("/admins/roles/remove"), bool);

choice_enum! {
    /// A role that can be assigned.
    pub enum RoleName {
        /// Everything, including the configuration.
        Owner = "owner",
        /// All token operations and reports.
        Administrator = "administrator",
        /// Unlock, replace and enroll tokens.
        HelpDesk = "helpdesk",
        /// Read-only access.
        Auditor = "auditor",
    }
}

/// Lists the API keys, including those that a restore has ended.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListApiKeys;

operation!(ListApiKeys, Route::get("/admins/keys"), Vec<ApiKey>);

/// Creates an API key.
///
/// Send the key as `Authorization: Bearer <key>`. No login or CSRF token is needed. The key is shown only once.
///
/// A scope is the first segment of a path: `admin`, `audit`, `cluster`, `gettoken`, `maintenance`, `manage`,
/// `monitoring`, `reporting`, `system` or `tools`. With `:read`, it covers only endpoints that accept GET. `/api/v2`
/// endpoints use the scope of their older equivalent, and `/metrics` uses `monitoring`. The scope `backup` covers only
/// `/cluster/backup` and `/cluster/backup/verified`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct CreateApiKey {
    /// The name of the key, as used in policies and the audit log.
    pub name: String,
    /// The scopes to grant, such as `admin` or `system`, as a list or separated by commas; append `:read` for read-only.
    #[arg(long, required = true, value_name = "SCOPE")]
    pub scope: Vec<String>,
    /// The lifetime in seconds; unlimited if omitted.
    #[arg(skip)]
    pub lifetime: Option<u64>,
}

operation!(CreateApiKey, Route::post("/admins/keys/create"), NewApiKey);

/// Revokes an API key. Returns `false` if it does not exist.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RevokeApiKey {
    /// The name of the key.
    pub name: String,
}

operation!(RevokeApiKey, Route::post("/admins/keys/revoke"), bool);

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
    #[serde(serialize_with = "plain")]
    pub key: Secret,
    /// Unix timestamp in seconds; `null` if the key never expires.
    pub expires: Option<u64>,
}

/// The holder of a role. Set exactly one of `username`, `group` and `api_key`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema, Args)]
#[command(group(clap::ArgGroup::new("holder").required(true).args(["username", "group", "key_name"])))]
pub struct RoleHolder {
    /// A local administrator or, with a resolver, one of its users; `*` selects all of them.
    #[arg(value_name = "LOGIN")]
    pub username: Option<String>,
    /// The name, DN or ID of a directory group, which needs a resolver.
    ///
    /// The group is stored by its ID, and has the same members as for applications and policies.
    #[arg(long, value_name = "GROUP", requires = "resolver")]
    pub group: Option<String>,
    /// The resolver of the user or group.
    #[arg(long, value_name = "NAME")]
    pub resolver: Option<String>,
    /// The name of an API key.
    #[arg(id = "key_name", long = "key-name", value_name = "NAME", conflicts_with = "resolver")]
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
