//! The configuration as `system/getConfig` shows it.

use crate::decide::prelude::*;
use crate::decide::system::ciphertext;
use crate::decide::system::provider::is_legacy_provider;
use crate::decide::users::resolver::{ResolverField, display_parameter};
use crate::policy::masking::mask_actions;
use crate::record::SettingValue;
use crate::resolver::resolver_name::type_name;
use crate::settings::branding::is_branding_key;
use crate::settings::masking::{Syntax, mask};
use crate::settings::{find, stored_key};

/// Returns one entry of the flat configuration. Keys with the prefix `enclinotp.` still return only ciphertext.
pub(super) fn value(configuration: &Configuration, key: &str) -> Option<String> {
    let key = key.strip_prefix("enclinotp.").unwrap_or(key);
    match configuration.settings.entry(key) {
        Some(entry) => Some(value_in_effect(key, &entry.value)),
        None => flat_config(configuration).remove(stored_key(key)),
    }
}

/// Classifies a setting that is stored unencrypted. Every user sees the branding.
pub(crate) fn setting_syntax(key: &str) -> Syntax {
    match ResolverField::parse(key) {
        Some(field) => field.syntax(),
        None if is_branding_key(stored_key(key)) => Syntax::Public,
        None => Syntax::Text,
    }
}

pub(super) fn display_value(key: &str, value: &SettingValue) -> String {
    match value {
        SettingValue::Plain(text) => mask(text, setting_syntax(key)),
        SettingValue::Secret(sealed) => ciphertext(sealed),
    }
}

/// Shows what Tessera uses instead of an invalid value, or of an empty one that means something else.
fn value_in_effect(key: &str, value: &SettingValue) -> String {
    if let (SettingValue::Plain(text), Some(spec)) = (value, find(key))
        && (text.trim().is_empty() || spec.parse(text).is_none())
        && let Some(effective) = spec.effective(Some(text))
    {
        return mask(&effective, setting_syntax(key));
    }
    display_value(key, value)
}

/// Returns the whole configuration as LinOTP's flat table: settings, realms, resolvers, providers, policies.
pub(crate) fn flat_config(configuration: &Configuration) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    for (key, entry) in configuration.settings.iter() {
        all.insert(key.to_string(), value_in_effect(key.as_str(), &entry.value));
    }
    for (name, realm) in &configuration.realms {
        let specs: Vec<&str> = realm.resolvers.iter().map(ResolverSpec::as_str).collect();
        all.insert(format!("useridresolver.group.{name}"), specs.join(","));
    }
    for (name, resolver) in &configuration.resolvers {
        let kind = type_name(resolver.kind);
        for (key, parameter) in &resolver.parameters {
            all.insert(format!("{kind}.{key}.{name}"), display_parameter(key, parameter));
        }
        if resolver.readonly {
            all.insert(format!("{kind}.readonly.{name}"), "True".to_owned());
        }
    }
    for ((channel, name), provider) in &configuration.providers {
        if is_legacy_provider(*channel, name) {
            // The legacy provider's class is stored as a setting, so it is already listed.
            all.insert(format!("{}Config", channel.config_key()), ciphertext(&provider.config));
            continue;
        }
        let key = format!("{}.{name}", channel.config_key());
        all.insert(format!("{key}.Timeout"), provider.timeout.to_string());
        all.insert(format!("{key}.Config"), ciphertext(&provider.config));
        if let Some(password) = &provider.managed {
            all.insert(format!("{key}.Managed"), ciphertext(password));
        }
        all.insert(key, provider.class.to_string());
    }
    for policy in configuration.policies.iter() {
        let record = &policy.record;
        for (field, text) in [
            ("action", &mask_actions(&record.action).into_boxed_str()),
            ("active", &record.active),
            ("client", &record.client),
            ("realm", &record.realm),
            ("scope", &record.scope),
            ("time", &record.time),
            ("user", &record.user),
        ] {
            all.insert(format!("Policy.{}.{field}", policy.name), text.to_string());
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;
    use crate::decide::system::provider::{ProviderParams, SetProvider};
    use crate::decide::test_state::TestState;
    use crate::decide::users::resolver::SetResolver;

    #[test]
    fn listing_matches_linotp_format() {
        let mut state = TestState::with_users();
        state.add_realm("both", &["guests", "staff"]);
        let request = SetResolver {
            name: Some("pwres".into()),
            kind: Some("passwdresolver".into()),
            parameters: BTreeMap::from([("fileName".into(), "/f".into())]),
            ..Default::default()
        };
        state.run(&request).unwrap();
        let configuration = Configuration::load(&state);
        let all = flat_config(&configuration);
        assert_eq!(all["DefaultRealm"], "corp");
        assert_eq!(
            all["useridresolver.group.both"],
            "useridresolver.PasswdIdResolver.IdResolver.guests,useridresolver.PasswdIdResolver.IdResolver.staff"
        );
        assert_eq!(all["passwdresolver.fileName.pwres"], "/f");
        assert_eq!(value(&configuration, "linotp.passwdresolver.fileName.pwres").as_deref(), Some("/f"));
        assert_eq!(all["Config"], "2026-11-21 20:30:00.000000");
    }

    #[test]
    fn providers_are_listed_with_sealed_settings() {
        let mut state = TestState::new();
        let request = SetProvider {
            params: ProviderParams {
                channel: Some("sms".into()),
                name: Some("smsA".into()),
                managed: Some("guarded".into()),
            },
            class: Some("HttpSMSProvider".into()),
            timeout: Some("3,30".into()),
            config: Some(r#"{"PASSWORD":"hunter2"}"#.into()),
            default: false,
        };
        state.run(&request).unwrap();
        let configuration = Configuration::load(&state);
        let all = flat_config(&configuration);
        assert_eq!(all["SMSProvider.smsA"], "HttpSMSProvider");
        assert_eq!(all["SMSProvider.smsA.Timeout"], "3,30");
        assert_eq!(all["Provider.Default.sms_provider"], "smsA");
        for (key, length) in [("Config", r#"{"PASSWORD":"hunter2"}"#.len()), ("Managed", "guarded".len())] {
            let (nonce, ciphertext) = all[&format!("SMSProvider.smsA.{key}")].split_once(':').unwrap();
            assert_eq!(HEXLOWER.decode(nonce.as_bytes()).unwrap().len(), 12, "{key}");
            assert_eq!(HEXLOWER.decode(ciphertext.as_bytes()).unwrap().len(), length + 16, "{key}");
        }
        for key in
            ["SMSProvider.smsA", "linotp.SMSProvider.smsA.Config", "enclinotp.SMSProvider.smsA.Managed"]
        {
            let stored = key.rsplit_once("linotp.").map_or(key, |(_, stored)| stored);
            assert_eq!(value(&configuration, key).as_ref(), Some(&all[stored]), "{key}");
        }
        assert_eq!(value(&configuration, "EmailProvider.smsA"), None);
    }
}
