//! Rejects provider definitions that would not work as written.

use serde_json::Value;

use crate::configuration::fields::ignored_settings::{IgnoredSetting, Reason, ignored_settings};
use crate::configuration::fields::proxy::unused_proxy;
use crate::decision::Refusal;
use crate::message::provider_class::ProviderClass;
use crate::record::Channel;

/// Maximum number of settings named in one error.
const REPORTED_MAX: usize = 5;

/// Rejects settings that the class knows but would ignore. Those unchanged from `stored` are still accepted, so that an
/// existing provider can still be edited.
pub(super) fn check_settings(class: ProviderClass, config: &Value, stored: &Value) -> Result<(), Refusal> {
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::*;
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
}
