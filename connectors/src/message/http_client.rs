//! HTTP requests to providers: TLS, proxies, authentication, redirects and status codes.

use std::time::Duration;

use data_encoding::HEXLOWER;
use percent_encoding::percent_decode_str;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue, LOCATION, WWW_AUTHENTICATE};
use reqwest::redirect::Policy;
use reqwest::{Client, Proxy, Request, RequestBuilder, Response, StatusCode, Url};
use serde_json::Value;
use tessera_core::configuration::fields::provider::PROXY_KEYS;
use tessera_core::configuration::fields::proxy::{ProxyError, Scheme, select};
use tessera_core::secret::SecretText;

use super::settings::{Settings, as_text};
use super::{Concern, ProviderError, digest_auth, refused_error, rejection};
use crate::http::{self, ProxyUrl, Route, describe_error, read_body, retry_after};
use crate::tls::client_config_with_identity;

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

/// The proxy for each scheme. An invalid one fails only the requests that need it.
#[derive(Clone)]
struct Proxies {
    http: Result<Option<Proxy>, ProxyError>,
    https: Result<Option<Proxy>, ProxyError>,
}

impl Proxies {
    fn new(setting: Option<&Value>) -> Self {
        let proxy = |scheme| -> Result<Option<Proxy>, ProxyError> {
            let url = setting.map_or(Ok(None), |setting| select(setting, scheme))?;
            url.map(|url| ProxyUrl::parse(url)?.into_proxy(scheme)).transpose()
        };
        Self { http: proxy(Scheme::Http), https: proxy(Scheme::Https) }
    }

    fn check(&self, url: &Url) -> Result<(), ProxyError> {
        let proxy = if url.scheme() == "http" { &self.http } else { &self.https };
        proxy.as_ref().map(|_| ()).map_err(|error| *error)
    }

    fn into_route(self) -> Route {
        Route::Proxies([self.http, self.https].into_iter().flatten().flatten().collect())
    }
}

/// Builds requests like a [`Client`]. They must go through [`send`], which checks their proxy.
#[derive(derive_more::Deref)]
pub(super) struct ProviderClient {
    #[deref]
    client: Client,
    proxies: Proxies,
}

/// Builds a client with the configured certificates and proxy.
pub(super) async fn client(settings: &Settings) -> Result<ProviderClient, ProviderError> {
    let proxy = PROXY_KEYS
        .into_iter()
        .filter_map(|key| settings.value(key))
        .find(|value| value.as_str().is_none_or(|url| !url.trim().is_empty()));
    let identity = settings.identity().await?;
    build_client(settings, identity, proxy, redirect_policy(is_get(settings))).await
}

pub(super) async fn build_client(
    settings: &Settings,
    identity: Option<SecretText>,
    proxy: Option<&Value>,
    redirects: Policy,
) -> Result<ProviderClient, ProviderError> {
    let trusted = settings.trust_setting().await?;
    let tls = client_config_with_identity(&trusted, identity.as_ref().map(SecretText::expose));
    let proxies = Proxies::new(proxy);
    // A redirect can change the scheme.
    let redirects = Policy::custom({
        let proxies = proxies.clone();
        move |attempt| match proxies.check(attempt.url()) {
            Ok(()) => redirects.redirect(attempt),
            Err(error) => attempt.error(error),
        }
    });
    let client = http::client_builder(tls.map_err(refused_error)?, proxies.clone().into_route())
        .redirect(redirects)
        .connect_timeout(settings.connect_timeout)
        .timeout(settings.total_timeout)
        .build()
        .map_err(|error| refused_error(error.without_url()))?;
    Ok(ProviderClient { client, proxies })
}

