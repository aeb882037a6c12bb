//! `ANY /admin/checkstatus`: lists token challenges.

use serde_json::Map;
use tessera_core::decide::tokens::list_challenges::{ChallengeView, CheckStatus, TokenChallenges};

use super::show::token_fields;
use super::token_schema::TokenRecord;
use crate::prelude::*;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ChallengesBySerial")]
struct StatusResponse {
    values: Members<Status>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TokenChallenges")]
struct Status {
    challenges: Members<Challenge>,
    tokeninfo: TokenInfo,
}

#[derive(Serialize, JsonSchema)]
struct Challenge {
    id: u64,
    transid: String,
    challenge: String,
    tokenserial: String,
    #[schemars(with = "AnyJson")]
    data: Value,
    timestamp: String,
    received_tan: bool,
    valid_tan: bool,
    session: Session,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ChallengeState")]
struct Session {
    status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    accept: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reject: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ChallengedToken")]
struct TokenInfo {
    #[serde(rename = "type")]
    token_type: &'static str,
    #[schemars(with = "TokenRecord")]
    token: Members<Value>,
    #[schemars(with = "JsonObject")]
    info: Map<String, Value>,
}

pub(crate) const CHECK_STATUS: Doc = Doc::new("Lists token challenges.", &[value::<StatusResponse>()])
    .with_params(&[
        TRANSACTION_PARAMS,
        SERIAL,
        USER,
        &[optional("open", Flag, "include closed challenges; has no effect with `user`")],
    ])
    .differs_from_linotp("The permission is checked in the tokens' realms.");

/// Error replies use `id` 0.
pub(crate) async fn check_status(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let request = CheckStatus {
        transaction: params.get_owned("transactionid").or_else(|| params.transaction().map(str::to_owned)),
        serial: params.get_owned("serial"),
        user: call.user(),
        include_closed: params.is_set("open"),
    };
    let found = call.run(request).await.map_err(Failure::with_zero_id)?;
    let members = found.into_iter().map(|entry| (entry.token.serial.to_string(), status(entry)));
    Ok(reply::value(StatusResponse { values: Members(members.collect()) }))
}

fn status(entry: TokenChallenges) -> Status {
    let challenges = entry.challenges.iter().map(|view| (view.transaction_id.to_string(), challenge(view)));
    Status {
        challenges: Members(challenges.collect()),
        tokeninfo: TokenInfo {
            token_type: entry.token.token_type,
            info: entry.token.info.to_json_object(),
            token: Members(token_fields(entry.token)),
        },
    }
}

fn challenge(view: &ChallengeView) -> Challenge {
    let record = &view.record;
    Challenge {
        id: view.id,
        transid: view.transaction_id.to_string(),
        challenge: record.message.to_string(),
        tokenserial: record.serial.to_string(),
        data: serde_json::from_str(&record.data).unwrap_or_else(|_| record.data.to_string().into()),
        timestamp: record.created_at.format("%F %T"),
        received_tan: record.received,
        valid_tan: record.valid,
        session: Session {
            status: if record.open { "open" } else { "closed" },
            accept: record.confirmed.filter(|confirmed| *confirmed),
            reject: record.confirmed.filter(|confirmed| !*confirmed).map(|_| true),
        },
    }
}
