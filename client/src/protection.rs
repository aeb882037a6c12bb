//! The sources that are blocked for password spraying.

use tessera_proto::BlockedSources;

use crate::client::Client;
use crate::error::ClientError;

impl Client {
    /// Lists the blocked sources (`/system/getBlockedSources`, Tessera only).
    pub async fn blocked_sources(&self) -> Result<BlockedSources, ClientError> {
        self.get("/system/getBlockedSources", &[]).await?.into_value()
    }

    /// Lifts a block (`/system/unblockSource`, Tessera only). Returns false if the source is not blocked.
    pub async fn unblock_source(&self, source: &str) -> Result<bool, ClientError> {
        self.post("/system/unblockSource", &[("source", source)]).await?.into_value()
    }
}
