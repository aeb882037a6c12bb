//! `/migration`: the calls behind `tessera migrate` (Tessera only).
//!
//! They require an administrator with unrestricted permissions, and all of them are safe to repeat.

mod token;

use serde::Serialize;

use crate::client::Client;
use crate::error::ClientError;

pub use tessera_proto::migration::*;
pub use token::{ForeignHash, MigratedOwner, MigratedPin, MigratedToken, MigratedUsage};

/// The maximum number of tokens or administrators in one call.
pub const BATCH_LEN_MAX: usize = 500;

/// A local administrator of the old server.
#[derive(Debug, Clone, Serialize)]
pub struct MigratedAdmin {
    /// The login name.
    pub username: String,
    /// The password hash, which Tessera replaces at the first login.
    pub password: ForeignHash,
}

impl Client {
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
}
