//! The second step: the factor that follows a password.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::oidc::request::BrowserRequest;
use tessera_core::decide::oidc::sign_in::ShowSecondStep;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decision::Refusal;

use super::request::{leave, proceed, read, url};
use super::view::{self, SignInView};
use crate::selfservice::confirm_identity::mfa_step;
use crate::selfservice::context::{PortalContext, find_token, form_action, public_page};
use crate::selfservice::layout::{FormError, HOME};
use crate::selfservice::second_factor::handler::{Flow, OpenChallenge, Step, run_step};

/// `ANY /oidc/confirm`.
pub(crate) async fn confirm(mut call: Call) -> Result<Reply, Failure> {
    let (request, is_post) = (read(&call).await?, call.page_request.is_post);
    let result =
        if is_post { submit(&mut call, &request).await } else { page(&call, &request, None, None).await };
    let Err(Failure::Refused { refusal: Refusal::NoSession, .. }) = result else { return result };
    let restart = url("authorize", &request);
    if is_post {
        // If another tab has completed the sign-in, this leads straight to the client.
        return Ok(see_other(&format!("{restart}&expired=true")).outcome(ReplyOutcome::Refused));
    }
    // The back button leads here. A redirect would send the client a second code for a request that it has finished.
    public_page(&call, &|viewer, _| view::not_pending(viewer, &restart)).await
}

async fn submit(call: &mut Call, request: &BrowserRequest) -> Result<Reply, Failure> {
    let (flow, action) = (Flow::Oidc(request), form_action(call));
    let (account, _) = flow.run(call, ShowAccount).await?;
    let chosen = call.params.non_empty("serial").map(|serial| find_token(&account.second_factors, serial));
    // The form is forged or out of date, for example because another tab has started a new sign-in.
    let (Ok(chosen), Some(_)) = (chosen.transpose(), call.user_session()) else {
        return Ok(see_other(&url("confirm", request)).outcome(ReplyOutcome::Refused));
    };
    match run_step(call, flow, &action, chosen).await? {
        Step::Accepted(progress) => proceed(call, request, progress).await,
        Step::Prompt(challenge, error) => {
            Ok(page(call, request, challenge, error).await?.outcome(ReplyOutcome::Rejected))
        }
    }
}

async fn page(
    call: &Call,
    request: &BrowserRequest,
    challenge: Option<OpenChallenge>,
    error: Option<FormError>,
) -> Result<Reply, Failure> {
    let (sign_in, account) = match call.run(ShowSecondStep(request.clone())).await? {
        Ok(found) => found,
        Err(exit) => return leave(call, exit).await,
    };
    let (portal, address) = (PortalContext::new(call, account), url("confirm", request));
    let mut step = mfa_step(call, &portal, &address, challenge, error);
    if let Some(form) = &mut step.factor_form {
        form.poll_url = url("waiting", request);
    }
    let view = SignInView { viewer: portal.viewer(), sign_in: &sign_in, login_url: url("login", request) };
    let (login, has_portal) = (&portal.account.user.login, !call.shared.settings.is_disabled(HOME));
    let content =
        if step.has_method() { view.second_factor(login, &step) } else { view.no_method(login, has_portal) };
    Ok(portal.page(call, &content))
}

/// `GET /oidc/waiting`: returns 204 while the sign-in's challenge is open.
pub(crate) async fn poll(call: Call) -> Result<Reply, Failure> {
    let request = read(&call).await?;
    let status = match Flow::Oidc(&request).has_open_challenge(&call).await {
        Ok(true) => StatusCode::NO_CONTENT,
        Ok(false) | Err(Failure::Refused { refusal: Refusal::NoSession, .. }) => StatusCode::OK,
        Err(failure) => return Err(failure),
    };
    Ok(Reply::empty(status, ReplyOutcome::Ok))
}
