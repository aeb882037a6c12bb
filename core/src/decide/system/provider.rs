//! Message providers: `system/setProvider` and related calls.

mod connection_test;
mod legacy;

use serde_json::Value;
use tessera_texts::Text;

pub use self::connection_test::{TestProvider, TestProviderDraft};
pub(crate) use self::legacy::{LegacyProviderKey, is_legacy_provider};
use crate::configuration::fields::ignored_settings::{IgnoredSetting, Reason, ignored_settings};
use crate::configuration::fields::proxy::unused_proxy;
use crate::configuration::fields::secret_masking::{mask, unmask};
use crate::configuration::fields::transport::keep_provider_exception;
use crate::decide::messages::compose::{policies_using_provider, providers_in_policy};
use crate::decide::prelude::*;
use crate::decide::sealed_fields::{provider_encryption_context, provider_password_context};
use crate::decide::stored::settings::{mark_modified, set_plaintext_setting};
use crate::message::provider_class::ProviderClass;
use crate::record::ProviderV1;
use crate::secret::{Sealed, constant_time_eq};
use crate::user::{PolicyName, ProviderName, SettingKey};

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

/// Maximum number of settings named in one error.
const REPORTED_MAX: usize = 5;

/// Rejects settings that the class knows but would ignore. Those unchanged from `stored` are still accepted, so that an
/// existing provider can still be edited.
fn check_settings(class: ProviderClass, config: &Value, stored: &Value) -> Result<(), Refusal> {
    let already_ignored = ignored_settings(class, stored);
    let is_unchanged = |setting: &IgnoredSetting| {
        config.get(&setting.key) == stored.get(&setting.key) && already_ignored.contains(setting)
    };
    let rejected: Vec<IgnoredSetting> = ignored_settings(class, config)
        .into_iter()
        .filter(|setting| !is_unknown(setting))
        .filter(|setting| !setting.reason.is_tolerated() && !is_unchanged(setting))
        .take(REPORTED_MAX)
        .collect();
    if rejected.is_empty() {
        return Ok(());
    }
    let problems: Vec<String> = rejected.iter().map(ToString::to_string).collect();
    Err(Refusal::invalid("config", problems.join("; ")))
}

const fn is_unknown(setting: &IgnoredSetting) -> bool {
    matches!(setting.reason, Reason::Unknown { .. })
}

/// Describes unknown keys and an unused proxy in `config`.
///
/// Both are stored, because scripts add keys such as `COMMENT` and older exports must still apply. Saving reports an
/// invalid class or invalid JSON.
#[must_use]
pub fn config_warnings(class: &str, config: &str) -> Vec<String> {
    let class = Channel::ALL.into_iter().find_map(|channel| ProviderClass::find(channel, class));
    let (Some(class), Ok(config)) = (class, serde_json::from_str(config)) else { return Vec::new() };
    ignored_settings(class, &config)
        .into_iter()
        .filter(is_unknown)
        .map(|setting| setting.to_string())
        .chain(unused_proxy(class, &config).map(|proxy| proxy.to_string()))
        .collect()
}

/// Lists all providers by type, in the order they are tried: the default, those used by policies, then the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListProviders;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedProvider {
    pub channel: Channel,
    pub name: ProviderName,
    pub view: ProviderView,
    /// Active policies that reference the provider and so prevent its deletion.
    pub used_by: Vec<ProviderUsage>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderUsage {
    pub policy: PolicyName,
    /// The provider that is tried before this one.
    pub predecessor: Option<ProviderName>,
}

