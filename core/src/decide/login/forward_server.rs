//! The `forward_server` policy: forwards logins to another server.

mod local_copy;
mod transactions;

use serde_json::Value;

use self::local_copy::LocalCopy;
use super::attempt::append_audit_detail;
use super::check_request::Check;
use super::grant::Evidence;
use super::verdict::{LoginDetail, LoginStatus, Verdict};
use crate::assumption::TokenlessRule;
use crate::audit::detail::Step;
use crate::audit::reason::FailureReason;
use crate::availability::Availability;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, non_empty, tokens_of};
use crate::decide::password::has_encoding_errors;
use crate::decide::policy_lookup::{PolicyTarget, is_on, value};
use crate::decide::tokens::trust::required::record_upstream_factor;
use crate::decision::Stop;
use crate::facts::{ForwardedLogin, Question, RemoteReply, RemoteServer};
use crate::policy::catalogue::authentication::{
    AUTH_CACHE, FORWARD_LEARN, FORWARD_ON_NO_TOKEN, FORWARD_SERVER, FORWARD_TIMEOUT,
};
use crate::policy::forward_server::{SEAL_CONTEXT, Server, servers};
use crate::secret::{Purpose, SealError, Sealed, SecretText};
use crate::token_info::LOST;
use crate::upstream_reply::{is_success, reports_outage};
use crate::url_password::UrlParts;

