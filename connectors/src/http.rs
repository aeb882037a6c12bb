//! HTTP client code that several connectors share.

mod builder;

use std::time::{Duration, SystemTime};

use reqwest::header::{DATE, HeaderMap, HeaderName, RETRY_AFTER};
use reqwest::{Response, Url};
use tessera_core::local_host::is_local;

pub(crate) use self::builder::{ProxyUrl, Route, client_builder};
use crate::error::causes;
use crate::tls::describe_tls_error;

/// Returns true if requests to `url` are encrypted or stay on this host.
pub(crate) fn is_confidential(url: &Url) -> bool {
    url.scheme() == "https" || (url.scheme() == "http" && url.host_str().is_some_and(is_local))
}

/// Parses `Retry-After`, which is a number of seconds or a date (RFC 9110, section 10.2.3).
pub(crate) fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name: HeaderName| headers.get(name)?.to_str().ok();
    if let Ok(seconds) = text(RETRY_AFTER)?.parse() {
        return Some(Duration::from_secs(seconds));
    }
    // Microsoft Graph's documentation also shows fractions.
    if let Some(Ok(seconds)) = text(RETRY_AFTER)?.split_once('.').map(|(whole, _)| whole.parse::<u64>()) {
        return Some(Duration::from_secs(seconds.saturating_add(1)));
    }
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    // Compute the delay from the server's `Date` header if possible, because the server's clock may differ from ours.
    date(RETRY_AFTER)?.duration_since(date(DATE).unwrap_or_else(SystemTime::now)).ok()
}

/// Formats an error with its causes, omitting the URL because it may contain an OTP.
pub(crate) fn describe_error(error: reqwest::Error) -> String {
    let error = error.without_url();
    let messages = causes(&error)
        .map(|cause| cause.downcast_ref().and_then(describe_tls_error).unwrap_or_else(|| cause.to_string()));
    messages.collect::<Vec<_>>().join(": ")
}

/// Appends the reply's body to `body`. Returns false, and stops reading, once that is longer than `limit`.
pub(crate) async fn read_body(
    mut response: Response,
    body: &mut Vec<u8>,
    limit: usize,
) -> reqwest::Result<bool> {
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        if body.len() > limit {
            return Ok(false);
        }
    }
    Ok(true)
}
