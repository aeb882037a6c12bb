//! `ANY /validate/check_status`: the state of a transaction's challenges.

use std::collections::BTreeMap;

use tessera_core::decide::login::detail::LoginDetail;
use tessera_core::decide::login::transaction::{CheckStatus, TransactionStatus};

use super::detail::{fields, merge_fields};
use super::detail_schema::DetailSchema;
use super::response::login_failed;
use super::steps::hide_refusal;
use crate::prelude::*;

#[derive(JsonSchema)]
#[schemars(extend("required" = []))]
#[expect(dead_code, reason = "only used for the schema")]
struct TransactionStatusDetail<'a> {
    /// The challenges by transaction ID.
    transactions: Members<Status<'a>>,
    #[schemars(flatten)]
    login: DetailSchema,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TransactionStatus")]
struct Status<'a> {
    received_count: u32,
    received_tan: bool,
    valid_tan: bool,
    message: &'a str,
    status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    accept: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reject: Option<bool>,
    token: Token<'a>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TransactionToken")]
struct Token<'a> {
    serial: &'a str,
    #[serde(rename = "type")]
    token_type: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<AnyJson>")]
    offline_info: Option<&'a Value>,
}

pub(crate) const CHECK_STATUS: Doc = Doc::new(
    "Returns the status of challenges.",
    &[value_with_detail::<bool, TransactionStatusDetail<'_>>()],
)
.notes(
    "`true` means that challenges exist; `detail.transactions` lists them by ID. A login is complete \
             when one is `closed` with `valid_tan`. Poll at the entry point that opened the challenge. The \
             calling station does not have to match. For a push token, poll until the phone has answered, \
             then send the transaction with an empty `pass` to complete one login.",
)
.with_params(&[
    TRANSACTION_PARAMS,
    USER,
    &[
        optional("pass", Secret, "the PIN"),
        optional("serial", Text, "restrict to this serial number"),
        optional("use_offline", Text, "if present, include offline login data"),
    ],
])
.differs_from_linotp("Only challenges that were opened at `/validate` are shown.");

pub(crate) async fn check_status(mut call: Call) -> Result<Reply, Failure> {
    let pass = call.params.take_secret("pass");
    let params = &call.params;
    let request = CheckStatus {
        transaction_id: params.transaction().map(str::to_owned),
        pass,
        user: call.user(),
        serial: params.get_owned("serial"),
        offline: params.has("use_offline"),
    };
    match call.run(request).await {
        Ok(found) => Ok(render(&found)),
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

pub(crate) fn render(found: &TransactionStatus) -> Reply {
    if let Some(remote @ LoginDetail::Remote(_)) = &found.detail {
        return reply::success(true, 0, Some(merge_fields(Vec::new(), Some(remote))));
    }
    if found.challenges.is_empty() {
        let detail = found.detail.as_ref().map(|detail| merge_fields(Vec::new(), Some(detail)));
        return reply::success(false, 0, detail).outcome(ReplyOutcome::Rejected);
    }
    let transactions: BTreeMap<&str, Status<'_>> = found
        .challenges
        .iter()
        .map(|challenge| {
            let status = Status {
                received_count: challenge.received_count,
                received_tan: challenge.received,
                valid_tan: challenge.valid,
                message: &challenge.message,
                status: if challenge.open { "open" } else { "closed" },
                accept: challenge.confirmed.filter(|confirmed| *confirmed),
                reject: challenge.confirmed.map(|confirmed| !confirmed).filter(|refused| *refused),
                token: Token {
                    serial: challenge.serial.as_str(),
                    token_type: challenge.token_type,
                    offline_info: challenge.offline_data.as_ref(),
                },
            };
            (challenge.transaction_id.as_str(), status)
        })
        .collect();
    let base_fields = fields([("transactions", json!(transactions))]);
    reply::success(true, 0, Some(merge_fields(base_fields, found.detail.as_ref())))
}
