//! Renders tokens, challenges and results in the format that LinOTP's self-service application expects.

use serde_json::Map;
use tessera_api_http::reply::png_uri;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::transaction::ChallengeStatus;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::verify_factor::{FactorPrompt, responds_out_of_band};
use tessera_core::record::TokenType;
use tessera_core::time::UnixMillis;

use crate::linotp::admin::show;
use crate::linotp::validate::response;
use crate::prelude::*;

pub(super) fn token(own_token: &OwnToken) -> Map<String, Value> {
    let row = &own_token.row;
    let date = |at: Option<UnixMillis>| json!(at.map(timestamp).unwrap_or_default());
    let enrollment = match (&own_token.pairing_state, own_token.token_type.name()) {
        (None, _) => json!({ "status": "completed" }),
        (Some(state), "fido2" | "u2f") => json!({ "status": state }),
        (Some(state), "ocra2") => json!({ "status": "not completed", "rollout": state }),
        (Some(state), _) => json!({ "status": "not completed", "detail": state }),
    };
    let overrides = [
        (
            "LinOtp.TokenInfo",
            if row.info.0.is_empty() { json!("") } else { json!(row.info.to_json_object()) },
        ),
        ("LinOtp.CreationDate", date(Some(row.created_at))),
        ("LinOtp.LastAuthSuccess", date(row.last_success_at)),
        ("LinOtp.LastAuthMatch", date(row.last_match_at)),
        ("Enrollment", enrollment),
    ];
    let base_fields = show::token_fields(row.clone()).into_iter();
    base_fields.chain(overrides.map(|(name, value)| (name.to_owned(), value))).collect()
}

pub(super) fn challenge_detail(prompt: &FactorPrompt) -> Map<String, Value> {
    let offline = prompt.types.iter().any(|kind| *kind != TokenType::Push).then_some("offline");
    let online = prompt.types.iter().copied().any(responds_out_of_band).then_some("online");
    let mut detail = prompt.challenge.as_ref().map(response::challenge_fields).unwrap_or_default();
    detail.remove("transaction_id");
    if let Some(id) = detail.remove("transactionid") {
        detail.insert("transactionId".to_owned(), id);
    }
    detail.insert("replyMode".to_owned(), offline.into_iter().chain(online).collect());
    detail.entry("message").or_insert_with(|| prompt.prompt.into());
    if let (Some(ChallengeReply::One(token)), [TokenType::Qr]) = (&prompt.challenge, prompt.types.as_slice())
    {
        detail.insert("transactionData".to_owned(), token.message.as_str().into());
        detail.insert("img_src".to_owned(), png_uri(&token.message).into());
        detail.insert("message".to_owned(), "Please scan the provided qr code".into());
    }
    detail
}

pub(super) fn challenge_state(status: &ChallengeStatus) -> Value {
    json!({
        "received_count": status.received_count,
        "received_tan": status.received,
        "valid_tan": status.valid,
        "message": status.message,
        "status": if status.open { "open" } else { "closed" },
        "accept": status.confirmed == Some(true),
        "reject": status.confirmed == Some(false),
    })
}

/// Renders a login result. The self-service app treats any `detail` as a further login step, so the final reply
/// omits it even if a policy asks for details.
pub(super) fn verdict_reply(accepted: bool, id: u64, detail: Option<Value>) -> Reply {
    reply::success(accepted, id, detail).rejected_unless(accepted)
}
