//! Provider settings: a JSON object with LinOTP's keys.

use std::path::Path;
use std::time::Duration;

use serde_json::{Map, Value};
use tessera_core::configuration::fields::ignored_settings::{CERTIFICATE_KEYS, PRIVATE_KEY_SETTING_NAMES};
use tessera_core::configuration::fields::number_format::format_number;
use tessera_core::configuration::fields::provider::supported_fields;
use tessera_core::configuration::fields::secret_masking::redact_response;
use tessera_core::configuration::fields::transport::Encryption;
use tessera_core::configuration::fields::{self, Field};
use tessera_core::decide::sealed_fields::provider_encryption_context;
use tessera_core::message::ProviderRef;
use tessera_core::message::phone_number::NumberError;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;
use tessera_core::secret::{Keyring, Purpose, SecretText};
use tokio::time::Instant;

use super::{Concern, ProviderError, recipient_error, refused_error, rejection};
use crate::tls::Trust;

/// Maximum size of a certificate or template file, in bytes.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// A provider's decrypted settings and timeouts.
pub(super) struct Settings {
    pub(super) class: ProviderClass,
    /// Whether an administrator is testing the provider.
    pub(super) is_test: bool,
    values: Map<String, Value>,
    pub(super) connect_timeout: Duration,
    /// Timeout for one attempt.
    pub(super) total_timeout: Duration,
    /// The provider must have accepted the message by this time.
    pub(super) deadline: Instant,
}

impl Settings {
    /// Decrypts a provider's settings and caps its timeouts at `limit`.
    pub(super) fn open(
        channel: Channel,
        provider: &ProviderRef,
        keyring: &Keyring,
        limit: Duration,
    ) -> Result<Self, ProviderError> {
        let context = provider_encryption_context(channel, &provider.name);
        let opened =
            keyring.open(Purpose::Provider, &context, &provider.definition.config).map_err(|error| {
                ProviderError::Refused(format!("failed to decrypt the provider settings: {error}"))
            })?;
        let Ok(Value::Object(values)) = serde_json::from_slice(&opened) else {
            return Err(ProviderError::Refused("the provider settings are not a JSON object".to_owned()));
        };
        let class = ProviderClass::find(channel, &provider.definition.class);
        let class = class.ok_or_else(|| refused_error("unknown provider class"))?;
        let times = match values.get("TIMEOUT").filter(|_| supports(class, "TIMEOUT")) {
            Some(times) => times.to_string(),
            None if class == ProviderClass::RestSms => default_value_of(class, "TIMEOUT").to_owned(),
            None => provider.definition.timeout.to_string(),
        };
        let mut times = times
            .split(',')
            .filter_map(|part| part.trim_matches(['"', '[', ']', '(', ')', ' ']).parse::<f64>().ok())
            .filter(|seconds| *seconds > 0.0);
        let seconds = |number: f64| Duration::try_from_secs_f64(number).unwrap_or(limit).min(limit);
        let connect = times.next().map_or(limit, seconds);
        let total = times.next().map_or(connect, |reply| (connect + seconds(reply)).min(limit));
        Ok(Self {
            class,
            is_test: false,
            values,
            connect_timeout: connect,
            total_timeout: total,
            deadline: Instant::now() + limit,
        })
    }

    pub(super) fn for_test(self) -> Self {
        Self { is_test: true, ..self }
    }

    pub(super) fn value(&self, key: &str) -> Option<&Value> {
        self.values.get(key).filter(|value| !value.is_null())
    }

    /// Returns the string value of `key`, or `None` if it is missing or empty.
    pub(super) fn text(&self, key: &str) -> Option<&str> {
        self.value(key)?.as_str().map(str::trim).filter(|text| !text.is_empty())
    }

    /// Like [`Self::text`], but falls back to the field's default value.
    pub(super) fn text_or_default(&self, key: &str) -> &str {
        self.text(key).unwrap_or_else(|| default_value_of(self.class, key))
    }

