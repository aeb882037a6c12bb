//! The keys that sign ID tokens (Tessera only).

use tessera_proto::SigningKey;

use crate::client::Client;
use crate::error::ClientError;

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
