//! `GET /selfservice/`.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::policy::catalogue::selfservice::{DISABLE, HISTORY};
use tessera_core::record::SessionStage;

use super::view::Home;
use crate::selfservice::context::PortalContext;
use crate::selfservice::verify_token::resume_url;

pub(crate) async fn home(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(&call, SessionStage::Invited).await?;
    // The logo and the help page lead here, also in the middle of an invitation.
    if portal.account.stage == SessionStage::Invited {
        return Ok(see_other(&resume_url(&call, &portal)));
    }
    let instructions = portal.instructions(&call).await?;
    let has_enrolled = call.params.text("did") == Some("add");
    let next_steps = html! { (instructions) @if has_enrolled { (portal.recovery_code_offer(false)) } };
    let (account, methods) = (&portal.account, portal.token_cards(&call, &|_| true));
    let page = Home {
        name: portal.name(),
        methods: &methods,
        next_steps: &next_steps,
        enrollable_types: &portal.enrollable_types(),
        may_block: account.is_permitted(&DISABLE) && account.tokens.iter().any(|token| token.row.active),
        phones: &portal.phone_methods(&call),
        has_invitation: account.has_invitation,
        may_resync: portal.may_resync(),
        may_set_pin: account.pin_rule.is_some() && !methods.is_empty(),
        shows_activity: account.is_permitted(&HISTORY),
    };
    Ok(portal.page(&call, &page.render(portal.viewer())))
}