    /// Like [`Self::port`], but falls back to the field's default value.
    pub(super) fn port_or_default(&self, key: &str) -> u16 {
        self.port(key).or_else(|| default_value_of(self.class, key).parse().ok()).unwrap_or_default()
    }

    /// Like [`Self::text`], but fails if the value is missing.
    pub(super) fn required(&self, key: &str) -> Result<&str, ProviderError> {
        self.text(key).ok_or_else(|| ProviderError::Refused(format!("setting {key} is missing")))
    }

    /// Like [`Self::required`], but also accepts a number.
    pub(super) fn required_secret(&self, key: &str) -> Result<SecretText, ProviderError> {
        match self.value(key) {
            Some(Value::Number(number)) => Ok(SecretText::new(number.to_string())),
            _ => self.required(key).map(SecretText::from),
        }
    }

    /// Masks any secrets that the provider's reply echoes.
    pub(super) fn redact(&self, response: &str) -> String {
        redact_response(response, &Value::Object(self.values.clone()))
    }

    /// Reads a boolean, which may also be given as a string.
    pub(super) fn is_on(&self, key: &str) -> bool {
        self.value(key).is_some_and(|value| as_text(value).trim().eq_ignore_ascii_case("true"))
    }

    pub(super) fn encryption(&self) -> Encryption {
        Encryption::of(self.class, &Value::Object(self.values.clone()))
    }

    /// Reads a port, given as a number or a string.
    pub(super) fn port(&self, key: &str) -> Option<u16> {
        as_text(self.value(key)?).trim().parse().ok()
    }

    /// Returns the members of an object as strings.
    pub(super) fn members(&self, key: &str) -> Vec<(&str, String)> {
        let Some(Value::Object(members)) = self.value(key) else { return Vec::new() };
        members.iter().map(|(name, value)| (name.as_str(), as_text(value))).collect()
    }

    /// Formats the recipient's phone number for this provider.
    pub(super) fn format_number(&self, number: &str) -> Result<String, ProviderError> {
        format_number(self.class, &self.values, number).map_err(|error| {
            if error == NumberError::InvalidDefaultCountry {
                refused_error(error)
            } else if error.concerns_recipient() {
                recipient_error(error)
            } else {
                rejection(Concern::Unclear, error)
            }
        })
    }
}

fn supports(class: ProviderClass, key: &str) -> bool {
    supported_fields(class).any(|field| field.key == key)
}

fn default_value_of(class: ProviderClass, key: &str) -> &'static str {
    fields::by_key(fields::provider::fields(class), key).map_or("", Field::default_value)
}

impl Settings {
    /// Reads `SERVER_CERTIFICATE`, which is a boolean, the path of a file or directory on this node, or inline
    /// certificates. Unlike files, inline certificates are the same on every node.
    pub(super) async fn trust_setting(&self) -> Result<Trust, ProviderError> {
        let value = self.value("SERVER_CERTIFICATE").or_else(|| self.value("server_certificate"));
        match value.map(as_text).unwrap_or_default().trim() {
            "" => Ok(Trust::System),
            text if text.eq_ignore_ascii_case("true") => Ok(Trust::System),
            text if text.eq_ignore_ascii_case("false") => Ok(Trust::Any),
            text => Ok(Trust::CustomCaOnly(load_pem("SERVER_CERTIFICATE", text).await?)),
        }
    }

    /// Returns the client certificate and its private key.
    pub(super) async fn identity(&self) -> Result<Option<SecretText>, ProviderError> {
        let find = |key: &'static str| Some((key, self.text(key).filter(|_| supports(self.class, key))?));
        let Some((key, value)) = CERTIFICATE_KEYS.into_iter().find_map(find) else { return Ok(None) };
        let certificate = SecretText::new(load_pem(key, value).await?);
        let Some((key, value)) = PRIVATE_KEY_SETTING_NAMES.into_iter().find_map(find) else {
            return Ok(Some(certificate));
        };
        let private_key = SecretText::new(load_pem(key, value).await?);
        Ok(Some(SecretText::new([certificate.expose(), private_key.expose()].join("\n"))))
    }
}

