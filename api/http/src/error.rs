//! Maps refusals to LinOTP's error codes and builds error replies.

use http::StatusCode;
use tessera_core::decision::{ErrorKind, Refusal};
use tessera_node::RunError;

use crate::endpoint_doc::Doc;
use crate::params::DecodeError;
pub use crate::reply::GENERIC_ERROR_CODE;
use crate::reply::{self, ApiError, Reply, ReplyOutcome, Unserved, error_page, plain_page};

/// Returns LinOTP's error code for a refusal.
#[must_use]
pub const fn code(refusal: &Refusal) -> i32 {
    match refusal {
        Refusal::InvalidParameter { .. }
        | Refusal::UnusableParameter { .. }
        | Refusal::Unsupported { .. }
        | Refusal::IdempotencyKeyReused(_)
        | Refusal::UnknownResolver(_)
        | Refusal::NoSession
        | Refusal::InvalidPin(_)
        | Refusal::ResolverExists(_)
        | Refusal::ResolverFailed(_)
        | Refusal::TokenInOtherRealm
        | Refusal::TokenAlreadyAssigned
        | Refusal::AuditSearchFailed(_)
        | Refusal::InvalidSeed(_)
        | Refusal::Denied(_)
        | Refusal::Invalid(_)
        | Refusal::Conflict(_)
        | Refusal::NotFound(_)
        | Refusal::Unavailable(_)
        | Refusal::UpgradePending(_)
        | Refusal::Internal(_)
        | Refusal::Unauthenticated(_)
        | Refusal::RateLimited(_)
        | Refusal::Detailed { .. } => GENERIC_ERROR_CODE,
        Refusal::TokenTypeMismatch { .. } => 10,
        Refusal::Usage(_) => 77,
        Refusal::SeedAndGenkey => 344,
        Refusal::NotAllowed(_)
        | Refusal::StepUpRequired
        | Refusal::OtherFactorRequired(_)
        | Refusal::QuotaExceeded(_) => 410,
        Refusal::TooManyTokens(_) => 411,
        Refusal::TooManyTokensOfType(_) => 412,
        Refusal::RealmFull(_) => 413,
        Refusal::MissingParameter(_) => 905,
        Refusal::AmbiguousSerial(_) => 1101,
        Refusal::UnknownSerial(_) => 1102,
        Refusal::UnknownOwner { .. } => 1112,
        Refusal::SeveralTokens => 1200,
        Refusal::UnknownUser(_) | Refusal::AmbiguousUser(_) => 1205,
        Refusal::NoSelection => 1212,
        Refusal::UnknownTokenType(_) => 1610,
        Refusal::NoRelyingParty => 1901,
        Refusal::InvalidPolicyName(_) => 8888,
    }
}

/// Formats a refusal, prefixed with its error code unless it has the generic error code.
#[must_use]
pub fn message(refusal: &Refusal) -> String {
    match code(refusal) {
        GENERIC_ERROR_CODE => refusal.to_string(),
        number => format!("ERR{number}: {refusal}"),
    }
}

impl From<&Refusal> for ApiError {
    fn from(refusal: &Refusal) -> Self {
        let cause =
            if let Refusal::ResolverFailed(failure) = refusal { Some(failure.cause.code()) } else { None };
        let parameter = refusal.parameter().map(str::to_owned);
        Self { code: code(refusal), cause, parameter, ..Self::new(refusal.kind(), message(refusal)) }
    }
}

/// A handler error.
#[derive(Debug)]
pub enum Failure {
    /// Rejected before reaching the node, and not audited yet.
    Unaudited(Refusal),
    /// Rejected by the node.
    Refused {
        refusal: Refusal,
        /// The `id` of the reply.
        id: u64,
    },
    /// Rejected by the node, with a specific HTTP status (`/api/v2`).
    Status { refusal: Refusal, status: StatusCode },
    /// The node failed to run the request.
    Run(RunError),
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        Self::Unaudited(refusal)
    }
}

