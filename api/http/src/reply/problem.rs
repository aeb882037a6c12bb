//! Errors in the format of RFC 9457, for callers that accept `application/problem+json`.

use http::header::{ACCEPT, CONTENT_TYPE, HeaderName, HeaderValue, WWW_AUTHENTICATE};
use http::{HeaderMap, StatusCode};
use schemars::JsonSchema;
use serde::Serialize;
use tessera_core::decision::ErrorKind;

use super::{ApiError, Reply, to_single_line_json};

const PROBLEM_JSON: &str = "application/problem+json";
/// Carries the kind even if the body is empty or HTML.
const KIND_HEADER: HeaderName = HeaderName::from_static("tessera-error-kind");

/// An error in the format of RFC 9457.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Problem {
    /// Always `about:blank`. Use `kind` to tell errors apart.
    #[serde(rename = "type")]
    pub problem_type: &'static str,
    /// The name of the HTTP status.
    pub title: &'static str,
    /// The HTTP status.
    pub status: u16,
    /// An explanation for people. Its wording may change.
    pub detail: String,
    /// The class of the error, such as `invalid` or `not_found`. Later versions may add kinds.
    #[schemars(schema_with = "super::api_error::kind_schema")]
    pub kind: &'static str,
    /// LinOTP's or privacyIDEA's error code, or -311 if the error has none.
    pub code: i32,
    /// The request parameter at fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parameter: Option<String>,
    /// The cause of a resolver's failure or of a 503, such as `no_response` or `no_quorum`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<&'static str>,
}

impl From<ApiError> for Problem {
    fn from(ApiError { code, message, kind, parameter, cause, status }: ApiError) -> Self {
        Self {
            problem_type: "about:blank",
            title: status.canonical_reason().unwrap_or("Error"),
            status: status.as_u16(),
            detail: message,
            kind: kind.name(),
            code,
            parameter,
            cause,
        }
    }
}

/// Returns true if `Accept` names the media type with a weight above zero. Wildcards do not count, and neither do the
/// weights of other types, which a caller lists for successful replies.
pub(crate) fn accepts_problem(headers: &HeaderMap) -> bool {
    let is_zero_weight = |(name, weight): (&str, &str)| {
        name.trim().eq_ignore_ascii_case("q") && weight.trim().parse().is_ok_and(|weight: f32| weight <= 0.0)
    };
    let lists = headers.get_all(ACCEPT).iter().filter_map(|list| list.to_str().ok());
    lists.flat_map(|list| list.split(',')).any(|range| {
        let mut parts = range.split(';');
        parts.next().is_some_and(|media| media.trim().eq_ignore_ascii_case(PROBLEM_JSON))
            && !parts.filter_map(|part| part.split_once('=')).any(is_zero_weight)
    })
}

impl Reply {
    /// Marks the reply as an error, whatever its status and body. Callers that ask for a [`Problem`] get one instead,
    /// so the error must not reveal anything that the body hides on purpose.
    #[must_use]
    pub fn with_error(self, error: impl Into<ApiError>) -> Self {
        let error = error.into();
        let reply = self.with_kind_header(error.kind);
        Self { error: Some(Box::new(error)), ..reply }
    }

    #[must_use]
    pub fn with_kind_header(mut self, kind: ErrorKind) -> Self {
        self.headers.insert(KIND_HEADER, HeaderValue::from_static(kind.name()));
        self
    }

    /// Turns an error into a [`Problem`] if the caller asked for one. Keeps cookies and other headers.
    pub(crate) fn negotiate(mut self, accepts_problem: bool) -> Self {
        let Some(error) = self.error.take_if(|_| accepts_problem) else { return self };
        self.status = error.status;
        self.headers.insert(CONTENT_TYPE, HeaderValue::from_static(PROBLEM_JSON));
        if self.status == StatusCode::UNAUTHORIZED {
            self.headers.entry(WWW_AUTHENTICATE).or_insert(HeaderValue::from_static("Bearer"));
        }
        self.body = to_single_line_json(&Problem::from(*error)).into();
        self
    }
}

#[cfg(test)]
mod tests {
    use tessera_node::Cause;

    use super::*;
    use crate::reply::plain_page;

    #[test]
    fn overload_and_rate_limits_keep_their_status_and_headers() {
        let limited = plain_page(StatusCode::TOO_MANY_REQUESTS, "wait");
        for (reply, status, kind) in
            [(Reply::busy(Cause::Hashing), 503, "unavailable"), (limited, 429, "rate_limited")]
        {
            let reply = reply.negotiate(true);
            let body: serde_json::Value = serde_json::from_slice(&reply.body).unwrap();
            assert_eq!((reply.status.as_u16(), body["kind"].as_str()), (status, Some(kind)));
        }
        assert_eq!(Reply::busy(Cause::Hashing).negotiate(true).headers["retry-after"], "1");
        assert!(Reply::busy(Cause::Hashing).negotiate(false).body.is_empty());
    }
}