/// Forwards the login if the policy is set to forward all users, including those with local tokens.
pub(crate) fn try_forward(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<Verdict>, Stop> {
    if !is_forwarded(cx, user)? {
        return Ok(None);
    }
    query_servers(cx, user, check)
}

pub(crate) fn is_forwarded(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let target = PolicyTarget::user(user);
    if is_on(cx, &FORWARD_ON_NO_TOKEN, target)? || value(cx, &FORWARD_SERVER, target)?.is_none() {
        return Ok(false);
    }
    // During a migration, the old server still accepts a lost device and does not know its replacement.
    let has_lost_token = tokens_of(cx, user)
        .iter()
        .filter_map(|serial| cx.view.token(serial))
        .any(|token| token.info.contains_key(LOST));
    Ok(!(has_lost_token && is_on(cx, &FORWARD_LEARN, target)?))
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
fn query_servers(cx: &mut Context<'_>, user: &KnownUser, check: &Check) -> Result<Option<Verdict>, Stop> {
    let Some(urls) = value(cx, &FORWARD_SERVER, PolicyTarget::user(user))? else { return Ok(None) };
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
    if let Some(assumption) = cx.assumption() {
        assumption.is_forwarded = true;
        return Ok(Some(Verdict::verified(Evidence::Upstream(None))));
    }
    let login = ForwardedLogin {
        client: cx.facts.caller.address(),
        // The upstream server resolves users itself, so send the login name as submitted.
        user: user.upstream_login().to_owned(),
        pass: pass.clone(),
        transaction: check.transaction_id.clone(),
        parameters: parameters(user, check),
        timeout_seconds: value(cx, &FORWARD_TIMEOUT, PolicyTarget::user(user))?
            .and_then(|seconds| seconds.try_into().ok()),
    };
    let reply = match cx.ask(Question::ForwardLogin { servers, login: Box::new(login) })?.remote()? {
        Availability::Available(reply) => reply,
        Availability::Unavailable(outage) => {
            cx.note(&outage.0);
            cx.record_failure_reason(FailureReason::ForwardUnavailable);
            return Ok(Some(Verdict::default()));
        }
    };
    let mut verdict = verdict_from_reply(cx, reply, check.transaction_id.as_deref());
    transactions::bind(cx, user, check, &verdict);
    if verdict.is_verified() {
        if verdict.remote_serial().is_some()
            || non_empty(check.transaction_id.as_deref()).is_some()
            || ends_with_otp(pass)
        {
            record_upstream_factor(cx, user);
        }
        let named = verdict.remote_serial().filter(|serial| tokens_of(cx, user).contains(serial));
        let matched = local.map(|(LocalCopy::Used(serial) | LocalCopy::Unused(serial))| serial);
        verdict.status = LoginStatus::Verified(Evidence::Upstream(named.or(matched)));
        cx.verified_subject = Some(crate::decision::LoginSubject::User(user.owner.clone()));
    }
    Ok(Some(verdict))
}

/// Most servers do not say whether they checked a token or only a password, so the input has to tell.
fn ends_with_otp(pass: &SecretText) -> bool {
    let (pass, is_modhex) =
        (pass.expose().as_bytes(), |byte: &u8| b"cbdefghijklnrtuv".contains(&byte.to_ascii_lowercase()));
    pass.last_chunk::<6>().is_some_and(|end| end.iter().all(u8::is_ascii_digit))
        || pass.last_chunk::<32>().is_some_and(|end| end.iter().all(is_modhex))
}

/// Returns the servers with decrypted secrets, skipping any whose secret is missing or was encrypted by another
/// cluster.
fn usable_servers(cx: &mut Context<'_>, urls: &str) -> Result<Vec<RemoteServer>, Stop> {
    let configuration = cx.view.configuration();
    let nas_identifier = configuration.settings.radius_nas_identifier();
    let mut usable = Vec::new();
    for server in servers(urls) {
        usable.push(match server {
            Server::Http { url, verify_tls, password: None } => RemoteServer::Http { url, verify_tls },
            Server::Http { url, verify_tls, password: Some(sealed) } => {
                let Some(password) = decrypt_secret(cx, &sealed, &url)? else { continue };
                let url =
                    UrlParts::parse(&url).map_or(url.clone(), |parts| parts.with_password(password.expose()));
                RemoteServer::Http { url, verify_tls }
            }
            Server::Radius { host, port, secret, require_message_authenticator: must_sign } => {
                let Some(sealed) = secret else {
                    cx.note(&format!("RADIUS server {host} has no secret"));
                    continue;
                };
                let Some(secret) = decrypt_secret(cx, &sealed, &format!("RADIUS server {host}"))? else {
                    continue;
                };
                let nas_identifier = nas_identifier.to_owned();
                let must_sign = must_sign || configuration.settings.requires_message_authenticator();
                RemoteServer::Radius {
                    host,
                    port,
                    secret,
                    nas_identifier,
                    require_message_authenticator: must_sign,
                }
            }
        });
    }
    Ok(usable)
}

/// Decrypts a server's secret. Returns `None` if it was encrypted by another cluster.
fn decrypt_secret(cx: &mut Context<'_>, sealed: &Sealed, server: &str) -> Result<Option<SecretText>, Stop> {
    match cx.facts.keyring.open(Purpose::Policy, SEAL_CONTEXT, sealed) {
        Ok(plaintext) => Ok(Some(SecretText::new(String::from_utf8_lossy(&plaintext).into_owned()))),
        Err(SealError::Corrupt(_)) => {
            cx.note(&format!("failed to decrypt the secret of {server}"));
            Ok(None)
        }
        Err(error @ SealError::UnknownKey(_)) => Err(error.into()),
    }
}

/// Returns the parameters to forward besides user and password: the realm and all other request parameters.
fn parameters(user: &KnownUser, check: &Check) -> Vec<(String, String)> {
    let mut all = vec![("realm".to_owned(), user.realm.to_string())];
    let optional = [
        ("serial", check.serial.clone()),
        ("token_type", check.token_type.clone()),
        ("transactionid", check.transaction_id.clone()),
        ("state", check.transaction_id.clone()),
        ("auth_info", check.auth_info.then(|| "true".to_owned())),
    ];
    all.extend(optional.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))));
    // The server trusts this node to name the client, and that trust must not pass to the sender of the request.
    let others = check.options.iter().filter(|(name, _)| !matches!(name.as_str(), "init" | "client"));
    all.extend(others.map(|(name, text)| (name.clone(), text.clone())));
    all
}

/// Converts the server's reply to a verdict. The reply's details are passed to the client unchanged.
fn verdict_from_reply(cx: &mut Context<'_>, reply: &RemoteReply, answered: Option<&str>) -> Verdict {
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
                let remote_detail = reply.get("detail").filter(|remote_detail| remote_detail.is_object());
                (is_success(&reply), remote_detail.map(Value::to_string))
            }
            Err(_) => {
                cx.note("the server's reply is not a valid LinOTP response");
                cx.record_failure_reason(FailureReason::ForwardUnavailable);
                return Verdict::default();
            }
        },
    };
    cx.audit.success = accepted;
    if accepted {
        append_audit_detail(cx, "Forwarded, result True");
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
    Verdict { status, detail, ..Verdict::default() }
}