impl From<RunError> for Failure {
    fn from(error: RunError) -> Self {
        Self::Run(error)
    }
}

impl Failure {
    /// Sets an HTTP status that overrides the client's `httperror`.
    pub fn with_status(self, status: StatusCode) -> Self {
        match self {
            Self::Refused { refusal, .. } => Self::Status { refusal, status },
            other @ (Self::Unaudited(_) | Self::Status { .. } | Self::Run(_)) => other,
        }
    }

    /// A failure of this node alone. Its status makes clients try another node.
    pub fn unavailable_here(cause: String) -> Self {
        Self::Status { refusal: Refusal::Unavailable(cause.into()), status: StatusCode::SERVICE_UNAVAILABLE }
    }

    /// Sets the reply `id` to 0, as a few LinOTP endpoints do.
    pub fn with_zero_id(self) -> Self {
        match self {
            Self::Refused { refusal, .. } => Self::Refused { refusal, id: 0 },
            other @ (Self::Unaudited(_) | Self::Status { .. } | Self::Run(_)) => other,
        }
    }
}

/// Builds the reply for a request that could not be run. The body is empty so that it cannot look like a rejection.
pub fn reply_for_run_error(error: &RunError) -> Reply {
    match Unserved::of(error) {
        Some(unserved) => Reply::unavailable().unserved(unserved),
        None => Reply::empty(StatusCode::INTERNAL_SERVER_ERROR, ReplyOutcome::Unavailable)
            .with_error(ApiError::new(ErrorKind::Internal, "internal error; see the node's log")),
    }
}

/// Renders the error page for unparsable parameters.
pub(crate) fn malformed_reply(problem: DecodeError) -> Reply {
    let status = match problem {
        DecodeError::Json | DecodeError::Multipart => StatusCode::BAD_REQUEST,
        DecodeError::TooManyParameters => StatusCode::PAYLOAD_TOO_LARGE,
    };
    plain_page(status, &problem.to_string())
}

/// Selects the HTTP status of error replies.
#[derive(Clone, Copy, Debug, Default)]
pub struct HttpErrors<'a> {
    /// The `httperror` parameter.
    pub requested: Option<&'a str>,
    /// The `errors` setting, which restricts `httperror` to these codes.
    pub(crate) allowed_codes: Option<&'a str>,
    pub(crate) doc: Option<&'a Doc>,
}

