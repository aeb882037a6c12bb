//! Cluster key status and rotation (Tessera only).

use serde::Deserialize;
use tessera_proto::KeyStatus;

use crate::client::Client;
use crate::error::ClientError;

/// The reply to `/cluster/keys/rotate`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
pub struct KeySwitch {
    /// The id of the previous key.
    pub from: u32,
    /// The id of the new current key.
    pub to: u32,
}

impl Client {
    /// Reports which keys each node holds and what depends on them. Needs an administrator session.
    pub async fn key_status(&self) -> Result<KeyStatus, ClientError> {
        self.get("/cluster/keys", &[]).await?.into_value()
    }

    /// Switches the current key, by default to the newest key on the responding node. Needs an administrator
    /// session.
    ///
    /// # Errors
    /// Fails if any node lacks the key.
    pub async fn rotate_key(&self, key: Option<u32>) -> Result<KeySwitch, ClientError> {
        let id = key.map(|key| key.to_string());
        let parameters: Vec<(&str, &str)> = id.iter().map(|id| ("key", id.as_str())).collect();
        self.post("/cluster/keys/rotate", &parameters).await?.into_value()
    }
}
