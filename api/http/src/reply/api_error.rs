//! An error as callers see it, independent of the reply's format.

use http::StatusCode;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Serialize, Serializer};
use tessera_core::decision::ErrorKind;

/// The fallback for errors without a specific code.
pub const GENERIC_ERROR_CODE: i32 = -311;

/// Serializes as `result.error`.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ApiError {
    /// LinOTP's or privacyIDEA's error code, or -311 if the error has none.
    pub code: i32,
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<&'static str>,
    #[serde(serialize_with = "serialize_kind")]
    #[schemars(schema_with = "kind_schema")]
    pub kind: ErrorKind,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parameter: Option<String>,
    /// The status for callers that accept `application/problem+json`.
    #[serde(skip)]
    pub status: StatusCode,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn serialize_kind<S: Serializer>(kind: &ErrorKind, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(kind.name())
}

/// The kinds are examples instead of an `enum`, with which a generated client would fail on a new kind.
pub(super) fn kind_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "string",
        "description": "The class of the error. Later versions may add kinds.",
        "examples": [
            "invalid", "unauthenticated", "second_factor_required", "denied", "not_found", "conflict",
            "upgrade_pending", "too_large", "rate_limited", "internal", "unavailable",
        ],
    })
}

impl ApiError {
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        let status = match kind {
            ErrorKind::Invalid => StatusCode::BAD_REQUEST,
            ErrorKind::Unauthenticated => StatusCode::UNAUTHORIZED,
            ErrorKind::SecondFactorRequired | ErrorKind::Denied => StatusCode::FORBIDDEN,
            ErrorKind::NotFound => StatusCode::NOT_FOUND,
            // A pending upgrade is not a 503, which clients would retry on every node.
            ErrorKind::Conflict | ErrorKind::UpgradePending => StatusCode::CONFLICT,
            ErrorKind::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            ErrorKind::RateLimited => StatusCode::TOO_MANY_REQUESTS,
            ErrorKind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            ErrorKind::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self { code: GENERIC_ERROR_CODE, message: message.into(), cause: None, kind, parameter: None, status }
    }

    /// Describes an error of the HTTP layer, which has the same status in every format.
    pub(super) fn from_status(status: StatusCode, message: &str) -> Self {
        let kind = match status {
            StatusCode::UNAUTHORIZED => ErrorKind::Unauthenticated,
            StatusCode::FORBIDDEN => ErrorKind::Denied,
            StatusCode::NOT_FOUND => ErrorKind::NotFound,
            StatusCode::PAYLOAD_TOO_LARGE => ErrorKind::TooLarge,
            StatusCode::UNPROCESSABLE_ENTITY => ErrorKind::Conflict,
            StatusCode::TOO_MANY_REQUESTS => ErrorKind::RateLimited,
            _ if status.is_server_error() => ErrorKind::Unavailable,
            _ => ErrorKind::Invalid,
        };
        Self { status, ..Self::new(kind, message) }
    }
}
