//! Passes a plugin's request to a `forward_server`, and that server's reply back.

use tessera_core::decision::upstream_request::PluginRequest;

use crate::prelude::*;

const HEADERS: [&str; 3] = ["origin", "user-agent", "accept-language"];

const CREDENTIAL_IDS: [&str; 2] = ["credential_id", "credentialid"];

/// Only known parameters are passed on, because privacyIDEA lets others override its policies.
const WEBAUTHN_PARAMS: [&str; 12] = [
    "clientDataJSON",
    "clientdata",
    "authenticatorData",
    "authenticatordata",
    "signature",
    "signaturedata",
    "userHandle",
    "userhandle",
    "assertionclientextensions",
    "attestationObject",
    "rawId",
    "authenticatorAttachment",
];

pub(super) fn read_request(call: &Call) -> PluginRequest {
    let header = |name: &'static str| Some((name, call.headers.get(name)?.as_bytes().to_vec()));
    let mut request = PluginRequest {
        headers: HEADERS.into_iter().filter_map(header).collect(),
        ..PluginRequest::default()
    };
    for (name, text) in call.params.iter().filter(|(_, text)| !text.is_empty()) {
        match name {
            "type" => request.token_type = Some(text.to_owned()),
            "cancel_enrollment" => {
                request.cancels_enrollment = text == "1" || text.eq_ignore_ascii_case("true");
            }
            _ if CREDENTIAL_IDS.contains(&name) || WEBAUTHN_PARAMS.contains(&name) => {
                request.webauthn.push((name.to_owned(), text.to_owned()));
            }
            _ => {}
        }
    }
    // With both names, the two servers might each look at a different key.
    let mut ids = request.webauthn.iter().filter(|(name, _)| CREDENTIAL_IDS.contains(&name.as_str()));
    if !ids.next().is_some_and(|(_, first)| ids.all(|(_, other)| other == first)) {
        request.webauthn.clear();
    }
    request
}

pub(super) struct RelayedReply(Value);

impl RelayedReply {
    pub(super) fn parse(body: &SecretText) -> Self {
        Self(serde_json::from_str(body.expose()).unwrap_or_default())
    }

    pub(super) fn detail(&self) -> Value {
        self.0.get("detail").filter(|detail| detail.is_object()).cloned().unwrap_or_else(|| json!({}))
    }

    pub(super) fn challenge_count(&self) -> u64 {
        self.0.pointer("/result/value").and_then(Value::as_u64).unwrap_or(0)
    }

    /// Returns `result.authentication` for a login that Tessera has not granted, so never `ACCEPT`.
    pub(super) fn authentication(&self) -> &str {
        let theirs = self.0.pointer("/result/authentication").and_then(Value::as_str);
        theirs.filter(|theirs| matches!(*theirs, "CHALLENGE" | "DECLINED")).unwrap_or("REJECT")
    }

    /// Returns an object with the reply's `auth_items`, if any.
    pub(super) fn offline_members(&self) -> Value {
        self.0.get("auth_items").map_or_else(|| json!({}), |items| json!({ "auth_items": items }))
    }
}
