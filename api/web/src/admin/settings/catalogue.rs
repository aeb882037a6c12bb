//! The settings that we know, in the words of people. Keys are LinOTP's, as tickets and scripts use them.

mod security;
pub(crate) mod table;
mod unused;

use tessera_api_http::language::Language;
use tessera_api_http::say;

use self::table::GROUPS;

/// What a setting holds, and so which field it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SettingType {
    /// On or off.
    Switch,
    /// A whole number between these two.
    Number(i64, i64),
    /// A duration such as `15m`.
    Duration,
    /// Any text.
    Text,
    /// Addresses and networks, with commas.
    Networks,
    /// A time zone.
    Zone,
    /// Several lines.
    Lines,
    /// What nobody gets to see again.
    Secret,
    /// One of these values; their names in English and German.
    Choice(&'static [(&'static str, [&'static str; 2])]),
}

/// A setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SettingSpec {
    /// Its key.
    pub(crate) key: &'static str,
    /// What it holds.
    pub(crate) kind: SettingType,
    /// What counts while nothing is stored.
    pub(crate) without: &'static str,
    names: [&'static str; 2],
    help: [&'static str; 2],
}

/// Settings that people look for together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    /// Its place on the page.
    pub(crate) id: &'static str,
    /// Its settings.
    pub(crate) settings: &'static [SettingSpec],
    names: [&'static str; 2],
    about: [&'static str; 2],
}

/// How the keys of all settings end that say how long a challenge can be answered.
const VALIDITY: &str = "ChallengeValidityTime";

impl SettingSpec {
    /// Its name.
    pub(crate) const fn name(&self, language: Language) -> &'static str {
        let [english, german] = self.names;
        language.say(english, german)
    }

    /// What it does.
    pub(crate) const fn help(&self, language: Language) -> &'static str {
        let [english, german] = self.help;
        language.say(english, german)
    }

    /// Whether this is its key. The server also knows how long a challenge lives in other spellings of the token type.
    pub(crate) fn has(&self, key: &str) -> bool {
        key == self.key
            || (self.key.ends_with(VALIDITY) && key.ends_with(VALIDITY) && key.eq_ignore_ascii_case(self.key))
    }

    /// A value as people say it.
    pub(crate) fn told(&self, language: Language, value: &str) -> String {
        match self.kind {
            SettingType::Switch if value == "True" => language.say("on", "an").to_owned(),
            SettingType::Switch => language.say("off", "aus").to_owned(),
            SettingType::Choice(options) => {
                let known = options.iter().find(|(code, _)| *code == value);
                known.map_or(value, |(_, [english, german])| language.say(english, german)).to_owned()
            }
            SettingType::Number(..)
            | SettingType::Duration
            | SettingType::Text
            | SettingType::Networks
            | SettingType::Zone
            | SettingType::Lines
            | SettingType::Secret => {
                if value.is_empty() {
                    language.say("empty", "leer").to_owned()
                } else {
                    value.to_owned()
                }
            }
        }
    }

    /// What is wrong with a value that does not fit; `None` if any text does.
    pub(crate) fn expected(&self, language: Language) -> Option<String> {
        Some(match self.kind {
            SettingType::Number(least, i64::MAX) => {
                say!(
                    language,
                    "A whole number from {least} on is needed.",
                    "Nötig ist eine ganze Zahl ab {least}."
                )
            }
            SettingType::Number(least, most) => say!(
                language,
                "A whole number from {least} to {most} is needed.",
                "Nötig ist eine ganze Zahl von {least} bis {most}."
            ),
            SettingType::Duration => language
                .say("A duration such as 15m or 1d 3h is needed.", "Nötig ist eine Dauer wie 15m oder 1d 3h.")
                .to_owned(),
            SettingType::Networks => language
                .say(
                    "Addresses and networks with commas are needed, such as 10.0.0.0/8, 192.0.2.7.",
                    "Nötig sind Adressen und Netze mit Kommas, etwa 10.0.0.0/8, 192.0.2.7.",
                )
                .to_owned(),
            SettingType::Zone => language
                .say(
                    "This time zone is not known. UTC+1 is one, and CET-1CEST,M3.5.0,M10.5.0/3 another.",
                    "Diese Zeitzone ist unbekannt. UTC+1 ist eine, CET-1CEST,M3.5.0,M10.5.0/3 eine andere.",
                )
                .to_owned(),
            SettingType::Switch
            | SettingType::Text
            | SettingType::Lines
            | SettingType::Secret
            | SettingType::Choice(_) => return None,
        })
    }
}

impl Group {
    /// Its name.
    pub(crate) const fn name(&self, language: Language) -> &'static str {
        let [english, german] = self.names;
        language.say(english, german)
    }

    /// What all of them have in common; may be empty.
    pub(crate) const fn about(&self, language: Language) -> &'static str {
        let [english, german] = self.about;
        language.say(english, german)
    }
}

/// The setting with this key.
pub(crate) fn find(key: &str) -> Option<&'static SettingSpec> {
    GROUPS.iter().flat_map(|group| group.settings).find(|known| known.has(key))
}

const fn known(
    key: &'static str,
    kind: SettingType,
    without: &'static str,
    names: [&'static str; 2],
    help: [&'static str; 2],
) -> SettingSpec {
    SettingSpec { key, kind, without, names, help }
}

const COUNT: SettingType = SettingType::Number(0, i64::MAX);
const SOME: SettingType = SettingType::Number(1, i64::MAX);
const HASHES: SettingType = SettingType::Choice(&[
    ("sha1", ["SHA-1, which every app knows", "SHA-1, das jede App kennt"]),
    ("sha256", ["SHA-256", "SHA-256"]),
    ("sha512", ["SHA-512", "SHA-512"]),
]);
const PIN_CHECK: SettingType =
    SettingType::Choice(&[("0", ["by the other server", "vom anderen Server"]), ("1", ["here", "hier"])]);

#[cfg(test)]
mod tests {
    use super::*;

    /// What the dialogs "System Config" and "Token Config" of LinOTP have.
    const DIALOGS: [&str; 49] = [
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
    fn everything_in_the_dialogs_of_linotp_has_a_place() {
        for key in DIALOGS {
            assert!(find(key).is_some(), "{key}");
        }
    }

    #[test]
    fn each_setting_stands_once_and_has_words_in_both_languages() {
        let all: Vec<&SettingSpec> = GROUPS.iter().flat_map(|group| group.settings).collect();
        for known in &all {
            assert_eq!(all.iter().filter(|other| other.has(known.key)).count(), 1, "{}", known.key);
            assert!(Language::ALL.iter().all(|language| !known.name(*language).is_empty()), "{}", known.key);
            let [english, german] = known.help;
            assert_eq!(english.is_empty(), german.is_empty(), "{}", known.key);
        }
    }

    #[test]
    fn how_long_a_challenge_lives_is_spelled_in_three_ways() {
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
