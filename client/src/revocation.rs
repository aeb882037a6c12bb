//! `/admin/endsessions`: signs a user out everywhere.

use serde::Deserialize;

use crate::client::Client;
use crate::error::ClientError;
use crate::user::UserRef;

/// What [`Client::end_sessions`] has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct EndedSessions {
    /// The number of sessions in the portal and at `/userservice`.
    pub sessions: u32,
    /// The number of links that the user had made.
    pub links: u32,
    /// Whether the user can be an administrator, and was signed out as one too.
    pub administrator: bool,
}

impl Client {
    /// Ends all sessions of a user or an administrator, except this client's own. LinOTP does not have this call.
    ///
    /// # Errors
    /// Transport and API errors.
    pub async fn end_sessions(&self, user: &UserRef) -> Result<EndedSessions, ClientError> {
        let parameters: Vec<(&str, &str)> = user.parameters().collect();
        self.post("/admin/endsessions", &parameters).await?.into_value()
    }
}
