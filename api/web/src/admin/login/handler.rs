//! Handles sign-in, sign-out and language selection.

use http::StatusCode;
use http::header::{HeaderValue, SET_COOKIE};
use tessera_api_http::auth::cookie;
use tessera_api_http::auth::session::{self, ScopedToken, Session};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::page_request::{LANGUAGE_COOKIE, local_redirect};
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other, web_page};
use tessera_core::decide::admins::session::{
    AdminLogin, AdminLoginResult, AuthenticatedAdmin, ExplainedAdminLogin, RevokeSession,
};
use tessera_core::decide::login::admin_mfa::{FirstFactor, SecondFactor, SecondFactorResult};
use tessera_core::decision::Refusal;

use super::view::{LoginPage, Problem, SecondFactorPage};
use crate::brand::Brand;
use crate::layout::MinimalLayout;

/// `ANY /manage/login`.
pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    let next = call.params.text("next").and_then(local_redirect).unwrap_or("/manage/").to_owned();
    if let Some(proof) = call.params.get_owned("proof") {
        return second_step(&mut call, &proof, &next).await;
    }
    let login = call.params.text("username").unwrap_or_default().to_owned();
    let password = call.params.take_secret("password");
    let Some(password) = password else {
        // Mention the expired session only if the user was redirected here.
        let has_expired = call.page_request.was_signed_in && call.params.has("next");
        let problem = if call.params.has("unsaved") {
            Some(Problem::ExpiredOnSubmit)
        } else {
            has_expired.then_some(Problem::SessionExpired)
        };
        return Ok(page(&call, &LoginPage { login: &login, next: &next, problem }));
    };
    let request = ExplainedAdminLogin(AdminLogin { login: login.clone(), password });
    let admin = match call.run_as_action(LOGIN_AUDIT_ACTION, FirstFactor(request)).await {
        Ok(AdminLoginResult::Accepted(admin)) => admin,
        Ok(AdminLoginResult::Unavailable)
        | Err(Failure::Refused { refusal: Refusal::Unavailable(_), .. }) => {
            return Ok(outage(&call, &login, &next));
        }
        // An unknown username, an ambiguous username and a wrong password all get the same response.
        Ok(AdminLoginResult::Rejected) | Err(Failure::Refused { .. }) => {
            return Ok(rejection(&call, &login, &next, Problem::WrongCredentials));
        }
        Err(other) => return Err(other),
    };
    let request = SecondFactor { administrator: admin.administrator.clone(), otp: None, transaction: None };
    match call.run_as_action(LOGIN_AUDIT_ACTION, request).await? {
        SecondFactorResult::NotNeeded(_) | SecondFactorResult::Accepted(_) => {
            return Ok(start_session(&call, &admin, &next));
        }
        SecondFactorResult::Unavailable => return Ok(outage(&call, &login, &next)),
        SecondFactorResult::NoToken => return Ok(rejection(&call, &login, &next, Problem::NoToken)),
        SecondFactorResult::Rejected | SecondFactorResult::Needed { .. } => {}
    }
    let shared = &call.shared;
    let (state, now) = (shared.node.store().view(), shared.node.store().now());
    let Ok(proof) = ScopedToken::FIRST_STEP.issue(&*state, &shared.node.keyring(), &admin, now) else {
        return Ok(Reply::unavailable());
    };
    let step = SecondFactorPage { prompt: "", proof: &proof, transaction: "", next: &next, problem: None };
    // A challenge is recorded as a rejected login. Only a correct response counts as a success.
    Ok(second_factor_page(&call, &step).outcome(ReplyOutcome::Rejected))
}

/// The action name in the audit log.
const LOGIN_AUDIT_ACTION: &str = "admin/login";

