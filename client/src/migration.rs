//! `/migration`: the calls behind `tessera migrate` (Tessera only).
//!
//! They require an administrator with unrestricted permissions, and all of them are safe to repeat.

mod token;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::client::Client;
use crate::error::ClientError;
use crate::policy::Policy;

pub use token::{ForeignHash, MigratedOwner, MigratedPin, MigratedToken, MigratedUsage};

/// The maximum number of tokens or administrators in one call.
pub const BATCH_LEN_MAX: usize = 500;

/// The users of a resolver.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct ListedUsers {
    /// The users, sorted by name.
    pub users: Vec<ListedUser>,
    /// False if the directory stopped at a size limit.
    pub complete: bool,
}

/// A user in [`ListedUsers`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct ListedUser {
    /// The user's ID in the resolver.
    pub id: String,
    /// The login name.
    pub login: String,
    /// Whether the login matches in any case.
    pub ignores_case: bool,
}

/// What [`Client::migrate_tokens`] does with the tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationMode {
    /// Reports what [`Self::Run`] would do. Realms, resolvers and the targets of forward tokens need not exist yet.
    Check,
    /// Creates missing tokens, advances counters, and updates the tokens that have not been changed in Tessera.
    Run,
}

/// What happened to a token, an administrator or a policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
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

/// The result for one item of a batch.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct MigrationResult {
    /// The serial, login or policy name.
    pub name: String,
    /// What happened to the item.
    pub outcome: MigrationOutcome,
    /// The cause, if the outcome is [`MigrationOutcome::Failed`].
    pub error: Option<String>,
}

/// How a token in Tessera compares with the token on the old server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ComparisonState {
    /// The tokens match. Tessera's counter may be ahead.
    Equal,
    /// The tokens match, except that the old server has seen more logins.
    Behind,
    /// The fields in [`TokenComparison::differences`] differ.
    Different,
    /// The token has not been migrated.
    Missing,
    /// The token was migrated and then deleted in Tessera.
    DeletedInTessera,
    /// The old server's token is invalid.
    Failed,
}

/// The result of comparing one token.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct TokenComparison {
    /// The token's serial.
    pub serial: String,
    /// The overall result.
    pub state: ComparisonState,
    /// The names of the fields that differ, such as `seed` or `owner`.
    pub differences: Vec<String>,
    /// The cause, if the state is [`ComparisonState::Failed`].
    pub error: Option<String>,
}

/// A local administrator of the old server.
#[derive(Debug, Clone, Serialize)]
pub struct MigratedAdmin {
    /// The login name.
    pub username: String,
    /// The password hash, which Tessera replaces at the first login.
    pub password: ForeignHash,
}

/// Where a token comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenOrigin {
    /// The token was migrated and still exists.
    Migrated,
    /// The token was enrolled in Tessera, so it does not exist on the old server.
    New,
    /// The token was migrated and then deleted.
    Deleted,
}

/// What has happened to a token in Tessera since the migration.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct TokenChange {
    /// The token's serial.
    pub serial: String,
    /// Tessera's lowercase name for the type. Empty for a deleted token.
    pub token_type: String,
    /// Where the token comes from.
    pub origin: TokenOrigin,
    /// The next acceptable counter or time step, as LinOTP stores it.
    pub next_counter: u64,
    /// The number of successful logins, if they are counted.
    pub count_auth_success: Option<u32>,
    /// True if the token exists and is enabled.
    pub active: bool,
    /// True if the token is limited to one successful login.
    pub single_use: bool,
    /// The salts of the unused codes in a migrated TAN list.
    pub unused_code_salts: Vec<String>,
    /// True if the token has been given a new seed, in which case its counter does not apply to the old server's token.
    pub reenrolled: bool,
    /// The names of the fields that were changed in Tessera, such as `pin` or `owner`.
    pub changed: Vec<String>,
}

/// One page of tokens, ordered by serial.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct TokenChanges {
    /// The tokens on this page.
    pub tokens: Vec<TokenChange>,
    /// The `after` argument for the next page, or `None` on the last page.
    pub next: Option<String>,
}

/// The progress of a migration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MigrationStatus {
    /// The number of migrated tokens that still exist.
    pub tokens: u64,
    /// The number of tokens whose PIN or password still has the old server's hash.
    pub foreign_pins: u64,
    /// The number of administrators whose password still has the old server's hash.
    pub foreign_admin_passwords: u64,
    /// The number of logins that the old server accepted under `forward_learn` and that Tessera could check.
    pub forwarded_logins: u64,
    /// How many of those logins Tessera would have accepted on its own.
    pub matched_logins: u64,
    /// The number of additional logins that Tessera could not check, such as push logins.
    pub unchecked_logins: u64,
    /// The number of users who have logged in under `forward_learn`.
    pub users: u64,
    /// The number of users whose latest login Tessera would have rejected.
    pub unmatched_users: u64,
    /// Up to 100 of those users, as `login@realm`.
    pub unmatched_examples: Vec<String>,
}