pub(super) fn headers(settings: &Settings) -> Result<HeaderMap, ProviderError> {
    let mut headers = HeaderMap::new();
    for (name, value) in settings.members("HEADERS") {
        let name = HeaderName::try_from(name)
            .map_err(|_| refused_error(format!("'{name}' is not a valid HTTP header name")))?;
        let mut value = HeaderValue::try_from(value)
            .map_err(|_| refused_error(format!("header {name} has an invalid value")))?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

pub(super) enum HttpAuth {
    Anonymous,
    Basic { user: String, password: String },
    Digest { user: String, password: String },
}

/// Returns the URL (stripped of credentials) and the credentials. Credentials in the settings override those in the
/// URL.
pub(super) fn target(settings: &Settings, key: &str) -> Result<(Url, HttpAuth), ProviderError> {
    parse_target(settings, key, settings.required(key)?)
}

/// Like [`target`], for a setting that holds several URLs.
pub(super) fn parse_target(
    settings: &Settings,
    key: &str,
    text: &str,
) -> Result<(Url, HttpAuth), ProviderError> {
    let mut url = Url::parse(text).map_err(|_| refused_error(format!("{key} is not a valid URL")))?;
    let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let url_credentials = url.password().map(|password| (decode(url.username()), decode(password)));
    // Neither setter can fail for a URL that has a host.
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
        Some(_) => {
            return Err(refused_error(format!("authentication type must be basic or digest, not '{kind}'")));
        }
    };
    Ok((url, access))
}

async fn execute(client: &ProviderClient, request: Request) -> Result<Response, ProviderError> {
    client.proxies.check(request.url()).map_err(refused_error)?;
    client.execute(request).await.map_err(|error| ProviderError::Unavailable(describe_error(error)))
}

/// Adds the `Authorization` header. For digest authentication, first fetches the challenge with a request that
/// contains no part of the message.
async fn authenticate(
    client: &ProviderClient,
    request: RequestBuilder,
    access: HttpAuth,
) -> Result<Request, ProviderError> {
    let build = |request: RequestBuilder| request.build().map_err(|error| refused_error(error.without_url()));
    let (user, password) = match access {
        HttpAuth::Anonymous => return build(request),
        HttpAuth::Basic { user, password } => return build(request.basic_auth(user, Some(password))),
        HttpAuth::Digest { user, password } => (user, password),
    };
    let mut request = build(request)?;
    let mut bare = Request::new(request.method().clone(), request.url().clone());
    bare.url_mut().set_query(None);
    let response = execute(client, bare).await?;
    check_for_temporary_failure(response.status().as_u16(), retry_after(response.headers()))?;
    if response.status() != StatusCode::UNAUTHORIZED {
        // The server does not require authentication.
        return Ok(request);
    }
    let mut random = [0; 16];
    getrandom::fill(&mut random).map_err(|_| refused_error("failed to generate a client nonce"))?;
    let url = request.url();
    let uri = url.query().map_or_else(|| url.path().to_owned(), |query| format!("{}?{query}", url.path()));
    let target = digest_auth::Target { method: request.method().as_str(), uri: &uri };
    let login = digest_auth::Credentials { user: &user, password: &password };
    let headers = response.headers().get_all(WWW_AUTHENTICATE).iter();
    let headers: Vec<&str> = headers.filter_map(|value| value.to_str().ok()).collect();
    let answer = digest_auth::authorization_header(&headers, login, target, &HEXLOWER.encode(&random));
    let answer = answer.ok_or_else(|| {
        refused_error("the server does not offer digest authentication with MD5 or SHA-256")
    })?;
    let mut answer = HeaderValue::try_from(answer)
        .map_err(|_| refused_error("the user name cannot be sent in an HTTP header"))?;
    answer.set_sensitive(true);
    request.headers_mut().insert(AUTHORIZATION, answer);
    Ok(request)
}

pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) body: String,
    /// The redirect target, without the parts of a URL that may be secret.
    pub(super) redirect: Option<String>,
    pub(super) retry_after: Option<Duration>,
}

impl Reply {
    /// Returns the body if the status is 2xx.
    pub(super) fn into_body(self) -> Result<String, ProviderError> {
        self.into_body_or_explain(|_| None)
    }

    /// Like [`Self::into_body`]. `explain` extracts a detail that is safe to log from a JSON error reply.
    pub(super) fn into_body_or_explain(
        self,
        explain: impl FnOnce(&Value) -> Option<String>,
    ) -> Result<String, ProviderError> {
        let Self { status, body, retry_after, .. } = self.reject_redirect()?;
        if (200..300).contains(&status) {
            return Ok(body);
        }
        check_for_temporary_failure(status, retry_after)?;
        let detail = explain(&serde_json::from_str(&body).unwrap_or_default());
        let detail = detail.map(|detail| format!(" ({detail})")).unwrap_or_default();
        Err(ProviderError::ErrorReply {
            problem: format!("the server returned status {status}{detail}"),
            // Gateways also use 403 and 404 for a barred or unknown number.
            concern: if matches!(status, 401 | 402 | 405 | 407) {
                Concern::Account
            } else {
                Concern::Unclear
            },
            reply: body,
        })
    }

    /// Fails on a redirect: the server has not accepted the message.
    pub(super) fn reject_redirect(self) -> Result<Self, ProviderError> {
        match &self.redirect {
            Some(target) => Err(rejection(
                Concern::Unclear,
                format!("the server redirects to {target}; update the provider's URL"),
            )),
            None => Ok(self),
        }
    }
}

pub(super) async fn send(
    client: &ProviderClient,
    request: RequestBuilder,
    access: HttpAuth,
) -> Result<Reply, ProviderError> {
    let request = authenticate(client, request, access).await?;
    let response = execute(client, request).await?;
    let status = response.status();
    let moved = status.is_redirection().then(|| redirect_target(&response));
    let retry_after = retry_after(response.headers());
    let mut body = Vec::new();
    // A truncated reply is not an error, because the gateway has already received the message.
    let _ = read_body(response, &mut body, REPLY_BYTES_MAX).await;
    Ok(Reply {
        status: status.as_u16(),
        body: String::from_utf8_lossy(&body).into_owned(),
        redirect: moved,
        retry_after,
    })
}

/// Fails if the status indicates a temporary failure.
fn check_for_temporary_failure(status: u16, retry_after: Option<Duration>) -> Result<(), ProviderError> {
    if matches!(status, 408 | 429 | 500..=599) {
        return Err(ProviderError::Temporary {
            problem: format!("the server returned status {status}"),
            concern: Concern::Account,
            retry_after,
        });
    }
    Ok(())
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
