//! `/system`: SMS, e-mail, voice and push providers.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use tessera_proto::{Secret, named_enum};

use crate::client::Client;
use crate::error::ClientError;
use crate::reply::Reply;

named_enum! {
    /// The kind of message that a provider sends. Its name is the API's `type` parameter.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
    pub enum ProviderType {
        /// Text messages
        Sms = "sms",
        /// Email
        Email = "email",
        /// Voice calls
        Voice = "voice",
        /// Push notifications to the LinOTP app
        Push = "push",
    }
}

/// A configured provider.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct Provider {
    /// The name, unique among providers of the same type.
    #[serde(skip)]
    pub name: String,
    /// The LinOTP provider class, for example `HttpSMSProvider`.
    pub class: String,
    /// Timeout in seconds, or separate connect and read timeouts.
    pub timeout: String,
    /// The settings as JSON, with passwords masked by asterisks; empty if the server hides them.
    pub config: String,
    /// True if this provider is used when no policy selects one.
    #[serde(rename = "Default")]
    pub is_default: bool,
    /// True if the definition is password-protected.
    #[serde(rename = "Managed")]
    pub is_managed: bool,
}

/// The definition of a provider.
#[derive(derive_more::Debug, Clone)]
#[debug("NewProvider({})", self.full_name())]
pub struct NewProvider {
    /// The kind of message that the provider sends.
    pub sends: ProviderType,
    /// The name, unique among providers of the same type.
    pub name: String,
    /// The LinOTP provider class, for example `HttpSMSProvider`.
    pub class: String,
    /// Timeout in seconds, or separate connect and read timeouts such as `3,30`.
    pub timeout: String,
    /// The settings as a JSON object. A password masked by asterisks keeps its stored value.
    pub config: Secret,
    /// Whether to make this provider the default for its type.
    pub is_default: bool,
}

impl NewProvider {
    /// Returns the type and name, such as `sms/gateway`.
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.sends.name(), self.name)
    }

    fn parameters(&self) -> Vec<(&str, &str)> {
        let mut parameters = vec![
            ("type", self.sends.name()),
            ("name", self.name.as_str()),
            ("class", &self.class),
            ("timeout", &self.timeout),
            ("config", self.config.expose()),
        ];
        parameters.extend(self.is_default.then_some(("default", "true")));
        parameters
    }
}

impl Client {
    /// Lists the providers of a type, sorted by name (`/system/getProvider`).
    pub async fn list_providers(&self, sends: ProviderType) -> Result<Vec<Provider>, ClientError> {
        let reply = self.get("/system/getProvider", &[("type", sends.name())]).await?;
        let by_name: BTreeMap<String, Provider> = reply.into_lenient()?;
        Ok(by_name.into_iter().map(|(name, provider)| Provider { name, ..provider }).collect())
    }

    /// Creates or changes a provider (`/system/setProvider`).
    ///
    /// # Errors
    /// Code -311 if the definition is invalid.
    pub async fn set_provider(&self, provider: &NewProvider) -> Result<(), ClientError> {
        let reply = self.post("/system/setProvider", &provider.parameters()).await?;
        reply.expect_true()
    }

    /// Tests a definition without saving it (`/system/testProviderDraft`). The inner error describes a failed test.
    pub async fn test_provider_draft(
        &self,
        provider: &NewProvider,
    ) -> Result<Result<(), String>, ClientError> {
        let path = "/system/testProviderDraft";
        into_outcome(&self.post_slow(path, &provider.parameters()).await?)
    }

    /// Sets the provider to use when no policy selects one (`/system/setDefaultProvider`). If the server refuses, the
    /// inner error contains the reason.
    pub async fn set_default_provider(
        &self,
        sends: ProviderType,
        name: &str,
    ) -> Result<Result<(), String>, ClientError> {
        let parameters = [("type", sends.name()), ("name", name)];
        into_outcome(&self.post("/system/setDefaultProvider", &parameters).await?)
    }

    /// Deletes a provider (`/system/delProvider`). Returns the reason if the server refuses because the
    /// provider is in use.
    pub async fn delete_provider(
        &self,
        sends: ProviderType,
        name: &str,
    ) -> Result<Result<(), String>, ClientError> {
        into_outcome(&self.post("/system/delProvider", &[("type", sends.name()), ("name", name)]).await?)
    }

    /// Tests a provider's connection and credentials, or sends a test message if `to` is given
    /// (`/system/testProvider`). The inner error describes a failed test.
    ///
    /// # Errors
    /// Code -311 if there is no such provider.
    pub async fn test_provider(
        &self,
        sends: ProviderType,
        name: &str,
        to: Option<&str>,
    ) -> Result<Result<(), String>, ClientError> {
        let mut parameters = vec![("type", sends.name()), ("name", name)];
        parameters.extend(to.map(|to| ("to", to)));
        into_outcome(&self.post_slow("/system/testProvider", &parameters).await?)
    }
}

/// Converts `result.value` to a `Result`, taking the error from `detail.message`.
fn into_outcome(reply: &Reply) -> Result<Result<(), String>, ClientError> {
    if reply.flag()? {
        return Ok(Ok(()));
    }
    let message = reply.detail.as_ref().and_then(|detail| detail.get("message")).and_then(Value::as_str);
    Ok(Err(message.unwrap_or("the server gave no reason").to_owned()))
}
