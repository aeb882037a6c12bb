//! Masks secrets in provider settings, and restores them when a client sends the mask back.

use serde_json::Value;

use crate::url::{Parts, STARS, masked};

/// A key that contains one of these strings holds a secret.
const SECRET_NAMES: [&str; 9] =
    ["password", "passwd", "secret", "token", "authorization", "apikey", "api_key", "api-key", "x-auth"];

/// Occurs in the PEM header of every private key.
const PRIVATE_KEY: &str = "PRIVATE KEY-----";

/// Replaces every secret with asterisks.
pub fn mask(config: &mut Value) {
    walk(config, false);
}

fn walk(value: &mut Value, in_secret: bool) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                walk(member, in_secret || is_secret(name));
            }
        }
        Value::Array(elements) => elements.iter_mut().for_each(|element| walk(element, in_secret)),
        Value::String(text) if in_secret || text.contains(PRIVATE_KEY) => *text = STARS.to_owned(),
        Value::Number(_) if in_secret => *value = Value::from(STARS),
        Value::String(text) => {
            if let Some(shown) = masked(text) {
                *text = shown;
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Returns true if the setting with this name is a secret.
#[must_use]
pub fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    SECRET_NAMES.iter().any(|part| name.contains(part))
}

/// Masks any secret from `config` that appears verbatim in a server's response.
#[must_use]
pub fn cover(said: &str, config: &Value) -> String {
    let (mut shown, mut covered) = (config.clone(), said.to_owned());
    mask(&mut shown);
    hide(&mut covered, config, &shown);
    covered
}

fn hide(text: &mut String, value: &Value, shown: &Value) {
    match (value, shown) {
        (Value::Object(members), Value::Object(shown)) => {
            for (member, shown) in members.values().zip(shown.values()) {
                hide(text, member, shown);
            }
        }
        (Value::Array(elements), Value::Array(shown)) => {
            for (element, shown) in elements.iter().zip(shown) {
                hide(text, element, shown);
            }
        }
        (Value::String(secret), Value::String(shown)) if secret != shown => {
            let in_url = Parts::of(secret).and_then(|url| url.clear_password());
            for secret in [secret.as_str(), in_url.as_deref().unwrap_or_default()] {
                if !secret.is_empty() {
                    *text = text.replace(secret, STARS);
                }
            }
        }
        _ => {}
    }
}

/// Settings that determine where secrets are sent. Stored secrets are not reused if one of these changes.
const PLACES: [&str; 8] =
    ["URL", "server_url", "push_url", "mailserver", "SMTP_SERVER", "PROXY", "proxy", "SERVER_CERTIFICATE"];

/// A masked value cannot be restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the passwords must be entered again, because the provider is new or its server has changed")]
pub struct SecretsNeeded;

/// Replaces masked values with the stored secrets.
///
/// Fails if there is no stored secret or the destination has changed. Permission to edit a provider must not allow
/// redirecting its secrets to another server.
pub fn unmask(config: &mut Value, before: &Value) -> Result<(), SecretsNeeded> {
    if !config.to_string().contains(STARS) {
        return Ok(());
    }
    let mut shown = before.clone();
    mask(&mut shown);
    restore(config, &shown, before);
    let moved = PLACES.iter().any(|place| config.get(place) != before.get(place));
    if moved || config.to_string().contains(STARS) { Err(SecretsNeeded) } else { Ok(()) }
}

fn restore(sent: &mut Value, shown: &Value, before: &Value) {
    if sent == shown {
        *sent = before.clone();
        return;
    }
    match (sent, shown, before) {
        (Value::Object(sent), Value::Object(shown), Value::Object(before)) => {
            for (name, member) in sent {
                if let (Some(shown), Some(before)) = (shown.get(name), before.get(name)) {
                    restore(member, shown, before);
                }
            }
        }
        (Value::Array(sent), Value::Array(shown), Value::Array(before)) => {
            for ((member, shown), before) in sent.iter_mut().zip(shown).zip(before) {
                restore(member, shown, before);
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
    fn what_a_server_says_is_told_without_secrets() {
        let config = json!({
            "URL": "https://me:wort@gw.example/", "PASSWORD": "geheim", "USERNAME": "me", "HEADERS": {"X-Token": "t0p"},
        });
        let said = "ERR 7: me/geheim (wort, t0p) at gw.example";
        assert_eq!(cover(said, &config), "ERR 7: me/******** (********, ********) at gw.example");
        assert_eq!(cover(said, &json!({"PASSWORD": "", "USERNAME": "me"})), said);
    }

    #[test]
    fn secrets_are_masked_and_come_back() {
        let before = json!({
            "URL": "https://me:geheim@gw.example/send?a=b@c", "PASSWORD": "geheim", "USERNAME": "me",
            "HEADERS": {"Authorization": "Bearer geheim", "X-Id": "7"},
            "twilioConfig": {"authToken": "geheim", "voice": "alice"}, "PARAMETER": {"api_key": 4711}, "n": 3,
            "CLIENT_CERTIFICATE_FILE": "-----BEGIN PRIVATE KEY-----\ngeheim\n-----END PRIVATE KEY-----",
        });
        let mut shown = before.clone();
        mask(&mut shown);
        assert!(!shown.to_string().contains("geheim") && !shown.to_string().contains("4711"), "{shown}");
        assert_eq!(shown["URL"], "https://me:********@gw.example/send?a=b@c");
        assert_eq!(
            (&shown["USERNAME"], &shown["HEADERS"]["X-Id"], &shown["n"]),
            (&json!("me"), &json!("7"), &json!(3))
        );

        let mut sent = shown.clone();
        assert_eq!(unmask(&mut sent, &before), Ok(()));
        assert_eq!(sent, before);
        let mut elsewhere = shown.clone();
        elsewhere["URL"] = json!("https://evil.example/");
        assert_eq!(unmask(&mut elsewhere, &before), Err(SecretsNeeded));
        assert_eq!(unmask(&mut shown.clone(), &json!({})), Err(SecretsNeeded), "there was no such provider");
        let mut sent = shown;
        sent["PASSWORD"] = json!("neu");
        sent["USERNAME"] = json!("you");
        assert_eq!(unmask(&mut sent, &before), Ok(()));
        assert_eq!((&sent["PASSWORD"], &sent["USERNAME"]), (&json!("neu"), &json!("you")));
        assert_eq!(sent["twilioConfig"]["authToken"], "geheim");
    }
}
