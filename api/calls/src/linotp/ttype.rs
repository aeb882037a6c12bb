//! `ANY /ttype/push`: the single endpoint used by the privacyIDEA Authenticator. The parameters select the operation.

use std::collections::BTreeMap;

use http::StatusCode;
use tessera_core::decide::login::phone_app::{EnrollPhone, Poll, PrivacyideaPushResponse, UpdatePushAddress};

use crate::prelude::*;

const PARAMS: &[Param] = &[
    optional("serial", Text, "token serial number"),
    optional("timestamp", Text, "request time in UTC"),
    optional("signature", Text, "the phone's signature"),
    optional("enrollment_credential", Secret, "pairing: the secret in the QR code"),
    optional("pubkey", Text, "pairing: the phone's key"),
    optional("fbtoken", Text, "pairing: push service token; ignored"),
    optional("capabilities", Text, "app capabilities; ignored"),
    optional("nonce", Text, "response: nonce of the login request"),
    optional("presence_answer", Text, "response: the button that was pressed"),
    optional("decline", Text, "response: if present, the login is declined"),
    optional("decline_reason", Text, "response: reason for declining"),
    optional("new_fb_token", Text, "new push service token; ignored"),
];

pub(crate) const PUSH: Doc = Doc::new(
    "Serves the privacyIDEA Authenticator: pairing, polling and responses.",
    &[
        value_with_detail::<bool, PairingDetail>(),
        value_with_detail::<bool, CodeDetail>(),
        value::<Vec<BTreeMap<String, String>>>(),
        Content::Failure,
        Content::Other("text/html"),
    ],
)
.statuses(&[(400, "The app's request is invalid.")])
.notes(
    "GET lists a phone's pending requests. The phone signs every request, so no session is required. \
     Phones that were paired with eduMFA use the path `/ttype/edupush`. If the reply is lost, the \
     app can repeat its pairing request at any node while the QR code is valid, but only with the \
     same key.",
)
.with_params(&[PARAMS]);

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PushPairingDetail")]
struct PairingDetail {
    public_key: String,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PushCodeDetail")]
struct CodeDetail {
    display_code: String,
    message: &'static str,
}

pub(crate) async fn push(mut call: Call) -> Result<Reply, Failure> {
    let credential = call.params.take_secret("enrollment_credential");
    let param = |name: &str| call.params.text(name).unwrap_or_default().to_owned();
    let bad_request = |failure: Failure| failure.with_status(StatusCode::BAD_REQUEST);
    let has = |name: &str| call.params.has(name);
    if credential.is_none() && has("timestamp") && !has("new_fb_token") {
        let poll =
            Poll { serial: param("serial"), timestamp: param("timestamp"), signature: param("signature") };
        let pending: Vec<BTreeMap<&str, String>> = call.run(poll).await.map_err(bad_request)?;
        return Ok(reply::value(pending));
    }
    if let Some(credential) = credential {
        let request = EnrollPhone { serial: param("serial"), credential, public_key: param("pubkey") };
        let public_key = call.run(request).await.map_err(bad_request)?;
        return Ok(reply::success(true, 1, Some(PairingDetail { public_key })));
    }
    if has("new_fb_token") {
        let request = UpdatePushAddress {
            serial: param("serial"),
            address: param("new_fb_token"),
            timestamp: param("timestamp"),
            signature: param("signature"),
        };
        call.run(request).await.map_err(bad_request)?;
        return Ok(reply::value(true));
    }
    if !has("nonce") {
        // iPhones first send an empty request to obtain network permission.
        return Err(bad_request(Failure::Refused { refusal: Refusal::MissingParameter("nonce"), id: 0 }));
    }
    let push_result = call
        .run(PrivacyideaPushResponse {
            serial: param("serial"),
            nonce: param("nonce"),
            signature: param("signature"),
            answer: call.params.get_owned("presence_answer"),
            is_declined: has("decline"),
            reason: call.params.get_owned("decline_reason"),
        })
        .await
        .map_err(bad_request)?;
    let message = "Enter this code on the login screen";
    let detail = push_result.code.map(|display_code| CodeDetail { display_code, message });
    Ok(reply::success(push_result.is_accepted, 1, detail).rejected_unless(push_result.is_accepted))
}
