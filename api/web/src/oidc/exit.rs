//! Leaves a step of the sign-in: for the next one, or for the client.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::oidc::request::{BrowserRequest, Exit};
use tessera_core::decide::oidc::sign_in::Progress;
use tessera_core::decide::stored::sessions::SessionKind;

use super::view;
use crate::selfservice::context::public_page;
use crate::sign_in::flow::oidc_url;

/// Returns to the client, or explains why its request cannot be trusted with a redirect.
pub(crate) async fn leave(call: &Call, exit: Exit) -> Result<Reply, Failure> {
    match exit {
        Exit::Redirect(location) => Ok(see_other(location.expose())),
        Exit::Page(error) => {
            let page = public_page(call, &|viewer, info| view::invalid_request(viewer, error, info)).await?;
            Ok(page.status(StatusCode::BAD_REQUEST).outcome(ReplyOutcome::Refused))
        }
    }
}

/// Continues after an accepted credential.
pub(crate) async fn proceed(
    call: &Call,
    request: &BrowserRequest,
    progress: Progress,
) -> Result<Reply, Failure> {
    let reply = match progress.exit {
        Some(exit) => leave(call, exit).await?,
        // Only the second factor counts as a success.
        None => see_other(&oidc_url("confirm", request)).outcome(ReplyOutcome::Rejected),
    };
    Ok(match &progress.session {
        Some(issued) => call.with_page_cookie(reply, SessionKind::Oidc, Some(issued)),
        None => reply,
    })
}