impl Request for ListProviders {
    type Reply = Vec<ListedProvider>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let configuration = cx.view.configuration();
        let mut listed = Vec::with_capacity(configuration.providers.len());
        for ((channel, name), provider) in &configuration.providers {
            let view = provider_view(cx, *channel, name, provider)?;
            let (mut used_by, mut first) = (Vec::new(), usize::MAX);
            for policy in configuration.policies.active() {
                let chain = providers_in_policy(policy, *channel);
                let Some(index) = chain.iter().position(|other| *other == name.as_str()) else { continue };
                let after = index.checked_sub(1).and_then(|before| chain.get(before).copied());
                used_by.push(ProviderUsage {
                    policy: policy.name.clone(),
                    predecessor: after.map(ProviderName::from),
                });
                first = first.min(index);
            }
            let order = (*channel, !view.is_default, first);
            listed.push((order, ListedProvider { channel: *channel, name: name.clone(), view, used_by }));
        }
        // The sort is stable, so ties stay ordered by name.
        listed.sort_by_key(|(order, _)| *order);
        cx.audit.success = true;
        Ok(listed.into_iter().map(|(_, provider)| provider).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::*;
    use crate::decide::fixtures::add_policy;
    use crate::decide::sealed_fields::provider_encryption_context;
    use crate::decide::system::doctor::{CheckConfiguration, Finding};
    use crate::decide::system::provider::{ProviderParams, SetProvider};
    use crate::decide::test_state::TestState;
    use crate::record::{Key, ProviderV1, Record};
    use crate::secret::{Purpose, SecretText};

    const MAIL: &str = "SMTPEmailProvider";
    const HTTP_PROVIDER_CLASS: &str = "HttpSMSProvider";

    fn save(state: &mut TestState, class: &str, config: &Value) -> Result<(), String> {
        let channel = Channel::ALL.into_iter().find(|channel| ProviderClass::find(*channel, class).is_some());
        let channel = channel.map(|channel| channel.name().to_owned());
        let request = SetProvider {
            params: ProviderParams { channel, name: Some("main".into()), managed: None },
            class: Some(class.into()),
            timeout: Some("5".into()),
            config: Some(SecretText::new(config.to_string())),
            default: false,
        };
        state.run(&request).map_err(|refusal| refusal.to_string())
    }

    #[test]
    fn settings_without_effect_are_rejected() {
        for (class, config, expected) in [
            (MAIL, json!({"START_TLS": "yes"}), "must be true or false"),
            (MAIL, json!({"SMTP_PORT": 70000}), "must be a number"),
            (MAIL, json!({"MAX_CONNECTIONS": 0}), "must be a number from 1"),
            (MAIL, json!({"BACKGROUND_PER_DAY": 65536}), "from 0 to 65535"),
            (MAIL, json!({"BACKGROUND_PER_DAY": "6,000"}), "from 0 to 65535"),
            (MAIL, json!({"BACKGROUND_PER_MINUTE": 15.0}), "from 0 to 65535"),
            (MAIL, json!({"BACKGROUND_PER_MINUTE": -1}), "from 0 to 65535"),
            (MAIL, json!({"TIMEOUT": "soon"}), "number of seconds"),
            (MAIL, json!({"START_TLS": false, "CLIENT_CERTIFICATE_FILE": "/a.pem"}), "without TLS"),
            (MAIL, json!({"USE_SSL": true, "KEYFILE": "/a.pem"}), "without a client certificate"),
            (MAIL, json!({"OAUTH_CLIENT_SECRET": "hunter2"}), "without OAUTH_URL"),
            (MAIL, json!({"OAUTH_URL": "https://a.example", "SMTP_PASSWORD": "hunter2"}), "with OAuth"),
            (HTTP_PROVIDER_CLASS, json!({"HEADERS": "X-Key: hunter2"}), "must be a JSON object"),
            (HTTP_PROVIDER_CLASS, json!({"DEFAULT_COUNTRY_CODE": "DE"}), "such as +49"),
            (HTTP_PROVIDER_CLASS, json!({"RETURN_SUCCESS": 100}), "must be a string"),
            (
                HTTP_PROVIDER_CLASS,
                json!({"URL": "http://a.example", "SERVER_CERTIFICATE": "/a.pem"}),
                "without TLS",
            ),
        ] {
            let mut state = TestState::new();
            let error = save(&mut state, class, &config).unwrap_err();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{config}: {error}");
        }
    }

    #[test]
    fn unknown_keys_are_saved_with_a_warning() {
        for (class, config, expected) in [
            (MAIL, json!({"STARTTLS": true}), "did you mean START_TLS?"),
            (MAIL, json!({"PASSWORD": "hunter2"}), "did you mean SMTP_PASSWORD?"),
            (HTTP_PROVIDER_CLASS, json!({"HTTP_METHOD": "GET"}), "did you mean HTTP_Method?"),
            ("RestSMSProvider", json!({"RETURN_SUCCESS": "OK"}), "'RETURN_SUCCESS' is not a setting"),
            ("SMPPSMSProvider", json!({"start_tls": true}), "'start_tls' is not a setting"),
            ("TwilioSMSProvider", json!({"URL": "https://a.example"}), "did you mean API_URL?"),
            ("CustomVoiceProvider", json!({"twilioConfig": {"voise": "a"}}), "twilioConfig.voice?"),
            ("DefaultPushProvider", json!({"HEADERS": {"a": "b"}}), "'HEADERS' is not a setting"),
        ] {
            let mut state = TestState::new();
            assert_eq!(save(&mut state, class, &config), Ok(()), "{config}");
            let warning = config_warnings(class, &config.to_string()).concat();
            assert!(warning.contains(expected) && !warning.contains("hunter2"), "{config}: {warning}");
        }
    }

    #[test]
    fn an_unused_proxy_is_saved_with_a_warning_and_reported() {
        let (good, bad) = ("http://me:hunter2@proxy", "socks5://me:hunter2@proxy");
        let mixed = json!({"https": good, "http": bad});
        for (class, config, expected) in [
            (HTTP_PROVIDER_CLASS, json!({"URL": "https://a", "PROXY": mixed}), None),
            (HTTP_PROVIDER_CLASS, json!({"URL": "http://a", "PROXY": mixed}), Some("not a valid URL")),
            (HTTP_PROVIDER_CLASS, json!({"URL": "https://a", "PROXY": {"http": good}}), Some("directly")),
            ("TwilioSMSProvider", json!({"PROXY": {"htps": good}}), Some("a key other than")),
            (
                "DefaultPushProvider",
                json!({"push_url": ["https://a", "http://b"], "proxy": mixed}),
                Some("'proxy'"),
            ),
            (MAIL, json!({"OAUTH_URL": "https://a", "OAUTH_PROXY": bad}), Some("'OAUTH_PROXY'")),
        ] {
            let mut state = TestState::new();
            assert_eq!(save(&mut state, class, &config), Ok(()), "{config}");
            let warning = config_warnings(class, &config.to_string()).concat();
            assert_eq!(warning.is_empty(), expected.is_none(), "{config}");
            assert!(
                warning.contains(expected.unwrap_or_default()) && !warning.contains("hunter2"),
                "{warning}"
            );
            let findings = state.run(&CheckConfiguration).unwrap();
            let is_reported = findings.iter().any(|finding| finding.code == "provider_proxy_unused");
            assert_eq!(is_reported, expected.is_some(), "{config}");
        }
    }

    #[test]
    fn linotp_settings_are_accepted() {
        for (class, config) in [
            (MAIL, json!({"START_TLS": "True", "CERTFILE": "/a", "KEYFILE": "/b", "TIMEOUT": 5})),
            (MAIL, json!({"SMTP_PORT": "25", "SMTP_USER": "", "CERTFILE": null})),
            (HTTP_PROVIDER_CLASS, json!({"RETURN_SUCCESS": "ID", "RETURN_FAIL": "ERR", "timeout": "3,5"})),
            (
                HTTP_PROVIDER_CLASS,
                json!({"PREFERRED_HTTPLIB": "urllib", "PROXY": {"http": "http://a.example"}}),
            ),
            ("RestSMSProvider", json!({"TIMEOUT": [3, 30], "SERVER_CERTIFICATE": false})),
            ("SmtpSMSProvider", json!({"use_ssl": true, "certfile": "/a", "raise_exception": true})),
            ("SMPPSMSProvider", json!({"source_addr_ton": "5", "TIMEOUT": 5})),
            ("FileSMSProvider", json!({"file": "a", "MSISDN": true})),
            ("CustomVoiceProvider", json!({"access_certificate": "/a", "twilioConfig": {"voice": "a"}})),
            ("DefaultPushProvider", json!({"push_url": ["https://a.example"], "timeout": "3"})),
        ] {
            assert_eq!(save(&mut TestState::new(), class, &config), Ok(()), "{config}");
        }
    }

    #[test]
    fn ignored_settings_already_stored_are_reported_but_do_not_block_edits() {
        let mut state = TestState::new();
        let context = provider_encryption_context(Channel::Email, &"main".into());
        let config = state.keyring.seal(Purpose::Provider, &context, br#"{"TLS":1}"#, [1; 12]).unwrap();
        let stored = ProviderV1 { class: MAIL.into(), timeout: "5".into(), config, managed: None };
        state.put(Key::Provider(Channel::Email, "main".into()), Record::Provider(Arc::new(stored)));
        let is_ignored = |finding: &Finding| {
            finding.code == "provider_settings_ignored"
                && finding.command.as_deref() == Some("tessera provider add main --type email --unset=TLS")
        };
        assert_eq!(save(&mut state, MAIL, &json!({"TLS": 1, "SMTP_PORT": 25})), Ok(()));
        assert!(state.run(&CheckConfiguration).unwrap().iter().any(is_ignored));
        assert_eq!(save(&mut state, MAIL, &json!({})), Ok(()));
        assert!(!state.run(&CheckConfiguration).unwrap().iter().any(is_ignored));
    }

    #[test]
    fn presets_without_a_default_country_are_reported() {
        for (class, country, is_reported) in [
            ("VonageSMSProvider", "", true),
            ("TwilioSMSProvider", "", true),
            ("VonageSMSProvider", "+47", false),
            ("VonageSMSProvider", "included", false),
            (HTTP_PROVIDER_CLASS, "", false),
        ] {
            let mut state = TestState::new();
            save(&mut state, class, &json!({"DEFAULT_COUNTRY_CODE": country})).unwrap();
            let findings = state.run(&CheckConfiguration).unwrap();
            assert_eq!(
                findings
                    .iter()
                    .any(|finding| finding.code == "provider_country_missing" && finding.names == ["main"]),
                is_reported,
                "{class} {country}"
            );
        }
    }

    #[test]
    fn providers_are_listed_in_failover_order() {
        let mut state = TestState::with_users();
        for (channel, name, class) in [
            ("email", "post", "SMTPEmailProvider"),
            ("sms", "main", "HttpSMSProvider"),
            ("sms", "a", "HttpSMSProvider"),
            ("sms", "b", "HttpSMSProvider"),
            ("sms", "c", "HttpSMSProvider"),
        ] {
            let named =
                ProviderParams { channel: Some(channel.into()), name: Some(name.into()), managed: None };
            let (class, timeout) = (Some(class.to_owned()), Some("5".to_owned()));
            state.run(&SetProvider { params: named, class, timeout, config: None, default: false }).unwrap();
        }
        add_policy(&mut state, "texts", "authentication", "sms_provider=c b", "*");
        let listed = state.run(&ListProviders).unwrap();
        let names: Vec<&str> = listed.iter().map(|provider| provider.name.as_str()).collect();
        assert_eq!(names, ["main", "c", "b", "a", "post"]);
        let defaults: Vec<bool> = listed.iter().map(|provider| provider.view.is_default).collect();
        assert_eq!(defaults, [true, false, false, false, true]);
        let usage = |after: Option<&str>| ProviderUsage {
            policy: "texts".into(),
            predecessor: after.map(ProviderName::from),
        };
        let used_by: Vec<&[ProviderUsage]> =
            listed.iter().map(|provider| provider.used_by.as_slice()).collect();
        assert_eq!(used_by, [&[][..], &[usage(None)], &[usage(Some("c"))], &[], &[]]);
    }
}