async fn second_step(call: &mut Call, proof: &str, next: &str) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("code");
    let shared = call.shared.clone();
    let (keyring, now) = (shared.node.keyring(), shared.node.store().now());
    let state = shared.node.store().view();
    let Ok(claims) = ScopedToken::FIRST_STEP.check(&*state, &keyring, proof, now) else {
        return Ok(page(call, &LoginPage { login: "", next, problem: Some(Problem::SessionExpired) }));
    };
    let transaction = call.params.get_owned("transaction");
    let request = SecondFactor { administrator: claims.administrator(), otp, transaction };
    let step = SecondFactorPage { prompt: "", proof, transaction: "", next, problem: None };
    match call.run_as_action(LOGIN_AUDIT_ACTION, request).await? {
        SecondFactorResult::Accepted(_) | SecondFactorResult::NotNeeded(_) => {
            let issued = session::renew(&*state, &keyring, &claims, now, shared.settings.lifetime());
            Ok(match (issued, session::names(&*state, &keyring)) {
                (Ok(issued), Ok(names)) => {
                    shared.settings.cookie_options().set(see_other(next), &names, &issued.token, &issued.csrf)
                }
                (Err(_), _) | (_, Err(_)) => Reply::unavailable(),
            })
        }
        SecondFactorResult::NoToken => Ok(rejection(call, "", next, Problem::NoToken)),
        SecondFactorResult::Unavailable => Ok(outage(call, "", next)),
        SecondFactorResult::Rejected => {
            let retry_page = SecondFactorPage { problem: Some(Problem::WrongCode), ..step };
            Ok(second_factor_page(call, &retry_page)
                .status(StatusCode::UNAUTHORIZED)
                .outcome(ReplyOutcome::Rejected))
        }
        SecondFactorResult::Needed { prompt, transaction } => {
            let transaction = transaction.unwrap_or_default();
            let challenge_page = SecondFactorPage { prompt: &prompt, transaction: &transaction, ..step };
            Ok(second_factor_page(call, &challenge_page).outcome(ReplyOutcome::Rejected))
        }
    }
}

fn rejection(call: &Call, login: &str, next: &str, problem: Problem) -> Reply {
    page(call, &LoginPage { login, next, problem: Some(problem) })
        .status(StatusCode::UNAUTHORIZED)
        .outcome(ReplyOutcome::Rejected)
}

fn outage(call: &Call, login: &str, next: &str) -> Reply {
    rejection(call, login, next, Problem::Outage).status(StatusCode::SERVICE_UNAVAILABLE)
}

fn page(call: &Call, login: &LoginPage<'_>) -> Reply {
    let language = call.page_request.language;
    let brand = &Brand::load(&call.shared.node.configuration());
    let layout = MinimalLayout { language, brand, site: "Tessera", home: "/manage/" };
    web_page(layout.page(language.say("Sign in", "Anmelden"), &login.render(language)))
}

fn second_factor_page(call: &Call, step: &SecondFactorPage<'_>) -> Reply {
    let language = call.page_request.language;
    let brand = &Brand::load(&call.shared.node.configuration());
    let layout = MinimalLayout { language, brand, site: "Tessera", home: "/manage/" };
    web_page(layout.page(language.say("Sign in", "Anmelden"), &step.render(language)))
}

fn start_session(call: &Call, admin: &AuthenticatedAdmin, next: &str) -> Reply {
    let shared = &call.shared;
    let (state, now) = (shared.node.store().view(), shared.node.store().now());
    match session::begin(&*state, &shared.node.keyring(), admin, now, shared.settings.lifetime()) {
        Ok((issued, names)) => {
            shared.settings.cookie_options().set(see_other(next), &names, &issued.token, &issued.csrf)
        }
        Err(_) => Reply::unavailable(),
    }
}

/// `POST /manage/logout`.
pub(crate) async fn logout(mut call: Call) -> Result<Reply, Failure> {
    let reply = see_other("/manage/login");
    let Some(Session { claims, names, .. }) = call.session.take() else { return Ok(reply) };
    let expires_at = claims.latest_expiry(call.shared.node.store().now(), call.shared.settings.lifetime());
    call.run_as_action("admin/logout", RevokeSession { jti: claims.jti, expires_at }).await?;
    Ok(cookie::clear(reply, &names))
}

/// `POST /manage/language`: stores the language in a cookie and redirects back.
pub(crate) async fn set_language(call: Call) -> Result<Reply, Failure> {
    let language = call.params.text("language").and_then(Language::from_code).unwrap_or_default();
    let line = format!("{LANGUAGE_COOKIE}={}; Max-Age=31536000; Path=/; SameSite=Lax", language.code());
    let reply = see_other(call.page_request.safe_redirect_target(&call.page_request.address));
    Ok(match HeaderValue::from_str(&line) {
        Ok(cookie) => reply.header(SET_COOKIE, cookie),
        Err(_) => reply,
    })
}
