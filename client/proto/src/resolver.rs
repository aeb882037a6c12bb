//! Directory groups, and the replacement of a resolver.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Lists directory groups with their member counts.
///
/// Requires the `userlist` permission.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct ListGroups {
    /// The realm to list; omit for all permitted realms.
    #[arg(long)]
    pub realm: Option<String>,
    /// Reload the groups from the resolvers first.
    #[serde(default)]
    #[arg(skip = true)]
    pub refresh: bool,
}

operation!(ListGroups, Route::get("/admin/grouplist").listing(), GroupList);

/// Replaces a resolver in all tokens, realms, applications, policies and roles at once.
///
/// Requires the Owner role. Users are matched by login, and groups by ID or name.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct ReplaceResolver {
    /// The resolver in use.
    #[arg(value_name = "OLD")]
    pub from: String,
    /// The resolver that takes its place.
    #[arg(value_name = "NEW")]
    pub to: String,
    /// Show what would change and what has no match, without changing anything.
    #[serde(default)]
    #[arg(long)]
    pub dry_run: bool,
    /// Proceed although a group has no match, a rule would apply to other users, or most tokens would stop working.
    #[serde(default)]
    #[arg(long)]
    pub force: bool,
}

operation!(ReplaceResolver, Route::post("/tools/replace_resolver").listing(), ResolverReplacement);

/// A group in a directory.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct DirectoryGroup {
    /// The current name.
    pub name: String,
    /// The resolver that lists the group.
    pub resolver: String,
    /// Survives a rename if the directory has stable IDs.
    pub id: String,
    /// In LDAP, the DN.
    pub full_name: String,
    /// Includes the members of nested groups.
    pub members: usize,
}

/// The groups of one or more realms.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "DirectoryGroupList")]
pub struct GroupList {
    /// The groups, sorted by name.
    pub groups: Vec<DirectoryGroup>,
    /// The resolvers whose groups are missing.
    pub unavailable_resolvers: Vec<String>,
    /// The resolvers that listed only some users or groups. Their member counts are lower bounds.
    pub truncated_resolvers: Vec<String>,
}

/// What replacing a resolver has changed, and what it could not carry over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct ResolverReplacement {
    /// If true, nothing was changed.
    pub dry_run: bool,
    /// The number of moved tokens.
    pub tokens: usize,
    /// The tokens that stay with the old resolver, and no longer work.
    pub tokens_left: usize,
    /// The changed realms.
    pub realms: Vec<String>,
    /// The changed applications.
    pub applications: Vec<String>,
    /// The changed policies.
    pub policies: Vec<String>,
    /// The roles that were carried over.
    pub roles: Vec<String>,
    /// The users whose login the new resolver lacks, or has more than once.
    pub unmatched_users: Vec<UnmatchedUser>,
    /// The groups in use that the new resolver lacks.
    pub unmatched_groups: Vec<UnmatchedGroup>,
    /// The roles whose holder has no match.
    pub ended_roles: Vec<String>,
    /// The rules that apply to other users afterwards.
    pub differences: Vec<RuleDifference>,
    /// Why the replacement needs `force`.
    pub objection: Option<String>,
}

/// A user whose login the new resolver lacks, or has more than once.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UnmatchedUser {
    /// The login in the old resolver.
    pub login: String,
    /// Whether tokens stay behind.
    pub has_tokens: bool,
}

/// A group without a counterpart.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct UnmatchedGroup {
    /// Its name.
    pub group: String,
    /// An application, policy or role, such as `policy contractors`.
    pub used_by: String,
}

/// A rule that applies to other users, because their groups or attributes differ in the new resolver.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RuleDifference {
    /// An application, policy or role.
    pub subject: String,
    /// The number of users.
    pub users: usize,
    /// Up to ten of their logins.
    pub examples: Vec<String>,
}
