//! The `imported_default` provider, which dates from the time when LinOTP had only one SMS and one email provider.
//!
//! Older scripts set its class through `SMSProvider` or `EmailProvider`, and its configuration through
//! `SMSProviderConfig` or `EmailProviderConfig`.

use super::{DelProvider, ProviderParams, SetProvider, check_class};
use crate::decide::prelude::*;
use crate::decide::stored::settings::{remove_setting, set_plaintext_setting};
use crate::decide::system::ciphertext;
use crate::record::{ProviderV1, SettingValue};
use crate::settings::stored_key;
use crate::user::{ProviderName, SettingKey};

const IMPORTED_PROVIDER_NAME: &str = "imported_default";

/// The channels that support the legacy single-provider settings.
const CHANNELS: [Channel; 2] = [Channel::Sms, Channel::Email];

/// Timeout in seconds, equal to the total budget for delivering a message. LinOTP uses the OTP's validity period of
/// several minutes, which is effectively no limit.
const TIMEOUT: &str = "10";

/// Returns true if the provider is defined by the legacy configuration keys.
pub(crate) fn is_legacy_provider(channel: Channel, name: &ProviderName) -> bool {
    CHANNELS.contains(&channel) && name.as_str() == IMPORTED_PROVIDER_NAME
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LegacyProviderKey {
    /// The configuration key for the provider class. New installations have this key even though they have no provider.
    Class(Channel),
    Config(Channel),
}

impl LegacyProviderKey {
    /// Parses a configuration key, returning `None` if it is not a legacy provider key.
    pub(crate) fn parse(key: &str) -> Option<Self> {
        CHANNELS.into_iter().find_map(|channel| match stored_key(key).strip_prefix(channel.config_key())? {
            "" => Some(Self::Class(channel)),
            "Config" => Some(Self::Config(channel)),
            _ => None,
        })
    }

    pub(crate) fn set(self, cx: &mut Context<'_>, value: &str) -> Result<(), Stop> {
        match self {
            Self::Class(channel) => set_class(cx, channel, value),
            Self::Config(channel) => set_config(cx, channel, value),
        }
    }

    /// Deletes the legacy setting. If the setting holds the provider's configuration, the provider itself is deleted.
    pub(crate) fn delete(self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let channel = match self {
            Self::Class(channel) => {
                remove_setting(cx, channel.config_key());
                return Ok(());
            }
            Self::Config(channel) => channel,
        };
        if provider_params(channel).stored(cx)?.is_none() {
            return Ok(());
        }
        DelProvider(provider_params(channel)).decide(cx)?.map_err(Stop::from)
    }
}

fn provider_params(channel: Channel) -> ProviderParams {
    ProviderParams::new(channel, IMPORTED_PROVIDER_NAME)
}

fn set_class(cx: &mut Context<'_>, channel: Channel, class: &str) -> Result<(), Stop> {
    check_class(channel, class)?;
    // Fails if the provider is managed.
    provider_params(channel).stored(cx)?;
    let key = key::Provider(channel, IMPORTED_PROVIDER_NAME.into());
    if let Some(provider) = cx.view.get(&key) {
        cx.view.put(key, ProviderV1 { class: class.into(), ..ProviderV1::clone(&provider) });
    }
    set_plaintext_setting(cx, channel.config_key(), class);
    Ok(())
}

fn set_config(cx: &mut Context<'_>, channel: Channel, config: &str) -> Result<(), Stop> {
    let stored = provider_params(channel).stored(cx)?;
    // Forms resubmit the ciphertext that was displayed, so treat that value as an unchanged configuration.
    if config.is_empty() || stored.as_ref().is_some_and(|stored| ciphertext(&stored.config) == config) {
        return Ok(());
    }
    let request = SetProvider {
        params: provider_params(channel),
        class: Some(class(cx, channel).ok_or(Refusal::MissingParameter(channel.config_key()))?),
        timeout: Some(stored.map_or(TIMEOUT.to_owned(), |stored| stored.timeout.to_string())),
        config: Some(SecretText::from(config)),
        default: false,
    };
    request.decide(cx)
}

/// Returns the provider class, including any change made earlier in this request.
fn class(cx: &mut Context<'_>, channel: Channel) -> Option<String> {
    let setting = cx.view.get(&key::Setting(SettingKey::from(channel.config_key())))?;
    match &setting.value {
        SettingValue::Plain(class) => Some(class.to_string()),
        SettingValue::Secret(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::{GetProvider, ProviderView};
    use super::*;
    use crate::decide::system::settings::{ConfigView, DelConfig, GetConfig, SetConfig};
    use crate::decide::test_state::TestState;

    const HTTP_CLASS: &str = "smsprovider.HttpSMSProvider.HttpSMSProvider";
    const SMTP_CLASS: &str = "linotp.provider.emailprovider.SMTPEmailProvider";

    /// Returns a state with the default provider classes.
    fn default_state() -> TestState {
        let mut state = TestState::new();
        state.set("SMSProvider", HTTP_CLASS);
        state.set("EmailProvider", SMTP_CLASS);
        state
    }

    fn set(state: &mut TestState, entries: &[(&str, &str)]) -> Result<Vec<String>, Refusal> {
        let entries = entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        state.run(&SetConfig::Bulk(entries.collect())).map(|stored| stored.names)
    }

    fn delete(state: &mut TestState, key: &str) -> Result<String, Refusal> {
        state.run(&DelConfig { key: Some(key.to_owned()) }).map(|(key, _)| key)
    }

    fn get(state: &mut TestState, key: &str) -> Option<String> {
        match state.run(&GetConfig { key: Some(key.to_owned()), has_other_parameters: false }).unwrap() {
            ConfigView::SingleEntry(_, value) => value,
            ConfigView::All(_) => panic!("expected one entry, got all"),
        }
    }

    fn provider(state: &mut TestState, channel: Channel) -> Option<ProviderView> {
        state.run(&GetProvider(provider_params(channel))).unwrap().remove("imported_default")
    }

    #[test]
    fn legacy_config_creates_imported_default() {
        for (channel, key, class, password) in [
            (Channel::Sms, "SMSProviderConfig", HTTP_CLASS, "PASSWORD"),
            (Channel::Email, "linotp.EmailProviderConfig", SMTP_CLASS, "SMTP_PASSWORD"),
        ] {
            let mut state = default_state();
            assert_eq!(provider(&mut state, channel), None);
            let reply = set(&mut state, &[(key, &format!(r#"{{"{password}":"hunter2"}}"#))]);
            assert_eq!(reply, Ok(vec![format!("setConfig {key}:XXXXXXXX")]));
            assert!(!format!("{:?}", state.last_audit()).contains("hunter2"));
            let expected = ProviderView {
                class: class.to_owned(),
                timeout: "10".to_owned(),
                config: Some(format!(r#"{{"{password}":"********"}}"#)),
                is_default: true,
            };
            assert_eq!(provider(&mut state, channel), Some(expected));
            let actual = get(&mut state, key).unwrap();
            assert!(actual.bytes().all(|byte| byte == b':' || byte.is_ascii_hexdigit()), "{actual}");
            assert_eq!(get(&mut state, &format!("{}.imported_default", channel.config_key())), None);
            for repeated in [actual.as_str(), ""] {
                set(&mut state, &[(key, repeated)]).unwrap();
                assert_eq!(get(&mut state, key).as_ref(), Some(&actual));
            }
            assert_eq!(delete(&mut state, key), Ok(key.to_owned()));
            assert_eq!((provider(&mut state, channel), get(&mut state, key)), (None, None));
            assert_eq!(delete(&mut state, key), Ok(key.to_owned()));
            assert_eq!(get(&mut state, channel.config_key()).as_deref(), Some(class));
        }
    }

    #[test]
    fn class_and_config_can_be_set_in_any_order() {
        let (class, config) = (("SMSProvider", "FileSMSProvider"), ("SMSProviderConfig", r#"{"file":"/f"}"#));
        let prefixed_entry = ("linotp.SMSProvider", "FileSMSProvider");
        let orders: [&[&[(&str, &str)]]; 4] = [
            &[&[class], &[config]],
            &[&[config], &[class]],
            &[&[class, config]],
            &[&[prefixed_entry, config]],
        ];
        for order in orders {
            let mut state = default_state();
            for entries in order {
                set(&mut state, entries).unwrap();
            }
            let actual = provider(&mut state, Channel::Sms).unwrap();
            assert_eq!((&*actual.class, actual.config.as_deref()), (class.1, Some(config.1)), "{order:?}");
            assert_eq!(get(&mut state, "SMSProvider").as_deref(), Some(class.1), "{order:?}");
        }
    }

    #[test]
    fn set_provider_and_legacy_keys_share_one_provider() {
        let mut state = default_state();
        let request = SetProvider {
            params: ProviderParams { managed: Some("guarded".into()), ..provider_params(Channel::Sms) },
            class: Some("RestSMSProvider".into()),
            timeout: Some("3".into()),
            config: None,
            default: false,
        };
        state.run(&request).unwrap();
        assert_eq!(get(&mut state, "SMSProvider").as_deref(), Some("RestSMSProvider"));
        assert!(get(&mut state, "SMSProviderConfig").is_some());
        for entry in [("SMSProvider", HTTP_CLASS), ("SMSProviderConfig", "{}")] {
            assert!(set(&mut state, &[entry]).unwrap_err().to_string().contains("managed"), "{entry:?}");
        }
        assert!(delete(&mut state, "SMSProviderConfig").unwrap_err().to_string().contains("managed"));
    }

    #[test]
    fn rejects_invalid_definition() {
        let mut state = default_state();
        for entry in
            [("SMSProvider", "os.system"), ("SMSProviderConfig", "hunter2"), ("EmailProvider", HTTP_CLASS)]
        {
            let refusal = set(&mut state, &[entry]).unwrap_err();
            assert!(matches!(refusal, Refusal::InvalidParameter { .. }), "{entry:?}: {refusal}");
            assert!(!format!("{refusal} {:?}", state.last_audit()).contains("hunter2"));
        }
        assert_eq!(provider(&mut state, Channel::Sms), None);
        delete(&mut state, "SMSProvider").unwrap();
        let missing = set(&mut state, &[("SMSProviderConfig", "{}")]);
        assert_eq!(missing, Err(Refusal::MissingParameter("SMSProvider")));
    }
}