/// Loads PEM data from the setting itself, from a file, or from all files in a directory.
async fn load_pem(name: &str, value: &str) -> Result<String, ProviderError> {
    if value.contains("-----BEGIN ") {
        return Ok(value.to_owned());
    }
    let unreadable = |error: std::io::Error| ProviderError::Refused(format!("{name} {value}: {error}"));
    if !tokio::fs::metadata(value).await.map_err(unreadable)?.is_dir() {
        return read_text(Path::new(value)).await.map_err(unreadable);
    }
    let mut all = String::new();
    let mut entries = tokio::fs::read_dir(value).await.map_err(unreadable)?;
    while let Some(entry) = entries.next_entry().await.map_err(unreadable)? {
        // Skip binary files and dangling links, which are common in such directories.
        if let Ok(text) = read_text(&entry.path()).await {
            all.push_str(&text);
            all.push('\n');
        }
    }
    Ok(all)
}

/// Reads a regular file of limited size, so that a device or a log file cannot exhaust memory.
pub(super) async fn read_text(path: &Path) -> std::io::Result<String> {
    let file = tokio::fs::metadata(path).await?;
    if !file.is_file() || file.len() > FILE_BYTES_MAX {
        return Err(std::io::Error::other(format!(
            "not a regular file, or larger than {FILE_BYTES_MAX} bytes"
        )));
    }
    tokio::fs::read_to_string(path).await
}

/// Formats a JSON value for use in a form or header.
pub(super) fn as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;
    use tessera_core::record::ProviderV1;
    use tessera_core::secret::KeyId;

    use super::*;

    fn settings(class: &str, config: &Value) -> Settings {
        let keyring = Keyring::new(KeyId(1), &[7; 32]);
        let config = config.to_string();
        let context = provider_encryption_context(Channel::Sms, &"A".into());
        let config = keyring.seal(Purpose::Provider, &context, config.as_bytes(), [1; 12]).unwrap();
        let definition = ProviderV1 { class: class.into(), timeout: "60".into(), config, managed: None };
        let provider = ProviderRef { name: "A".into(), definition: Arc::new(definition) };
        Settings::open(Channel::Sms, &provider, &keyring, Duration::from_secs(300)).unwrap()
    }

    #[test]
    fn timeout_setting_overrides_provider_timeout() {
        for (class, config, connect, total) in [
            ("RestSMSProvider", json!({}), 3, 33),
            ("RestSMSProvider", json!({"TIMEOUT": [1, 2]}), 1, 3),
            ("RestSMSProvider", json!({"TIMEOUT": "4,5"}), 4, 9),
            ("RestSMSProvider", json!({"TIMEOUT": 7}), 7, 7),
            ("SmtpSMSProvider", json!({"TIMEOUT": 7}), 7, 7),
            ("HttpSMSProvider", json!({}), 60, 60),
        ] {
            let settings = settings(class, &config);
            let times = (settings.connect_timeout.as_secs(), settings.total_timeout.as_secs());
            assert_eq!(times, (connect, total), "{class} {config}");
        }
    }

    #[test]
    fn formats_phone_numbers_as_configured() {
        for (config, number) in [
            (json!({}), "+49 (170) 1"),
            (json!({"MSISDN": true}), "+491701"),
            (json!({"SUPPRESS_PREFIX": "+"}), "49 (170) 1"),
            (json!({"SUPPRESS_PREFIX": "+49", "MSISDN": "True"}), "1701"),
        ] {
            assert_eq!(
                settings("HttpSMSProvider", &config).format_number(" +49 (170) 1").unwrap(),
                number,
                "{config}"
            );
        }
    }
}
