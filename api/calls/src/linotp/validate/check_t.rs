//! `ANY /validate/check_t`: checks a challenge response.

use tessera_core::decide::login::detail::LoginDetail;
use tessera_core::decide::login::transaction::{CheckTransaction, TransactionVerdict};
use tessera_core::decide::login::validate::Check;

use super::check::options;
use super::detail::{Member, fields, merge_fields, verdict_fields};
use super::detail_schema::DetailSchema;
use super::response::{login_failed, qr_options, render};
use super::steps::{CALLING_STATION_ID, hide_refusal, source};
use crate::prelude::*;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TransactionCheck")]
struct CheckResult {
    value: bool,
    failcount: u32,
}

pub(crate) const CHECK_T: Doc = Doc::new(
    "Checks the response to a challenge.",
    &[
        value_with_detail::<CheckResult, DetailSchema>(),
        value_with_detail::<bool, DetailSchema>(),
        Content::Other("text/html"),
        Content::Other("image/png"),
    ],
)
.with_params(&[
    TRANSACTION_PARAMS,
    &[
        required("pass", Secret, "the challenge response"),
        optional("token_type", Text, "filter challenges by token type"),
        optional("auth_info", Flag, "return the PIN and OTP lengths"),
        CALLING_STATION_ID,
    ],
    QR_PARAMS,
])
.extra_params("an option specific to the token type")
.idempotent()
.differs_from_linotp("If a transaction has several challenges, a wrong answer counts against all of them.");

pub(crate) async fn check_t(mut call: Call) -> Result<Reply, Failure> {
    let pass = call.params.take_secret("pass");
    let params = &call.params;
    let request = CheckTransaction(Check {
        transaction_id: params.transaction().map(str::to_owned),
        pass,
        token_type: params.get_owned("token_type"),
        auth_info: params.equals("auth_info", "true"),
        options: options(&call),
        source: source(&call),
        idempotency_key: call.idempotency_key.clone(),
        ..Check::default()
    });
    let transaction = request.0.transaction_id.clone().unwrap_or_default();
    let qr = qr_options(&call.params);
    match call.run(request).await {
        Ok(TransactionVerdict::Unknown(policy_detail)) => {
            Ok(unknown_transaction(&transaction, policy_detail.as_ref()))
        }
        Ok(TransactionVerdict::Checked { verdict, .. }) if verdict.challenge.is_some() => {
            Ok(render(&verdict, qr.as_ref()))
        }
        Ok(TransactionVerdict::OtherType(policy_detail)) => {
            let base_fields = [("value", json!(false)), ("failcount", json!(0)), ("token_type", json!(""))];
            Ok(rejection_reply(merge_fields(fields(base_fields), policy_detail.as_ref())))
        }
        Ok(TransactionVerdict::Checked { verdict, token: (serial, token_type), fail_count }) => {
            let (value, failcount) = (verdict.accepted(), fail_count);
            let base_fields = [
                ("value", json!(value)),
                ("failcount", json!(failcount)),
                ("token_type", json!(token_type)),
                ("serial", json!(serial.as_str())),
            ];
            let extra_fields = verdict_fields(&verdict);
            let detail = merge_fields(
                fields(base_fields).into_iter().chain(extra_fields).collect(),
                verdict.detail.as_ref(),
            );
            let reply = reply::success(CheckResult { value, failcount }, 1, Some(detail));
            Ok(reply.rejected_unless(value))
        }
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

fn unknown_transaction(transaction: &str, policy_detail: Option<&LoginDetail>) -> Reply {
    let failure = format!("No challenge for transaction '{transaction}' found");
    rejection_reply(merge_fields(
        fields([("value", json!(false)), ("failure", json!(failure))]),
        policy_detail,
    ))
}

fn rejection_reply(detail: Members<Member>) -> Reply {
    reply::success(CheckResult { value: false, failcount: 0 }, 1, Some(detail))
        .outcome(ReplyOutcome::Rejected)
}
