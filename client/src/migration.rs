//! `/migration`: the calls behind `tessera migrate` (Tessera only).
//!
//! They require an administrator with unrestricted permissions, and all of them are safe to repeat.

mod token;

use serde::Serialize;
use serde::de::DeserializeOwned;
use zeroize::Zeroizing;

use crate::client::Client;
use crate::error::ClientError;
use crate::policy::Policy;

pub use tessera_proto::migration::*;
pub use token::{ForeignHash, MigratedOwner, MigratedPin, MigratedToken, MigratedUsage};

/// The maximum number of tokens or administrators in one call.
pub const BATCH_LEN_MAX: usize = 500;

/// What [`Client::migrate_tokens`] does with the tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationMode {
    /// Reports what [`Self::Run`] would do. Realms, resolvers and the targets of forward tokens need not exist yet.
    Check,
    /// Creates missing tokens, advances counters, and updates the tokens that have not been changed in Tessera.
    Run,
}

/// A local administrator of the old server.
#[derive(Debug, Clone, Serialize)]
pub struct MigratedAdmin {
    /// The login name.
    pub username: String,
    /// The password hash, which Tessera replaces at the first login.
    pub password: ForeignHash,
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
