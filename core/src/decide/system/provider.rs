//! Message providers: `system/setProvider` and related calls.

mod connection_test;
mod legacy;
mod list;
mod validation;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use tessera_texts::{Text, text};

pub use self::connection_test::{TestProvider, TestProviderDraft};
pub(crate) use self::legacy::{LegacyProviderKey, is_legacy_provider};
pub use self::list::{ListProviders, ListedProvider, ProviderUsage};
use self::validation::check_settings;
pub use self::validation::config_warnings;
use crate::configuration::fields::ignored_settings::ignored_settings;
use crate::configuration::fields::secret_masking::{mask, unmask};
use crate::configuration::fields::transport::keep_provider_exception;
use crate::context::{Context, Request};
use crate::decide::messages::compose::policies_using_provider;
use crate::decide::sealed_fields::{provider_encryption_context, provider_password_context};
use crate::decide::stored::settings::{mark_modified, set_plaintext_setting};
use crate::decision::{Refusal, Stop};
use crate::message::provider_class::ProviderClass;
use crate::policy::catalogue::access::SystemRight;
use crate::record::{Channel, Key, ProviderV1, key};
use crate::secret::{Purpose, Sealed, SecretText, constant_time_eq};
use crate::user::{ProviderName, SettingKey};

/// Maximum length of a provider name in bytes.
const NAME_MAX: usize = 255;
/// Maximum size of a provider configuration in bytes.
const CONFIG_BYTES_MAX: usize = 64 * 1024;

#[derive(Clone, Debug, Default)]
pub struct ProviderParams {
    /// The `type` parameter.
    pub channel: Option<String>,
    pub name: Option<String>,
    /// `managed`: the password required to change a managed provider.
    pub managed: Option<SecretText>,
}

/// `system/setProvider`: defines or redefines a provider.
#[derive(Clone, Debug, Default)]
pub struct SetProvider {
    pub params: ProviderParams,
    /// The class name, which selects the provider implementation.
    pub class: Option<String>,
    /// `timeout` in seconds: either one value, or separate connect and response timeouts.
    pub timeout: Option<String>,
    /// A JSON object. Masked passwords keep their stored values.
    pub config: Option<SecretText>,
    /// `default`: makes this provider the default for its type.
    pub default: bool,
}

/// `system/getProvider`: lists the providers of a type, optionally filtered by name.
#[derive(Clone, Debug, Default)]
pub struct GetProvider(pub ProviderParams);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderView {
    pub class: String,
    pub timeout: String,
    /// `Config`, with passwords masked. `None` for a managed provider.
    pub config: Option<String>,
    pub is_default: bool,
}

/// `system/delProvider`: deletes a provider, unless it is in use.
#[derive(Clone, Debug, Default)]
pub struct DelProvider(pub ProviderParams);

/// `system/setDefaultProvider`: sets the provider that is used if no policy names one.
#[derive(Clone, Debug, Default)]
pub struct SetDefaultProvider(pub ProviderParams);

impl ProviderParams {
    pub(crate) fn new(channel: Channel, name: &str) -> Self {
        Self { channel: Some(channel.name().to_owned()), name: Some(name.to_owned()), managed: None }
    }

    fn channel(&self) -> Result<Channel, Refusal> {
        let name = self.channel.as_deref().ok_or(Refusal::MissingParameter("type"))?;
        Channel::find(name).ok_or_else(|| {
            Refusal::invalid("type", format!("unknown type '{name}'; expected sms, email, voice or push"))
        })
    }

    fn name(&self) -> Result<ProviderName, Refusal> {
        let name = self.name.as_deref().ok_or(Refusal::MissingParameter("name"))?;
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
        if name.is_empty() || name.len() > NAME_MAX || !name.bytes().all(is_allowed) {
            return Err(Refusal::invalid("name", text!(error_only_letters_digits_and)));
        }
        Ok(ProviderName::from(name))
    }

    /// Returns the stored provider definition. Fails if the provider is managed and the supplied password is wrong.
    fn stored(&self, cx: &mut Context<'_>) -> Result<Option<Arc<ProviderV1>>, Stop> {
        let (channel, name) = (self.channel()?, self.name()?);
        let Some(stored) = cx.view.configuration().providers.get(&(channel, name.clone())).cloned() else {
            return Ok(None);
        };
        if let Some(password) = &stored.managed {
            let seal_context = provider_password_context(&provider_encryption_context(channel, &name));
            let opened = cx.facts.keyring.open(Purpose::Provider, &seal_context, password)?;
            let sent = self.managed.as_ref().map(|sent| sent.expose().as_bytes()).unwrap_or_default();
            if !constant_time_eq(sent, &opened) {
                let text = text!(error_provider_name_managed_pass, name);
                return Err(Refusal::Denied(text).about("managed").into());
            }
        }
        Ok(Some(stored))
    }
}

