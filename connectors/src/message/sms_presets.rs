//! SMS through Twilio's Messages API and Vonage's SMS API.

use reqwest::Url;
use serde_json::Value;
use tessera_core::secret::SecretText;

use super::http_client::{HttpAuth, Reply, client, send};
use super::settings::{Settings, as_text};
use super::{Concern, ProviderError, refused_error, temporary_error};

/// Length of a Twilio resource ID: two letters and 32 hex digits.
const TWILIO_SID_LEN: usize = 34;
/// Vonage's statuses for throttling, an internal error and too many connections.
const VONAGE_TEMPORARY_ERROR_CODES: [u16; 3] = [1, 5, 10];

pub(super) async fn send_twilio(
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<String, ProviderError> {
    let from = settings.required("FROM")?;
    let is_service = from.starts_with("MG") && from.len() == TWILIO_SID_LEN;
    let from_key = if is_service { "MessagingServiceSid" } else { "From" };
    let form = [("To", to), (from_key, from), ("Body", text.expose())];
    let client = client(settings).await?;
    let request = client.post(twilio_url(settings)?).form(&form);
    let body = twilio_body(send(&client, request, twilio_auth(settings)?).await?, Some(to))?;
    let message: Value = serde_json::from_str(&body).unwrap_or_default();
    let status = message.get("status").and_then(Value::as_str);
    if message.get("sid").is_none() || matches!(status, Some("failed" | "undelivered" | "canceled")) {
        return Err(ProviderError::ErrorReply {
            problem: "Twilio did not queue the message".to_owned(),
            concern: Concern::Unclear,
            reply: body,
        });
    }
    Ok(body)
}

/// Checks the credentials by listing one message. Fetching the account would not work, because API keys are not allowed
/// to read it.
pub(super) async fn probe_twilio(settings: &Settings) -> Result<(), ProviderError> {
    let client = client(settings).await?;
    let request = client.get(twilio_url(settings)?).query(&[("PageSize", "1")]);
    twilio_body(send(&client, request, twilio_auth(settings)?).await?, None).map(drop)
}

fn twilio_url(settings: &Settings) -> Result<Url, ProviderError> {
    api_url(settings, &["2010-04-01", "Accounts", settings.required("ACCOUNT_SID")?, "Messages.json"])
}

fn twilio_auth(settings: &Settings) -> Result<HttpAuth, ProviderError> {
    let user_key = if settings.text("KEY_SID").is_some() { "KEY_SID" } else { "ACCOUNT_SID" };
    basic_auth(settings, user_key, "AUTH_TOKEN")
}

pub(super) fn twilio_body(reply: Reply, to: Option<&str>) -> Result<String, ProviderError> {
    let mut code = None;
    let mut result = reply.into_body_or_explain(|error| {
        code = error.get("code")?.as_u64();
        Some(format!("Twilio error {}", code?))
    });
    if let (Err(ProviderError::ErrorReply { concern, .. }), Some(code)) = (&mut result, code) {
        *concern = twilio_concern(code, to.is_some_and(|to| to.starts_with('+'))).unwrap_or(*concern);
    }
    result
}

const fn twilio_concern(code: u64, has_country_code: bool) -> Option<Concern> {
    match code {
        // Credentials; an inactive, unknown or suspended account; an unusable sender or its full queue.
        20003 | 20005 | 20404 | 30002 | 21212 | 21603 | 21606 | 21611 | 21659 | 21660 => {
            Some(Concern::Account)
        }
        // The account may not send to this country, or only to verified numbers.
        21408 | 21608 => Some(Concern::Account),
        // An opt-out, which another provider must not circumvent.
        21610 => Some(Concern::Recipient),
        // An invalid, premium or landline number. Without a country code, Twilio may just have misread it.
        21211 | 21268 | 21614 if has_country_code => Some(Concern::Recipient),
        _ => None,
    }
}

pub(super) async fn send_vonage(
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<String, ProviderError> {
    let form = [
        ("to", to.trim_start_matches('+')),
        ("from", settings.required("FROM")?.trim_start_matches('+')),
        ("text", text.expose()),
        ("type", if text.expose().is_ascii() { "text" } else { "unicode" }),
    ];
    let client = client(settings).await?;
    let request = client.post(api_url(settings, &["sms", "json"])?).form(&form);
    let body = send(&client, request, basic_auth(settings, "KEY", "SECRET")?).await?.into_body()?;
    let status = worst_vonage_status(&body);
    let problem = match status {
        Some(0) => return Ok(body),
        Some(status) if VONAGE_TEMPORARY_ERROR_CODES.contains(&status) => {
            return Err(temporary_error(describe_vonage_status(status)));
        }
        Some(status) => describe_vonage_status(status),
        None => "the reply contains no Vonage status".to_owned(),
    };
    let concern = match status {
        // Credentials, a barred account, credit, API access, the signature, the sender and a trial account.
        Some(4 | 8 | 9 | 11 | 14 | 15 | 29 | 32) => Concern::Account,
        // A barred or deactivated number.
        Some(7 | 33) => Concern::Recipient,
        _ => Concern::Unclear,
    };
    Err(ProviderError::ErrorReply { problem, concern, reply: body })
}

/// Checks the credentials by reading the account's balance.
pub(super) async fn probe_vonage(settings: &Settings) -> Result<(), ProviderError> {
    let client = client(settings).await?;
    let request = client.get(api_url(settings, &["account", "get-balance"])?);
    send(&client, request, basic_auth(settings, "KEY", "SECRET")?).await?.into_body().map(drop)
}

/// Vonage reports failures with HTTP status 200, and returns a separate status for each part of a long message.
pub(super) fn worst_vonage_status(body: &str) -> Option<u16> {
    let reply: Value = serde_json::from_str(body).ok()?;
    let parts = reply.get("messages")?.as_array()?;
    let statuses: Option<Vec<u16>> =
        parts.iter().map(|part| as_text(part.get("status")?).parse().ok()).collect();
    statuses?.into_iter().max_by_key(|status| (*status != 0, !VONAGE_TEMPORARY_ERROR_CODES.contains(status)))
}

/// Vonage's own error text is not logged, because it could contain the text of the SMS.
fn describe_vonage_status(status: u16) -> String {
    let meaning = match status {
        1 | 10 => " (throttled)",
        2 | 3 => " (missing or invalid parameter)",
        4 => " (invalid credentials)",
        5 => " (internal error)",
        9 => " (insufficient credit)",
        15 => " (invalid sender)",
        29 => " (the account may send only to its test numbers)",
        _ => "",
    };
    format!("Vonage returned status {status}{meaning}")
}

fn api_url(settings: &Settings, path: &[&str]) -> Result<Url, ProviderError> {
    let invalid = || refused_error("API_URL is not a valid URL");
    let mut url = Url::parse(settings.text_or_default("API_URL")).map_err(|_| invalid())?;
    url.path_segments_mut().map_err(|()| invalid())?.pop_if_empty().extend(path);
    Ok(url)
}

fn basic_auth(settings: &Settings, user_key: &str, password_key: &str) -> Result<HttpAuth, ProviderError> {
    let user = settings.required(user_key)?.to_owned();
    Ok(HttpAuth::Basic { user, password: settings.required_secret(password_key)?.expose().to_owned() })
}
