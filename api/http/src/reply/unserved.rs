//! Replies to requests that the node could not serve. Their body is empty, so that it cannot look like a rejection.

use http::header::{ACCEPT, HeaderName, HeaderValue, RETRY_AFTER, USER_AGENT};
use http::{HeaderMap, StatusCode};
use tessera_core::decision::ErrorKind;
use tessera_node::{Cause, RunError};

use super::{ApiError, Reply, ReplyOutcome};

const CAUSE_HEADER: HeaderName = HeaderName::from_static("tessera-error-cause");

/// Why a request was not served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unserved {
    /// It was turned away. A call with several commits, such as a bulk change, keeps the earlier ones.
    Busy(Cause),
    /// It ran out of time, and may have had an effect.
    TimedOut,
}

impl Unserved {
    /// Returns `None` for a defect.
    pub const fn of(error: &RunError) -> Option<Self> {
        match error {
            RunError::Busy(cause) => Some(Self::Busy(*cause)),
            RunError::Unavailable | RunError::OutcomeUnknown => Some(Self::TimedOut),
            RunError::Defect(_) => None,
        }
    }
}

impl Reply {
    /// Returns a 503 without a known cause.
    pub fn unavailable() -> Self {
        let message =
            "the cluster is unavailable or overloaded; the request may or may not have taken effect";
        Self::empty(StatusCode::SERVICE_UNAVAILABLE, ReplyOutcome::Unavailable)
            .with_error(ApiError::new(ErrorKind::Unavailable, message))
    }

    /// Returns a 503 with `Retry-After`.
    pub fn busy(cause: Cause) -> Self {
        Self::unavailable().unserved(Unserved::Busy(cause))
    }

    /// Marks a 503, so that the pipeline reports its cause.
    #[must_use]
    pub fn unserved(self, unserved: Unserved) -> Self {
        let reply = Self { unserved: Some(unserved), ..self };
        if unserved == Unserved::TimedOut {
            reply
        } else {
            reply.header(RETRY_AFTER, HeaderValue::from_static("1"))
        }
    }

    pub(crate) fn with_cause(mut self, cause: Cause) -> Self {
        if let Some(error) = &mut self.error {
            let advice = if self.unserved == Some(Unserved::TimedOut) {
                "the request may or may not have taken effect"
            } else {
                "try again"
            };
            error.message = format!("{}; {advice}", cause.message());
            error.cause = Some(cause.name());
        }
        self.header(CAUSE_HEADER, HeaderValue::from_static(cause.name()))
    }
}

/// The PAM module shares its user agent with the client library, but sends no `Accept`.
pub(crate) fn is_pam_module(headers: &HeaderMap) -> bool {
    headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"tessera-client/"))
        && !headers.contains_key(ACCEPT)
}
