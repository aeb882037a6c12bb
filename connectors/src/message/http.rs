//! HTTP providers: SMS gateways that take parameters or a JSON body, and the voice and push services.

use std::time::Duration;

use reqwest::header::{ACCEPT, CONTENT_TYPE};
use serde_json::{Map, Value, json};
use tessera_core::message::template::VoiceCallText;
use tessera_core::policy::condition::pattern::UnanchoredRegex;
use tessera_core::secret::SecretText;

use super::http_client::{Reply, client, headers, parse_target, send, target};
use super::settings::Settings;
use super::{Concern, ProviderError, refused_error};

/// Sends an SMS as request parameters and returns the reply, which must have status 2xx and satisfy the configured
/// pattern.
pub(super) async fn send_form(
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<String, ProviderError> {
    let (url, access) = target(settings, "URL")?;
    let static_params = settings.members("PARAMETER");
    let message_params = [
        (settings.text_or_default("SMS_PHONENUMBER_KEY"), to),
        (settings.text_or_default("SMS_TEXT_KEY"), text.expose()),
    ];
    let message_params =
        message_params.into_iter().filter(|(name, _)| static_params.iter().all(|(other, _)| other != name));
    let parameters: Vec<(&str, &str)> =
        message_params.chain(static_params.iter().map(|(name, value)| (*name, value.as_str()))).collect();
    let client = client(settings).await?;
    let request = match settings.text_or_default("HTTP_Method").to_ascii_uppercase().as_str() {
        "GET" => client.get(url).query(&parameters),
        "POST" => client.post(url).form(&parameters),
        other => return Err(refused_error(format!("HTTP_Method must be GET or POST, not '{other}'"))),
    };
    let reply = send(&client, request.headers(headers(settings)?), access).await?;
    check_reply(settings, reply, |body| has_success_prefix(settings, body))
}

/// Returns the body if it indicates success. `fallback` decides if no regex is configured.
fn check_reply(
    settings: &Settings,
    reply: Reply,
    fallback: impl FnOnce(&str) -> bool,
) -> Result<String, ProviderError> {
    let (status, body) = (reply.status, reply.into_body()?);
    if passes_regex(settings, &body)?.unwrap_or_else(|| fallback(&body)) {
        return Ok(body);
    }
    let problem = format!("the reply (status {status}) does not indicate success");
    Err(ProviderError::ErrorReply { problem, concern: Concern::Unclear, reply: body })
}

/// Checks the body against the first configured regex, if any.
fn passes_regex(settings: &Settings, body: &str) -> Result<Option<bool>, ProviderError> {
    for (key, means_success) in [("RETURN_SUCCESS_REGEX", true), ("RETURN_FAIL_REGEX", false)] {
        let Some(expression) = settings.text(key) else { continue };
        let regex =
            UnanchoredRegex::parse(expression).map_err(|error| refused_error(format!("{key}: {error}")))?;
        return Ok(Some(regex.is_match(body) == means_success));
    }
    Ok(None)
}

fn has_success_prefix(settings: &Settings, body: &str) -> bool {
    match settings.text("RETURN_SUCCESS") {
        Some(start) => body.starts_with(start),
        None => settings.text("RETURN_FAIL").is_none_or(|start| !body.starts_with(start)),
    }
}

/// Sends an SMS as a JSON request and returns the reply.
pub(super) async fn send_json(
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<String, ProviderError> {
    let (url, access) = target(settings, "URL")?;
    let mut payload = settings.value("PAYLOAD").cloned().unwrap_or_else(|| json!({}));
    if !payload.is_object() {
        return Err(refused_error("PAYLOAD is not a JSON object"));
    }
    for (key, placeholder, value) in
        [("SMS_TEXT_KEY", "<message>", text.expose()), ("SMS_PHONENUMBER_KEY", "<phone>", to)]
    {
        let path = settings.required(key)?;
        let target = value_at_path(&mut payload, path)
            .ok_or_else(|| refused_error(format!("{key} is not a valid path in PAYLOAD")))?;
        substitute(target, placeholder, value);
    }
    let client = client(settings).await?;
    let request =
        client.post(url).header(CONTENT_TYPE, "application/json").header("accept", "application/json");
    let request = request.headers(headers(settings)?).body(payload.to_string());
    check_reply(settings, send(&client, request, access).await?, |_| true)
}

/// Returns the value at a path such as `messages[0].to`, creating missing elements.
fn value_at_path<'p>(payload: &'p mut Value, path: &str) -> Option<&'p mut Value> {
    let mut current = payload;
    for part in path.split('.') {
        let (name, indexes) = part.split_once('[').map_or((part, ""), |(name, rest)| (name, rest));
        if !name.is_empty() {
            if current.is_null() {
                *current = Value::Object(Map::new());
            }
            current = current.as_object_mut()?.entry(name).or_insert(Value::Null);
        }
        for index in indexes.split('[').filter(|index| !index.is_empty()) {
            let index: usize = index.strip_suffix(']')?.parse().ok()?;
            if current.is_null() {
                *current = Value::Array(Vec::new());
            }
            let elements = current.as_array_mut()?;
            // An out-of-range index appends a new element.
            let index = index.min(elements.len());
            if index == elements.len() {
                elements.push(Value::Null);
            }
            current = elements.get_mut(index)?;
        }
    }
    Some(current)
}

