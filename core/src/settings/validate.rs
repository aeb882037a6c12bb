//! Looks up keys in the table, and validates their values.

use super::organizations::organization_resolver;
use super::table::{FIRST_RESOLVER, LOG_LEVEL, ORGANIZATION, TYPE_PROMPT, TYPE_VALIDITY, all};
use super::user_lookup::first_resolver_realm;
use super::{DEFAULT_REALM, Spec, ValueType, stored_key};
use crate::record::TokenType;
use crate::settings::branding::{self, ACCENT_KEY, BANNER_KEY, LOGO_KEY, is_branding_key};
use crate::text::suggestion::nearest;

/// Returns the row of a key, with or without the `linotp.` prefix.
#[must_use]
pub fn find(key: &str) -> Option<&'static Spec> {
    let key = stored_key(key);
    let row = |key: &str| all().find(|spec| spec.key == key);
    row(key).or_else(|| row(family(key)?))
}

fn family(key: &str) -> Option<&'static str> {
    let is_type =
        |name: &&str| TokenType::ALL.iter().any(|known| known.stored_name().eq_ignore_ascii_case(name));
    if let Some(name) = key.strip_suffix("ChallengeValidityTime").filter(is_type) {
        (name == name.to_uppercase() || !name.chars().skip(1).any(char::is_uppercase))
            .then_some(TYPE_VALIDITY)
    } else if let Some(name) = key.strip_suffix("_CHALLENGE_PROMPT").filter(is_type) {
        (name == name.to_uppercase()).then_some(TYPE_PROMPT)
    } else if first_resolver_realm(key).is_some() {
        Some(FIRST_RESOLVER)
    } else if organization_resolver(key).is_some() {
        Some(ORGANIZATION)
    } else {
        key.strip_prefix(LOG_LEVEL)?.starts_with('.').then_some(LOG_LEVEL)
    }
}

/// Returns the known key that an unknown one most resembles, unless more than a third of it differs.
#[must_use]
pub fn nearest_key(key: &str) -> Option<&'static str> {
    let known = all().map(|spec| spec.key).chain([DEFAULT_REALM, LOGO_KEY, ACCENT_KEY, BANNER_KEY]);
    nearest(stored_key(key), known)
}

/// Returns true if Tessera cannot read this key's value once it is encrypted.
#[must_use]
pub fn needs_plaintext(key: &str) -> bool {
    find(key).is_some_and(|spec| !matches!(spec.value_type, ValueType::Secret | ValueType::Unused))
        || is_branding_key(stored_key(key))
        || stored_key(key) == DEFAULT_REALM
}

/// Validates a value for `key`. Unknown keys accept any value.
pub fn check(key: &str, value: &str) -> Result<(), String> {
    match find(key) {
        Some(spec) => {
            spec.parse(value).map(drop).ok_or_else(|| format!("expected {}", spec.value_type.expected()))
        }
        None => branding::check(stored_key(key), value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_unique_and_their_values_are_in_normal_form() {
        for spec in all() {
            assert_eq!(all().filter(|other| other.key == spec.key).count(), 1, "{}", spec.key);
            for value in
                [Some(spec.default), spec.safe, spec.alias.map(|alias| alias.1)].into_iter().flatten()
            {
                // LinOTP's clients see this default as it is written, and its reader parses durations.
                let normal = if spec.key == "DefaultLockEnds" { "900" } else { value };
                assert_eq!(spec.parse(value).as_deref(), Some(normal), "{}", spec.key);
            }
        }
    }

    #[test]
    fn validates_typed_keys() {
        let table = [
            ("user_lookup_cache.expiration", "1d 3h", true),
            ("linotp.user_lookup_cache.expiration", "never", false),
            ("resolver_lookup_cache.expiration", "", true),
            ("client.FORWARDED_PROXY", "10.0.0.0/8, 192.0.2.7, ::1/128", true),
            ("client.FORWARDED_PROXY", "", true),
            // Host names are rejected to avoid DNS lookups during requests.
            ("client.FORWARDED_PROXY", "proxy.example", false),
            ("client.FORWARDED_PROXY", "10.0.0.0/33", false),
            ("client.FORWARDED_PROXY", "999.1.1.1", false),
            ("token.last_access", "True", true),
            ("token.last_access", "%Y-%m-%d", true),
            ("token.last_access", "100%% %d", true),
            ("token.last_access", "%Q", false),
            ("token.last_access", "sometimes", false),
            ("policy_time_zone", "CET-1CEST,M3.5.0,M10.5.0/3", true),
            ("policy_time_zone", "Europe/Berlin", true),
            ("DefaultOtpLen", "anything", false),
            ("my.own", "anything", true),
        ];
        for (key, value, good) in table {
            assert_eq!(check(key, value).is_ok(), good, "{key}={value}");
        }
    }
}
