//! Formats and validates setting values.

use tessera_core::settings::{check, parse_duration};

use super::catalogue::{SettingSpec, SettingType};

/// Boolean settings that are enabled only by the literal value `true`.
const STRICT_SWITCHES: [&str; 5] = [
    "splitAtSign",
    "PassOnUserNotFound",
    "PassOnUserNoToken",
    "DefaultResetFailCount",
    "allowSamlAttributes",
];

const UNITS: [(u64, &str); 4] = [(86_400, "d"), (3600, "h"), (60, "m"), (1, "s")];

pub(crate) fn field_value(spec: &SettingSpec, stored: &str) -> String {
    let text = stored.trim();
    match spec.kind {
        SettingType::Switch => {
            let word = text.to_ascii_lowercase();
            let is_on = word == "true"
                || (!STRICT_SWITCHES.contains(&spec.key) && matches!(word.as_str(), "1" | "yes" | "on"));
            if is_on { "True" } else { "False" }.to_owned()
        }
        SettingType::Duration => parse_duration(text).map_or_else(|| text.to_owned(), format_duration),
        SettingType::Choice(options) => {
            let matching = options.iter().find(|(value, _)| value.eq_ignore_ascii_case(text));
            matching.map_or(text, |(value, _)| value).to_owned()
        }
        SettingType::Number(..)
        | SettingType::Text
        | SettingType::Networks
        | SettingType::Zone
        | SettingType::Lines => text.replace("\r\n", "\n"),
        SettingType::Secret => String::new(),
    }
}

/// Formats a duration such as `1d 3h`.
fn format_duration(seconds: u64) -> String {
    let mut rest = seconds;
    let mut parts = Vec::new();
    for (unit, name) in UNITS {
        if rest >= unit {
            parts.push(format!("{}{name}", rest / unit));
            rest %= unit;
        }
    }
    if parts.is_empty() { "0".to_owned() } else { parts.join(" ") }
}

pub(crate) fn is_valid(spec: &SettingSpec, input: &str) -> bool {
    let is_valid = match spec.kind {
        SettingType::Number(min, max) => {
            input.parse::<i64>().is_ok_and(|number| (min..=max).contains(&number))
        }
        SettingType::Duration => parse_duration(input).is_some(),
        SettingType::Switch
        | SettingType::Text
        | SettingType::Networks
        | SettingType::Zone
        | SettingType::Lines
        | SettingType::Secret
        | SettingType::Choice(_) => true,
    };
    is_valid && check(spec.key, input).is_ok()
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::cluster::bootstrap::initial_setting;
    use tessera_core::settings::Settings;

    use super::*;
    use crate::admin::settings::catalogue::find;
    use crate::admin::settings::catalogue::table::GROUPS;

    #[test]
    fn normalizes_stored_values() {
        for (key, stored, expected) in [
            ("user_lookup_cache.expiration", "64800", "18h"),
            ("user_lookup_cache.expiration", "P1DT3H4M5S", "1d 3h 4m 5s"),
            ("user_lookup_cache.expiration", "soon", "soon"),
            ("DefaultLockEnds", "0", "0"),
            ("AutoResync", "yes", "True"),
            ("splitAtSign", "yes", "False"),
            ("splitAtSign", "TRUE", "True"),
            ("token.last_access", "true", "True"),
            ("token.last_access", "%Y", "%Y"),
            ("yubico.secret", "hidden", ""),
        ] {
            assert_eq!(field_value(find(key).unwrap(), stored), expected, "{key} {stored}");
        }
    }

    #[test]
    fn validates_values_by_type() {
        for (key, input, expected) in [
            ("DefaultMaxFailCount", "5", true),
            ("DefaultMaxFailCount", "0", false),
            ("DefaultMaxFailCount", "five", false),
            ("TransactionIdLength", "18", false),
            ("totp.timeShift", "-30", true),
            ("DefaultLockEnds", "soon", false),
            ("client.FORWARDED_PROXY", "proxy.example", false),
            ("policy_time_zone", "Europe/Atlantis", false),
            ("site_name", "anything", true),
        ] {
            assert_eq!(is_valid(find(key).unwrap(), input), expected, "{key} {input}");
        }
    }

    #[test]
    fn defaults_are_valid() {
        for spec in GROUPS.iter().flat_map(|group| group.settings) {
            for text in [initial_setting(spec.key).unwrap_or(spec.fallback), spec.fallback] {
                let value = field_value(spec, text);
                assert!(value.is_empty() || is_valid(spec, &value), "{}: {value}", spec.key);
            }
        }
    }

    #[test]
    fn fallbacks_match_server_defaults() {
        let defaults = Settings::default();
        let on = |is_on: bool| if is_on { "True" } else { "False" }.to_owned();
        for (key, expected) in [
            ("DefaultOtpLen", defaults.default_digits().to_string()),
            ("DefaultMaxFailCount", defaults.default_fail_count_max().to_string()),
            ("DefaultCountWindow", defaults.default_count_window().to_string()),
            ("DefaultSyncWindow", defaults.default_sync_window().to_string()),
            ("DefaultChallengeValidityTime", defaults.challenge_validity_seconds("Hmac").to_string()),
            ("AutoResyncTimeout", defaults.auto_resync_timeout_seconds().to_string()),
            ("TransactionIdLength", defaults.transaction_id_length().to_string()),
            ("totp.timeStep", defaults.totp_time_step_seconds().to_string()),
            ("totp.timeWindow", defaults.totp_time_window_seconds().to_string()),
            ("pagesize", defaults.page_size().to_string()),
            ("totp.hashlib", defaults.totp_hash().to_owned()),
            ("hotp.hashlib", defaults.hotp_hash().to_owned()),
            ("site_name", defaults.site_name().to_owned()),
            ("RADIUS_NAS_IDENTIFIER", defaults.radius_nas_identifier().to_owned()),
            ("PrependPin", on(defaults.prepends_pin())),
            ("splitAtSign", on(defaults.split_at_sign())),
            ("AutoResync", on(defaults.auto_resync_enabled())),
            ("DefaultResetFailCount", on(defaults.resets_fail_count())),
            ("PassOnUserNotFound", on(defaults.accepts_unknown_users())),
            ("PassOnUserNoToken", on(defaults.allows_users_without_token())),
            ("client.X_FORWARDED_FOR", on(defaults.trusts_x_forwarded_for())),
            ("client.FORWARDED", on(defaults.trusts_forwarded_header())),
            ("remote.verify_ssl_certificate", on(defaults.verifies_remote_certificates())),
            ("linotpGetotp.active", on(defaults.allows_otp_retrieval())),
        ] {
            let spec = find(key).unwrap();
            assert_eq!(field_value(spec, spec.fallback), expected, "{key}");
        }
    }
}
