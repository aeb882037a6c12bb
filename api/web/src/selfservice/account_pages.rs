//! The portal's sign-out and help pages.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::selfservice::session::SignOut;
use tessera_core::decision::Refusal;

use super::context::public_page;
use super::layout::{HOME, PortalPage, Viewer};

/// `POST /selfservice/logout`.
pub(crate) async fn logout(call: Call) -> Result<Reply, Failure> {
    call.run_as_action("userservice/logout", SignOut(call.user_session().ok_or(Refusal::NoSession)?)).await?;
    Ok(call.with_portal_cookie(see_other("/selfservice/login?did=leave"), None))
}

/// `GET /selfservice/help`.
pub(crate) async fn help(call: Call) -> Result<Reply, Failure> {
    public_page(&call, &|viewer, login_page| help_page(viewer, login_page.helpdesk.as_deref())).await
}

fn help_page(viewer: Viewer<'_>, contact: Option<&str>) -> PortalPage {
    let lead = viewer.say(
        "After verifying your identity, the help desk can give you a temporary password or a link to set up a new \
         phone.",
        "Der Helpdesk prüft Ihre Identität. Danach erhalten Sie ein vorläufiges Passwort oder einen Link für ein \
         neues Handy.",
    );
    let body = html! {
        @if let Some(contact) = contact { p.card.form-card { (contact) } }
        p.block { a.button href=(HOME) { (viewer.say("Back", "Zurück")) } }
    };
    PortalPage::narrow(viewer.say("Your help desk can help", "Ihr Helpdesk hilft weiter"), lead, body)
}
