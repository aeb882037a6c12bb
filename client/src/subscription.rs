//! `/system`: the subscription and the security module.

use std::collections::BTreeMap;

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;

impl Client {
    /// Returns the contents of the subscription file (`/system/getSupportInfo`); empty if none is installed.
    pub async fn support_info(&self) -> Result<BTreeMap<String, String>, ClientError> {
        self.get("/system/getSupportInfo", &[]).await?.into_lenient()
    }

    /// Returns the reason the subscription is invalid (`/system/isSupportValid`), or `None` if it is valid.
    ///
    /// # Errors
    /// Transport and API errors. LinOTP also returns an error if there is no subscription.
    pub async fn support_problem(&self) -> Result<Option<String>, ClientError> {
        let reply = self.get("/system/isSupportValid", &[]).await?;
        if reply.flag()? {
            return Ok(None);
        }
        let reason = reply.detail.as_ref().and_then(|detail| detail.get("reason")).map(lenient::to_string);
        Ok(Some(reason.unwrap_or_default()))
    }

    /// Installs a subscription file (`/system/setSupport`).
    ///
    /// # Errors
    /// Code -311 if the file is not valid.
    pub async fn set_support(&self, file: &str) -> Result<(), ClientError> {
        self.post("/system/setSupport", &[("license", file)]).await.map(|_| ())
    }

    /// Returns the name of the active security module and whether it is ready
    /// (`/system/setupSecurityModule`).
    pub async fn security_module(&self) -> Result<(String, bool), ClientError> {
        let reply = self.post("/system/setupSecurityModule", &[]).await?;
        let field = |name: &str| reply.value.get("setupSecurityModule")?.get(name);
        match (field("activeSecurityModule"), field("connected")) {
            (Some(name), Some(connected)) => Ok((lenient::to_string(name), lenient::to_flag(connected))),
            _ => Err(reply.invalid("missing `setupSecurityModule`")),
        }
    }
}
