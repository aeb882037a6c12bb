//! Finds provider settings that have no effect, such as a misspelled key or a certificate without TLS.

use std::fmt;

use serde_json::Value;

use super::provider::{
    DEFAULT_COUNTRY_CODE, MAX_CONNECTIONS, OAUTH_URL, PROXY_KEYS, fields, supported_fields,
};
use super::transport::{Encryption, tls_switch};
use super::{Field, FieldType, Role, by_role, is_empty, is_set};
use crate::message::phone_number::DefaultCountry;
use crate::message::provider_class::ProviderClass;
use crate::settings::is_off;

/// Maximum edit distance between an unknown key and the key suggested for it.
const TYPO_DISTANCE_MAX: usize = 2;

/// The only setting whose value is an object containing nested settings.
const NESTED_KEY: &str = "twilioConfig";

/// LinOTP settings that have no equivalent in Tessera, or that are replaced by the provider's own timeout.
const LINOTP_ONLY: [&str; 4] = ["timeout", "TIMEOUT", "PREFERRED_HTTPLIB", "raise_exception"];

/// Groups of alternative keys. Within each group, only the first key that is set takes effect.
const ALTERNATIVE_SETTING_GROUPS: [&[&str]; 6] = [
    &["RETURN_SUCCESS_REGEX", "RETURN_FAIL_REGEX", "RETURN_SUCCESS", "RETURN_FAIL"],
    &["AUTH_TYPE", "AUTHENTICATION"],
    &PROXY_KEYS,
    &["SERVER_CERTIFICATE", "server_certificate"],
    &CERTIFICATE_KEYS,
    &PRIVATE_KEY_SETTING_NAMES,
];

/// The settings that can hold a client certificate, in order of precedence.
pub const CERTIFICATE_KEYS: [&str; 4] =
    ["CLIENT_CERTIFICATE_FILE", "access_certificate", "CERTFILE", "certfile"];
/// The settings that can hold a separate private key for the client certificate.
pub const PRIVATE_KEY_SETTING_NAMES: [&str; 2] = ["KEYFILE", "keyfile"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IgnoredSetting {
    pub key: String,
    pub reason: Reason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Unknown {
        suggestion: Option<&'static str>,
    },
    InvalidValue {
        expected: &'static str,
    },
    /// The setting only applies together with another setting, or with TLS.
    Requires(&'static str),
    ReplacedByOauth,
    /// A password is set, but the corresponding account setting is not. Holds the name of that setting.
    NoAccount(&'static str),
    OverriddenBy(&'static str),
    LinotpOnly,
}

impl Reason {
    /// Returns true if LinOTP documents this kind of configuration, in which case Tessera must allow it to be saved.
    #[must_use]
    pub const fn is_tolerated(self) -> bool {
        matches!(self, Self::NoAccount(_) | Self::OverriddenBy(_) | Self::LinotpOnly)
    }
}

impl fmt::Display for IgnoredSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "'{:.64}' ", self.key)?;
        match self.reason {
            Reason::Unknown { suggestion: Some(key) } => write!(f, "is unknown (did you mean {key}?)"),
            Reason::Unknown { suggestion: None } => f.write_str("is not a setting of this provider class"),
            Reason::InvalidValue { expected } => write!(f, "must be {expected}"),
            Reason::Requires(other) | Reason::NoAccount(other) => write!(f, "has no effect without {other}"),
            Reason::ReplacedByOauth => f.write_str("has no effect with OAuth"),
            Reason::OverriddenBy(other) => write!(f, "is overridden by {other}"),
            Reason::LinotpOnly => f.write_str("is only accepted for compatibility with LinOTP"),
        }
    }
}

/// Returns the settings in `config` that a provider of this class ignores. Empty values count as absent.
#[must_use]
pub fn ignored_settings(class: ProviderClass, config: &Value) -> Vec<IgnoredSetting> {
    let mut ignored = Vec::new();
    let mut report = |key: String, reason: Option<Reason>| {
        ignored.extend(reason.map(|reason| IgnoredSetting { key, reason }));
    };
    for (key, value) in members(config) {
        if class == ProviderClass::CustomVoice && key == NESTED_KEY {
            for (member, _) in members(value) {
                let path = format!("{key}.{member}");
                let reason = find_field(class, &path).is_none().then(|| unknown_key_reason(class, &path));
                report(path, reason);
            }
            continue;
        }
        let reason = match find_field(class, key) {
            Some(_) if key.contains('.') => {
                Some(Reason::InvalidValue { expected: "written as a nested object" })
            }
            Some(field) => {
                check_value(class, field, value).or_else(|| check_combination(class, field, config))
            }
            None if LINOTP_ONLY.contains(&key.as_str()) => Some(Reason::LinotpOnly),
            None => Some(unknown_key_reason(class, key)),
        };
        report(key.clone(), reason);
    }
    ignored
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten().filter(|(_, value)| !is_empty(value))
}

fn find_field(class: ProviderClass, key: &str) -> Option<&'static Field> {
    supported_fields(class).find(|field| field.key == key)
}

