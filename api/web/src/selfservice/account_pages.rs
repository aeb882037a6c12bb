//! The portal's help page.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_texts::msg;

use super::context::public_page;
use super::layout::{HOME, PortalPage, Viewer};

/// `GET /selfservice/help`.
pub(crate) async fn help(call: Call) -> Result<Reply, Failure> {
    public_page(&call, &|viewer, login_page| help_page(viewer, login_page.helpdesk.as_deref())).await
}

fn help_page(viewer: Viewer<'_>, contact: Option<&str>) -> PortalPage {
    let lead = viewer.say(msg::portal_after_verifying_identity_help);
    let body = html! {
        @if let Some(contact) = contact { p.card.form-card { (contact) } }
        p.block { a.button href=(HOME) { (viewer.say(msg::common_back)) } }
    };
    PortalPage::narrow(viewer.say(msg::portal_help_desk_can_help), lead, body)
}