/// Substitutes the placeholder in `target`, or overwrites `target` if it has none.
fn substitute(target: &mut Value, placeholder: &str, value: &str) {
    match target {
        Value::String(text) if text.contains(placeholder) => *text = text.replace(placeholder, value),
        Value::Array(elements) => {
            for element in elements {
                if let Value::String(text) = element {
                    *text = text.replace(placeholder, value);
                }
            }
        }
        Value::String(_) | Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => {
            *target = Value::from(value);
        }
    }
}

/// The required fields of `twilioConfig`.
const TWILIO_FIELDS: [&str; 3] = ["accountSid", "authToken", "callerNumber"];

/// Places a call through the voice service and returns the reply.
pub(super) async fn place_voice_call(
    settings: &Settings,
    to: &str,
    text: &VoiceCallText,
    otp: &SecretText,
) -> Result<String, ProviderError> {
    let (url, access) = target(settings, "server_url")?;
    let Some(Value::Object(twilio)) = settings.value("twilioConfig") else {
        return Err(refused_error("twilioConfig is missing"));
    };
    if let Some(missing) = TWILIO_FIELDS.iter().find(|name| !twilio.contains_key(**name)) {
        return Err(refused_error(format!("twilioConfig is missing {missing}")));
    }
    let mut twilio = twilio.clone();
    twilio.entry("voice").or_insert_with(|| json!("alice"));
    let body = json!({ "call": {
        "calleeNumber": to,
        "messageTemplate": text.message,
        "otp": otp.expose(),
        "locale": text.language.as_deref().unwrap_or("en"),
        "twilioConfig": twilio,
    }});
    let client = client(settings).await?;
    let request = client.post(url).header(CONTENT_TYPE, "application/json").body(body.to_string());
    send(&client, request, access).await?.into_body()
}

fn push_urls(settings: &Settings) -> Result<Vec<&str>, ProviderError> {
    let urls: Vec<&str> = match settings.value("push_url") {
        Some(Value::Array(urls)) => urls.iter().filter_map(Value::as_str).collect(),
        _ => vec![settings.required("push_url")?],
    };
    if urls.is_empty() { Err(refused_error("push_url is empty")) } else { Ok(urls) }
}

