//! The portal's help page.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;

use super::context::public_page;
use super::layout::{HOME, PortalPage, Viewer};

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
