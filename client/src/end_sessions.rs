//! `/admin/endsessions`: signs a user out everywhere.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::user::UserRef;

/// The sessions and links that [`Client::end_sessions`] revoked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedSessions {
    /// The number of revoked self-service portal and `/userservice` sessions.
    pub sessions: u32,
    /// The number of revoked links that were created by the user.
    pub links: u32,
    /// True if the user is also an administrator, in which case their admin sessions were revoked too.
    pub administrator: bool,
}

impl Client {
    /// Revokes all sessions of a user or administrator, except this client's own (Tessera only).
    pub async fn end_sessions(&self, user: &UserRef) -> Result<EndedSessions, ClientError> {
        self.post("/admin/endsessions", &user.parameters()).await?.into_value()
    }
}