/// Sends a push notification and returns the reply. Tries the next URL if one is unreachable or busy.
pub(super) async fn push(
    settings: &Settings,
    to: &str,
    transaction: &str,
    challenge: &SecretText,
) -> Result<String, ProviderError> {
    let body = json!({ "challenge": {
        "transactionId": transaction, "gda": to, "challenge": challenge.expose(),
    }});
    let client = client(settings).await?;
    let mut last = ProviderError::Unavailable("no URL is configured".to_owned());
    for url in push_urls(settings)? {
        let (url, access) = parse_target(settings, "push_url", url)?;
        let request = client.post(url).header(CONTENT_TYPE, "application/json").header(ACCEPT, "text/plain");
        match send(&client, request.body(body.to_string()), access).await.and_then(Reply::into_body) {
            Err(problem @ (ProviderError::Unavailable(_) | ProviderError::Temporary { .. })) => {
                // A retry goes to every URL again, so keep the failure that asks for the longest pause.
                last = std::cmp::max_by_key(last, problem, requested_retry_delay);
            }
            result => return result,
        }
    }
    Err(last)
}

/// Returns the minimum pause before a retry, or `None` if the error is not temporary.
fn requested_retry_delay(error: &ProviderError) -> Option<Duration> {
    let ProviderError::Temporary { retry_after, .. } = error else { return None };
    Some(retry_after.unwrap_or_default())
}

/// Checks the HTTP status returned for a connection test. Most 4xx codes and 501 count as success, because a working
/// server may use them to reject the empty test request.
fn check_probe_status(status: u16) -> Result<(), ProviderError> {
    match status {
        401 => Err(refused_error("the server rejected the credentials")),
        407 | 429 | 500 | 502.. => Err(refused_error(format!("the server returned status {status}"))),
        _ => Ok(()),
    }
}

/// Checks that the push service is reachable by sending an empty request.
pub(super) async fn probe_push(settings: &Settings) -> Result<(), ProviderError> {
    let client = client(settings).await?;
    for url in push_urls(settings)? {
        let (url, access) = parse_target(settings, "push_url", url)?;
        let request = client.post(url).header(CONTENT_TYPE, "application/json").body("{}");
        check_probe_status(send(&client, request, access).await?.reject_redirect()?.status)?;
    }
    Ok(())
}

/// Checks that the gateway is reachable and accepts the credentials, without sending a message.
pub(super) async fn probe(settings: &Settings) -> Result<(), ProviderError> {
    let (url, access) = target(settings, "URL")?;
    let client = client(settings).await?;
    let reply = send(&client, client.head(url).headers(headers(settings)?), access).await?;
    match reply.status {
        // Only a permanent redirect is an error. Other redirects may just be how the gateway responds to an empty
        // request.
        301 => reply.reject_redirect().map(|_| ()),
        status => check_probe_status(status),
    }
}

/// Tests whether the voice service is reachable. A reachable service answers an empty request with "bad request".
pub(super) async fn probe_voice(settings: &Settings) -> Result<(), ProviderError> {
    let (url, access) = target(settings, "server_url")?;
    let client = client(settings).await?;
    let request = client.post(url).header(CONTENT_TYPE, "application/json").body("{}");
    let Reply { status, .. } = send(&client, request, access).await?.reject_redirect()?;
    if status == 400 {
        Ok(())
    } else {
        Err(refused_error(format!("the server returned status {status} instead of 400")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn substitutes_placeholder_at_path() {
        let fill = |mut payload: Value, path: &str| {
            let target = value_at_path(&mut payload, path)?;
            substitute(target, "<phone>", "0170");
            Some(payload)
        };
        for (payload, path, expected) in [
            (json!({"to": ""}), "to", json!({"to": "0170"})),
            (json!({"to": "+<phone>!"}), "to", json!({"to": "+0170!"})),
            (json!({"to": ["<phone>", "me"]}), "to", json!({"to": ["0170", "me"]})),
            (json!({}), "messages[0].to", json!({"messages": [{"to": "0170"}]})),
            (json!({"m": [{"to": "x", "a": 1}]}), "m[0].to", json!({"m": [{"to": "0170", "a": 1}]})),
            (json!({"m": [1]}), "m[7]", json!({"m": [1, "0170"]})),
        ] {
            assert_eq!(fill(payload, path), Some(expected), "{path}");
        }
        assert_eq!(fill(json!({"m": "text"}), "m[0]"), None);
        assert_eq!(fill(json!({"m": []}), "m[x]"), None);
    }
}