impl HttpErrors<'_> {
    /// Returns the HTTP status for this error code, or `None` to send the usual JSON error with status 200.
    fn status(self, code: i32) -> Option<StatusCode> {
        let requested = self.requested?;
        if let Some(codes) = self.allowed_codes.filter(|codes| !codes.trim().is_empty()) {
            let listed = codes.split(',').any(|listed| listed.trim().parse() == Ok(code));
            if !listed {
                return None;
            }
        }
        // A status below 200 would not be a final reply (RFC 9110 section 15.2).
        let number = requested.trim().parse::<u16>().ok().filter(|number| *number >= 200);
        let status = number.and_then(|number| StatusCode::from_u16(number).ok());
        Some(status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR))
    }

    /// Renders an error as JSON, or as an error page if the client requested one. `forced_status` overrides the
    /// requested status.
    pub fn reply(self, refusal: &Refusal, id: u64, forced_status: Option<StatusCode>) -> Reply {
        let mut error = ApiError::from(refusal);
        // Endpoints share refusals, so a refusal may name a parameter that this endpoint does not have.
        error.parameter = error.parameter.filter(|name| self.doc.is_none_or(|doc| doc.has_param(name)));
        match self.status(error.code) {
            Some(requested) => {
                error_page(forced_status.unwrap_or(requested), requested, error.code, &error.message)
                    .with_error(error)
            }
            None => reply::failure(error, id).status(forced_status.unwrap_or(StatusCode::OK)),
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::resolver::failure::ResolverFailure;

    use super::*;

    #[test]
    fn error_codes_match_linotp() {
        let text = String::new;
        for (refusal, number) in [
            (Refusal::MissingParameter("serial"), 905),
            (Refusal::InvalidParameter { name: text(), problem: text().into() }, -311),
            (Refusal::Usage("pin"), 77),
            (Refusal::SeedAndGenkey, 344),
            (Refusal::UnknownSerial(text()), 1102),
            (Refusal::AmbiguousSerial(text()), 1101),
            (Refusal::SeveralTokens, 1200),
            (Refusal::UnknownTokenType(text()), 1610),
            (Refusal::TokenTypeMismatch { serial: text(), stored: text(), requested: text() }, 10),
            (Refusal::UnknownOwner { login: text(), realm: text() }, 1112),
            (Refusal::UnknownUser(text()), 1205),
            (Refusal::AmbiguousUser(text()), 1205),
            (Refusal::NoSelection, 1212),
            (Refusal::Unsupported { operation: "setPin", token_type: "HMAC" }, -311),
            (Refusal::IdempotencyKeyReused(60), -311),
            (Refusal::Invalid(text().into()), -311),
            (Refusal::NotAllowed(text().into()), 410),
            (Refusal::TooManyTokens(text().into()), 411),
            (Refusal::TooManyTokensOfType(text().into()), 412),
            (Refusal::NoRelyingParty, 1901),
            (Refusal::InvalidPolicyName(text()), 8888),
        ] {
            assert_eq!(code(&refusal), number, "{refusal:?}");
        }
    }

    #[test]
    fn generic_errors_have_no_code_prefix() {
        assert_eq!(message(&Refusal::MissingParameter("serial")), "ERR905: Missing parameter: 'serial'");
        assert_eq!(message(&Refusal::Invalid("no".into())), "no");
    }

    #[test]
    fn only_resolver_failures_have_a_cause() {
        let cause = |refusal| {
            let body = HttpErrors::default().reply(&refusal, 1, None).body;
            serde_json::from_slice::<serde_json::Value>(&body)
                .unwrap()
                .pointer("/result/error/cause")
                .cloned()
        };
        assert_eq!(
            cause(Refusal::ResolverFailed(ResolverFailure::no_response("down"))).unwrap(),
            "no_response"
        );
        assert_eq!(cause(Refusal::NoSelection), None);
    }

    #[test]
    fn httperror_selects_the_http_status() {
        let status = |requested, allowed_codes, code| {
            HttpErrors { requested, allowed_codes, doc: None }.status(code).map(|s| s.as_u16())
        };
        for (requested, allowed_codes, code, expected) in [
            (None, None, 905, None),
            (Some("403"), None, 905, Some(403)),
            (Some("418"), None, -311, Some(418)),
            (Some(""), None, 905, Some(500)),
            (Some("many"), None, 905, Some(500)),
            (Some("100"), None, 905, Some(500)),
            (Some("-1"), None, 905, Some(500)),
            (Some("99999"), None, 905, Some(500)),
            (Some("403"), Some("233,567"), 905, None),
            (Some("403"), Some("233, 905"), 905, Some(403)),
            (Some("403"), Some("-311"), -311, Some(403)),
            (Some("403"), Some(""), 905, Some(403)),
        ] {
            assert_eq!(
                status(requested, allowed_codes, code),
                expected,
                "{requested:?} {allowed_codes:?} {code}"
            );
        }
    }

    #[test]
    fn forced_status_overrides_httperror() {
        let unauthorized = Some(StatusCode::UNAUTHORIZED);
        let errors = HttpErrors { requested: Some("403"), allowed_codes: None, doc: None };
        let page = errors.reply(&Refusal::NoSession, 1, unauthorized);
        assert_eq!(page.status, StatusCode::UNAUTHORIZED);
        assert!(String::from_utf8_lossy(&page.body).contains("403 403 Forbidden"));
        let json = HttpErrors::default().reply(&Refusal::NoSession, 1, unauthorized);
        assert_eq!(json.status, StatusCode::UNAUTHORIZED);
        assert!(json.body.starts_with(b"{"));
    }
}
