//! Sign-out at a client's request (RP-Initiated Logout 1.0).

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_http::selfservice_cookie::UserCookie;
use tessera_core::decide::oidc::request::Exit;
use tessera_core::decide::oidc::sign_out::{OidcSignOut, SignOutStep};
use tessera_core::decide::stored::sessions::SessionKind;

use super::view;
use crate::flow::{oidc_url, read_request};
use crate::selfservice::application_exit::leave;
use crate::selfservice::context::public_page;
use crate::selfservice::layout::Viewer;

/// `ANY /oidc/logout`.
pub(crate) async fn logout(call: Call) -> Result<Reply, Failure> {
    let request = read_request(&call).await?;
    let (address, is_post) = (oidc_url("logout", &request), call.page_request.is_post);
    let is_confirmed = is_post && call.user_session().is_some();
    let is_redirected = is_post && !is_confirmed && request.params.query().is_some();
    let reply = match call.run(OidcSignOut { request, is_confirmed }).await? {
        // A client's POST has neither the cookie nor the CSRF token. A browser follows the redirect with its cookie, but
        // a server may not, so the request has already run.
        _ if is_redirected => return Ok(see_other(&address)),
        Err(error) => return leave(&call, Exit::Page(error)).await,
        Ok(SignOutStep::Confirm { login }) => {
            let csrf = &call.user_cookie.as_ref().map(UserCookie::csrf).unwrap_or_default();
            return public_page(&call, &|viewer, _| {
                view::sign_out(Viewer { csrf, ..viewer }, &login, &address)
            })
            .await;
        }
        Ok(SignOutStep::NotFound) => public_page(&call, &|viewer, _| view::no_session(viewer)).await?,
        Ok(SignOutStep::Done { location: Some(location) }) => see_other(&location),
        Ok(SignOutStep::Done { location: None }) => {
            public_page(&call, &|viewer, _| view::signed_out(viewer)).await?
        }
    };
    // If the browser withheld its cookie, it may have another session.
    Ok(if call.user_cookie.is_some() { call.with_page_cookie(reply, SessionKind::Oidc, None) } else { reply })
}