impl Client {
    /// Writes up to [`BATCH_LEN_MAX`] tokens and returns their results in the same order
    /// (`/migration/tokens`). A forward token must come after its target.
    pub async fn migrate_tokens(
        &self,
        tokens: &[MigratedToken],
        mode: MigrationMode,
    ) -> Result<Vec<MigrationResult>, ClientError> {
        self.upload_json("/migration/tokens", &tokens, mode).await
    }

    /// Compares up to [`BATCH_LEN_MAX`] tokens with Tessera's copies, without changing them (`/migration/compare`).
    pub async fn compare_tokens(
        &self,
        tokens: &[MigratedToken],
    ) -> Result<Vec<TokenComparison>, ClientError> {
        self.upload_json("/migration/compare", &tokens, MigrationMode::Run).await
    }

    /// Creates up to [`BATCH_LEN_MAX`] local administrators (`/migration/admins`). An administrator who already exists
    /// keeps their password.
    pub async fn migrate_admins(
        &self,
        admins: &[MigratedAdmin],
        mode: MigrationMode,
    ) -> Result<Vec<MigrationResult>, ClientError> {
        self.upload_json("/migration/admins", &admins, mode).await
    }

    /// Sets the resolvers of the admin realm (`/migration/admins`). Their users keep the scopes that have no policy.
    pub async fn migrate_admin_realm(&self, resolvers: &[String]) -> Result<(), ClientError> {
        self.slow_upload("/migration/admins", &[("resolvers", &resolvers.join(","))], "batch.json", b"[]")
            .await
            .map(drop)
    }

    /// Writes all policies in one transaction (`/migration/policies`). If any result is [`MigrationOutcome::Failed`],
    /// no policy has been written.
    ///
    /// # Errors
    /// Fails with an API error if the policies would take away the caller's permission to migrate.
    pub async fn migrate_policies(
        &self,
        policies: &[Policy],
        mode: MigrationMode,
    ) -> Result<Vec<MigrationResult>, ClientError> {
        self.upload_json("/migration/policies", &policies, mode).await
    }

    /// Lists the users of the stored resolver `name` (`/migration/users`). With `type` and the other parameters of a
    /// resolver in `definition`, lists those of one that is not saved.
    pub async fn migration_users(
        &self,
        name: &str,
        definition: &[(&str, &str)],
    ) -> Result<ListedUsers, ClientError> {
        let parameters = [&[("name", name)], definition].concat();
        self.slow_call(reqwest::Method::POST, "/migration/users", &parameters).await?.into_value()
    }

    /// Lists the tokens whose serial sorts after `after`, with their changes since the migration
    /// (`/migration/changes`).
    pub async fn migration_changes(&self, after: Option<&str>) -> Result<TokenChanges, ClientError> {
        let parameters = [("after", after.unwrap_or_default())];
        self.slow_call(reqwest::Method::GET, "/migration/changes", &parameters).await?.into_value()
    }

    /// Returns the progress of the migration (`/migration/status`).
    pub async fn migration_status(&self) -> Result<MigrationStatus, ClientError> {
        self.slow_call(reqwest::Method::GET, "/migration/status", &[]).await?.into_value()
    }

    /// Records the name and SHA-256 (in hex) of the old server's exported audit log in Tessera's audit log
    /// (`/migration/audit`).
    pub async fn record_audit_export(&self, file_name: &str, sha256: &str) -> Result<(), ClientError> {
        self.post("/migration/audit", &[("name", file_name), ("sha256", sha256)]).await?.expect_true()
    }

    async fn upload_json<T: DeserializeOwned>(
        &self,
        path: &str,
        content: &impl Serialize,
        mode: MigrationMode,
    ) -> Result<T, ClientError> {
        let json = serde_json::to_vec(content)
            .map(Zeroizing::new)
            .map_err(|_| ClientError::bad_reply(path, "failed to encode the request"))?;
        let parameters: &[(&str, &str)] = match mode {
            MigrationMode::Check => &[("dry_run", "true")],
            MigrationMode::Run => &[],
        };
        self.slow_upload(path, parameters, "batch.json", &json).await?.into_value()
    }
}