impl Request for SetProvider {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (name, channel) = (self.params.name()?, self.params.channel()?);
        let definition = Arc::new(self.definition(cx)?);
        if is_legacy_provider(channel, &name) {
            set_plaintext_setting(cx, channel.config_key(), &definition.class);
        }
        cx.view.put(key::Provider(channel, name.clone()), definition);
        // The first provider of a type becomes its default.
        if self.default || cx.view.configuration().providers_of(channel).names.is_empty() {
            set_plaintext_setting(cx, channel.default_provider_key(), name.as_str());
        }
        mark_modified(cx);
        audit_success(cx, channel, &name);
        Ok(())
    }
}

impl SetProvider {
    /// Validates and encrypts the definition.
    fn definition(&self, cx: &mut Context<'_>) -> Result<ProviderV1, Stop> {
        let (name, channel) = (self.params.name()?, self.params.channel()?);
        let class = self.class.as_deref().ok_or(Refusal::MissingParameter("class"))?;
        let timeout = self.timeout.as_deref().ok_or(Refusal::MissingParameter("timeout"))?;
        let known_class = check_class(channel, class)?;
        check_timeout(timeout)?;
        let stored = self.params.stored(cx)?;
        let seal_context = provider_encryption_context(channel, &name);
        let open =
            |stored: &ProviderV1| cx.facts.keyring.open(Purpose::Provider, &seal_context, &stored.config);
        let before = stored.as_deref().map(open).transpose()?;
        let before: Value =
            before.and_then(|before| serde_json::from_slice(&before).ok()).unwrap_or_default();
        let mut config = self.parse_config()?;
        if !cx.is_rollback {
            keep_provider_exception(known_class, &mut config, &before);
        }
        unmask(&mut config, &before).map_err(|needed| Refusal::invalid("config", needed.to_string()))?;
        // Legacy scripts set the provider class in a separate request, possibly after the settings, so accept settings
        // that are valid for any class.
        let fits_any_class = || {
            ProviderClass::for_channel(channel).any(|class| {
                ignored_settings(class, &config).iter().all(|setting| setting.reason.is_tolerated())
            })
        };
        if !(is_legacy_provider(channel, &name) && fits_any_class()) {
            let stored_class = stored.and_then(|stored| ProviderClass::find(channel, &stored.class));
            let before = if stored_class == Some(known_class) { before } else { Value::Null };
            check_settings(known_class, &config, &before)?;
        }
        let original = self.config.as_ref().map_or("", SecretText::expose);
        let config = seal(cx, &seal_context, SecretText::new(config_text(&config, original)).expose())?;
        let managed = match self.params.managed.as_ref().filter(|password| !password.expose().is_empty()) {
            Some(password) => Some(seal(cx, &provider_password_context(&seal_context), password.expose())?),
            None => None,
        };
        Ok(ProviderV1 { class: class.into(), timeout: timeout.trim().into(), config, managed })
    }

    fn parse_config(&self) -> Result<Value, Refusal> {
        let text = self.config.as_ref().map_or("{}", SecretText::expose);
        let invalid = |problem: Text| Refusal::invalid("config", problem);
        if text.len() > CONFIG_BYTES_MAX {
            return Err(invalid(text!(error_must_not_exceed_64)));
        }
        let config: Value =
            serde_json::from_str(if text.trim().is_empty() { "{}" } else { text }).map_err(|error| {
                invalid(text!(error_invalid_json_line_line, line = error.line(), column = error.column()))
            })?;
        if !config.is_object() {
            return Err(invalid(text!(error_must_json_object)));
        }
        Ok(config)
    }
}

/// Serializes `config`, keeping the formatting of `original` if it has the same content.
fn config_text(config: &Value, original: &str) -> String {
    let compact = config.to_string();
    // Parsing drops duplicate keys, so a secret stored under a duplicate key would not be masked. Each key is followed
    // by a colon, so comparing the colon counts detects dropped keys.
    let has_duplicates = original.matches(':').count() != compact.matches(':').count();
    let is_same = serde_json::from_str::<Value>(original).is_ok_and(|parsed| parsed == *config);
    if is_same && !has_duplicates { original.to_owned() } else { compact }
}

fn check_class(channel: Channel, class: &str) -> Result<ProviderClass, Refusal> {
    ProviderClass::find(channel, class).ok_or_else(|| {
        Refusal::invalid("class", format!("'{class}' is not a valid {} provider", channel.name()))
    })
}

