//! Masks secrets in provider settings, and restores them when a client sends the mask back.

use serde_json::Value;

use crate::fields::provider;
use crate::message::provider_class::ProviderClass;
use crate::url_password::{SECRET_MASK, UrlParts, with_masked_password};

/// A key that contains one of these strings holds a secret.
const SECRET_NAMES: [&str; 9] =
    ["password", "passwd", "secret", "token", "authorization", "apikey", "api_key", "api-key", "x-auth"];

/// Occurs in the PEM header of every private key.
const PRIVATE_KEY_MARKER: &str = "PRIVATE KEY-----";

/// Replaces every secret with asterisks.
pub fn mask(config: &mut Value) {
    mask_recursively(config, false);
}

fn mask_recursively(value: &mut Value, in_secret: bool) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                mask_recursively(member, in_secret || is_secret(name));
            }
        }
        Value::Array(elements) => {
            elements.iter_mut().for_each(|element| mask_recursively(element, in_secret));
        }
        Value::String(text) if in_secret || text.contains(PRIVATE_KEY_MARKER) => {
            *text = SECRET_MASK.to_owned();
        }
        Value::Number(_) if in_secret => *value = Value::from(SECRET_MASK),
        Value::String(text) => {
            if let Some(redacted) = with_masked_password(text) {
                *text = redacted;
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[must_use]
pub fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    SECRET_NAMES.iter().any(|part| name.contains(part))
}

/// Masks any secret from `config` that appears verbatim in a server's response.
#[must_use]
pub fn redact_response(response: &str, config: &Value) -> String {
    let (mut redacted, mut output) = (config.clone(), response.to_owned());
    mask(&mut redacted);
    redact_secrets(&mut output, config, &redacted);
    output
}

fn redact_secrets(text: &mut String, value: &Value, redacted: &Value) {
    match (value, redacted) {
        (Value::Object(members), Value::Object(redacted)) => {
            for (member, redacted) in members.values().zip(redacted.values()) {
                redact_secrets(text, member, redacted);
            }
        }
        (Value::Array(elements), Value::Array(redacted)) => {
            for (element, redacted) in elements.iter().zip(redacted) {
                redact_secrets(text, element, redacted);
            }
        }
        (Value::String(secret), Value::String(redacted)) if secret != redacted => {
            let url_password = UrlParts::parse(secret).and_then(|url| url.decoded_password());
            for secret in [secret.as_str(), url_password.as_deref().unwrap_or_default()] {
                if !secret.is_empty() {
                    *text = text.replace(secret, SECRET_MASK);
                }
            }
        }
        (Value::Number(secret), Value::String(_)) => *text = text.replace(&secret.to_string(), SECRET_MASK),
        _ => {}
    }
}

/// A masked value cannot be restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the passwords must be entered again because the provider is new or its connection settings have changed"
)]
pub struct SecretsRequired;

/// Replaces masked values with the stored secrets.
///
/// Fails if there is no stored secret or the destination has changed. Permission to edit a provider must not allow
/// redirecting its secrets to another server.
pub fn unmask(config: &mut Value, stored: &Value) -> Result<(), SecretsRequired> {
    if !config.to_string().contains(SECRET_MASK) {
        return Ok(());
    }
    let mut redacted = stored.clone();
    mask(&mut redacted);
    restore(config, &redacted, stored);
    // The provider class may have changed too, so check the fields of every class.
    let mut fields = ProviderClass::all().flat_map(provider::fields);
    let destination_changed =
        fields.any(|field| field.is_destination && config.get(field.key) != stored.get(field.key));
    if destination_changed || config.to_string().contains(SECRET_MASK) {
        Err(SecretsRequired)
    } else {
        Ok(())
    }
}

