//! OAuth's rules for requests and errors.

use http::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use tessera_api_http::reply::Unserved;
use tessera_node::RunError;

use crate::prelude::*;

const CREDENTIALS: [&str; 5] = ["code", "code_verifier", "client_secret", "access_token", "refresh_token"];
/// Any further parameter is ignored (RFC 6749 section 3.2).
const OTHER_PARAMETERS: [&str; 3] = ["grant_type", "client_id", "redirect_uri"];

/// An error as in RFC 6749 section 5.2.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub(super) struct OauthError {
    error: &'static str,
    error_description: &'static str,
    #[serde(skip)]
    status: StatusCode,
    #[serde(skip)]
    challenge: Option<&'static str>,
    #[serde(skip)]
    unserved: Option<Unserved>,
}

impl OauthError {
    pub(super) const fn new(error: &'static str, error_description: &'static str) -> Self {
        Self { error, error_description, status: StatusCode::BAD_REQUEST, challenge: None, unserved: None }
    }

    pub(super) const fn invalid_request(description: &'static str) -> Self {
        Self::new("invalid_request", description)
    }

    pub(super) const fn with_challenge(self, status: StatusCode, challenge: &'static str) -> Self {
        Self { status, challenge: Some(challenge), ..self }
    }

    /// Attaches no `ApiError`, because the format must not depend on `Accept`.
    pub(super) fn reply(self) -> Reply {
        let outcome =
            if self.status.is_server_error() { ReplyOutcome::Unavailable } else { ReplyOutcome::Refused };
        let reply = Reply::bare_json(&self).status(self.status).outcome(outcome);
        if let Some(unserved) = self.unserved {
            return reply.unserved(unserved);
        }
        let Some(challenge) = self.challenge else { return reply };
        reply.header(WWW_AUTHENTICATE, HeaderValue::from_static(challenge))
    }
}

impl From<RunError> for OauthError {
    fn from(error: RunError) -> Self {
        let unserved = Unserved::of(&error);
        let (status, error, description) = match error {
            RunError::Defect(_) => (StatusCode::INTERNAL_SERVER_ERROR, "server_error", "see the node's log"),
            RunError::Busy(_) | RunError::Unavailable | RunError::OutcomeUnknown => (
                StatusCode::SERVICE_UNAVAILABLE,
                "temporarily_unavailable",
                "the cluster or a directory is unavailable",
            ),
        };
        Self { status, unserved, ..Self::new(error, description) }
    }
}

/// These requests return rejections as values, so a refusal means that the answer is unknown.
impl From<Failure> for OauthError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Run(error) => error.into(),
            Failure::Unaudited(_) | Failure::Refused { .. } | Failure::Status { .. } => {
                Self { unserved: None, ..RunError::Unavailable.into() }
            }
        }
    }
}

/// Returns the credentials in the `Authorization` header, if it has this scheme. Fails if the request is ambiguous, or
/// has a credential in its URL, which proxies would log.
pub(super) fn authorization<'a>(call: &'a Call, scheme: &str) -> Result<Option<&'a str>, OauthError> {
    let mut headers = call.headers.get_all(AUTHORIZATION).iter();
    let header = headers.next().and_then(|value| value.to_str().ok()?.split_once(' '));
    if CREDENTIALS.iter().any(|name| call.params.is_in_query(name)) {
        return Err(OauthError::invalid_request("the URL must not contain a credential"));
    }
    if CREDENTIALS.iter().chain(&OTHER_PARAMETERS).any(|name| call.params.is_repeated(name))
        || headers.next().is_some()
    {
        return Err(OauthError::invalid_request("a parameter or the Authorization header is repeated"));
    }
    Ok(header
        .filter(|(name, _)| name.eq_ignore_ascii_case(scheme))
        .map(|(_, credentials)| credentials.trim()))
}
