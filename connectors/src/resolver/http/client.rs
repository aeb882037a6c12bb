//! Sends a resolver's requests, with limits, retries and `Retry-After`.

use std::io;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::{Client, RequestBuilder, Url};
use serde_json::Value;
use tessera_core::configuration::fields::proxy::{ProxyError, Scheme};
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::text::percent::url_encode;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until};

use crate::error::causes;
use crate::http::{ProxyUrl, Route, client_builder, describe_error, is_confidential, read_body, retry_after};
use crate::resolver::definition::{Definition, DefinitionError};
use crate::resolver::failure_cause::io_cause;
use crate::tls::{Trust, client_config};

pub(super) type Result<T, E = ResolverFailure> = std::result::Result<T, E>;

const REPLY_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Larger replies are parsed on a blocking thread.
const INLINE_BYTES_MAX: usize = 64 * 1024;
const CONCURRENT_REQUESTS_MAX: usize = 64;
const ATTEMPTS_MAX: u32 = 4;
/// Enough attempts to outlast a quota per second.
const THROTTLED_ATTEMPTS_MAX: u32 = 6;
/// The delay before the first retry if the server names none. It doubles with each attempt.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Caps `Retry-After`, so that one reply cannot stop logins for hours.
const PAUSE_MAX: Duration = Duration::from_secs(300);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Idle connections are closed before a firewall is likely to drop them.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn invalid_reply(what: &str) -> ResolverFailure {
    ResolverFailure::other(format!("the server returned {what}"))
}

/// Reads a URL to which secrets are sent.
pub(super) fn base_url(definition: &Definition<'_>, parameter: &'static str) -> Result<Url, DefinitionError> {
    let url = parse_url(definition, parameter)?;
    if !is_confidential(&url) {
        return Err(DefinitionError::invalid(parameter, "must use https, unless the host is localhost"));
    }
    Ok(url)
}

fn parse_url(definition: &Definition<'_>, parameter: &'static str) -> Result<Url, DefinitionError> {
    let url = Url::parse(definition.required(parameter)?)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"));
    let url =
        url.ok_or_else(|| DefinitionError::invalid(parameter, "expected a URL such as https://host/path"))?;
    // The parameter is stored and displayed in plain text.
    if !url.username().is_empty() || url.password().is_some() || url.query().is_some() {
        return Err(DefinitionError::invalid(parameter, "must not contain credentials or a query"));
    }
    Ok(url)
}

fn route(definition: &Definition<'_>) -> Result<Route, DefinitionError> {
    if definition.text("PROXY_URL").is_empty() {
        return Ok(Route::Direct);
    }
    let invalid = |error: ProxyError| DefinitionError::invalid("PROXY_URL", error.to_string());
    let mut url = ProxyUrl::parse(parse_url(definition, "PROXY_URL")?.as_str()).map_err(invalid)?;
    let credentials = definition.secret("PROXY_CREDENTIALS")?;
    if !credentials.expose().is_empty() {
        url = url
            .with_credentials(&credentials)
            .ok_or_else(|| DefinitionError::invalid("PROXY_CREDENTIALS", "expected user:password"))?;
    }
    // Plain HTTP is allowed only on this host, and its secrets must stay here.
    Ok(Route::Proxies(vec![url.into_proxy(Scheme::Https).map_err(invalid)?]))
}

/// Appends escaped path segments and query values to `base`.
pub(super) fn join(base: &Url, segments: &[&str], query: &[(&str, &str)]) -> Url {
    let path: Vec<_> = segments.iter().map(|segment| url_encode(segment)).collect();
    let query: Vec<_> = query.iter().map(|(name, value)| format!("{name}={}", url_encode(value))).collect();
    let mut url = base.clone();
    url.set_path(&format!("{}/{}", base.path().trim_end_matches('/'), path.join("/")));
    url.set_query((!query.is_empty()).then(|| query.join("&")).as_deref());
    url
}

pub(super) struct Reply {
    pub(super) status: u16,
    /// Null unless the body is valid JSON. Errors must not quote it, because it may echo a password.
    pub(super) body: Value,
    is_oversized: bool,
    path: String,
    retry_after: Option<Duration>,
}

impl Reply {
    /// Returns the body if the status is 200.
    pub(super) fn into_json(self) -> Result<Value> {
        if self.is_oversized {
            return Err(invalid_reply(&format!("more than {} MiB", REPLY_BYTES_MAX >> 20)));
        }
        let (cause, advice) = match self.status {
            200 if self.body.is_object() => return Ok(self.body),
            200 => (FailureCause::Other, ", but no JSON object; check the URL"),
            300..=399 => (FailureCause::Other, "; redirects are not followed, so check the URL"),
            401 => (FailureCause::CredentialsRefused, ""),
            403 => (FailureCause::Other, "; check the account's permissions"),
            404 => (FailureCause::Other, "; check the URL"),
            _ => (FailureCause::Other, ""),
        };
        Err(ResolverFailure::new(
            cause,
            format!("the server returned status {} for {}{advice}", self.status, self.path),
        ))
    }
}