fn restore(submitted: &mut Value, redacted: &Value, stored: &Value) {
    if submitted == redacted {
        *submitted = stored.clone();
        return;
    }
    match (submitted, redacted, stored) {
        (Value::Object(submitted), Value::Object(redacted), Value::Object(stored)) => {
            for (name, member) in submitted {
                if let (Some(redacted), Some(stored)) = (redacted.get(name), stored.get(name)) {
                    restore(member, redacted, stored);
                }
            }
        }
        (Value::Array(submitted), Value::Array(redacted), Value::Array(stored)) => {
            for ((member, redacted), stored) in submitted.iter_mut().zip(redacted).zip(stored) {
                restore(member, redacted, stored);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn redacts_secrets_in_server_response() {
        let config = json!({
            "URL": "https://me:wort@gw.example/", "PASSWORD": "geheim", "USERNAME": "me", "HEADERS": {"X-Token": "t0p"},
        });
        let response = "ERR 7: me/geheim (wort, t0p) at gw.example";
        assert_eq!(
            redact_response(response, &config),
            "ERR 7: me/******** (********, ********) at gw.example"
        );
        assert_eq!(redact_response(response, &json!({"PASSWORD": "", "USERNAME": "me"})), response);
        assert_eq!(
            redact_response("3: bad key 4711", &json!({"api_key": 4711, "n": 3})),
            "3: bad key ********"
        );
    }

    #[test]
    fn stored_secrets_are_not_reused_for_another_destination() {
        let keys = "URL server server_url push_url mailserver SMTP_SERVER port mailserver_port SMTP_PORT \
                    PROXY proxy start_tls START_TLS use_ssl USE_SSL SERVER_CERTIFICATE server_certificate \
                    API_URL OAUTH_URL OAUTH_SCOPE OAUTH_PROXY";
        for key in keys.split(' ') {
            let before = json!({"password": "geheim", key: "old"});
            for (value, expected) in [("old", Ok(())), ("new", Err(SecretsRequired))] {
                assert_eq!(
                    unmask(&mut json!({"password": SECRET_MASK, key: value}), &before),
                    expected,
                    "{key}"
                );
            }
        }
    }

    #[test]
    fn masks_and_restores_secrets() {
        let before = json!({
            "URL": "https://me:geheim@gw.example/send?a=b@c", "PASSWORD": "geheim", "USERNAME": "me",
            "HEADERS": {"Authorization": "Bearer geheim", "X-Id": "7"},
            "twilioConfig": {"authToken": "geheim", "voice": "alice"}, "PARAMETER": {"api_key": 4711}, "n": 3,
            "CLIENT_CERTIFICATE_FILE": "-----BEGIN PRIVATE KEY-----\ngeheim\n-----END PRIVATE KEY-----",
        });
        let mut redacted = before.clone();
        mask(&mut redacted);
        assert!(
            !redacted.to_string().contains("geheim") && !redacted.to_string().contains("4711"),
            "{redacted}"
        );
        assert_eq!(redacted["URL"], "https://me:********@gw.example/send?a=b@c");
        assert_eq!(
            (&redacted["USERNAME"], &redacted["HEADERS"]["X-Id"], &redacted["n"]),
            (&json!("me"), &json!("7"), &json!(3))
        );

        let mut sent = redacted.clone();
        assert_eq!(unmask(&mut sent, &before), Ok(()));
        assert_eq!(sent, before);
        let mut elsewhere = redacted.clone();
        elsewhere["URL"] = json!("https://evil.example/");
        assert_eq!(unmask(&mut elsewhere, &before), Err(SecretsRequired));
        assert_eq!(
            unmask(&mut redacted.clone(), &json!({})),
            Err(SecretsRequired),
            "a new provider has no stored secrets"
        );
        let mut sent = redacted;
        sent["PASSWORD"] = json!("neu");
        sent["USERNAME"] = json!("you");
        assert_eq!(unmask(&mut sent, &before), Ok(()));
        assert_eq!((&sent["PASSWORD"], &sent["USERNAME"]), (&json!("neu"), &json!("you")));
        assert_eq!(sent["twilioConfig"]["authToken"], "geheim");
    }
}
