//! HTTP providers: SMS gateways that take parameters or a JSON body, and the voice and push services.

use data_encoding::HEXLOWER;
use percent_encoding::percent_decode_str;
use reqwest::header::{
    ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, LOCATION, WWW_AUTHENTICATE,
};
use reqwest::redirect::Policy;
use reqwest::{Client, Proxy, Request, RequestBuilder, Response, StatusCode, Url};
use serde_json::{Map, Value, json};
use tessera_core::message::template::CallText;
use tessera_core::policy::condition::pattern::UnanchoredRegex;
use tessera_core::secret::SecretText;

use super::settings::{Settings, as_text};
use super::{ProviderError, digest_auth, refused};
use crate::error::causes;
use crate::tls::{client_config_with_identity, describe_tls_error};

/// Maximum reply size in bytes.
const REPLY_BYTES_MAX: usize = 64 * 1024;
const REDIRECTS_MAX: usize = 5;

/// Returns true if the message is sent in the URL of a GET request.
fn is_get(settings: &Settings) -> bool {
    settings.text("HTTP_Method").is_some_and(|method| method.eq_ignore_ascii_case("GET"))
}

/// Follows only redirects that preserve the message: a GET with the same query, or status 307 or 308.
///
/// See RFC 9110, section 15.4. A 303 is also followed, because it means that the message was accepted.
fn redirect_policy(uses_get: bool) -> Policy {
    Policy::custom(move |attempt| {
        let same_query = attempt.previous().last().is_some_and(|url| url.query() == attempt.url().query());
        let preserves_message =
            if uses_get { same_query } else { matches!(attempt.status().as_u16(), 307 | 308) };
        let is_see_other = attempt.status().as_u16() == 303;
        if (preserves_message || is_see_other) && attempt.previous().len() <= REDIRECTS_MAX {
            attempt.follow()
        } else {
            attempt.stop()
        }
    })
}

/// Builds a client with the configured certificates and proxy.
async fn client(settings: &Settings) -> Result<Client, ProviderError> {
    let trusted = settings.trust_setting().await?;
    let identity = settings.identity().await?;
    let tls = client_config_with_identity(trusted.as_trust(), identity.as_ref().map(SecretText::expose));
    let mut builder = Client::builder()
        .use_preconfigured_tls(tls.map_err(refused)?)
        .connect_timeout(settings.connect_timeout)
        .timeout(settings.total_timeout)
        .redirect(redirect_policy(is_get(settings)))
        .no_proxy()
        .user_agent(concat!("tessera/", env!("CARGO_PKG_VERSION")));
    let unusable = |_: reqwest::Error| refused("the proxy is not a valid URL");
    match settings.value("PROXY").or_else(|| settings.value("proxy")) {
        Some(Value::String(url)) if !url.trim().is_empty() => {
            builder = builder.proxy(Proxy::all(url.trim()).map_err(unusable)?);
        }
        Some(Value::Object(proxies)) => {
            for (scheme, url) in proxies {
                let url = as_text(url);
                let proxy = if scheme == "https" { Proxy::https(url) } else { Proxy::http(url) };
                builder = builder.proxy(proxy.map_err(unusable)?);
            }
        }
        _ => {}
    }
    builder.build().map_err(|error| refused(error.without_url()))
}

