//! `/system`: configuration entries, the subscription and the security module.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;

impl Client {
    /// Returns all configuration entries. Encrypted values are returned as ciphertext.
    pub async fn config(&self) -> Result<BTreeMap<String, String>, ClientError> {
        self.get("/system/getConfig", &[]).await?.into_lenient()
    }

    /// Returns one configuration entry, or `None` if it is not set.
    pub async fn config_entry(&self, key: &str) -> Result<Option<String>, ClientError> {
        let reply = self.get("/system/getConfig", &[("key", key)]).await?;
        let value = reply.value.get(format!("getConfig {key}"));
        match value {
            Some(Value::Null) => Ok(None),
            Some(value) => Ok(Some(lenient::to_string(value))),
            None => Err(reply.invalid("the requested entry is missing")),
        }
    }

    /// Sets a configuration entry. If `kind` is `password`, the value is stored encrypted.
    ///
    /// # Errors
    /// Code -311 if the value has the wrong type for the key.
    pub async fn set_config(&self, key: &str, value: &str, kind: Option<&str>) -> Result<(), ClientError> {
        let mut parameters = vec![("key", key), ("value", value)];
        parameters.extend(kind.map(|kind| ("type", kind)));
        self.post("/system/setConfig", &self.checked(&parameters)).await.map(|_| ())
    }

    /// Sets the time zone for policies (`policy_time_zone`). Returns the current time in that zone as
    /// `YYYY-MM-DD HH:MM`, if the server reports it.
    ///
    /// # Errors
    /// Code -311 if the server does not know the zone.
    pub async fn set_policy_time_zone(&self, zone: &str) -> Result<Option<String>, ClientError> {
        let parameters = [("key", "policy_time_zone"), ("value", zone)];
        let reply = self.post("/system/setConfig", &parameters).await?;
        Ok(reply.detail.and_then(|detail| detail.get("policy_clock").map(lenient::to_string)))
    }

    /// Deletes a configuration entry. Succeeds even if the entry does not exist.
    pub async fn delete_config(&self, key: &str) -> Result<(), ClientError> {
        self.post("/system/delConfig", &[("key", key)]).await.map(|_| ())
    }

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
