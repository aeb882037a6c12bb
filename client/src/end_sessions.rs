//! `/admin/endsessions`: signs a user out everywhere.

use tessera_proto::EndedSessions;

use crate::client::Client;
use crate::error::ClientError;
use crate::user::UserRef;

impl Client {
    /// Revokes all sessions of a user or administrator, except this client's own (Tessera only).
    pub async fn end_sessions(&self, user: &UserRef) -> Result<EndedSessions, ClientError> {
        self.post("/admin/endsessions", &user.parameters()).await?.into_value()
    }
}
