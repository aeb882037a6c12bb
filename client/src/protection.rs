//! The sources that are blocked for password spraying.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// The current blocks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockedSources {
    /// The blocked sources, newest first.
    pub sources: Vec<BlockedSource>,
}

/// A source whose logins failed for too many users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockedSource {
    /// An IPv4 address or an IPv6 /64.
    pub source: String,
    /// The number of users whose logins failed.
    pub users: u32,
    /// When the block began.
    pub blocked_at: String,
    /// When the block ends.
    pub blocked_until: String,
}

impl Client {
    /// Lists the blocked sources (`/system/getBlockedSources`, Tessera only).
    ///
    /// # Errors
    /// Transport errors, a missing session, or no permission to read the configuration.
    pub async fn blocked_sources(&self) -> Result<BlockedSources, ClientError> {
        self.get("/system/getBlockedSources", &[]).await?.into_value()
    }

    /// Lifts a block (`/system/unblockSource`, Tessera only). Returns false if the source is not blocked.
    ///
    /// # Errors
    /// Transport errors, an invalid address, or no permission to change the configuration.
    pub async fn unblock_source(&self, source: &str) -> Result<bool, ClientError> {
        self.post("/system/unblockSource", &[("source", source)]).await?.into_value()
    }
}