/// Accepts a timeout in seconds, or separate connect and response timeouts.
fn check_timeout(text: &str) -> Result<(), Refusal> {
    let parts: Vec<Option<f64>> = text.split(',').map(|part| part.trim().parse().ok()).collect();
    let usable = |part: &Option<f64>| part.is_some_and(|seconds| seconds > 0.0 && seconds <= 600.0);
    if (1..=2).contains(&parts.len()) && parts.iter().all(usable) {
        return Ok(());
    }
    let problem = text!(error_expected_number_seconds_or);
    Err(Refusal::invalid("timeout", problem))
}

fn seal(cx: &mut Context<'_>, seal_context: &str, text: &str) -> Result<Sealed, Stop> {
    Ok(cx.seal(Purpose::Provider, seal_context, text.as_bytes())?)
}

fn audit_success(cx: &mut Context<'_>, channel: Channel, name: &ProviderName) {
    cx.audit.success = true;
    cx.note(&provider_encryption_context(channel, name));
}

fn not_found(channel: Channel, name: &ProviderName) -> Refusal {
    Refusal::NotFound(text!(error_channel_provider_name_does, channel = channel.name(), name)).about("name")
}

impl Request for GetProvider {
    type Reply = BTreeMap<String, ProviderView>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let channel = self.0.channel()?;
        let requested = self.0.name.as_deref().filter(|name| !name.is_empty());
        let configuration = cx.view.configuration();
        let mut views = BTreeMap::new();
        for ((provider_channel, name), provider) in &configuration.providers {
            if *provider_channel != channel || requested.is_some_and(|requested| requested != name.as_str()) {
                continue;
            }
            views.insert(name.to_string(), provider_view(cx, channel, name, provider)?);
        }
        cx.audit.success = true;
        Ok(views)
    }
}

/// Builds the masked view of a provider.
fn provider_view(
    cx: &mut Context<'_>,
    channel: Channel,
    name: &ProviderName,
    provider: &ProviderV1,
) -> Result<ProviderView, Stop> {
    let config = match provider.managed {
        Some(_) => None,
        None => {
            let seal_context = provider_encryption_context(channel, name);
            let opened = cx.facts.keyring.open(Purpose::Provider, &seal_context, &provider.config)?;
            let mut config: Value = serde_json::from_slice(&opened).unwrap_or_default();
            mask(&mut config);
            Some(config_text(&config, str::from_utf8(&opened).unwrap_or_default()))
        }
    };
    let (class, timeout) = (provider.class.to_string(), provider.timeout.to_string());
    let is_default = cx.view.configuration().providers_of(channel).default_provider() == Some(name);
    Ok(ProviderView { class, timeout, config, is_default })
}

impl Request for DelProvider {
    /// LinOTP reports these refusals as a successful call whose value is false.
    type Reply = Result<(), Refusal>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (channel, name) = (self.0.channel()?, self.0.name()?);
        if self.0.stored(cx)?.is_none() {
            return Ok(Err(not_found(channel, &name)));
        }
        let configuration = cx.view.configuration();
        let policies = policies_using_provider(&configuration.policies, channel, name.as_str());
        if !policies.is_empty() {
            let names: Vec<&str> = policies.iter().map(|policy| policy.as_str()).collect();
            return Ok(Err(Refusal::Conflict(text!(
                error_provider_name_used_by,
                name,
                names = names.join(", ")
            ))));
        }
        let all = configuration.providers_of(channel);
        if all.default_provider() == Some(&name) {
            if all.names.len() > 1 {
                let text = text!(error_provider_name_default_set, name);
                return Ok(Err(Refusal::Conflict(text)));
            }
            cx.view.delete(Key::Setting(SettingKey::from(channel.default_provider_key())));
        }
        cx.view.delete(Key::Provider(channel, name.clone()));
        mark_modified(cx);
        audit_success(cx, channel, &name);
        Ok(Ok(()))
    }
}

impl Request for SetDefaultProvider {
    /// LinOTP reports these refusals as a successful call whose value is false.
    type Reply = Result<(), Refusal>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (channel, name) = (self.0.channel()?, self.0.name()?);
        if !cx.view.configuration().providers.contains_key(&(channel, name.clone())) {
            return Ok(Err(not_found(channel, &name)));
        }
        set_plaintext_setting(cx, channel.default_provider_key(), name.as_str());
        mark_modified(cx);
        audit_success(cx, channel, &name);
        Ok(Ok(()))
    }
}
