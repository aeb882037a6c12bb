//! The portal's help page.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_texts::msg;

use super::context::public_page;
use super::layout::{HOME, PortalPage, helpdesk};

/// `GET /selfservice/help`.
pub(crate) async fn help(call: Call) -> Result<Reply, Failure> {
    public_page(&call, &|viewer, info| {
        let body =
            html! { (helpdesk(info)) p.block { a.button href=(HOME) { (viewer.say(msg::common_back)) } } };
        let lead = viewer.say(msg::portal_after_verifying_identity_help);
        PortalPage::narrow(viewer.say(msg::portal_help_desk_can_help), lead, body)
    })
    .await
}
