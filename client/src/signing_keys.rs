//! The keys that sign ID tokens (Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// A published signing key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningKey {
    /// The `kid` of the tokens that it signs.
    pub id: String,
    /// `RS256` or `ES256`.
    pub algorithm: String,
    /// `pending`, `active` or `retired`.
    pub state: String,
    /// When the key starts to sign, in Unix seconds.
    pub signs_from: u64,
    /// When the key is removed, in Unix seconds. `None` until it has a successor.
    pub published_until: Option<u64>,
}

impl Client {
    /// Lists the signing keys, oldest first (`/system/getSigningKeys`).
    pub async fn signing_keys(&self) -> Result<Vec<SigningKey>, ClientError> {
        self.get("/system/getSigningKeys", &[]).await?.into_value()
    }

    /// Adds keys that start to sign in a day, and returns all keys (`/system/rotateSigningKeys`).
    ///
    /// With `now`, they sign at once and all other keys are withdrawn.
    pub async fn rotate_signing_keys(&self, now: bool) -> Result<Vec<SigningKey>, ClientError> {
        let parameters = [("now", if now { "true" } else { "false" })];
        self.slow_call(reqwest::Method::POST, "/system/rotateSigningKeys", &parameters).await?.into_value()
    }
}
