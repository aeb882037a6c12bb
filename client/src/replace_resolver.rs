//! `/tools/replace_resolver`: puts one resolver in another's place everywhere.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// What [`Client::replace_resolver`] has changed, and what it could not carry over.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct ResolverReplacement {
    /// If true, nothing was changed.
    pub dry_run: bool,
    /// The number of moved tokens.
    pub tokens: u64,
    /// The number of tokens that stay with the old resolver, and no longer work.
    pub tokens_left: u64,
    /// The changed realms.
    pub realms: Vec<String>,
    /// The changed applications.
    pub applications: Vec<String>,
    /// The changed policies.
    pub policies: Vec<String>,
    /// The roles that were carried over.
    pub roles: Vec<String>,
    /// The users whom the new resolver lacks.
    pub unmatched_users: Vec<UnmatchedUser>,
    /// The groups in use that the new resolver lacks.
    pub unmatched_groups: Vec<UnmatchedGroup>,
    /// The roles whose holder has no match.
    pub ended_roles: Vec<String>,
    /// The rules that apply to other users afterwards.
    pub differences: Vec<RuleDifference>,
    /// Why the replacement has to be forced.
    pub objection: Option<String>,
}

/// A user whose login the new resolver lacks, or has more than once.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct UnmatchedUser {
    /// The login in the old resolver.
    pub login: String,
    /// Whether tokens stay behind.
    pub has_tokens: bool,
}

/// A group without a counterpart.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct UnmatchedGroup {
    /// Its name.
    pub group: String,
    /// An application, policy or role, such as `policy contractors`.
    pub used_by: String,
}

/// A rule that applies to other users, because their groups or attributes differ in the new resolver.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct RuleDifference {
    /// An application, policy or role.
    pub subject: String,
    /// The number of users.
    pub users: u64,
    /// Some of their logins.
    pub examples: Vec<String>,
}

/// Whether [`Client::replace_resolver`] changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplaceMode {
    /// Only reports.
    DryRun,
    /// Fails if there is an objection.
    Checked,
    /// Proceeds in spite of an objection.
    Forced,
}

impl Client {
    /// Replaces a resolver in all tokens, realms, applications, policies and roles at once (Tessera only).
    pub async fn replace_resolver(
        &self,
        old: &str,
        new: &str,
        mode: ReplaceMode,
    ) -> Result<ResolverReplacement, ClientError> {
        let flag = |wanted| if mode == wanted { "true" } else { "false" };
        let parameters = [
            ("from", old),
            ("to", new),
            ("dry_run", flag(ReplaceMode::DryRun)),
            ("force", flag(ReplaceMode::Forced)),
        ];
        self.post("/tools/replace_resolver", &parameters).await?.into_value()
    }
}
