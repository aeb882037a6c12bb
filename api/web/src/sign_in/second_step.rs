//! The second step: the factor that follows a password, or that confirms a change.

use http::StatusCode;
use tessera_api_http::auth::jwt::Claims;
use tessera_api_http::reply::ReplyOutcome;
use tessera_core::decide::oidc::authorize::ShowSignIn;
use tessera_core::decide::oidc::browser::BrowserSessions;
use tessera_core::decide::oidc::request::BrowserRequest;
use tessera_core::decide::oidc::sign_in::Progress;
use tessera_core::decide::selfservice::verify_factor::VerifyPurpose;
use tessera_core::record::SessionStage;

use super::methods::{has_method, mfa_step};
use super::view::MfaStep;
use crate::flow::{Flow, NO_SESSION, oidc_url, with_query};
use crate::oidc::{SignInView, not_pending};
use crate::prelude::*;
use crate::selfservice::application_exit::{leave, proceed};
use crate::selfservice::context::{PortalContext, find_token, form_action, next_url, public_page};
use crate::selfservice::enroll;
use crate::selfservice::form_error::FormError;
use crate::selfservice::layout::HOME;
use crate::selfservice::second_factor::{OpenChallenge, Step, has_open_challenge, is_unpaired, run_step};

/// `ANY /selfservice/confirm` and `/oidc/confirm`.
pub(crate) async fn confirm(mut call: Call) -> Result<Reply, Failure> {
    let flow = Flow::of(&call).await?;
    let result = run(&mut call, &flow).await;
    let (Flow::Oidc(request), Err(Failure::Refused { refusal: Refusal::NoSession, .. })) = (&flow, &result)
    else {
        return result;
    };
    let restart = oidc_url("authorize", request);
    if call.page_request.is_post {
        // If another tab has completed the sign-in, this leads straight to the client.
        return Ok(see_other(&format!("{restart}&expired=true")).outcome(ReplyOutcome::Refused));
    }
    // The back button leads here. A redirect would send the client a second code for a request that it has finished.
    public_page(&call, &|viewer, _| not_pending(viewer, &restart)).await
}

/// Shows the page, or runs the action that one of its forms has sent.
pub(super) async fn run(call: &mut Call, flow: &Flow) -> Result<Reply, Failure> {
    if !call.page_request.is_post {
        let error =
            call.params.is_set("outdated").then_some(FormError::Message(msg::portal_page_out_date_for));
        return page(call, flow, None, error).await;
    }
    let portal = PortalContext::load(call, flow, SessionStage::Password).await?;
    let chosen =
        call.params.non_empty("serial").map(|serial| find_token(&portal.account.second_factors, serial));
    let chosen = match (flow, chosen.transpose()) {
        // The form is forged or out of date, for example because another tab has started a new sign-in.
        (Flow::Oidc(_), found) if found.is_err() || call.user_session().is_none() => {
            return Ok(
                see_other(&with_query(&flow.url("confirm"), "outdated=true")).outcome(ReplyOutcome::Refused)
            );
        }
        (_, found) => found?,
    };
    // Scripts written for the administrators' earlier form send only `code`.
    let (action, otp) = match call.params.take_secret("code") {
        Some(code) => ("answer".to_owned(), Some(code)),
        None => (form_action(call), call.params.take_secret("otp")),
    };
    match run_step(call, flow, (VerifyPurpose::SignIn, &action, otp), chosen).await? {
        Step::Accepted(progress) => go_on(call, flow, progress).await,
        Step::Prompt(challenge, error) => {
            let status =
                error.as_ref().filter(|_| matches!(flow, Flow::Admin { .. })).map(|error| error.status(flow));
            let mut reply = page(call, flow, challenge, error).await?;
            reply.status = status.unwrap_or(reply.status);
            Ok(reply.outcome(ReplyOutcome::Rejected))
        }
    }
}

/// Leads to where the user was going. The parameter `then` names a token type that they want to set up.
async fn go_on(call: &mut Call, flow: &Flow, progress: Progress) -> Result<Reply, Failure> {
    let then = call.params.get_owned("then").filter(|code| enroll::ENROLLABLE_TYPES.contains(&code.as_str()));
    match (flow, &progress.session, then) {
        (Flow::Admin { next, password }, ..) => {
            let mut claims = password.as_ref().ok_or(NO_SESSION)?.claims.clone();
            claims.token = progress.admin_token.as_ref().map(ToString::to_string);
            start_admin_session(call, &claims, next).await
        }
        (Flow::Oidc(request), ..) => proceed(call, request, progress).await,
        (_, None, Some(code)) if enroll::needs_no_input(&code) => {
            let replaces = Vec::from_iter(call.params.get_owned("replaces"));
            enroll::begin(call, &code, replaces).await
        }
        (Flow::Setup(_), _, Some(code)) => Ok(see_other(&flow.url(&format!("new/{code}")))),
        (Flow::Setup(request), _, None) => Ok(see_other(&oidc_url("confirm", request))),
        (Flow::Portal, Some(issued), _) => {
            Ok(call.with_portal_cookie(see_other(next_url(call)), Some(issued)))
        }
        (Flow::Portal, None, _) => Ok(see_other(next_url(call))),
    }
}