fn headers(settings: &Settings) -> Result<HeaderMap, ProviderError> {
    let mut headers = HeaderMap::new();
    for (name, value) in settings.members("HEADERS") {
        let name = HeaderName::try_from(name)
            .map_err(|_| refused(format!("'{name}' is not a valid HTTP header name")))?;
        let mut value = HeaderValue::try_from(value)
            .map_err(|_| refused(format!("header {name} has an invalid value")))?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

enum HttpAuth {
    Anonymous,
    Basic { user: String, password: String },
    Digest { user: String, password: String },
}

/// Returns the URL (stripped of credentials) and the credentials. Those in the settings override those in the URL.
fn target(settings: &Settings, key: &str) -> Result<(Url, HttpAuth), ProviderError> {
    parse_target(settings, key, settings.required(key)?)
}

/// Like [`target`], for a setting that holds several URLs.
fn parse_target(settings: &Settings, key: &str, text: &str) -> Result<(Url, HttpAuth), ProviderError> {
    let mut url = Url::parse(text).map_err(|_| refused(format!("{key} is not a valid URL")))?;
    let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let url_credentials = url.password().map(|password| (decode(url.username()), decode(password)));
    // Neither can fail for a URL with a host.
    let _ = (url.set_username(""), url.set_password(None));
    let login = match (settings.text("USERNAME"), settings.value("PASSWORD")) {
        (None, None) => url_credentials,
        (Some(user), Some(password)) => Some((user.to_owned(), as_text(password))),
        _ => None,
    };
    let kind = settings.text("AUTH_TYPE").or_else(|| settings.text("AUTHENTICATION")).unwrap_or("basic");
    let access = match login {
        None => HttpAuth::Anonymous,
        Some((user, password)) if kind.eq_ignore_ascii_case("basic") => HttpAuth::Basic { user, password },
        Some((user, password)) if kind.eq_ignore_ascii_case("digest") => HttpAuth::Digest { user, password },
        Some(_) => return Err(refused(format!("authentication type must be basic or digest, not '{kind}'"))),
    };
    Ok((url, access))
}

async fn execute(client: &Client, request: Request) -> Result<Response, ProviderError> {
    client.execute(request).await.map_err(|error| ProviderError::Unavailable(error_chain(error)))
}

/// Adds the `Authorization` header. For digest authentication, first fetches the challenge with a request that
/// contains no part of the message.
async fn authenticate(
    client: &Client,
    request: RequestBuilder,
    access: HttpAuth,
) -> Result<Request, ProviderError> {
    let build = |request: RequestBuilder| request.build().map_err(|error| refused(error.without_url()));
    let (user, password) = match access {
        HttpAuth::Anonymous => return build(request),
        HttpAuth::Basic { user, password } => return build(request.basic_auth(user, Some(password))),
        HttpAuth::Digest { user, password } => (user, password),
    };
    let mut request = build(request)?;
    let mut bare = Request::new(request.method().clone(), request.url().clone());
    bare.url_mut().set_query(None);
    let response = execute(client, bare).await?;
    if response.status() != StatusCode::UNAUTHORIZED {
        // The server does not require authentication.
        return Ok(request);
    }
    let mut random = [0; 16];
    getrandom::fill(&mut random).map_err(|_| refused("failed to generate a client nonce"))?;
    let url = request.url();
    let uri = url.query().map_or_else(|| url.path().to_owned(), |query| format!("{}?{query}", url.path()));
    let target = digest_auth::Target { method: request.method().as_str(), uri: &uri };
    let login = digest_auth::Credentials { user: &user, password: &password };
    let headers = response.headers().get_all(WWW_AUTHENTICATE).iter();
    let headers: Vec<&str> = headers.filter_map(|value| value.to_str().ok()).collect();
    let answer = digest_auth::authorization(&headers, login, target, &HEXLOWER.encode(&random));
    let answer = answer
        .ok_or_else(|| refused("the server does not offer digest authentication with MD5 or SHA-256"))?;
    let mut answer = HeaderValue::try_from(answer)
        .map_err(|_| refused("the user name cannot be sent in an HTTP header"))?;
    answer.set_sensitive(true);
    request.headers_mut().insert(AUTHORIZATION, answer);
    Ok(request)
}

struct Reply {
    status: u16,
    body: String,
    /// The redirect target, without the parts of a URL that may be secret.
    redirect: Option<String>,
}

impl Reply {
    /// Fails on a redirect: the server has not accepted the message.
    fn reject_redirect(self) -> Result<Self, ProviderError> {
        match &self.redirect {
            Some(target) => {
                Err(refused(format!("the server redirects to {target}; update the provider's URL")))
            }
            None => Ok(self),
        }
    }
}

async fn send(client: &Client, request: RequestBuilder, access: HttpAuth) -> Result<Reply, ProviderError> {
    let request = authenticate(client, request, access).await?;
    let mut response = execute(client, request).await?;
    let status = response.status();
    let moved = status.is_redirection().then(|| redirect_target(&response));
    let mut body = Vec::new();
    // A truncated reply is not an error, because the gateway has already received the message.
    while let Ok(Some(chunk)) = response.chunk().await {
        body.extend_from_slice(&chunk);
        if body.len() > REPLY_BYTES_MAX {
            break;
        }
    }
    Ok(Reply { status: status.as_u16(), body: String::from_utf8_lossy(&body).into_owned(), redirect: moved })
}

fn redirect_target(response: &Response) -> String {
    let location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok());
    let Some(mut url) = location.and_then(|location| response.url().join(location).ok()) else {
        return "another address".to_owned();
    };
    url.set_query(None);
    let _ = (url.set_username(""), url.set_password(None));
    url.to_string()
}

/// Formats an error with its causes, omitting the URL because it may contain an OTP.
fn error_chain(error: reqwest::Error) -> String {
    let error = error.without_url();
    let messages = causes(&error)
        .map(|cause| cause.downcast_ref().and_then(describe_tls_error).unwrap_or_else(|| cause.to_string()));
    messages.collect::<Vec<_>>().join(": ")
}

/// Sends an SMS as request parameters. Success is determined by the configured reply patterns, not by the status code.
///
/// Returns the reply.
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
        other => return Err(refused(format!("HTTP_Method must be GET or POST, not '{other}'"))),
    };
    let Reply { status, body, .. } =
        send(&client, request.headers(headers(settings)?), access).await?.reject_redirect()?;
    if status >= 300 {
        tracing::warn!(status, "SMS gateway returned an error status");
    }
    if is_success(settings, &body)? {
        return Ok(body);
    }
    let problem = format!("the reply (status {status}) does not indicate success");
    Err(ProviderError::ErrorReply { problem, reply: body })
}

