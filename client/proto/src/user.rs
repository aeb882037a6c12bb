//! Users' statuses, blocks and sessions, and the sources that guess their passwords.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One page of users, with the counts for all pages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UserStatusList {
    /// The users, sorted by name.
    pub users: Vec<UserWithStatus>,
    /// The number of matching users on all pages.
    pub total: u64,
    /// The number of users with each status, before the `status` filter is applied.
    pub counts: BTreeMap<String, u64>,
    /// The number of matching users who have no email address.
    pub without_email: u64,
    /// The possible values of the `group` parameter.
    pub groups: Vec<String>,
    /// The resolvers that could not be listed.
    pub unavailable_resolvers: Vec<String>,
    /// The resolvers whose directory returned only some of its users.
    pub truncated_resolvers: Vec<String>,
    /// False while the setting `token.last_access` is off, so that no user has a `last_login`.
    #[schemars(with = "bool")]
    pub records_last_login: Option<bool>,
}

/// A user and their enrollment status.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UserWithStatus {
    /// The login, without the realm.
    pub username: String,
    /// The realm that the status applies to.
    pub realm: String,
    /// The full name; may be empty.
    pub name: String,
    /// The email address; may be empty.
    pub email: String,
    /// Null if the caller lacks the `show` permission in the user's realm.
    pub status: Option<String>,
    /// The types of the user's tokens.
    pub methods: Vec<String>,
    /// The last successful login in ISO 8601, if the server records it.
    pub last_login: Option<String>,
}

/// The result of blocking or unblocking a user.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UserBlock {
    /// The login, as the resolver spells it.
    pub user: String,
    /// The realm in which the change applies.
    pub realm: String,
    /// The other realms that were changed too, because the request named none.
    #[serde(default)]
    pub also_realms: Vec<String>,
    /// False if the user was in that state already.
    pub changed: bool,
    /// The user's other realms in which the opposite applies: they are not blocked there after a block, and still blocked
    /// after an unblock.
    pub other_realms: Vec<String>,
    /// The suspended tokens that work again.
    pub resumed_tokens: Vec<String>,
    /// The tokens that stay suspended, because they belong to an earlier holder of the user's ID.
    pub suspended_tokens: Vec<String>,
}

/// The sessions and links that were revoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct EndedSessions {
    /// The number of portal and `/userservice` sessions that were ended.
    pub sessions: u32,
    /// The number of user-created links that were revoked.
    pub links: u32,
    /// Whether the user can log in as an administrator, in which case the user's administrator sessions were ended too.
    pub administrator: bool,
}

/// The current blocks.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct BlockedSources {
    /// Newest first; at most 10,000.
    pub sources: Vec<BlockedSource>,
    /// Always true.
    pub enabled: bool,
}

/// A source whose logins failed for too many users.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct BlockedSource {
    /// An IPv4 address or an IPv6 /64.
    pub source: String,
    /// The number of users whose logins failed.
    pub users: u32,
    /// When the block began.
    pub blocked_at: String,
    /// When the block ends.
    pub blocked_until: String,
}
