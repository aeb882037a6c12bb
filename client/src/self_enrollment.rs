//! The setting that lets users enroll their first token in the portal.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// The state of self-enrollment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SelfEnrollment {
    /// Whether self-enrollment is enabled.
    pub enabled: bool,
    /// Whether enrolled users can manage their tokens in the portal.
    pub portal: bool,
    /// The cluster's public URL.
    pub url: Option<String>,
    /// The passkey domain, or `None` if passkeys cannot be enrolled at the public URL.
    pub passkey_domain: Option<String>,
    /// Policies that also allow enrollment in the portal, and that the switch does not control.
    pub other_policies: Vec<String>,
}

impl Client {
    /// Returns the state of self-enrollment (`/system/getSelfEnrollment`, Tessera only).
    ///
    /// # Errors
    /// Transport errors, a missing session, or no permission to read the configuration.
    pub async fn self_enrollment(&self) -> Result<SelfEnrollment, ClientError> {
        self.get("/system/getSelfEnrollment", &[]).await?.into_value()
    }

    /// Turns self-enrollment on or off, and optionally sets the public URL (`/system/setSelfEnrollment`, Tessera only).
    ///
    /// # Errors
    /// Transport errors, an invalid URL, or no permission to change the configuration.
    pub async fn set_self_enrollment(&self, enabled: bool, url: Option<&str>) -> Result<(), ClientError> {
        let params = [("enabled", if enabled { "true" } else { "false" }), ("url", url.unwrap_or_default())];
        self.post("/system/setSelfEnrollment", &params).await?.into_value::<bool>().map(drop)
    }

    /// Lets enrolled users manage their tokens, and turns self-enrollment off (`/system/setSelfEnrollment`, Tessera only).
    ///
    /// # Errors
    /// Transport errors, an invalid URL, or no permission to change the configuration.
    pub async fn set_invite_only(&self, url: Option<&str>) -> Result<(), ClientError> {
        let params = [("enabled", "false"), ("portal", "true"), ("url", url.unwrap_or_default())];
        self.post("/system/setSelfEnrollment", &params).await?.into_value::<bool>().map(drop)
    }
}
