//! Handles sign-in, sign-out and language selection.

use http::StatusCode;
use http::header::{HeaderValue, SET_COOKIE};
use tessera_api_http::auth::cookie;
use tessera_api_http::auth::session::{self, Proof, Session};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::page::{LANGUAGE_COOKIE, own_page};
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other, web_page};
use tessera_core::decide::admins::session::{AdminLogin, Admitted, Revoke};
use tessera_core::decide::login::second_factor::{SecondFactor, SecondStep};

use super::view::{Login, Problem, SecondPage};
use crate::layout::MinimalLayout;

/// `ANY /manage/login`.
pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    let next = call.params.text("next").and_then(own_page).unwrap_or("/manage/").to_owned();
    if let Some(proof) = call.params.owned("proof") {
        return second_step(&mut call, &proof, &next).await;
    }
    let login = call.params.text("username").unwrap_or_default().to_owned();
    let password = call.params.take_secret("password");
    let Some(password) = password else {
        // Mention the expired session only if the user was redirected here.
        let ended = call.page_request.was_signed_in && call.params.has("next");
        let problem = ended.then_some(Problem::Ended);
        return Ok(page(&call, &Login { login: &login, next: &next, problem }));
    };
    let admitted = match call.run_as(LOGIN, AdminLogin { login: login.clone(), password }).await {
        Ok(Some(admitted)) => admitted,
        // Unknown, ambiguous and wrong logins get the same reply.
        Ok(None) | Err(Failure::Refused { .. }) => {
            let wrong = Login { login: &login, next: &next, problem: Some(Problem::Wrong) };
            return Ok(page(&call, &wrong).status(StatusCode::UNAUTHORIZED).ending(ReplyOutcome::Rejected));
        }
        Err(other) => return Err(other),
    };
    let request =
        SecondFactor { administrator: admitted.administrator.clone(), otp: None, transaction: None };
    if matches!(call.run_as(LOGIN, request).await?, SecondStep::NotNeeded | SecondStep::Right) {
        return Ok(welcome(&call, &admitted, &next));
    }
    let shared = &call.shared;
    let (state, now) = (shared.node.store().view(), shared.node.store().now());
    let Ok(proof) = Proof::FIRST_STEP.issue(&*state, &shared.node.keyring(), &admitted, now) else {
        return Ok(Reply::unavailable());
    };
    let step = SecondPage { prompt: "", proof: &proof, transaction: "", next: &next, problem: None };
    // As with any challenge, this counts as a rejection until it is answered correctly.
    Ok(ask(&call, &step).ending(ReplyOutcome::Rejected))
}

/// The action name in the audit log.
const LOGIN: &str = "admin/login";

async fn second_step(call: &mut Call, proof: &str, next: &str) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("code");
    let shared = call.shared.clone();
    let (keyring, now) = (shared.node.keyring(), shared.node.store().now());
    let state = shared.node.store().view();
    let Ok(claims) = Proof::FIRST_STEP.check(&*state, &keyring, proof, now) else {
        return Ok(page(call, &Login { login: "", next, problem: Some(Problem::Ended) }));
    };
    let transaction = call.params.owned("transaction");
    let request = SecondFactor { administrator: claims.administrator(), otp, transaction };
    let step = SecondPage { prompt: "", proof, transaction: "", next, problem: None };
    match call.run_as(LOGIN, request).await? {
        SecondStep::Right | SecondStep::NotNeeded => {
            let issued = session::renew(&*state, &keyring, &claims, now, shared.settings.lifetime());
            Ok(match (issued, session::names(&*state, &keyring)) {
                (Ok(issued), Ok(names)) => {
                    shared.settings.cookies().set(see_other(next), &names, &issued.token, &issued.csrf)
                }
                (Err(_), _) | (_, Err(_)) => Reply::unavailable(),
            })
        }
        SecondStep::Wrong => {
            let wrong = SecondPage { problem: Some(Problem::WrongCode), ..step };
            Ok(ask(call, &wrong).status(StatusCode::UNAUTHORIZED).ending(ReplyOutcome::Rejected))
        }
        SecondStep::Needed { prompt, transaction } => {
            let transaction = transaction.unwrap_or_default();
            let sent = SecondPage { prompt: &prompt, transaction: &transaction, ..step };
            Ok(ask(call, &sent).ending(ReplyOutcome::Rejected))
        }
    }
}

fn page(call: &Call, login: &Login<'_>) -> Reply {
    let language = call.page_request.language;
    let frame = MinimalLayout { language, site: "Tessera", home: "/manage/" };
    web_page(frame.page(language.say("Sign in", "Anmelden"), &login.show(language)))
}

fn ask(call: &Call, step: &SecondPage<'_>) -> Reply {
    let language = call.page_request.language;
    let frame = MinimalLayout { language, site: "Tessera", home: "/manage/" };
    web_page(frame.page(language.say("Sign in", "Anmelden"), &step.show(language)))
}

fn welcome(call: &Call, admitted: &Admitted, next: &str) -> Reply {
    let shared = &call.shared;
    let (state, now) = (shared.node.store().view(), shared.node.store().now());
    match session::begin(&*state, &shared.node.keyring(), admitted, now, shared.settings.lifetime()) {
        Ok((issued, names)) => {
            shared.settings.cookies().set(see_other(next), &names, &issued.token, &issued.csrf)
        }
        Err(_) => Reply::unavailable(),
    }
}

/// `POST /manage/logout`.
pub(crate) async fn logout(mut call: Call) -> Result<Reply, Failure> {
    let reply = see_other("/manage/login");
    let Some(Session { claims, names, .. }) = call.session.take() else { return Ok(reply) };
    let expires_at = claims.last_end(call.shared.node.store().now(), call.shared.settings.lifetime());
    call.run_as("admin/logout", Revoke { jti: claims.jti, expires_at }).await?;
    Ok(cookie::clear(reply, &names))
}

/// `POST /manage/language`: stores the language in a cookie and redirects back.
pub(crate) async fn language(call: Call) -> Result<Reply, Failure> {
    let language = call.params.text("language").and_then(Language::of).unwrap_or_default();
    let line = format!("{LANGUAGE_COOKIE}={}; Max-Age=31536000; Path=/; SameSite=Lax", language.code());
    let reply = see_other(call.page_request.own_or_home(&call.page_request.address));
    Ok(match HeaderValue::from_str(&line) {
        Ok(cookie) => reply.header(SET_COOKIE, cookie),
        Err(_) => reply,
    })
}
