//! The `forward_server` policy: forwards logins to another server.

mod factors;
pub(super) mod local_copy;
pub(crate) mod policy;
mod push;
pub(super) mod request;
pub(super) mod transactions;

pub(crate) use self::factors::require_second_factor;
use self::factors::{Input, ends_with_otp};
use self::local_copy::LocalCopy;
use self::policy::usable_servers;
use self::request::verdict_from_reply;
use super::check_request::Check;
use super::grant::Evidence;
use super::verdict::{LoginStatus, Verdict};
use crate::context::assumption::TokenlessRule;
use crate::decide::directory::user::{KnownUser, non_empty, tokens_of};
use crate::decide::password::has_encoding_errors;
use crate::decide::person::required::{has_lost_forwarding, record_upstream_factor};
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::decision::LoginSubject;
use crate::decision::facts::RemoteServer;
use crate::decision::upstream_request::Endpoint;
use crate::policy::catalogue::authentication::AUTH_CACHE;
use crate::record::token_info::LOST;

/// Returns true if the policy forwards this user's logins regardless of local tokens.
pub(crate) fn is_forwarded(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let Some(forwarding) = policy::find(cx, user)?.filter(|found| !found.is_only_without_token) else {
        return Ok(false);
    };
    // During a migration, the old server still accepts a lost device and does not know its replacement.
    let has_lost_token = tokens_of(cx, user)
        .iter()
        .filter_map(|serial| cx.view.token(serial))
        .any(|token| token.info.contains_key(LOST));
    Ok(!(has_lost_token && forwarding.learns))
}

/// Forwards the login of a user without tokens, if the policy applies.
pub(crate) fn try_forward_without_token(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<Verdict>, Stop> {
    Ok(query_servers(cx, user, check)?.inspect(|_| cx.record_rule(TokenlessRule::Forwarding)))
}

/// Queries the servers listed in the policy. Returns `None` if no policy applies.
pub(super) fn query_servers(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<Verdict>, Stop> {
    let Some(policy::Forwarding { urls, learns, pushes, .. }) = policy::find(cx, user)? else {
        return Ok(None);
    };
    let reject = |cx: &mut Context<'_>, reason, value: &str| {
        cx.record_failure_with(reason, value);
        Ok(Some(Verdict::default()))
    };
    let Some(pass) = &check.pass else { return reject(cx, FailureReason::MissingPass, "") };
    if has_encoding_errors(cx, pass.expose()) {
        return reject(cx, FailureReason::NotForwarded, "");
    }
    if has_lost_forwarding(cx, user) {
        cx.note("not forwarded, because the user's last token was removed");
        return reject(cx, FailureReason::UserHasNoToken, "");
    }
    if let Some(transaction) = unknown_transaction(cx, user, check) {
        return reject(cx, FailureReason::UnknownTransaction, transaction);
    }
    let local = local_copy::find(cx, user, pass.expose());
    // With `auth_cache`, repeated credentials are wanted, and the server decides on them.
    if let Some(LocalCopy::Used(serial)) = &local
        && value(cx, &AUTH_CACHE, PolicyTarget::user(user))?.is_none_or(|cache| cache.seconds == 0)
    {
        cx.note(&format!("not forwarded, because this OTP of token {serial} was already used"));
        return reject(cx, FailureReason::WrongOtp, "");
    }
    let servers = usable_servers(cx, &urls)?;
    if servers.is_empty() {
        return reject(cx, FailureReason::ForwardMisconfigured, "");
    }
    let matched = local.map(|(LocalCopy::Used(serial) | LocalCopy::Unused(serial))| serial);
    let Some(input) = Input::read(cx, user, (check, pass), matched.as_ref(), pushes)? else {
        return Ok(Some(Verdict::default()));
    };
    let checks_methods = cx.login_rules().first_factor.is_some();
    if let Some(assumption) = cx.assumption() {
        assumption.is_forwarded = true;
        let copy = assumption.token.clone().filter(|_| checks_methods);
        return Ok(Some(Verdict::verified(Evidence::Upstream(copy))));
    }
    let rejoined = pushes.then(|| push::with_comma(cx, check)).flatten();
    let mut verdict = ask(cx, user, rejoined.as_ref().unwrap_or(check), &servers)?;
    // The server's token may have no PIN. The local copy vouches for the code, so this is no further guess.
    if let Some(code) = &input.code
        && cx.login.failure == Some(FailureReason::ForwardRejected)
        && verdict.remote_challenge().is_none()
    {
        (cx.audit.action_detail, cx.login.failure) = ("".into(), None);
        verdict = ask(cx, user, &Check { pass: Some(code.clone()), ..check.clone() }, &servers)?;
    }
    let was_accepted = verdict.is_verified();
    if was_accepted {
        let named = verdict.remote_serial().filter(|serial| tokens_of(cx, user).contains(serial));
        verdict.status = LoginStatus::Verified(Evidence::Upstream(named.or(matched)));
    }
    let verdict = input.judge(cx, user, pass, verdict)?;
    transactions::bind(cx, user, check, &verdict);
    // Learning then looks at the input itself, and has to see the OTP unused.
    let is_learned = verdict.is_verified() && learns && is_forwarded(cx, user)?;
    if verdict.is_verified() {
        if verdict.remote_serial().is_some() || ((pushes || suggests_token(check)) && !is_learned) {
            record_upstream_factor(cx, user)?;
        }
        cx.verified_subject = Some(LoginSubject::User(user.owner.clone()));
    }
    if was_accepted && !is_learned {
        local_copy::consume(cx, user, pass.expose());
    }
    Ok(Some(verdict))
}

/// Returns a transaction that the request names, but that the other server did not start for this user.
fn unknown_transaction<'a>(cx: &mut Context<'_>, user: &KnownUser, check: &'a Check) -> Option<&'a str> {
    transactions::find_foreign(cx, user, check).map(String::as_str).or_else(|| {
        (check.relies_on_transaction() && !transactions::is_own(cx, user, check))
            .then(|| check.transaction_id.as_deref().unwrap_or_default())
    })
}

fn ask(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    servers: &[RemoteServer],
) -> Result<Verdict, Stop> {
    let login = Box::new(request::build(cx, user, check, Endpoint::Check)?);
    Ok(match cx.ask(Question::ForwardLogin { servers: servers.to_vec(), login })?.remote()? {
        Availability::Available(reply) => verdict_from_reply(cx, reply, check),
        Availability::Unavailable(outage) => {
            cx.note(&outage.0);
            Verdict::rejected(cx, FailureReason::ForwardUnavailable)
        }
    })
}

/// Most servers do not say whether they checked a token or only a password, so the input has to tell.
pub(super) fn suggests_token(check: &Check) -> bool {
    (non_empty(check.transaction_id.as_deref()).is_some() && !check.cancels_enrollment())
        || check.pass.as_ref().is_some_and(ends_with_otp)
}
