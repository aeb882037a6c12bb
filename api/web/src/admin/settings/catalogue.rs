//! The labels of the settings in `core`'s table.

mod authentication;
mod challenges;
mod integrations;
mod linotp_compat;
mod protection;
#[cfg(test)]
mod reference;
mod security;
mod system;
pub(crate) mod table;
mod token_lifecycle;
mod tokens;

use tessera_core::settings::{Spec, TABLE, ValueType};
use tessera_texts::{Label, Language, msg, say};

use self::table::GROUPS;

/// The form control of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Input {
    Switch,
    Text,
    /// Comma-separated IP addresses and networks.
    Networks,
    Zone,
    Language,
    Lines,
    /// A write-only value.
    Secret,
    /// The usual values, each with its label.
    Choice(&'static [(&'static str, Label)]),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct SettingSpec {
    pub(crate) key: &'static str,
    pub(crate) row: &'static Spec,
    pub(crate) input: Input,
    names: Label,
    help: Label,
    /// Further Markdown text for the manual's reference page; may be empty. The form does not show it.
    #[cfg_attr(not(test), expect(dead_code, reason = "a test generates the reference"))]
    details: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Group {
    /// The section's anchor on the page.
    pub(crate) id: &'static str,
    pub(crate) settings: &'static [SettingSpec],
    names: Label,
    description: Label,
}

/// The key suffix shared by all challenge lifetime settings.
const VALIDITY_SUFFIX: &str = "ChallengeValidityTime";

impl SettingSpec {
    const fn input(self, input: Input) -> Self {
        Self { input, ..self }
    }

    const fn details(self, details: &'static str) -> Self {
        Self { details, ..self }
    }

    pub(crate) const fn name(&self, language: Language) -> &'static str {
        language.say(self.names)
    }

    pub(crate) const fn help(&self, language: Language) -> &'static str {
        language.say(self.help)
    }

    /// Returns true if `key` names this setting. In challenge lifetime keys, the token type is case-insensitive.
    pub(crate) fn matches_key(&self, key: &str) -> bool {
        key == self.key
            || (self.key.ends_with(VALIDITY_SUFFIX)
                && key.ends_with(VALIDITY_SUFFIX)
                && key.eq_ignore_ascii_case(self.key))
    }

    pub(crate) fn display_value(&self, language: Language, value: &str) -> String {
        match self.options(language).into_iter().find(|(code, _)| *code == value) {
            Some((_, label)) => label,
            None if value.is_empty() => language.say(msg::common_empty),
            None => value,
        }
        .to_owned()
    }

    pub(crate) fn options(&self, language: Language) -> Vec<(&'static str, &'static str)> {
        let options = match self.input {
            Input::Switch => &[("True", msg::common_on), ("False", msg::common_off)],
            Input::Choice(options) => options,
            Input::Language => return Language::ALL.map(|option| (option.code(), option.name())).into(),
            Input::Text | Input::Networks | Input::Zone | Input::Lines | Input::Secret => &[],
        };
        options.iter().map(|(value, label)| (*value, language.say(*label))).collect()
    }

    /// Returns the error message for an invalid value.
    pub(crate) fn validation_message(&self, language: Language) -> String {
        match (self.input, self.row.value_type) {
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

impl Group {
    pub(crate) const fn name(&self, language: Language) -> &'static str {
        language.say(self.names)
    }

    pub(crate) const fn description(&self, language: Language) -> &'static str {
        language.say(self.description)
    }
}

pub(crate) fn find(key: &str) -> Option<&'static SettingSpec> {
    GROUPS.iter().flat_map(|group| group.settings).find(|spec| spec.matches_key(key))
}

/// Labels a row of the table. A constant with an unknown key fails to compile.
#[expect(clippy::indexing_slicing, reason = "evaluated at compile time")]
const fn setting(key: &'static str, names: Label, help: Label) -> SettingSpec {
    let mut index = 0;
    while !TABLE[index].key.eq_ignore_ascii_case(key) {
        index += 1;
    }
    let row = &TABLE[index];
    let input = if matches!(row.value_type, ValueType::Switch(_)) {
        Input::Switch
    } else if matches!(row.value_type, ValueType::Secret) {
        Input::Secret
    } else {
        Input::Text
    };
    SettingSpec { key: row.key, row, input, names, help, details: "" }
}

const HASHES: Input = Input::Choice(&[
    ("sha1", msg::setting_sha_1_works_with),
    ("sha256", msg::setting_sha_256),
    ("sha512", msg::setting_sha_512),
]);
const PIN_CHECK: Input = Input::Choice(&[("0", msg::setting_on_remote_server), ("1", msg::setting_locally)]);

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
            assert!(find(key).is_some(), "{key}");
        }
    }

    #[test]
    fn settings_are_unique() {
        let all: Vec<&SettingSpec> = GROUPS.iter().flat_map(|group| group.settings).collect();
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
            assert_eq!(find(key).is_some(), expected, "{key}");
        }
    }
}