/// Loads the account anew, because the last attempt may have locked a token.
pub(super) async fn page(
    call: &Call,
    flow: &Flow,
    challenge: Option<OpenChallenge>,
    error: Option<FormError>,
) -> Result<Reply, Failure> {
    let portal = PortalContext::load(call, flow, SessionStage::Password).await?;
    let retained: &[&str] = match flow {
        Flow::Portal | Flow::Setup(_) => &["next", "then", "replaces"],
        Flow::Oidc(_) | Flow::Admin { .. } => &[],
    };
    let retained = retained
        .iter()
        .filter_map(|name| Some(format!("{name}={}", url_encode(call.params.non_empty(name)?))));
    let address = with_query(&flow.url("confirm"), &retained.collect::<Vec<_>>().join("&"));
    let (step, viewer) = (mfa_step(call, &portal, &address, challenge, error), portal.viewer());
    let links = match flow {
        Flow::Oidc(request) => return application_page(call, request, &portal, &step).await,
        Flow::Portal => step.portal_links(viewer, portal.may_resync()),
        Flow::Setup(request) => {
            html! { li { a href=(oidc_url("confirm", request)) { (viewer.say(msg::common_back)) } } }
        }
        Flow::Admin { .. } => html! {},
    };
    Ok(portal.page(call, &step.render(viewer, &links)))
}

async fn application_page(
    call: &Call,
    request: &BrowserRequest,
    portal: &PortalContext,
    step: &MfaStep<'_>,
) -> Result<Reply, Failure> {
    let sign_in = match call.run(ShowSignIn(request.clone())).await? {
        Ok(sign_in) => sign_in,
        Err(exit) => return leave(call, exit).await,
    };
    let (view, login) =
        (SignInView { viewer: portal.viewer(), sign_in: &sign_in }, &portal.account.user.login);
    if step.has_method() {
        let (intro, links) = view.second_factor(login);
        let mut content = step.render(portal.viewer(), &links);
        content.intro = intro;
        return Ok(portal.page(call, &content));
    }
    let has_portal = !call.shared.settings.is_disabled(HOME);
    let setup = match has_portal {
        true => Some(PortalContext::load(call, &Flow::Setup(request.clone()), SessionStage::Password).await?),
        false => None,
    };
    // The portal would let the user add a method now, or after a factor that this application does not accept.
    let is_reachable = |setup: &&PortalContext| {
        (setup.account.stage == SessionStage::Complete && !setup.account.needs_step_up) || has_method(setup)
    };
    let offers = setup.as_ref().filter(is_reachable);
    let has_factors = setup.as_ref().is_some_and(|setup| !setup.account.second_factors.is_empty());
    let mut content = match offers.filter(|setup| !setup.enrollable_types().is_empty()) {
        Some(setup) => view.setup_offers(login, &setup.method_menu()),
        None => view.no_method(&portal.account, has_factors),
    };
    content.body = html! { @if step.minutes_locked.is_some() { div.block { (step.lock_note(portal.viewer())) } } (content.body) };
    Ok(portal.page(call, &content))
}

/// `…/waiting`: returns 204 while the sign-in's challenge is open, or the token `serial` is unpaired.
pub(crate) async fn poll(call: Call) -> Result<Reply, Failure> {
    let flow = Flow::of(&call).await?;
    let result = match call.params.non_empty("serial").filter(|_| !call.page_request.is_post) {
        Some(serial) => PortalContext::load(&call, &flow, SessionStage::Invited)
            .await
            .and_then(|portal| portal.token(serial).map(is_unpaired)),
        None => has_open_challenge(&call, &flow).await,
    };
    let is_pending = match result {
        // The page then submits its form, whose reply explains.
        Err(Failure::Refused { refusal: Refusal::NoSession, .. }) if !matches!(flow, Flow::Portal) => false,
        result => result?,
    };
    Ok(Reply::empty(if is_pending { StatusCode::NO_CONTENT } else { StatusCode::OK }, ReplyOutcome::Ok))
}

/// Starts an administrator's session at the end of their sign-in.
///
/// Also ends the session whose cookie the new one overwrites, because no sign-out could find it later.
pub(super) async fn start_admin_session(call: &Call, claims: &Claims, next: &str) -> Result<Reply, Failure> {
    let reply = call.begin_admin_session(claims, |_| see_other(next)).await?;
    // A repeated last step yields the same session again.
    let admin = call.browser_sessions().admin.filter(|(_, previous)| previous.id != claims.jti);
    if admin.is_some() {
        call.run_as_action("admin/logout", BrowserSessions { admin, ..BrowserSessions::default() }).await?;
    }
    Ok(reply)
}
