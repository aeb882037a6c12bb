//! Applies [`crate::settings::masking`] to the settings of providers and resolvers.

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::{FieldType, Role, provider};
use crate::message::provider_class::ProviderClass;
use crate::secret::url_password::SECRET_MASK;
use crate::settings::masking::{self, Syntax};

/// Shorter values, such as the `1` of a flag, occur in any response.
const REDACTED_BYTES_MIN: usize = 3;

/// Classifies a resolver parameter that is stored unencrypted.
#[must_use]
pub fn resolver_syntax(parameter: &str) -> Syntax {
    if parameter == "conParams" { Syntax::Query } else { Syntax::Text }
}

/// Classifies a provider setting. Returns `None` if its members have names that the administrator chooses.
fn provider_syntax(key: &str) -> Option<Syntax> {
    let mut fields = ProviderClass::all().flat_map(provider::supported_fields);
    let Some(field) = fields.find(|field| field.key == key) else { return Some(Syntax::of_parameter(key)) };
    Some(match (field.value_type, field.role) {
        (FieldType::Mapping | FieldType::Json, _) => return None,
        (FieldType::Secret, _) => Syntax::Secret,
        (_, Some(Role::Server)) => Syntax::Endpoint,
        _ if key.to_ascii_uppercase().ends_with("PROXY") => Syntax::Endpoint,
        // Every recipient sees the template.
        _ if key == "TEMPLATE" => Syntax::Public,
        _ => Syntax::Text,
    })
}

/// Replaces every secret in a provider's settings with asterisks, and returns the secrets.
pub fn mask(config: &mut Value) -> Vec<String> {
    let mut secrets = Vec::new();
    for (key, value) in config.as_object_mut().into_iter().flatten() {
        if let Some(members) = value.as_object_mut().filter(|_| key == "twilioConfig") {
            for (name, member) in members {
                mask_value(name, member, provider_syntax(&format!("{key}.{name}")), &mut secrets);
            }
        } else {
            mask_value(key, value, provider_syntax(key), &mut secrets);
        }
    }
    secrets
}

fn mask_value(name: &str, value: &mut Value, syntax: Option<Syntax>, secrets: &mut Vec<String>) {
    let text = match value {
        Value::Object(members) => {
            return members.iter_mut().for_each(|(name, member)| mask_value(name, member, syntax, secrets));
        }
        Value::Array(elements) => {
            return elements.iter_mut().for_each(|element| mask_value(name, element, syntax, secrets));
        }
        Value::Null | Value::Bool(_) => return,
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.clone(),
    };
    let syntax = syntax.unwrap_or_else(|| Syntax::of_parameter(name));
    let masked = masking::mask(&text, syntax);
    if masked != text {
        secrets.extend(masking::secrets(&text, syntax).map(str::to_owned));
        *value = masked.into();
    }
}

/// Masks any secret from `config` that a server quotes in its response.
#[must_use]
pub fn redact_response(response: &str, config: &Value) -> String {
    let spellings = |secret: String| [percent_decode_str(&secret).decode_utf8_lossy().into_owned(), secret];
    let mut secrets: Vec<String> = mask(&mut config.clone()).into_iter().flat_map(spellings).collect();
    secrets.retain(|secret| secret.len() >= REDACTED_BYTES_MIN);
    // One secret may contain another.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    secrets.iter().fold(response.to_owned(), |text, secret| text.replace(secret, SECRET_MASK))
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
    if destination_changed
        || host_headers(config).ne(host_headers(stored))
        || config.to_string().contains(SECRET_MASK)
    {
        Err(SecretsRequired)
    } else {
        Ok(())
    }
}

/// Behind a shared front end, the `Host` header selects the server.
fn host_headers(config: &Value) -> impl Iterator<Item = &Value> {
    let headers = config.get("HEADERS").and_then(Value::as_object).into_iter().flatten();
    headers.filter(|(name, _)| name.trim().eq_ignore_ascii_case("host")).map(|(_, value)| value)
}

fn restore(submitted: &mut Value, redacted: &Value, stored: &Value) {
    // A file may also mask an empty password, or fewer parts of a URL than an export does.
    let is_masked = submitted.as_str().zip(stored.as_str()).is_some_and(|(submitted, stored)| {
        submitted == SECRET_MASK || masking::is_masked_form(submitted, stored, Syntax::Endpoint)
    });
    if submitted == redacted || is_masked {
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
            "HEADERS": {"Authorization": "Bearer geheim", "Accept": "7"},
            "twilioConfig": {"authToken": "geheim", "voice": "alice"}, "PARAMETER": {"api_key": 4711}, "port": 3,
            "CLIENT_CERTIFICATE_FILE": "-----BEGIN PRIVATE KEY-----\ngeheim\n-----END PRIVATE KEY-----",
        });
        let mut redacted = before.clone();
        mask(&mut redacted);
        assert!(
            !redacted.to_string().contains("geheim") && !redacted.to_string().contains("4711"),
            "{redacted}"
        );
        assert_eq!(redacted["URL"], "https://me:********@gw.example/send?a=********");
        assert_eq!(
            (&redacted["USERNAME"], &redacted["HEADERS"]["Accept"], &redacted["port"]),
            (&json!("me"), &json!("7"), &json!(3))
        );

        let mut sent = redacted.clone();
        assert_eq!(unmask(&mut sent, &before), Ok(()));
        assert_eq!(sent, before);
        let mut other_host = redacted.clone();
        other_host["HEADERS"]["host"] = json!("evil.example");
        assert_eq!(unmask(&mut other_host, &before), Err(SecretsRequired));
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
