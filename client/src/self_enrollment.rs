//! The setting that lets users enroll their first token in the portal.

use tessera_proto::SelfEnrollment;

use crate::client::Client;
use crate::error::ClientError;

impl Client {
    /// Returns the state of self-enrollment (`/system/getSelfEnrollment`, Tessera only).
    pub async fn self_enrollment(&self) -> Result<SelfEnrollment, ClientError> {
        self.get("/system/getSelfEnrollment", &[]).await?.into_value()
    }

    /// Turns self-enrollment on or off, and optionally sets the public URL (`/system/setSelfEnrollment`, Tessera only).
    pub async fn set_self_enrollment(&self, enabled: bool, url: Option<&str>) -> Result<(), ClientError> {
        let params = [("enabled", if enabled { "true" } else { "false" }), ("url", url.unwrap_or_default())];
        self.post("/system/setSelfEnrollment", &params).await?.into_value::<bool>().map(drop)
    }

    /// Lets enrolled users manage their tokens, and turns self-enrollment off (`/system/setSelfEnrollment`, Tessera only).
    pub async fn set_invite_only(&self, url: Option<&str>) -> Result<(), ClientError> {
        let params = [("enabled", "false"), ("portal", "true"), ("url", url.unwrap_or_default())];
        self.post("/system/setSelfEnrollment", &params).await?.into_value::<bool>().map(drop)
    }
}
