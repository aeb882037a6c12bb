//! Users' statuses, blocks and sessions, and the sources that guess their passwords.

use std::collections::BTreeMap;

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Lists users with their enrollment status.
///
/// Statuses are current, but the users come from a cached listing unless `refresh` is set.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct ListUserStatus {
    /// The realm to list; omit for all permitted realms.
    #[arg(long)]
    pub realm: Option<String>,
    #[serde(flatten)]
    #[command(flatten)]
    pub filter: UserFilter,
    /// Only users with this status.
    #[schemars(extend("enum" = USER_STATUSES))]
    #[arg(long, value_parser = USER_STATUSES)]
    pub status: Option<String>,
    /// The number of users to skip.
    #[serde(default)]
    #[arg(skip)]
    pub offset: usize,
    /// The number of users to return, at most 10,000; 100 by default.
    #[arg(skip)]
    pub limit: Option<usize>,
    /// Reload the users from the resolvers first.
    #[serde(default)]
    #[arg(skip = true)]
    pub refresh: bool,
    /// `csv` exports all matching users.
    #[schemars(extend("enum" = ["json", "csv"]))]
    #[arg(skip)]
    pub outform: Option<String>,
}

operation!(ListUserStatus, Route::get("/admin/userstatus").listing(), UserStatusList);

/// The statuses of users, in display order.
pub const USER_STATUSES: [&str; 6] = ["not_enrolled", "invited", "enrolled", "locked", "disabled", "blocked"];

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct UserFilter {
    /// Only members of this directory group.
    ///
    /// LDAP groups come from `memberOf`, `member`, `uniqueMember` and `memberUid`, and include nested groups. In an
    /// SQL resolver, map a column with their names to the field `groups`.
    #[arg(long)]
    pub group: Option<String>,
    /// Only users whose name, username or email address contains these words.
    ///
    /// Also matches phone numbers and `alice@office`. Both Muller and Mueller find Müller. Accounts that are
    /// disabled in the directory appear only in searches.
    #[serde(rename = "q")]
    #[arg(long, value_name = "TEXT")]
    pub search: Option<String>,
}

/// Identifies a user in a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Args)]
pub struct UserRef {
    /// The user's login; `name@realm` is split unless the realm is given.
    #[serde(default, rename = "user")]
    #[arg(id = "owner", value_name = "LOGIN")]
    pub login: String,
    /// The user's realm; by default, the user is looked up in the default realm.
    #[arg(long)]
    pub realm: Option<String>,
    /// Restrict the lookup to this resolver.
    #[serde(rename = "resConf")]
    #[arg(skip)]
    pub resolver: Option<String>,
}

impl UserRef {
    /// Refers to a user by login name, optionally with `@realm`.
    pub fn new(login: impl Into<String>) -> Self {
        Self { login: login.into(), ..Self::default() }
    }

    /// Refers to a user in the given realm.
    pub fn in_realm(login: impl Into<String>, realm: impl Into<String>) -> Self {
        Self { login: login.into(), realm: Some(realm.into()), resolver: None }
    }
}

/// Blocks a user, with or without tokens.
///
/// Covers the named realm, or else all of the user's realms in which the caller has the `disable` permission. Also ends
/// the user's sessions and invitations, and bars them from signing in as an administrator. The tokens stay as they are.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct BlockUser {
    #[serde(flatten)]
    #[command(flatten)]
    pub user: UserRef,
}

operation!(BlockUser, Route::post("/admin/block"), UserBlock);

/// Lifts a user's block.
///
/// Covers the named realm, or else all of the user's realms in which the caller has the `enable` permission. The user
/// may have been deleted.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct UnblockUser {
    #[serde(flatten)]
    #[command(flatten)]
    pub user: UserRef,
    /// Confirm that the user is the person who had this login, and resume the tokens that were suspended when they left
    /// or were renamed.
    #[arg(long, value_name = "LOGIN")]
    pub same_as: Option<String>,
}

operation!(UnblockUser, Route::post("/admin/unblock"), UserBlock);

/// Ends all sessions of a user or an administrator.
///
/// Requires the `disable` permission in the user's realm. The caller's own session stays valid.
///
/// For an administrator, pass `realm=linotp_admins`. This also ends tokens from `/privacyidea/auth` and sign-ins that
/// are waiting for a second factor. API keys are not affected.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct EndSessions {
    #[serde(flatten)]
    #[command(flatten)]
    pub user: UserRef,
}

operation!(EndSessions, Route::post("/admin/endsessions"), EndedSessions);

/// Lists the sources that are blocked for password spraying.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListBlockedSources;

operation!(ListBlockedSources, Route::get("/system/getBlockedSources"), BlockedSources);

/// Lifts the block on a source.
///
/// Returns `false` if the source is not blocked. The audit action is `protection/unblock`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct UnblockSource {
    /// A source as listed, or any address in it.
    pub source: String,
}

operation!(UnblockSource, Route::post("/system/unblockSource"), bool);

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
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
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