#[derive(Debug)]
pub(crate) struct HttpClient {
    client: Client,
    permits: Semaphore,
    /// The end of the pause that the server has requested.
    paused_until: Mutex<Instant>,
}

impl HttpClient {
    pub(super) async fn new(definition: &Definition<'_>) -> Result<Self, DefinitionError> {
        let invalid =
            |error: &dyn std::error::Error| DefinitionError::invalid("CACERTIFICATE", error.to_string());
        let pem = definition.text("CACERTIFICATE");
        let trust = if pem.is_empty() { Trust::System } else { Trust::CustomCaOnly(pem.to_owned()) };
        // Loading the system trust store reads many files.
        let tls = spawn_blocking(move || client_config(&trust));
        let tls = tls.await.map_err(|error| invalid(&error))?.map_err(|error| invalid(&error))?;
        let builder = client_builder(tls, route(definition)?)
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .pool_idle_timeout(IDLE_TIMEOUT);
        Ok(Self {
            client: builder.build().map_err(|error| invalid(&error))?,
            permits: Semaphore::new(CONCURRENT_REQUESTS_MAX),
            paused_until: Mutex::new(Instant::now()),
        })
    }

    pub(super) fn get(&self, url: Url) -> RequestBuilder {
        self.client.get(url)
    }

    pub(super) fn post(&self, url: Url) -> RequestBuilder {
        self.client.post(url)
    }

    /// Sends a request that is safe to repeat, and retries temporary failures.
    pub(super) async fn send(&self, request: RequestBuilder, deadline: Instant) -> Result<Reply> {
        let mut attempts = 0;
        loop {
            self.wait_while_paused(deadline).await?;
            let Some(copy) = request.try_clone() else { return self.send_once(request).await };
            let result = self.send_once(copy).await;
            let mut retry_at = Instant::now() + RETRY_DELAY * 2_u32.pow(attempts);
            match &result {
                Ok(Reply { status: 429 | 503, retry_after: Some(pause), .. }) => {
                    retry_at = Instant::now() + PAUSE_MAX.min(*pause);
                    let mut paused_until = self.paused_until.lock();
                    *paused_until = retry_at.max(*paused_until);
                }
                Ok(Reply { status: 429 | 502..=504, .. }) => {}
                // The server may have just closed a pooled connection.
                Err(ResolverFailure { cause: FailureCause::Other, .. }) if attempts == 0 => {}
                Ok(_) | Err(_) => return result,
            }
            attempts += 1;
            let is_throttled = matches!(result, Ok(Reply { status: 429, .. }));
            let attempts_max = if is_throttled { THROTTLED_ATTEMPTS_MAX } else { ATTEMPTS_MAX };
            if attempts >= attempts_max || retry_at >= deadline {
                return result;
            }
            sleep_until(retry_at).await;
        }
    }

    async fn wait_while_paused(&self, deadline: Instant) -> Result<()> {
        let until = *self.paused_until.lock();
        let remaining = until.saturating_duration_since(Instant::now());
        if until >= deadline {
            return Err(ResolverFailure::other(format!(
                "the server is throttling requests for another {} s",
                remaining.as_secs()
            )));
        }
        if !remaining.is_zero() {
            sleep_until(until).await;
        }
        Ok(())
    }

    /// Sends a request once. `Retry-After` is ignored, so that a limit on one user's password attempts cannot pause the
    /// logins of all users.
    pub(super) async fn send_once(&self, request: RequestBuilder) -> Result<Reply> {
        let _permit = self.permits.acquire().await;
        let response = request.send().await.map_err(transport_failure)?;
        let mut reply = Reply {
            status: response.status().as_u16(),
            body: Value::Null,
            is_oversized: false,
            path: response.url().path().to_owned(),
            retry_after: retry_after(response.headers()),
        };
        let mut bytes = Vec::new();
        if !read_body(response, &mut bytes, REPLY_BYTES_MAX).await.map_err(transport_failure)? {
            return Ok(Reply { is_oversized: true, ..reply });
        }
        let is_small = bytes.len() <= INLINE_BYTES_MAX;
        let parse = move || serde_json::from_slice::<Value>(&bytes).unwrap_or_default();
        reply.body = if is_small { parse() } else { spawn_blocking(parse).await.unwrap_or_default() };
        Ok(reply)
    }
}

fn transport_failure(error: reqwest::Error) -> ResolverFailure {
    // A TLS error is wrapped in two I/O errors, and `source` skips the inner one.
    let outer = causes(&error).find_map(|cause| cause.downcast_ref::<io::Error>());
    let inner = std::iter::successors(outer, |&error| error.get_ref()?.downcast_ref::<io::Error>()).last();
    let cause = if error.is_timeout() {
        FailureCause::NoResponse
    } else {
        inner.map_or(FailureCause::Other, io_cause)
    };
    ResolverFailure::new(cause, describe_error(error))
}