/// Checks the reply against the first configured pattern. If none is configured, every reply counts as a success.
fn is_success(settings: &Settings, body: &str) -> Result<bool, ProviderError> {
    let search = |key: &str| match settings.text(key) {
        Some(expression) => {
            let search =
                UnanchoredRegex::parse(expression).map_err(|error| refused(format!("{key}: {error}")))?;
            Ok(Some(search.is_match(body)))
        }
        None => Ok(None),
    };
    if let Some(found) = search("RETURN_SUCCESS_REGEX")? {
        return Ok(found);
    }
    if let Some(found) = search("RETURN_FAIL_REGEX")? {
        return Ok(!found);
    }
    if let Some(start) = settings.text("RETURN_SUCCESS") {
        return Ok(body.starts_with(start));
    }
    Ok(settings.text("RETURN_FAIL").is_none_or(|start| !body.starts_with(start)))
}

/// Returns the body if the status code indicates success.
fn check_status(reply: Reply) -> Result<String, ProviderError> {
    let Reply { status, body, .. } = reply.reject_redirect()?;
    if status < 400 {
        return Ok(body);
    }
    Err(ProviderError::ErrorReply { problem: format!("the server returned status {status}"), reply: body })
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
        return Err(refused("PAYLOAD is not a JSON object"));
    }
    for (key, placeholder, value) in
        [("SMS_TEXT_KEY", "<message>", text.expose()), ("SMS_PHONENUMBER_KEY", "<phone>", to)]
    {
        let path = settings.required(key)?;
        let target = value_at_path(&mut payload, path)
            .ok_or_else(|| refused(format!("{key} is not a valid path in PAYLOAD")))?;
        substitute(target, placeholder, value);
    }
    let client = client(settings).await?;
    let request =
        client.post(url).header(CONTENT_TYPE, "application/json").header("accept", "application/json");
    let request = request.headers(headers(settings)?).body(payload.to_string());
    check_status(send(&client, request, access).await?)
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
    text: &CallText,
    otp: &SecretText,
) -> Result<String, ProviderError> {
    let (url, access) = target(settings, "server_url")?;
    let Some(Value::Object(twilio)) = settings.value("twilioConfig") else {
        return Err(refused("twilioConfig is missing"));
    };
    if let Some(missing) = TWILIO_FIELDS.iter().find(|name| !twilio.contains_key(**name)) {
        return Err(refused(format!("twilioConfig is missing {missing}")));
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
    check_status(send(&client, request, access).await?)
}

fn push_urls(settings: &Settings) -> Result<Vec<&str>, ProviderError> {
    let urls: Vec<&str> = match settings.value("push_url") {
        Some(Value::Array(urls)) => urls.iter().filter_map(Value::as_str).collect(),
        _ => vec![settings.required("push_url")?],
    };
    if urls.is_empty() { Err(refused("push_url is empty")) } else { Ok(urls) }
}

/// Sends a push notification and returns the reply. Tries the next URL only if the previous one is unreachable.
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
        match send(&client, request.body(body.to_string()), access).await {
            Ok(reply) => return check_status(reply),
            Err(problem @ ProviderError::Unavailable(_)) => last = problem,
            Err(other) => return Err(other),
        }
    }
    Err(last)
}

/// Checks that the push service is reachable by sending an empty request. Any reply counts as success.
pub(super) async fn probe_push(settings: &Settings) -> Result<(), ProviderError> {
    let client = client(settings).await?;
    for url in push_urls(settings)? {
        let (url, access) = parse_target(settings, "push_url", url)?;
        let request = client.post(url).header(CONTENT_TYPE, "application/json").body("{}");
        send(&client, request, access).await?.reject_redirect()?;
    }
    Ok(())
}

/// Checks that the gateway is reachable and accepts the credentials, without sending a message.
pub(super) async fn probe(settings: &Settings) -> Result<(), ProviderError> {
    let (url, access) = target(settings, "URL")?;
    let client = client(settings).await?;
    let reply = send(&client, client.head(url).headers(headers(settings)?), access).await?;
    match reply.status {
        401 => Err(refused("the server rejected the credentials")),
        // Other redirects may just be how the gateway responds to an empty request.
        301 => reply.reject_redirect().map(|_| ()),
        _ => Ok(()),
    }
}

/// Tests whether the voice service is reachable: it answers an empty request with "bad request".
pub(super) async fn probe_voice(settings: &Settings) -> Result<(), ProviderError> {
    let (url, access) = target(settings, "server_url")?;
    let client = client(settings).await?;
    let request = client.post(url).header(CONTENT_TYPE, "application/json").body("{}");
    let Reply { status, .. } = send(&client, request, access).await?.reject_redirect()?;
    if status == 400 {
        Ok(())
    } else {
        Err(refused(format!("the server returned status {status} instead of 400")))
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
