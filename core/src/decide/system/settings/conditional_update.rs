//! Settings for the admin UI. Changes are atomic and fail if a value has changed since the form was loaded.

use super::{
    Entry, LegacyProviderKey, MANAGED_KEYS, Origin, check_written_names, remove, setting_syntax, writable_key,
};
use crate::decide::prelude::*;
use crate::decide::stored::settings::mark_modified;
use crate::record::SettingValue;
use crate::settings::Settings;
use crate::settings::branding::is_branding_key;
use crate::settings::masking::mask;

const DEFAULT_PROVIDER_PREFIX: &str = "Provider.Default.";

/// Lists the stored settings, excluding resolvers, realms, providers, policies, branding and the subscription.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListSettings;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredSetting {
    /// The key, without the prefix `linotp.`.
    pub key: String,
    /// The value, or `None` for a secret.
    pub value: Option<String>,
}

/// Changes several settings atomically.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeSettings {
    pub changes: Vec<SettingChange>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingChange {
    pub key: String,
    /// The value shown in the form. Empty if the setting was unset or is secret.
    pub expected: String,
    /// The new value; `None` removes the entry.
    pub value: Option<String>,
}

fn form_value(settings: &Settings, key: &str) -> String {
    mask(settings.text(key).unwrap_or_default(), setting_syntax(key))
}

impl Request for ListSettings {
    /// Ordered by key.
    type Reply = Vec<StoredSetting>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<StoredSetting>, Stop> {
        cx.audit.success = true;
        let configuration = cx.view.configuration();
        let is_setting = |key: &str| {
            writable_key(key).is_ok()
                && LegacyProviderKey::parse(key).is_none()
                && !MANAGED_KEYS.contains(&key)
                && !is_branding_key(key)
                && !key.starts_with(DEFAULT_PROVIDER_PREFIX)
        };
        let entries = configuration.settings.iter().filter(|(key, _)| is_setting(key.as_str()));
        let listed = entries.map(|(key, entry)| StoredSetting {
            key: key.to_string(),
            value: match &entry.value {
                SettingValue::Plain(text) => Some(mask(text, setting_syntax(key.as_str()))),
                SettingValue::Secret(_) => None,
            },
        });
        Ok(listed.collect())
    }
}

impl Request for ChangeSettings {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let configuration = cx.view.configuration();
        for SettingChange { key, expected: before, value } in &self.changes {
            let current = form_value(&configuration.settings, key);
            // Compare by line, because browsers rewrite line endings.
            if !current.lines().eq(before.lines()) {
                // A form that is sent twice finds its own change.
                if current.lines().eq(value.as_deref().unwrap_or_default().lines()) {
                    continue;
                }
                let problem = match current.as_str() {
                    "" => text!(error_another_administrator_removed_setting),
                    _ => text!(error_another_administrator_changed_current, current),
                };
                return Err(Refusal::invalid(key.clone(), problem).into());
            }
            let Some(value) = value else {
                remove(cx, key)?;
                cx.note(&format!("{key} removed"));
                continue;
            };
            let stored = configuration.settings.entry(key);
            let entry = Entry {
                key,
                value,
                kind: stored
                    .filter(|entry| matches!(entry.value, SettingValue::Plain(_)))
                    .map_or("", |entry| &entry.kind),
                description: stored.map_or("", |entry| &entry.description),
                stored: stored.map(|entry| &entry.value),
            };
            entry.store(cx, Origin::Caller)?;
            cx.note(&format!("{key}={}", entry.display_value()));
        }
        check_written_names(cx)?;
        if !self.changes.is_empty() {
            mark_modified(cx);
        }
        cx.audit.success = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::cluster::bootstrap::Bootstrap;
    use crate::decide::system::settings::SetConfig;
    use crate::decide::test_state::TestState;

    fn change(key: &str, seen: &str, value: Option<&str>) -> SettingChange {
        SettingChange { key: key.to_owned(), expected: seen.to_owned(), value: value.map(str::to_owned) }
    }

    fn run(state: &mut TestState, changes: &[SettingChange]) -> Result<(), Refusal> {
        state.run(&ChangeSettings { changes: changes.to_vec() })
    }

    fn text(state: &TestState, key: &str) -> Option<String> {
        Configuration::load(state).settings.text(key).map(str::to_owned)
    }

    #[test]
    fn list_excludes_entries_managed_by_other_calls() {
        let mut state = TestState::with_users();
        state.run(&Bootstrap::default()).unwrap();
        for key in ["license", "Provider.Default.sms_provider", "my.own"] {
            state.set(key, "x");
        }
        let secret = SetConfig::Single {
            key: "yubico.secret".to_owned(),
            value: Some("hidden".to_owned()),
            kind: None,
            description: None,
        };
        state.run(&secret).unwrap();
        let all = state.run(&ListSettings).unwrap();
        let value = |key: &str| all.iter().find(|entry| entry.key == key).map(|entry| entry.value.as_deref());
        assert_eq!(value("DefaultOtpLen"), Some(Some("6")));
        assert_eq!(value("my.own"), Some(Some("x")));
        assert_eq!(value("yubico.secret"), Some(None));
        for key in [
            "Config",
            "DefaultRealm",
            "license",
            "SMSProvider",
            "Provider.Default.sms_provider",
            "sql_data_model_version",
        ] {
            assert_eq!(value(key), None, "{key}");
        }
    }

    #[test]
    fn changes_are_atomic() {
        let mut state = TestState::new();
        state.set("DefaultOtpLen", "6");
        state.set("AutoResync", "True");
        run(&mut state, &[change("DefaultOtpLen", "6", Some("8")), change("AutoResync", "True", None)])
            .unwrap();
        assert_eq!((text(&state, "DefaultOtpLen").as_deref(), text(&state, "AutoResync")), (Some("8"), None));
        assert!(state.last_audit().info.contains("DefaultOtpLen=8"));
        let refused = run(
            &mut state,
            &[change("DefaultOtpLen", "8", Some("6")), change("policy_time_zone", "", Some("x"))],
        );
        assert!(matches!(refused, Err(Refusal::InvalidParameter { name, .. }) if name == "policy_time_zone"));
        assert_eq!(text(&state, "DefaultOtpLen").as_deref(), Some("8"));
    }

    #[test]
    fn concurrent_change_is_not_overwritten() {
        let mut state = TestState::new();
        state.set("DefaultOtpLen", "8");
        let refused = run(&mut state, &[change("DefaultOtpLen", "6", Some("10"))]).unwrap_err().to_string();
        assert!(refused.contains("changed it to '8'"), "{refused}");
        assert!(run(&mut state, &[change("AutoResync", "True", Some("False"))]).is_err(), "it was removed");
        assert_eq!(run(&mut state, &[change("DefaultOtpLen", "8", Some("10"))]), Ok(()));
    }

    #[test]
    fn change_keeps_type_and_description() {
        let mut state = TestState::with_users();
        let request = SetConfig::Single {
            key: "remote.server".to_owned(),
            value: Some("first".to_owned()),
            kind: Some("password".to_owned()),
            description: Some("of the printer".to_owned()),
        };
        state.run(&request).unwrap();
        run(&mut state, &[change("remote.server", "", Some("second"))]).unwrap();
        assert!(!state.last_audit().info.contains("second"));
        let settings = Configuration::load(&state).settings;
        assert_eq!(
            settings.decrypted_value("remote.server", &state.keyring).unwrap().unwrap().expose(),
            "second"
        );
        assert_eq!(&*settings.entry("remote.server").unwrap().description, "of the printer");
    }
}
