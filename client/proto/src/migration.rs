//! The results and progress of a migration from another server.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The users of a resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "MigrationUsers")]
pub struct ListedUsers {
    /// The users, sorted by name.
    pub users: Vec<ListedUser>,
    /// False if the directory stopped at a size limit.
    pub complete: bool,
}

/// A user of a resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "MigrationUser")]
pub struct ListedUser {
    /// The user's ID in the resolver.
    pub id: String,
    /// The login name.
    pub login: String,
    /// Whether the login matches in any case.
    pub ignores_case: bool,
}

/// What happened to a token, an administrator or a policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MigrationOutcome {
    /// The item was new to Tessera.
    Created,
    /// The item has changed on the old server, and Tessera's copy was updated.
    Updated,
    /// Tessera's copy was up to date.
    Unchanged,
    /// Tessera's copy has been changed since its migration and was kept. The counter of a token still advances.
    ChangedInTessera,
    /// Tessera's copy has been deleted and was not created again.
    DeletedInTessera,
    /// The item is invalid, or its name is taken by an item that was not migrated.
    Failed,
}

/// How a token in Tessera compares with the token on the old server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ComparisonState {
    /// The tokens match. Tessera's counter may be ahead.
    Equal,
    /// The tokens match, except that the old server has seen more logins.
    Behind,
    /// The fields in `differences` differ.
    Different,
    /// The token has not been migrated.
    Missing,
    /// The token was migrated and then deleted in Tessera.
    DeletedInTessera,
    /// The old server's token is invalid.
    Failed,
}

/// Where a token comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenOrigin {
    /// The token was migrated and still exists.
    Migrated,
    /// The token was enrolled in Tessera, so it does not exist on the old server.
    New,
    /// The token was migrated and then deleted.
    Deleted,
}

/// The result for one item of a batch.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct MigrationResult {
    /// The serial, login or policy name.
    pub name: String,
    /// `created`, `updated`, `unchanged`, `changed_in_tessera`, `deleted_in_tessera` or `failed`.
    #[schemars(with = "String")]
    pub outcome: MigrationOutcome,
    /// The cause of a failure.
    pub error: Option<String>,
}

/// The result of comparing one token.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct TokenComparison {
    /// The token's serial.
    pub serial: String,
    /// `equal`, `behind`, `different`, `missing`, `deleted_in_tessera` or `failed`.
    #[schemars(with = "String")]
    pub state: ComparisonState,
    /// The names of the fields that differ.
    pub differences: Vec<String>,
    /// The cause of a failure.
    pub error: Option<String>,
}

/// What has happened to a token in Tessera since the migration.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "TokenChangeRow")]
pub struct TokenChange {
    /// The token's serial.
    pub serial: String,
    /// Empty for a deleted token.
    pub token_type: String,
    /// `migrated`, `new` or `deleted`.
    #[schemars(with = "String")]
    pub origin: TokenOrigin,
    /// The next acceptable counter or time step.
    pub next_counter: u64,
    /// The number of successful logins, if they are counted.
    pub count_auth_success: Option<u32>,
    /// True if the token exists and is enabled.
    pub active: bool,
    /// Whether the token is limited to one successful login.
    pub single_use: bool,
    /// The salts of the unused codes in a migrated TAN list.
    pub unused_code_salts: Vec<String>,
    /// Whether the token has a new seed, in which case its counter does not apply to the old server's token.
    pub reenrolled: bool,
    /// The names of the fields that were changed in Tessera.
    pub changed: Vec<String>,
}

/// One page of tokens, ordered by serial.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct TokenChanges {
    /// The tokens on this page.
    pub tokens: Vec<TokenChange>,
    /// The value of `after` for the next page, or null on the last page.
    pub next: Option<String>,
}

/// The progress of a migration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct MigrationStatus {
    /// Migrated tokens that still exist.
    pub tokens: u64,
    /// Tokens whose PIN or password still has the old server's hash.
    pub foreign_pins: u64,
    /// Administrators whose password still has the old server's hash.
    pub foreign_admin_passwords: u64,
    /// Logins that the old server accepted under `forward_learn` and that Tessera could check.
    pub forwarded_logins: u64,
    /// How many of `forwarded_logins` Tessera would have accepted.
    pub matched_logins: u64,
    /// Logins that Tessera could not check, such as push logins.
    pub unchecked_logins: u64,
    /// Users who have logged in under `forward_learn`.
    pub users: u64,
    /// Users whose latest login Tessera would have rejected.
    pub unmatched_users: u64,
    /// Up to 100 of those users, as `login@realm`.
    pub unmatched_examples: Vec<String>,
}
