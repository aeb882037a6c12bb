//! `/privacyidea`: what the plug-ins made for privacyIDEA call.
//!
//! It needs a prefix. These plug-ins want a `detail` in every reply, while LinOTP's clients take any `detail` for a challenge.
//! Several of them stumble over `null`, so no member ever is.

mod challenge;
mod check;
mod offline;
pub(crate) mod routes;
mod service;

use http::header::USER_AGENT;
use serde_json::{Value, json};
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Anything, Content, bare};
use tessera_api_http::reply::{Reply, ReplyOutcome};

/// The version of privacyIDEA whose interface this is. Plug-ins offer more if they read a later one.
const VERSION: &str = "3.11";

/// privacyIDEA's envelope.
const ENVELOPE: &[Content] = &[bare::<Anything>()];

/// Wraps `result` and whatever stands beside it.
fn envelope(call: &Call, members: Value) -> Reply {
    let mut whole = json!({
        "id": 1,
        "jsonrpc": "2.0",
        "time": call.shared.node.store().now().seconds(),
        "version": format!("privacyIDEA {VERSION} (Tessera {})", env!("CARGO_PKG_VERSION")),
        "versionnumber": VERSION,
        "detail": {},
    });
    merge(&mut whole, members);
    Reply::bare_json(&whole)
}

fn answer(call: &Call, value: impl Into<Value>, authentication: &str, detail: &Value) -> Reply {
    envelope(call, json!({ "result": result(value, authentication), "detail": detail }))
}

fn result(value: impl Into<Value>, authentication: &str) -> Value {
    json!({ "status": true, "value": value.into(), "authentication": authentication })
}

/// An error whose number plug-ins look at. All others have the same shape in both products.
fn error(call: &Call, code: u16, message: &str) -> Reply {
    let error = json!({ "code": code, "message": format!("ERR{code}: {message}") });
    envelope(call, json!({ "result": { "status": false, "error": error } })).ending(ReplyOutcome::Refused)
}

/// Adds the members of one object to another.
fn merge(object: &mut Value, more: Value) {
    if let (Value::Object(object), Value::Object(more)) = (object, more) {
        object.extend(more);
    }
}

/// Whether the caller is one of these plug-ins, by its own word.
fn is_one_of(call: &Call, plugins: &[&str]) -> bool {
    let agent = call.headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
    let name = agent.split(['/', ' ']).next().unwrap_or_default();
    plugins.iter().any(|plugin| plugin.eq_ignore_ascii_case(name))
}

/// The call under its name in the audit trail, and with its parameters as they are meant: some plug-ins encode them twice.
fn understood(mut call: Call, action: &str) -> Call {
    if is_one_of(&call, &["FreeRADIUS", "privacyIDEA-Keycloak", "privacyIDEA-Shibboleth"]) {
        call.params.decode_again();
    }
    call.audited_as(action)
}

/// Token types that the two products name differently: ours, theirs.
const TYPES: [(&str, &str); 2] = [("hmac", "hotp"), ("fido2", "webauthn")];

fn their_type(ours: &str) -> String {
    TYPES
        .iter()
        .find(|(known, _)| known.eq_ignore_ascii_case(ours))
        .map_or(ours, |(_, theirs)| theirs)
        .to_lowercase()
}

/// The parameter `type`.
fn wanted_type(call: &Call) -> Option<String> {
    let theirs = call.params.filled("type")?.to_lowercase().replace("passkey", "webauthn");
    Some(
        TYPES
            .iter()
            .find(|(_, known)| *known == theirs)
            .map_or(theirs.clone(), |(ours, _)| (*ours).to_owned()),
    )
}
