//! Cluster key status and rotation (Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;

/// The reply to `/cluster/keys`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct KeyStatus {
    /// The id of the key used to encrypt new secrets.
    #[serde(default, deserialize_with = "lenient::optional_integer")]
    pub current: Option<i64>,
    /// Number of secrets that have not yet been re-encrypted with the current key.
    pub stale: u64,
    /// All keys that a node holds or that stored data depends on.
    pub keys: Vec<KeyState>,
    /// The nodes and the keys they hold.
    pub nodes: Vec<KeyHolder>,
}

/// A cluster key and the data that depends on it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct KeyState {
    /// The key id.
    pub id: u64,
    /// The key check value in hex; empty if no responding node holds the key.
    pub check: String,
    /// Number of secrets sealed with this key.
    pub sealed: u64,
    /// Number of PIN hashes created with this key.
    pub pins: u64,
    /// Whether the derived PIN key is stored in the cluster. If so, PINs can be verified without this cluster key.
    pub pin_key_stored: bool,
    /// Whether any stored data depends on this key.
    pub needed: bool,
}

/// A node and the keys it holds.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct KeyHolder {
    /// Node id.
    pub id: u64,
    /// Whether the node responded.
    pub reachable: bool,
    /// Ids of the keys that the node holds.
    pub keys: Vec<u64>,
}

/// The reply to `/cluster/keys/rotate`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
pub struct KeySwitch {
    /// The id of the previous key.
    pub from: u64,
    /// The id of the new current key.
    pub to: u64,
}

impl Client {
    /// Reports which keys each node holds and what depends on them. Needs an administrator session.
    ///
    /// # Errors
    /// Fails on a transport error, or if the client is not logged in.
    pub async fn key_status(&self) -> Result<KeyStatus, ClientError> {
        self.get("/cluster/keys", &[]).await?.into_value()
    }

    /// Switches the current key, by default to the newest key on the responding node. Needs an administrator
    /// session.
    ///
    /// # Errors
    /// Fails on a transport error, if the client is not logged in, or if any node lacks the key.
    pub async fn rotate_key(&self, key: Option<u64>) -> Result<KeySwitch, ClientError> {
        let id = key.map(|key| key.to_string());
        let parameters: Vec<(&str, &str)> = id.iter().map(|id| ("key", id.as_str())).collect();
        self.post("/cluster/keys/rotate", &parameters).await?.into_value()
    }
}
