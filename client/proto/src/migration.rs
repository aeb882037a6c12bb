//! The results and progress of a migration from another server.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};

/// Creates or updates up to 500 tokens from another server.
///
/// Counters only move forward. Changes and deletions that were made in Tessera are kept. A forward token must come after
/// its target. In a dry run, realms, resolvers and those targets need not exist yet.
///
/// `file` is a JSON array of at most 16 MiB. It contains secrets, so send it only over HTTPS. A token has `serial`,
/// `token_type`, `description`, `active`, `created_at`, `seed` (hex), `device_pin`, `pin`, `owner` (`resolver` and
/// `user_id`), `realms`, `digits`, `count_window`, `sync_window`, `fail_count_max`, `info` (LinOTP's token info keys) and
/// `usage` (`next_counter`, `fail_count`, `time_shift`, `count_auth`, `count_auth_success`, `last_match_at` and
/// `last_success_at`). Times are Unix seconds.
///
/// `pin` is `"unset"`, `{"plain": PIN}` or `{"hashed": HASH}`, and a `pw` token may have `"password_hash": HASH` instead
/// of `seed`. `HASH` is `{"salted_sha256": {"salt": HEX, "digest": HEX}}` or
/// `{"crypt": {"hash": "$argon2id$…", "pepper": ""}}`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MigrateTokens {
    /// Only report what would change.
    #[serde(default)]
    pub dry_run: bool,
}

operation!(MigrateTokens, Route::post("/migration/tokens").upload(), Vec<MigrationResult>);

/// Compares up to 500 tokens from another server with their migrated copies.
///
/// `file` is as for `/migration/tokens`. The reply names the fields that differ, never their values.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CompareTokens;

operation!(CompareTokens, Route::post("/migration/compare").upload(), Vec<TokenComparison>);

/// Creates local administrators with another server's password hashes.
///
/// `file` is a JSON array of up to 500 administrators and 1 MiB. Each is `{"username": NAME, "password": HASH}`, with
/// `HASH` as for `/migration/tokens`. An administrator who already exists keeps their password.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MigrateAdmins {
    /// The admin realm's resolvers, as for `/system/setRealm`. Their users keep the scopes that have no policy.
    pub resolvers: Option<String>,
    /// Only report what would change.
    #[serde(default)]
    pub dry_run: bool,
}

operation!(MigrateAdmins, Route::post("/migration/admins").upload(), Vec<MigrationResult>);

/// Writes another server's policies in one transaction.
///
/// Nothing is written if any policy fails, or if the policies would lock the caller out. `file` is a JSON array of up to
/// 2,000 policies and 1 MiB. Each has `name`, `scope`, `action`, `realm`, `active`, and optionally `user`, `client` and
/// `time`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MigratePolicies {
    /// Only report what would change.
    #[serde(default)]
    pub dry_run: bool,
}

operation!(MigratePolicies, Route::post("/migration/policies").upload(), Vec<MigrationResult>);

/// Records the checksum of another server's exported audit log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RecordAuditExport {
    /// The name of the file.
    pub name: String,
    /// The SHA-256 of the file, in hex.
    pub sha256: String,
}

operation!(RecordAuditExport, Route::post("/migration/audit"), bool);

/// Returns the progress of a migration.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetMigrationStatus;

operation!(GetMigrationStatus, Route::get("/migration/status").listing(), MigrationStatus);

/// Lists token counters and the changes since the migration.
///
/// A page has 1,000 tokens. Unused TANs are listed as their salts.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListMigrationChanges {
    /// The `next` value of the previous page.
    pub after: Option<String>,
}

operation!(ListMigrationChanges, Route::get("/migration/changes").listing(), TokenChanges);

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
