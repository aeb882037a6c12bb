//! The first step: single sign-on, a password, or a passkey alone.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other, web_page};
use tessera_core::decide::oidc::authorize::{Authorize, ShowSignIn, SignInPage};
use tessera_core::decide::oidc::request::BrowserRequest;
use tessera_core::decide::oidc::sign_in::OidcSignIn;
use tessera_core::decide::selfservice::sign_in::SignInFailure;

use super::request::{leave, proceed, read, url};
use super::view::SignInView;
use crate::selfservice::context::portal_layout;
use crate::selfservice::layout::{FormError, Viewer};
use crate::selfservice::login::handler::{explain, take_credentials};

/// `ANY /oidc/authorize`.
pub(crate) async fn authorize(call: Call) -> Result<Reply, Failure> {
    let request = read(&call).await?;
    if call.page_request.is_post {
        // A browser sends the cookie with another site's GET, but not with its POST.
        return Ok(see_other(&url("authorize", &request)));
    }
    let error = call.params.is_set("expired").then_some(FormError::SignInExpired);
    match call.run(Authorize(request.clone())).await? {
        Ok(sign_in) => Ok(page(&call, &request, &sign_in, error.as_ref())),
        Err(exit) => leave(&call, exit).await,
    }
}

/// `ANY /oidc/login`. A GET ignores the session, so that the user can switch accounts.
pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    let request = read(&call).await?;
    let (mut rejection, mut denied_login) = (None, None);
    if call.page_request.is_post {
        let (credentials, error) = take_credentials(&mut call.params);
        match call.check_credentials("oidc/login", OidcSignIn(request.clone(), credentials)).await? {
            Ok(progress) => return proceed(&call, &request, progress).await,
            Err(SignInFailure::NoAccess) => denied_login = call.params.text("username").map(str::to_owned),
            Err(failure) => rejection = Some(explain(failure, error)),
        }
    }
    match (call.run(ShowSignIn(request.clone())).await?, rejection) {
        (Ok(sign_in), None) => Ok(page(&call, &request, &SignInPage { denied_login, ..*sign_in }, None)),
        (Ok(sign_in), Some((error, status))) => {
            Ok(page(&call, &request, &sign_in, Some(&error)).status(status).outcome(ReplyOutcome::Rejected))
        }
        (Err(exit), _) => Ok(leave(&call, exit).await?.outcome(ReplyOutcome::Refused)),
    }
}

fn page(call: &Call, request: &BrowserRequest, sign_in: &SignInPage, error: Option<&FormError>) -> Reply {
    let viewer = Viewer { language: call.page_request.language, csrf: "" };
    let view = SignInView { viewer, sign_in, login_url: url("login", request) };
    let render = |content| web_page(portal_layout(call, &sign_in.login_page).page(viewer, &content));
    match &sign_in.denied_login {
        Some(login) => {
            render(view.no_access(login)).status(StatusCode::FORBIDDEN).outcome(ReplyOutcome::Rejected)
        }
        None => render(view.password(call.params.text("username"), error)),
    }
}
