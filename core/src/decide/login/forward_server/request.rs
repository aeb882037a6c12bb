//! Builds the request for the other server, and reads its reply.

use serde_json::{Map, Value};

use crate::audit::detail::Step;
use crate::audit::login_method;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::attempt::append_audit_detail;
use crate::decide::login::check_request::Check;
use crate::decide::login::grant::Evidence;
use crate::decide::login::verdict::{LoginDetail, LoginStatus, Verdict};
use crate::decide::prelude::*;
use crate::decision::facts::{ForwardedLogin, RemoteReply};
use crate::decision::upstream_reply::{is_success, reports_outage};
use crate::decision::upstream_request::{Endpoint, HttpOptions};

/// The options that are never forwarded.
const WITHHELD: [&str; 6] = [
    "init",
    // The server trusts this node to name the client, and that trust must not pass to the sender of the request.
    "client",
    // LinOTP would reply with an image.
    "qr",
    // privacyIDEA would skip the PIN, or might accept another user's transaction.
    "otponly",
    "cancel_enrollment",
    "credentialid",
];

pub(crate) fn build(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    endpoint: Endpoint,
) -> Result<ForwardedLogin, Stop> {
    let headers = check.plugin.as_ref().map(|plugin| plugin.headers.clone()).unwrap_or_default();
    Ok(ForwardedLogin {
        client: cx.facts.caller.upstream_address(),
        // The upstream server resolves users itself, so send the login name as submitted.
        // If a cancellation names the user, privacyIDEA offers the enrollment again.
        user: if check.cancels_enrollment() { "" } else { user.upstream_login() }.to_owned(),
        pass: check.pass.clone().filter(|_| !check.relies_on_transaction()).unwrap_or_default(),
        transaction: check.transaction_id.clone(),
        parameters: parameters(user, check),
        timeout_seconds: super::policy::find(cx, user)?
            .and_then(|found| found.timeout_seconds?.try_into().ok()),
        http: HttpOptions { endpoint, headers },
    })
}

/// Returns the parameters to forward besides user and password: the realm and all other request parameters.
fn parameters(user: &KnownUser, check: &Check) -> Vec<(String, String)> {
    // Without the user's name, any other parameter could select someone else's token.
    if check.cancels_enrollment() {
        let transaction = check.transaction_id.clone().unwrap_or_default();
        return vec![
            ("transaction_id".to_owned(), transaction),
            ("cancel_enrollment".to_owned(), "true".to_owned()),
        ];
    }
    let mut all = vec![("realm".to_owned(), user.realm.to_string())];
    let plugin = check.plugin.as_deref();
    let optional = [
        ("serial", check.serial.clone()),
        ("token_type", check.token_type.clone()),
        ("transactionid", check.transaction_id.clone()),
        ("state", check.transaction_id.clone()),
        ("auth_info", check.auth_info.then(|| "true".to_owned())),
        ("transaction_id", plugin.and(check.transaction_id.clone())),
        ("type", plugin.and_then(|plugin| plugin.token_type.clone())),
    ];
    all.extend(optional.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))));
    all.extend(plugin.into_iter().flat_map(|plugin| plugin.webauthn.clone()));
    let others = check.options.iter().filter(|(name, _)| !WITHHELD.contains(&name.as_str()));
    all.extend(others.map(|(name, text)| (name.clone(), text.clone())));
    all
}

/// Turns the other server's reply into a verdict.
pub(super) fn verdict_from_reply(cx: &mut Context<'_>, reply: &RemoteReply, check: &Check) -> Verdict {
    let (answered, mut relayed) = (check.transaction_id.as_deref(), None);
    let mut failure = FailureReason::ForwardRejected;
    let (accepted, remote_detail) = match reply {
        RemoteReply::Accepted => (true, None),
        RemoteReply::Rejected => (false, None),
        RemoteReply::Challenged { state, message } => {
            let remote_detail = serde_json::json!({ "transactionid": state, "message": message });
            (false, Some(remote_detail.to_string()))
        }
        RemoteReply::Http(body) => match serde_json::from_str::<Value>(body) {
            Ok(reply) => {
                if reports_outage(&reply) {
                    failure = FailureReason::ForwardUnavailable;
                }
                if check.plugin.is_some() && reply.pointer("/result/authentication").is_some() {
                    relayed = Some(Box::new(SecretText::from(body.as_str())));
                }
                let remote_detail = reply.get("detail").and_then(Value::as_object).cloned();
                (is_success(&reply), remote_detail.map(|detail| detail_for_client(detail, check)))
            }
            Err(_) => {
                cx.note("the server's reply is not a valid LinOTP response");
                return Verdict::rejected(cx, FailureReason::ForwardUnavailable);
            }
        },
    };
    // Only privacyIDEA knows cancellations. Another server may accept one as the login of an unknown user.
    let accepted = accepted && (relayed.is_some() || !check.cancels_enrollment());
    cx.audit.success = accepted;
    if accepted {
        append_audit_detail(cx, login_method::BY_OTHER_SERVER);
    } else {
        cx.record_failure_reason(failure);
    }
    let status =
        if accepted { LoginStatus::Verified(Evidence::Upstream(None)) } else { LoginStatus::Rejected };
    let detail = remote_detail.map(LoginDetail::Remote);
    // A server may repeat the transaction when it rejects the answer.
    let challenge = detail.as_ref().and_then(LoginDetail::remote_challenge);
    if !accepted && challenge.is_some_and(|(id, _)| Some(id.as_str()) != answered) {
        cx.login.step = Some(Step::Intermediate);
    }
    Verdict { status, detail, relayed, ..Verdict::default() }
}

fn detail_for_client(mut detail: Map<String, Value>, check: &Check) -> String {
    // LinOTP's clients know a challenge only by this name.
    if let Some(id) = detail.get("multi_challenge").and_then(|all| all.pointer("/0/transaction_id")).cloned()
    {
        detail.entry("transactionid").or_insert(id);
    }
    // RADIUS replies are stored for retransmissions, so leave out images and the seeds of new tokens.
    if check.source.is_text_only {
        detail.retain(|name, _| {
            matches!(name.as_str(), "transactionid" | "transaction_id" | "message" | "serial")
        });
    }
    Value::Object(detail).to_string()
}
