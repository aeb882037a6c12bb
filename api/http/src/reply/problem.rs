//! Errors in the format of RFC 9457, for callers that accept `application/problem+json`.

use schemars::JsonSchema;
use serde::Serialize;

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
    pub kind: &'static str,
    /// LinOTP's or privacyIDEA's error code, or -311 if the error has none.
    pub code: i32,
    /// The request parameter at fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parameter: Option<String>,
    /// The cause of a resolver's failure, such as `no_response`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<&'static str>,
}
