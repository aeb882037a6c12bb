//! `/selfservice/setup/`: the portal's enrollment pages, in the middle of an application's sign-in.

use http::StatusCode;
use http::header::{HeaderName, LOCATION};
use tessera_api_http::reply::ReplyOutcome;

use super::second_step;
use crate::flow::{Flow, oidc_url, read_request, with_query};
use crate::prelude::*;
use crate::selfservice::{enroll, verify_token};

/// Tells the script that updates a page in place where to go instead. It cannot follow a redirect to another site.
const LOCATION_FOR_SCRIPT: HeaderName = HeaderName::from_static("tessera-location");

/// `ANY /selfservice/setup/confirm`.
pub(crate) async fn confirm(call: Call) -> Result<Reply, Failure> {
    within_sign_in(call, second_step::confirm).await
}

/// `ANY /selfservice/setup/new/{type}`.
pub(crate) async fn enroll_type(call: Call) -> Result<Reply, Failure> {
    within_sign_in(call, enroll::enroll_type).await
}

/// `ANY /selfservice/setup/try/{serial}`.
pub(crate) async fn verify(call: Call) -> Result<Reply, Failure> {
    within_sign_in(call, verify_token::verify).await
}

/// Runs a page of the portal, and leads back into the sign-in where the portal would lead to its own.
async fn within_sign_in<F>(call: Call, handler: impl FnOnce(Call) -> F) -> Result<Reply, Failure>
where
    F: Future<Output = Result<Reply, Failure>>,
{
    let (request, is_fragment) = (read_request(&call).await?, call.page_request.is_fragment);
    let (is_post, then) =
        (call.page_request.is_post, format!("then={}", url_encode(call.path_param("type"))));
    let redirect = |address: String| see_other(&address).outcome(ReplyOutcome::Refused);
    let mut reply = match Box::pin(handler(call)).await {
        Err(Failure::Refused { refusal: Refusal::NoSession, .. }) if is_post => {
            redirect(with_query(&oidc_url("authorize", &request), "expired=true"))
        }
        Err(Failure::Refused { refusal: Refusal::NoSession | Refusal::UnknownSerial(_), .. }) => {
            redirect(oidc_url("confirm", &request))
        }
        Err(Failure::Refused { refusal: Refusal::StepUpRequired, .. }) => {
            redirect(with_query(&Flow::Setup(request).url("confirm"), &then))
        }
        result => result?,
    };
    if is_fragment && let Some(location) = reply.headers.remove(LOCATION) {
        reply = reply.status(StatusCode::NO_CONTENT).header(LOCATION_FOR_SCRIPT, location);
    }
    Ok(reply)
}
