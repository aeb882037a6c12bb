//! Relays each step of a forwarded login: triggered challenges, polls, answers and offline refills.

use serde_json::Value;

use super::attempt::append_audit_detail;
use super::authorize::{LoginUser, implied_user};
use super::check_request::Check;
use super::forward_learn;
use super::forward_server::policy::{find_service_account, usable_servers};
use super::forward_server::{is_forwarded, policy, query_servers, request, transactions};
use super::grant::{Claim, Evidence};
use super::pipeline::{Extras, Login};
use super::verdict::{LoginDetail, Verdict};
use crate::audit::CHALLENGE_CREATED;
use crate::decide::auth_context::AuthContext;
use crate::decide::challenge::{find_by_transaction, forwarded, origin};
use crate::decide::directory::user::{KnownUser, UserResolution, tokens_of};
use crate::decide::person::required::record_upstream_factor;
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::audit_serials;
use crate::decision::facts::{ForwardedLogin, RemoteReply, RemoteServer};
use crate::decision::upstream_reply::{is_success, reports_outage};
use crate::decision::upstream_request::Endpoint;

/// privacyIDEA's error code for a token that may no longer be used offline.
const REFILL_DENIED: i64 = 905;

pub(super) fn forward_and_learn(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Verdict, Stop> {
    let verdict = query_servers(cx, user, check)?.unwrap_or_default();
    if is_forwarded(cx, user)? {
        forward_learn::learn(cx, user, check, &verdict)?;
    }
    Ok(verdict)
}

/// Forwards an application's login by serial like its owner's, or the code would stay valid at the other server.
pub(super) fn forward_for_owner(
    cx: &mut Context<'_>,
    check: &Check,
    serials: &[Serial],
) -> Result<Option<Verdict>, Stop> {
    let is_own_challenge =
        check.transaction_id.as_ref().is_some_and(|id| !find_by_transaction(cx, id).is_empty());
    if cx.login_rules().first_factor.is_none() || is_own_challenge {
        return Ok(None);
    }
    let auth = AuthContext::new(cx, &check.source, None);
    let Some(owner) = implied_user(cx, auth, serials)? else { return Ok(None) };
    if !is_forwarded(cx, &owner)? {
        return Ok(None);
    }
    owner.record_in(&mut cx.audit);
    audit_serials(cx, serials);
    let serial = if let [only] = serials { Some(only.to_string()) } else { None };
    forward_and_learn(cx, &owner, &Check { serial, ..check.clone() }).map(Some)
}

/// Lets the other server challenge the user's tokens. Returns `None` if the policy has no service account there.
pub(super) fn trigger(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<Verdict>, Stop> {
    let Some(urls) = server_urls(cx, user)? else { return Ok(None) };
    let Some((account, urls)) = find_service_account(cx, &urls)? else { return Ok(None) };
    let login = request::build(cx, user, check, Endpoint::TriggerChallenge(account))?;
    let reply = ask(cx, &urls, login)?.unwrap_or_default();
    // An error must not look like a user without tokens, whom some plugins let in.
    if !reply.pointer("/result/value").is_some_and(Value::is_u64) {
        return Err(unavailable(cx, error_message(&reply)));
    }
    let verdict = Verdict {
        detail: remote_detail(&reply),
        relayed: Some(Box::new(SecretText::new(reply.to_string()))),
        ..Verdict::default()
    };
    transactions::bind(cx, user, check, &verdict);
    cx.note("forwarded");
    match verdict.remote_challenge() {
        Some(_) => append_audit_detail(cx, CHALLENGE_CREATED),
        None => cx.record_failure_reason(FailureReason::NoMatchingToken),
    }
    Ok(Some(verdict))
}

/// Asks privacyIDEA whether a push was approved. Returns `None` if it is pending, or is not the other server's.
pub(super) fn poll(cx: &mut Context<'_>, transaction: &str) -> Result<Option<bool>, Stop> {
    let Some(origin) = forwarded::find(cx, transaction, EntryPoint::Plugin) else { return Ok(None) };
    let Some(user) = forwarded::opener(cx, &origin)? else { return Ok(None) };
    // The user's browser may be polling, but the login's client has selected the policy.
    let reply = cx.as_login_from(&origin.client, |cx| {
        let Some(urls) = server_urls(cx, &user)? else { return Ok(None) };
        let login = ForwardedLogin {
            transaction: Some(transaction.to_owned()),
            parameters: vec![("transaction_id".to_owned(), transaction.to_owned())],
            ..request::build(cx, &user, &Check::default(), Endpoint::PollTransaction)?
        };
        ask(cx, &urls, login)
    })?;
    let Some(reply) = reply else { return Ok(None) };
    match reply.pointer("/detail/challenge_status").and_then(Value::as_str) {
        _ if is_success(&reply) => Ok(Some(true)),
        _ if reply.pointer("/result/error").is_some() => Err(unavailable(cx, error_message(&reply))),
        None | Some("pending") => Ok(None),
        Some(_) => Ok(Some(false)),
    }
}

/// Returns the user for whom this application has opened the transaction on another server, if still forwarded.
pub(super) fn find_user(
    cx: &mut Context<'_>,
    transaction: &str,
    entry: EntryPoint,
) -> Result<Option<KnownUser>, Stop> {
    let Some(found) = forwarded::find(cx, transaction, entry) else { return Ok(None) };
    if !origin::is_at_same_application(cx, &forwarded::origin_id(transaction)) {
        return Ok(None);
    }
    let Some(user) = forwarded::opener(cx, &found)? else { return Ok(None) };
    Ok(server_urls(cx, &user)?.map(|_| user))
}

/// Claims a request that names only its transaction for the user who opened it.
pub(super) fn claim(cx: &mut Context<'_>, opener: &KnownUser) -> Claim {
    let user = LoginUser::known(opener.clone());
    opener.record_in(&mut cx.audit);
    user.record_login(cx);
    user.into()
}

/// Asks LinOTP for the status of `user`'s transaction. Returns its details if the caller may see them.
pub(super) fn status(
    cx: &mut Context<'_>,
    named: &LoginUser,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<LoginDetail>, Stop> {
    let is_anonymous = named.resolution == UserResolution::NoUser;
    let is_same = |named: &KnownUser| named.matches_owner(&user.owner) && named.realm == user.realm;
    if !is_anonymous && !named.as_known_user().is_some_and(is_same) {
        cx.record_failed_lookup(FailureReason::ChallengeNotVisible);
        return Ok(None);
    }
    let claim = Claim { is_out_of_band: true, ..claim(cx, user) };
    let outcome = Login::new(&check.source, Extras::None).run_for(cx, claim, |cx, _| {
        let mut login = request::build(cx, user, check, Endpoint::CheckStatus)?;
        // Without a user, LinOTP expects the token's own PIN regardless of `otppin`.
        if is_anonymous {
            login.user.clear();
        }
        let urls = server_urls(cx, user)?.unwrap_or_default();
        let Some(reply) = ask(cx, &urls, login)?.filter(is_success) else {
            return Ok(Verdict::rejected(cx, FailureReason::ChallengeNotVisible));
        };
        cx.audit.success = true;
        let detail = remote_detail(&reply);
        let challenges = reply.pointer("/detail/transactions").and_then(Value::as_object);
        // The client lets the user in when it sees an answered challenge.
        let answered = challenges.into_iter().flat_map(|all| all.values()).find(|challenge| {
            ["valid_tan", "accept"].iter().any(|name| challenge.get(name) == Some(&Value::Bool(true)))
        });
        let Some(answered) = answered else { return Ok(Verdict { detail, ..Verdict::default() }) };
        let serial = answered.pointer("/token/serial").and_then(Value::as_str).map(Serial::from);
        let local_copy = serial.filter(|serial| tokens_of(cx, user).contains(serial));
        record_upstream_factor(cx, user)?;
        Ok(Verdict { detail, ..Verdict::verified(Evidence::Upstream(local_copy)) })
    })?;
    Ok(outcome.verdict.detail)
}

/// Returns privacyIDEA's reply to an offline refill, or `None` if the client may no longer use the token.
pub(super) fn refill(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    refill_token: &SecretText,
) -> Result<Option<SecretText>, Stop> {
    let urls = server_urls(cx, user)?.unwrap_or_default();
    let login = request::build(cx, user, check, Endpoint::OfflineRefill(refill_token.clone()))?;
    cx.note("forwarded");
    let is_denied =
        |reply: &Value| reply.pointer("/result/error/code").and_then(Value::as_i64) == Some(REFILL_DENIED);
    let Some(reply) = ask(cx, &urls, login)?.filter(|reply| !is_denied(reply)) else {
        cx.record_failure_reason(FailureReason::RefillTokenUnknown);
        return Ok(None);
    };
    if !is_success(&reply) {
        return Err(Refusal::Denied(error_message(&reply).into()).into());
    }
    cx.audit.success = true;
    Ok(Some(SecretText::new(reply.to_string())))
}

fn server_urls(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<Box<str>>, Stop> {
    let urls = policy::find(cx, user)?.map(|found| found.urls);
    let applies = urls.is_some() && (is_forwarded(cx, user)? || tokens_of(cx, user).is_empty());
    Ok(urls.filter(|_| applies))
}

/// Returns `None` if there is no HTTP server. A RADIUS server would take any request for a login.
fn ask(cx: &mut Context<'_>, urls: &str, login: ForwardedLogin) -> Result<Option<Value>, Stop> {
    let mut servers = usable_servers(cx, urls)?;
    servers.retain(|server| matches!(server, RemoteServer::Http { .. }));
    if servers.is_empty() {
        return Ok(None);
    }
    match cx.ask(Question::ForwardLogin { servers, login: Box::new(login) })?.remote()? {
        Availability::Available(RemoteReply::Http(body)) => match serde_json::from_str::<Value>(body) {
            Ok(reply) if reports_outage(&reply) => Err(unavailable(cx, error_message(&reply))),
            Ok(reply) => Ok(Some(reply)),
            Err(_) => Err(unavailable(cx, "the server's reply is not JSON")),
        },
        // The server does not have this endpoint.
        Availability::Available(_) => Ok(None),
        Availability::Unavailable(outage) => Err(unavailable(cx, &outage.0)),
    }
}

/// The cause goes only to the audit log, because it may name internal servers.
fn unavailable(cx: &mut Context<'_>, cause: &str) -> Stop {
    cx.note(cause);
    cx.record_failure_reason(FailureReason::ForwardUnavailable);
    Refusal::Unavailable(FailureReason::ForwardUnavailable.sentence().into()).into()
}

fn error_message(reply: &Value) -> &str {
    reply
        .pointer("/result/error/message")
        .and_then(Value::as_str)
        .unwrap_or("the server's reply has no result")
}

fn remote_detail(reply: &Value) -> Option<LoginDetail> {
    reply
        .get("detail")
        .filter(|detail| detail.is_object())
        .map(|detail| LoginDetail::Remote(detail.to_string()))
}
