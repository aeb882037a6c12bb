//! How the settings page shows the rows of the table.

use tessera_texts::{Label, Language, msg, say};

use super::table::GROUPS;
use super::{Group, Input, Spec, ValueType, format_duration};

/// The key suffix shared by all challenge lifetime settings.
const VALIDITY_SUFFIX: &str = "ChallengeValidityTime";

/// Returns the groups that have fields.
pub fn groups() -> impl Iterator<Item = &'static Group> {
    GROUPS.iter().filter(|group| group.name != Label::EMPTY)
}

/// Returns the setting whose field edits `key`.
#[must_use]
pub fn field(key: &str) -> Option<&'static Spec> {
    groups().flat_map(|group| group.settings).find(|spec| spec.matches_key(key))
}

impl Spec {
    /// Formats a value that is in its normal form.
    #[must_use]
    pub fn format_value(&self, value: &str) -> String {
        match (self.value_type, value.parse()) {
            (ValueType::Duration(..), Ok(seconds)) => format_duration(seconds),
            (ValueType::Secret, _) => String::new(),
            _ => value.replace("\r\n", "\n"),
        }
    }

    /// Returns true if an empty value means something other than the default, so that it has to be stored.
    #[must_use]
    pub fn stores_empty(&self) -> bool {
        self.parse("").is_some_and(|meaning| meaning != self.default)
    }

    /// Returns what the field shows for a stored value. An invalid value is shown as it is.
    #[must_use]
    pub fn field_value(&self, stored: &str) -> String {
        let Some(value) = self.parse(stored) else { return stored.trim().to_owned() };
        let option = self
            .options(Language::default())
            .into_iter()
            .find(|(option, _)| option.eq_ignore_ascii_case(&value));
        self.format_value(option.map_or(&value, |(option, _)| option))
    }

    /// Returns true if `key` names this setting. In challenge lifetime keys, the token type is case-insensitive.
    #[must_use]
    pub fn matches_key(&self, key: &str) -> bool {
        key == self.key
            || (self.key.ends_with(VALIDITY_SUFFIX)
                && key.ends_with(VALIDITY_SUFFIX)
                && key.eq_ignore_ascii_case(self.key))
    }

    #[must_use]
    pub fn display_value(&self, language: Language, value: &str) -> String {
        match self.options(language).into_iter().find(|(code, _)| *code == value) {
            Some((_, label)) => label,
            None if value.is_empty() => language.say(msg::common_empty),
            None => value,
        }
        .to_owned()
    }

    #[must_use]
    pub fn options(&self, language: Language) -> Vec<(&'static str, &'static str)> {
        let options = match self.input {
            Input::Switch => &[("True", msg::common_on), ("False", msg::common_off)],
            Input::Choice(options) => options,
            Input::Language => return Language::ALL.map(|option| (option.code(), option.name())).into(),
            Input::Text | Input::Networks | Input::Zone | Input::Lines | Input::Secret => &[],
        };
        options.iter().map(|(value, label)| (*value, language.say(*label))).collect()
    }

    /// Returns the error message for an invalid value.
    #[must_use]
    pub fn validation_message(&self, language: Language) -> String {
        match (self.input, self.value_type) {
            (_, ValueType::Number(min @ 0.., max)) if max >= u32::MAX.into() => {
                say!(language, setting_enter_whole_number_at, min)
            }
            (_, ValueType::Number(min @ 0.., max)) => {
                say!(language, setting_enter_whole_number_from, min, max)
            }
            (_, ValueType::Duration(_, u64::MAX)) => say!(language, setting_enter_duration_such_as),
            (Input::Networks, _) => say!(language, setting_enter_comma_separated_ip),
            (Input::Zone, _) => say!(language, setting_unknown_time_zone_choose),
            (_, value_type) => {
                let expected = value_type.expected();
                say!(language, setting_enter_expected, expected)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The keys in LinOTP's "System Config" and "Token Config" dialogs.
    const LINOTP_DIALOG_KEYS: [&str; 49] = [
        "splitAtSign",
        "allowSamlAttributes",
        "FailCounterIncOnFalsePin",
        "PrependPin",
        "AutoResync",
        "AutoResyncTimeout",
        "PassOnUserNotFound",
        "PassOnUserNoToken",
        "token.last_access",
        "mayOverwriteClient",
        "client.X_FORWARDED_FOR",
        "client.FORWARDED",
        "client.FORWARDED_PROXY",
        "resolver_lookup_cache.enabled",
        "resolver_lookup_cache.expiration",
        "user_lookup_cache.enabled",
        "user_lookup_cache.expiration",
        "selfservice.realmbox",
        "DefaultResetFailCount",
        "DefaultMaxFailCount",
        "DefaultCountWindow",
        "DefaultSyncWindow",
        "DefaultOtpLen",
        "DefaultChallengeValidityTime",
        "totp.timeStep",
        "totp.timeWindow",
        "totp.timeShift",
        "QRChallengeValidityTime",
        "QRMaxChallenges",
        "QRTokenOtpLen",
        "PushChallengeValidityTime",
        "PushMaxChallenges",
        "FIDO2ChallengeValidityTime",
        "Ocra2ChallengeTimeout",
        "Ocra2MaxChallengeRequests",
        "remote.server",
        "remote.realm",
        "remote.resConf",
        "remote.local_checkpin",
        "radius.server",
        "radius.secret",
        "radius.local_checkpin",
        "emailChallengeValidityTime",
        "smsChallengeValidityTime",
        "SMSBlockingTimeout",
        "yubico.id",
        "yubico.secret",
        "yubico.url",
        "yubico.timeout",
    ];

    #[test]
    fn covers_all_linotp_dialog_settings() {
        for key in LINOTP_DIALOG_KEYS {
            assert!(field(key).is_some(), "{key}");
        }
    }

    #[test]
    fn settings_are_unique() {
        let all: Vec<&Spec> = groups().flat_map(|group| group.settings).collect();
        for spec in &all {
            assert_eq!(all.iter().filter(|other| other.matches_key(spec.key)).count(), 1, "{}", spec.key);
        }
    }

    #[test]
    fn challenge_validity_keys_ignore_token_type_case() {
        for (key, expected) in [
            ("smsChallengeValidityTime", true),
            ("SMSChallengeValidityTime", true),
            ("smschallengevaliditytime", false),
            ("defaultotplen", false),
        ] {
            assert_eq!(field(key).is_some(), expected, "{key}");
        }
    }

    #[test]
    fn normalizes_stored_values() {
        for (key, stored, expected) in [
            ("user_lookup_cache.expiration", "64800", "18h"),
            ("user_lookup_cache.expiration", "P1DT3H4M5S", "1d 3h 4m 5s"),
            ("user_lookup_cache.expiration", "soon", "soon"),
            ("autopilot.remove_dead_after", "0", "0"),
            ("AutoResync", "yes", "True"),
            ("splitAtSign", "yes", "yes"),
            ("splitAtSign", "TRUE", "True"),
            ("token.last_access", "true", "True"),
            ("token.last_access", "%Y", "%Y"),
            ("yubico.secret", "hidden", ""),
        ] {
            assert_eq!(field(key).unwrap().field_value(stored), expected, "{key} {stored}");
        }
    }
}