fn lowercase_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_lowercase())
}

/// Returns the `Reason` for an unknown key, with a suggestion: a similarly spelled key or, if the key belongs to
/// another provider class, the equivalent key in this class.
fn unknown_key_reason(class: ProviderClass, key: &str) -> Reason {
    let lowercase = key.to_lowercase();
    let similar = supported_fields(class)
        .filter(|field| field.key.len().abs_diff(key.len()) <= TYPO_DISTANCE_MAX)
        .map(|field| (strsim::osa_distance(&lowercase, &field.key.to_lowercase()), field.key))
        .filter(|(distance, _)| *distance <= TYPO_DISTANCE_MAX)
        .min();
    let equivalent = || {
        let role = ProviderClass::all().find_map(|other| find_field(other, key))?.role?;
        Some(by_role(fields(class), role)?.key)
    };
    Reason::Unknown { suggestion: similar.map(|(_, key)| key).or_else(equivalent) }
}

fn check_value(class: ProviderClass, field: &Field, value: &Value) -> Option<Reason> {
    let text = lowercase_text(value);
    let (is_valid, expected) = match (field.key, field.value_type) {
        ("TIMEOUT", _) => {
            let mut parts = text.split(',').map(|part| part.trim_matches(['"', '[', ']', '(', ')', ' ']));
            (parts.all(|part| part.parse::<f64>().is_ok_and(|seconds| seconds > 0.0)), "a number of seconds")
        }
        ("PROXY" | "proxy", _) => (value.is_string() || value.is_object(), "a URL"),
        (key, _) if key == DEFAULT_COUNTRY_CODE.key => {
            (DefaultCountry::parse(&text).is_some(), DefaultCountry::EXPECTED)
        }
        ("push_url", _) => (value.is_string() || value.is_array(), "a URL or a list of URLs"),
        (key, _) if key == MAX_CONNECTIONS.key => {
            (matches!(text.parse::<u16>(), Ok(1..)), "a number from 1 to 65535")
        }
        (_, FieldType::Number) => (text.parse::<u16>().is_ok(), "a number from 0 to 65535"),
        // Only "true" turns a switch on, but any clear spelling turns it off.
        (_, FieldType::Switch) => (text == "true" || is_off(&text), "true or false"),
        (_, FieldType::Mapping | FieldType::Json) => (value.is_object(), "a JSON object"),
        (_, FieldType::Secret) if value.is_number() && class != ProviderClass::SmppSms => return None,
        _ if field.role == Some(Role::CaCertificate) && value.is_boolean() => return None,
        _ => (value.is_string(), "a string"),
    };
    (!is_valid).then_some(Reason::InvalidValue { expected })
}

fn check_combination(class: ProviderClass, field: &Field, config: &Value) -> Option<Reason> {
    let is_active = |key: &str| is_set(config, key) && find_field(class, key).is_some();
    let is_boolean = matches!(lowercase_text(config.get(field.key)?).as_str(), "true" | "false");
    let is_certificate =
        matches!(field.role, Some(Role::CaCertificate | Role::ClientCertificate)) && !is_boolean;
    if is_certificate && is_unencrypted(class, config) {
        // Without TLS, the CA certificate is still in use if OAuth is configured, because it also applies to the token
        // endpoint.
        if field.role == Some(Role::ClientCertificate) || !is_active(OAUTH_URL.key) {
            return Some(Reason::Requires("TLS"));
        }
    }
    if PRIVATE_KEY_SETTING_NAMES.contains(&field.key) && !CERTIFICATE_KEYS.into_iter().any(is_active) {
        return Some(Reason::Requires("a client certificate"));
    }
    if field.key.starts_with("OAUTH_") && !is_active(OAUTH_URL.key) {
        return Some(Reason::Requires(OAUTH_URL.key));
    }
    if field.role == Some(Role::Password) {
        if is_active(OAUTH_URL.key) {
            return Some(Reason::ReplacedByOauth);
        }
        let account =
            if field.key == "PASSWORD" { "USERNAME" } else { by_role(fields(class), Role::Account)?.key };
        return (!is_active(account)).then_some(Reason::NoAccount(account));
    }
    let group = ALTERNATIVE_SETTING_GROUPS.into_iter().find(|group| group.contains(&field.key))?;
    let effective = group.iter().copied().find(|key| is_active(key))?;
    (effective != field.key).then_some(Reason::OverriddenBy(effective))
}

fn is_unencrypted(class: ProviderClass, config: &Value) -> bool {
    if tls_switch(class).is_some() {
        return Encryption::of(class, config) == Encryption::None;
    }
    let url = by_role(fields(class), Role::Server).and_then(|field| config.get(field.key));
    // If a proxy is set, the connection to the proxy may use TLS even for an `http://` URL.
    url.is_some_and(|url| lowercase_text(url).starts_with("http://"))
        && !is_set(config, "PROXY")
        && !is_set(config, "proxy")
}
