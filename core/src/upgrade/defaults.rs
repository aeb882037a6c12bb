//! Stores the values that unset settings had up to 0.4.0, where today's default differs.

use super::batch::Batch;
use crate::context::Context;
use crate::decide::stored::settings::set_plaintext_setting;
use crate::decision::Stop;
use crate::record::{Key, Record, SettingValue};
use crate::settings;
use crate::state::StateRead;

/// Each setting with the value to store. `None` removes a setting that no longer exists.
const SETTINGS: [(&str, Option<&str>); 14] = [
    ("AutoResyncTimeout", Some("300")),
    ("DefaultResetFailCount", Some("False")),
    // An empty value keeps following `DefaultChallengeValidityTime`.
    ("EmailChallengeValidityTime", Some("")),
    ("FIDO2ChallengeValidityTime", Some("")),
    ("PushChallengeValidityTime", Some("")),
    ("QRChallengeValidityTime", Some("")),
    ("PushMaxChallenges", Some("3")),
    ("QRMaxChallenges", Some("3")),
    ("SMSBlockingTimeout", Some("60")),
    ("audit.retention_rows", Some("0")),
    ("resolver_lookup_cache.expiration", Some("129600")),
    ("totp.timeWindow", Some("180")),
    ("user_lookup_cache.expiration", Some("129600")),
    ("upgrade.reviewed_level", None),
];

/// Returns true if 0.4.0 would give this setting, stored or not, another value than we do.
pub(crate) fn is_misread(key: &Key, stored: Option<Record>) -> bool {
    let Key::Setting(name) = key else { return false };
    let old = SETTINGS.into_iter().find(|(own, _)| *own == name.as_str());
    old.is_some_and(|(name, value)| is_pending(name, value, stored))
}

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    let pending = SETTINGS.into_iter().filter_map(|(name, value)| {
        let key = Key::Setting(name.into());
        is_pending(name, value, state.stored(&key)).then_some(key)
    });
    pending.collect()
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    for (name, value) in SETTINGS {
        let key = Key::Setting(name.into());
        if batch.keys.contains(&key) && is_pending(name, value, cx.view.get(&key)) {
            match value {
                Some(value) => set_plaintext_setting(cx, name, value),
                None => cx.view.delete(key),
            }
        }
    }
    Ok(())
}

/// Empty, invalid and encrypted values also meant the old default. They stay if they still do.
fn is_pending(name: &str, old_default: Option<&str>, stored: Option<Record>) -> bool {
    let Some(Record::Setting(setting)) = stored else { return old_default.is_some() };
    let Some(spec) = settings::find(name) else { return true };
    let text = match &setting.value {
        SettingValue::Plain(text) => Some(&**text),
        SettingValue::Secret(_) => None,
    };
    text.is_none_or(|text| text.trim().is_empty() || spec.parse(text).is_none())
        && spec.effective(text).as_deref() != old_default
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::test_state::TestState;
    use crate::settings::Settings;

    fn converted(entries: &[(&str, &str)]) -> Settings {
        let mut state = TestState::new();
        for (key, value) in entries {
            state.set(key, value);
        }
        let request = Batch::new(convert, find(&state));
        state.run(&request).unwrap();
        assert_eq!(find(&state), []);
        assert_eq!(state.decide(&request).txn.writes, []);
        Configuration::load(&state).settings
    }

    #[test]
    fn unset_empty_and_invalid_settings_behave_as_before() {
        let all = |value| SETTINGS.map(|(name, _)| (name, value)).to_vec();
        for mut entries in [Vec::new(), all(""), all("banana")] {
            entries.push(("DefaultChallengeValidityTime", "77"));
            let read = converted(&entries);
            assert_eq!((read.audit_retention().rows, read.lock_duration()), (None, Some(900)));
            assert_eq!((read.auto_resync_timeout_seconds(), read.totp_time_window_seconds()), (300, 180));
            assert_eq!((read.qr_wrong_answers_max(), read.push_wrong_answers_max()), (3, 3));
            assert_eq!((read.sms_cooldown_seconds(), read.user_cache_lifetime()), (60, 129_600));
            assert!(!read.resets_fail_count());
            for token_type in ["Email", "Fido2", "Push", "Qr"] {
                assert_eq!(read.challenge_validity_seconds(token_type), 77, "{token_type}");
            }
            assert!(read.entry("upgrade.reviewed_level").is_none());
        }
    }

    #[test]
    fn stored_values_stay() {
        let entries = [
            ("DefaultLockEnds", "15m"),
            ("audit.retention_rows", "1m"),
            ("EmailChallengeValidityTime", "600"),
            ("QrChallengeValidityTime", "33"),
        ];
        let read = converted(&entries);
        for (key, value) in entries {
            assert_eq!(read.text(key), Some(value));
        }
        assert_eq!(read.challenge_validity_seconds("Qr"), 33);
    }

    #[test]
    fn a_value_set_in_the_meantime_stays() {
        let mut state = TestState::new();
        let request = Batch::new(convert, find(&state));
        state.set("SMSBlockingTimeout", "5");
        state.run(&request).unwrap();
        assert_eq!(Configuration::load(&state).settings.sms_cooldown_seconds(), 5);
    }
}
