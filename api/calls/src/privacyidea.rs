//! `/privacyidea`: endpoints for privacyIDEA plugins.
//!
//! They need their own prefix: the plugins expect a `detail` in every reply, whereas LinOTP clients treat any `detail`
//! as a challenge. Several plugins cannot handle `null`, so no field is ever null.

mod challenge;
mod check;
mod check_reply;
mod encoding;
mod offline;
mod plugin;
mod relay;
pub(crate) mod routes;
mod service_account;

use http::header::CONTENT_TYPE;
use tessera_api_http::params::BodyKind;
use tessera_api_http::reply::ApiError;
use tessera_core::decision::ErrorKind;

use self::plugin::Plugin;
use crate::prelude::*;

/// The emulated privacyIDEA version. Plugins enable more features if they see a later version.
const VERSION: &str = "3.11";

const ENVELOPE: &[Content] = &[bare_json::<PrivacyideaReply>()];

/// privacyIDEA's envelope.
#[derive(JsonSchema)]
#[schemars(extend("required" = ["result"]))]
#[expect(dead_code, reason = "only used for the schema")]
struct PrivacyideaReply {
    result: PrivacyideaResult,
    detail: JsonObject,
    /// Data for offline logins.
    auth_items: JsonObject,
}

#[derive(JsonSchema)]
#[schemars(extend("required" = ["status"]))]
#[expect(dead_code, reason = "only used for the schema")]
struct PrivacyideaResult {
    /// False if the result has an `error` instead of a `value`.
    status: bool,
    value: AnyJson,
    /// `ACCEPT`, `REJECT` or `CHALLENGE`.
    authentication: String,
    error: ApiError,
}

/// Wraps `result` and its sibling fields in the envelope.
fn envelope(call: &Call, members: Value) -> Reply {
    let mut body = json!({
        "id": 1,
        "jsonrpc": "2.0",
        "time": call.shared.node.store().now().seconds(),
        "version": format!("privacyIDEA {VERSION} (Tessera {})", env!("CARGO_PKG_VERSION")),
        "versionnumber": VERSION,
        "detail": {},
    });
    merge(&mut body, members);
    Reply::bare_json(&body)
}

fn answer(call: &Call, value: impl Into<Value>, authentication: &str, detail: &Value) -> Reply {
    envelope(call, json!({ "result": result(value, authentication), "detail": detail }))
}

fn result(value: impl Into<Value>, authentication: &str) -> Value {
    json!({ "status": true, "value": value.into(), "authentication": authentication })
}

/// Renders an error with a code that privacyIDEA's plugins depend on. All other errors have the same format in LinOTP
/// and privacyIDEA.
fn error(call: &Call, kind: ErrorKind, code: i32, message: &str) -> Reply {
    let error = ApiError { code, ..ApiError::new(kind, format!("ERR{code}: {message}")) };
    envelope(call, json!({ "result": { "status": false, "error": error } }))
        .outcome(ReplyOutcome::Refused)
        .with_error(error)
}

/// Adds the members of one object to another.
fn merge(object: &mut Value, extra: Value) {
    if let (Value::Object(object), Value::Object(extra)) = (object, extra) {
        object.extend(extra);
    }
}

/// Sets the audit action and undoes the double encoding that some plugins apply to parameters.
fn normalize(mut call: Call, action: &str) -> Call {
    decode_params(&mut call);
    call.audited_as(action)
}

/// Undoes double encoding, and returns the password's other reading if it has one.
fn decode_params(call: &mut Call) -> Option<SecretText> {
    let content_type = call.headers.get(CONTENT_TYPE).and_then(|header| header.to_str().ok());
    if BodyKind::from_content_type(content_type) == BodyKind::Json {
        return None;
    }
    let plugin = Plugin::detect(call);
    encoding::decode(&mut call.params, plugin)
}

/// Token types whose names differ, as (Tessera, privacyIDEA).
const TOKEN_TYPE_ALIASES: [(&str, &str); 2] = [("hmac", "hotp"), ("fido2", "webauthn")];

fn privacyidea_type(token_type: &str) -> String {
    TOKEN_TYPE_ALIASES
        .iter()
        .find(|(known, _)| known.eq_ignore_ascii_case(token_type))
        .map_or(token_type, |(_, theirs)| theirs)
        .to_lowercase()
}

/// Translates the `type` parameter to Tessera's name.
fn requested_type(call: &Call) -> Option<String> {
    let theirs = call.params.non_empty("type")?.to_lowercase().replace("passkey", "webauthn");
    Some(
        TOKEN_TYPE_ALIASES
            .iter()
            .find(|(_, known)| *known == theirs)
            .map_or(theirs.clone(), |(ours, _)| (*ours).to_owned()),
    )
}
