//! Reads the JSON reply of another OTP server.

use serde_json::Value;

use crate::audit::reason::FailureReason;

/// What LinOTP and privacyIDEA answer when an exception has no code of its own, such as a database failure.
const INTERNAL_ERROR_CODES: [i64; 2] = [-311, -500];

pub(crate) fn is_success(reply: &Value) -> bool {
    ["/result/status", "/result/value"]
        .iter()
        .all(|pointer| reply.pointer(pointer) == Some(&Value::Bool(true)))
}

/// Returns true if the server says that it could not check the login.
pub(crate) fn reports_outage(reply: &Value) -> bool {
    let code = reply.pointer("/result/error/code").and_then(Value::as_i64);
    let reason = reply.pointer("/detail/reason").and_then(Value::as_str).and_then(FailureReason::from_code);
    code.is_some_and(|code| INTERNAL_ERROR_CODES.contains(&code))
        || reason.is_some_and(|reason| reason.is_outage() || reason == FailureReason::MessageNotSent)
}
