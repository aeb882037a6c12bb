//! Applications and their status (Tessera only).

use tessera_proto::{Applications, RadiusTrial};

use crate::client::Client;
use crate::error::ClientError;
use tessera_proto::Secret;

impl Client {
    /// Lists all applications, or one with its recent logins (`/system/getApplications`).
    pub async fn applications(&self, name: Option<&str>) -> Result<Applications, ClientError> {
        let parameters = Vec::from_iter(name.map(|name| ("name", name)));
        self.slow_call(reqwest::Method::GET, "/system/getApplications", &parameters).await?.into_value()
    }

    /// Logs in at an application of any type (`/system/testApplication`). This consumes the OTP.
    pub async fn test_application(
        &self,
        name: &str,
        user: &str,
        pass: &Secret,
        state: Option<&str>,
    ) -> Result<RadiusTrial, ClientError> {
        let parameters =
            [("name", name), ("user", user), ("pass", pass.expose()), ("state", state.unwrap_or_default())];
        self.post("/system/testApplication", &parameters).await?.into_value()
    }
}
