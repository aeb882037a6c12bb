//! Reads the client's request, and passes it on to the next step.

use http::StatusCode;
use serde_json::Value;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::oidc::request::{BrowserRequest, Exit, IdTokenHint, Params};
use tessera_core::decide::oidc::sign_in::Progress;
use tessera_core::decide::stored::sessions::SessionKind;

use super::view;
use crate::selfservice::context::public_page;

/// Includes the cookie even without a CSRF token. A handler that needs one checks [`Call::user_session`].
pub(super) async fn read(call: &Call) -> Result<BrowserRequest, Failure> {
    let pairs = call.params.iter().filter(|(name, _)| !matches!(*name, "password" | "otp" | "pin"));
    // A repeated parameter stays repeated, so that the decision rejects it.
    let pairs = pairs.flat_map(|(name, value)| {
        std::iter::repeat_n(
            (name.to_owned(), value.to_owned()),
            if call.params.is_repeated(name) { 2 } else { 1 },
        )
    });
    let params = Params(pairs.collect());
    let cookie = call.user_cookie.as_ref().map(|cookie| cookie.credentials.secret.clone());
    Ok(BrowserRequest { params, hint: verified_hint(call).await?, cookie })
}

async fn verified_hint(call: &Call) -> Result<Option<IdTokenHint>, Failure> {
    let Some(token) = call.params.non_empty("id_token_hint") else { return Ok(None) };
    let node = &call.shared.node;
    Ok(node.verify_id_token::<Value>(token).await?.and_then(|claims| {
        let claim = |name: &str| claims.get(name)?.as_str().map(str::to_owned);
        let is_own = claim("iss")? == node.configuration().oidc_issuer()?;
        is_own.then_some(IdTokenHint { subject: claim("sub")?, client_id: claim("aud")? })
    }))
}

pub(super) fn url(page: &str, request: &BrowserRequest) -> String {
    format!("/oidc/{page}?{}", request.params.query())
}

/// Returns to the client, or explains why its request cannot be trusted with a redirect.
pub(super) async fn leave(call: &Call, exit: Exit) -> Result<Reply, Failure> {
    match exit {
        Exit::Redirect(location) => Ok(see_other(location.expose())),
        Exit::Page(error) => {
            let page = public_page(call, &|viewer, info| view::invalid_request(viewer, error, info)).await?;
            Ok(page.status(StatusCode::BAD_REQUEST).outcome(ReplyOutcome::Refused))
        }
    }
}

/// Continues after an accepted credential.
pub(super) async fn proceed(
    call: &Call,
    request: &BrowserRequest,
    progress: Progress,
) -> Result<Reply, Failure> {
    let reply = match progress.exit {
        Some(exit) => leave(call, exit).await?,
        // As in the portal, only the second factor counts as a success.
        None => see_other(&url("confirm", request)).outcome(ReplyOutcome::Rejected),
    };
    Ok(match &progress.session {
        Some(issued) => call.with_page_cookie(reply, SessionKind::Oidc, Some(issued)),
        None => reply,
    })
}
