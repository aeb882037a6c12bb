//! The `forward_server` policy: forwards logins to another server.

pub(super) mod local_copy;
pub(crate) mod policy;
mod reply;
pub(super) mod request;
pub(super) mod servers;
pub(super) mod transactions;

use self::local_copy::LocalCopy;
use self::reply::verdict_from_reply;
use self::servers::usable_servers;
use super::check_request::Check;
use super::grant::Evidence;
use super::verdict::{LoginStatus, Verdict};
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::context::assumption::TokenlessRule;
use crate::decide::directory::user::{KnownUser, non_empty, tokens_of};
use crate::decide::password::{self, PasswordResult, has_encoding_errors};
use crate::decide::person::required::record_upstream_factor;
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::tokens::passkey_standing;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::decision::facts::Question;
use crate::decision::upstream_request::Endpoint;
use crate::policy::catalogue::authentication::AUTH_CACHE;
use crate::record::EntryPoint;
use crate::record::token_info::LOST;
use crate::secret::SecretText;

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
    let Some(policy::Forwarding { urls, learns, .. }) = policy::find(cx, user)? else { return Ok(None) };
    let Some(pass) = &check.pass else {
        cx.record_failure_reason(FailureReason::MissingPass);
        return Ok(Some(Verdict::default()));
    };
    if has_encoding_errors(cx, pass.expose()) {
        cx.record_failure_reason(FailureReason::NotForwarded);
        return Ok(Some(Verdict::default()));
    }
    if let Some(transaction) = transactions::find_foreign(cx, user, check) {
        cx.record_failure_with(FailureReason::UnknownTransaction, transaction);
        return Ok(Some(Verdict::default()));
    }
    if check.relies_on_transaction() && !transactions::is_own(cx, user, check) {
        cx.record_failure_with(
            FailureReason::UnknownTransaction,
            check.transaction_id.as_deref().unwrap_or_default(),
        );
        return Ok(Some(Verdict::default()));
    }
    let local = local_copy::find(cx, user, pass.expose());
    // With `auth_cache`, repeated credentials are wanted, and the server decides on them.
    if let Some(LocalCopy::Used(serial)) = &local
        && value(cx, &AUTH_CACHE, PolicyTarget::user(user))?.is_none_or(|cache| cache.seconds == 0)
    {
        cx.note(&format!("not forwarded, because this OTP of token {serial} was already used"));
        cx.record_failure_reason(FailureReason::WrongOtp);
        return Ok(Some(Verdict::default()));
    }
    let servers = usable_servers(cx, &urls)?;
    if servers.is_empty() {
        cx.record_failure_reason(FailureReason::ForwardMisconfigured);
        return Ok(Some(Verdict::default()));
    }
    if check.source.entry == EntryPoint::Oidc && fails_assumed_first_step(cx, user, pass)? {
        cx.record_failure_reason(FailureReason::WrongPassword);
        return Ok(Some(Verdict::default()));
    }
    if let Some(assumption) = cx.assumption() {
        assumption.is_forwarded = true;
        return Ok(Some(Verdict::verified(Evidence::Upstream(None))));
    }
    let login = request::build(cx, user, check, Endpoint::Check)?;
    let reply = match cx.ask(Question::ForwardLogin { servers, login: Box::new(login) })?.remote()? {
        Availability::Available(reply) => reply,
        Availability::Unavailable(outage) => {
            cx.note(&outage.0);
            cx.record_failure_reason(FailureReason::ForwardUnavailable);
            return Ok(Some(Verdict::default()));
        }
    };
    let mut verdict = verdict_from_reply(cx, reply, check);
    transactions::bind(cx, user, check, &verdict);
    if verdict.is_verified() {
        // Learning then looks at the input itself, and has to see the OTP unused.
        let is_learned = learns && is_forwarded(cx, user)?;
        if verdict.remote_serial().is_some() || (suggests_token(check) && !is_learned) {
            record_upstream_factor(cx, user);
        }
        let named = verdict.remote_serial().filter(|serial| tokens_of(cx, user).contains(serial));
        let matched = local.map(|(LocalCopy::Used(serial) | LocalCopy::Unused(serial))| serial);
        verdict.status = LoginStatus::Verified(Evidence::Upstream(named.or(matched)));
        cx.verified_subject = Some(crate::decision::LoginSubject::User(user.owner.clone()));
        if !is_learned {
            local_copy::consume(cx, user, pass.expose());
        }
    }
    Ok(Some(verdict))
}

/// Stands in for OpenID Connect's first step in a dry run. That step is local, even if the code is forwarded.
fn fails_assumed_first_step(cx: &mut Context<'_>, user: &KnownUser, pass: &SecretText) -> Result<bool, Stop> {
    let Some(held) = cx.assumption().map(|assumption| assumption.token.clone()) else { return Ok(false) };
    let has_passkey = held.map_or(Ok(false), |serial| passkey_standing::works_alone(cx, user, &serial))?;
    Ok(!has_passkey && !password::verify(cx, user, pass.expose())?.is_correct())
}

/// Rejects a forwarded second step if the server may have accepted a mere password, as its `passthru` policy would.
pub(crate) fn require_second_factor(
    cx: &mut Context<'_>,
    user: &KnownUser,
    submitted: &SecretText,
    verdict: Verdict,
) -> Result<Verdict, Stop> {
    if verdict.evidence() != Some(&Evidence::Upstream(None)) {
        return Ok(verdict);
    }
    let mut reason = FailureReason::WrongOtp;
    if ends_with_otp(submitted) {
        // A password can end in digits too.
        let had_wrong_guess = cx.login.has_wrong_guess;
        let result = password::verify(cx, user, submitted.expose())?;
        cx.login.has_wrong_guess = had_wrong_guess;
        if result == PasswordResult::Unavailable {
            reason = FailureReason::ResolverUnavailable;
        } else if !result.is_correct() {
            return Ok(verdict);
        }
    }
    cx.note("the other server accepted input that may be only a password");
    (cx.audit.success, cx.audit.action_detail, cx.verified_subject) = (false, "".into(), None);
    cx.record_failure_reason(reason);
    Ok(Verdict::default())
}

/// Most servers do not say whether they checked a token or only a password, so the input has to tell.
pub(super) fn suggests_token(check: &Check) -> bool {
    (non_empty(check.transaction_id.as_deref()).is_some() && !check.cancels_enrollment())
        || check.pass.as_ref().is_some_and(ends_with_otp)
}

fn ends_with_otp(pass: &SecretText) -> bool {
    let (pass, is_modhex) =
        (pass.expose().as_bytes(), |byte: &u8| b"cbdefghijklnrtuv".contains(&byte.to_ascii_lowercase()));
    pass.last_chunk::<6>().is_some_and(|end| end.iter().all(u8::is_ascii_digit))
        || pass.last_chunk::<32>().is_some_and(|end| end.iter().all(is_modhex))
}
