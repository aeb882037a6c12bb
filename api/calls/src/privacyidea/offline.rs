//! `auth_items` and `/privacyidea/validate/offlinerefill`: offline logins.

use data_encoding::{BASE64_NOPAD, HEXLOWER};
use http::StatusCode;
use tessera_core::algo::{HashAlgorithm, pbkdf2};
use tessera_core::decide::login::privacyidea::offline_refill::{OfflineCredentials, Refill};
use tessera_core::decision::ErrorKind;
use tessera_core::text::base64url;
use tessera_node::RunError;
use uuid::Uuid;

use super::relay::{self, RelayedReply};
use super::{ENVELOPE, envelope, error, merge, normalize};
use crate::prelude::*;

/// The number of hashing rounds, matching privacyIDEA's default.
const ROUNDS: u32 = 6549;

pub(crate) const REFILL: Doc = Doc::new("Refills a device's supply of offline codes.", ENVELOPE)
    .with_params(&[
        ONE_SERIAL,
        &[
            required("refilltoken", Secret, "refill token from the previous offline data"),
            optional("pass", Secret, "the last PIN and code that the device accepted"),
        ],
    ])
    .statuses(&[(400, "The refill was rejected.")]);

pub(crate) async fn refill(call: Call) -> Result<Reply, Failure> {
    let mut call = normalize(call, "validate/offlinerefill");
    let request = Refill {
        serial: call.params.text("serial").unwrap_or_default().into(),
        refill_token: call.params.take_secret("refilltoken").unwrap_or_default(),
        pass: call.params.take_secret("pass").unwrap_or_default(),
        plugin: Some(Box::new(relay::read_request(&call))),
    };
    let item = json!({ "serial": request.serial });
    let refused = match call.run(request).await {
        Ok(Some(supply)) => {
            let mut members = build_auth_items(supply, item, false).await?;
            merge(&mut members, json!({ "result": { "status": true, "value": true } }));
            return Ok(envelope(&call, members));
        }
        Ok(None) => {
            error(&call, ErrorKind::Denied, 905, "Token is not an offline token or refill token is incorrect")
        }
        Err(Failure::Refused { refusal, .. }) => error(&call, refusal.kind(), 401, &refusal.to_string()),
        Err(other) => return Err(other),
    };
    Ok(refused.status(StatusCode::BAD_REQUEST))
}

/// Builds the `auth_items` field. `item` identifies the owner.
pub(super) async fn build_auth_items(
    offline: OfflineCredentials,
    mut item: Value,
    is_passkey: bool,
) -> Result<Value, RunError> {
    let OfflineCredentials { refill_token, codes, key, relayed } = offline;
    if let Some(reply) = relayed {
        return Ok(RelayedReply::parse(&reply).offline_members());
    }
    let response = match key {
        Some(key) => {
            let field = |name| key.get(name).and_then(Value::as_str).unwrap_or_default();
            let public = base64url::decode(field("public_key")).unwrap_or_default();
            let public = if is_passkey { base64url::encode(&public) } else { HEXLOWER.encode(&public) };
            json!({ "pubKey": public, "credentialId": field("credential_id"), "rpId": field("rp_id") })
        }
        None => {
            let hash_codes =
                move || codes.iter().map(|(counter, code)| (counter.to_string(), hash(code))).collect();
            tokio::task::spawn_blocking(hash_codes).await.map_err(|_| RunError::OutcomeUnknown)?
        }
    };
    merge(&mut item, json!({ "refilltoken": refill_token.expose(), "response": response }));
    Ok(json!({ "auth_items": { "offline": [item] } }))
}

/// Hashes a code in Python passlib format, with a ten-byte salt.
fn hash(code: &SecretText) -> String {
    let [_, _, _, _, _, _, salt @ ..] = Uuid::new_v4().into_bytes();
    let sum = pbkdf2::derive(HashAlgorithm::Sha512, code.expose().as_bytes(), &salt, ROUNDS, 64);
    format!("$pbkdf2-sha512${ROUNDS}${}${}", BASE64_NOPAD.encode(&salt), BASE64_NOPAD.encode(&sum))
        .replace('+', ".")
}
