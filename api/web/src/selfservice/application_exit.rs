//! Leaves a step of an application's sign-in: for the next one, or for the client.

use http::header::REFERRER_POLICY;
use http::{HeaderValue, StatusCode};
use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::oidc::request::{BrowserRequest, Exit, RequestError};
use tessera_core::decide::oidc::sign_in::Progress;
use tessera_core::decide::selfservice::login_page::LoginPageInfo;
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::secret::SecretText;

use super::context::public_page;
use super::layout::{PortalPage, Viewer, helpdesk};
use crate::flow::oidc_url;

/// Returns to the client, or explains why its request cannot be trusted with a redirect.
pub(crate) async fn leave(call: &Call, exit: Exit) -> Result<Reply, Failure> {
    match exit {
        Exit::Redirect(location) => Ok(see_other(location.expose())),
        Exit::Form { address, fields } => {
            let mut page = public_page(call, &|viewer, _| response_form(viewer, &address, &fields)).await?;
            // With `same-origin`, the client would get `Origin: null`.
            page.headers.insert(REFERRER_POLICY, HeaderValue::from_static("strict-origin"));
            Ok(page)
        }
        Exit::Page(error) => {
            let page = public_page(call, &|viewer, info| invalid_request(viewer, error, info)).await?;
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

/// Submits itself, if the browser runs scripts.
fn response_form(viewer: Viewer<'_>, address: &str, fields: &[(String, SecretText)]) -> PortalPage {
    let form = html! {
        form.block method="post" action=(address) data-submit {
            @for (name, value) in fields { input type="hidden" name=(name) value=(value.expose()); }
            button.button.main.wide { (viewer.say("Continue", "Weiter")) }
        }
    };
    PortalPage::narrow(viewer.say("Back to the application", "Zurück zur Anwendung"), "", form)
}

/// Repeats nothing from the request, because anyone can write its text.
fn invalid_request(viewer: Viewer<'_>, error: RequestError, info: &LoginPageInfo) -> PortalPage {
    let cause = match error {
        RequestError::UnknownClient => viewer.say(
            "The client ID is missing, or no application has it.",
            "Die Client-ID fehlt oder gehört zu keiner Anwendung.",
        ),
        RequestError::Disabled => viewer.say("The application is disabled.", "Die Anwendung ist deaktiviert."),
        RequestError::NoIssuer => viewer.say(
            "The public URL (selfservice.url) is missing or not valid for OpenID Connect.",
            "Die öffentliche URL (selfservice.url) fehlt oder ist für OpenID Connect ungültig.",
        ),
        RequestError::RedirectUri => viewer.say(
            "The redirect URI is missing, or is not registered for the application. It must match exactly.",
            "Die Redirect-URI fehlt oder ist für die Anwendung nicht eingetragen. Sie muss exakt übereinstimmen.",
        ),
        RequestError::Malformed => viewer.say("A parameter is repeated or too long.", "Ein Parameter ist doppelt oder zu lang."),
        RequestError::InvalidHint => viewer.say(
            "The ID token in id_token_hint is not valid for the application.",
            "Das ID-Token in id_token_hint gilt nicht für die Anwendung.",
        ),
        RequestError::UnknownSession => viewer.say(
            "No session was ended, because the request has no cookie and its ID token is too old.",
            "Es wurde keine Sitzung beendet, weil die Anfrage kein Cookie enthält und ihr ID-Token zu alt ist.",
        ),
    };
    let lead = viewer.say(
        "Go back to the application and try again. If that fails, give your help desk this message:",
        "Kehren Sie zur Anwendung zurück und versuchen Sie es erneut. Hilft das nicht, nennen Sie Ihrem Helpdesk diese Meldung:",
    );
    let title =
        viewer.say("The application’s request was rejected", "Die Anfrage der Anwendung wurde abgelehnt");
    PortalPage::narrow(title, lead, html! { p.problem.after { (cause) } (helpdesk(info)) })
}
