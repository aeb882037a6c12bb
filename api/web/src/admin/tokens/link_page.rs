//! The page shown after an enrollment link has been created.

use crate::admin::context::AdminContext;
use crate::prelude::*;

/// Shows where an enrollment link was sent, or the link itself if it was not sent.
pub(crate) fn link_page(
    ctx: &AdminContext,
    link: &str,
    sent_to: Option<&str>,
    until: UnixMillis,
    back: &str,
) -> Html {
    html! {
        div.work.person {
            @if let Some(address) = sent_to {
                header.head { h1 { (say!(ctx.language, token_link_sent_address, address)) } }
            } @else {
                header.head { h1 { (ctx.say(msg::token_share_link_with_user)) } }
                p.soft { (ctx.say(msg::token_link_not_sent_sending)) }
                @if link.starts_with('/') {
                    p { (ctx.say(msg::token_put_servers_address_before))
                        a href=(link) { (ctx.say(msg::token_link)) } "." }
                }
                p.code.secret data-secret { (link) }
            }
            p { (ctx.say(msg::token_link_can_used_once)) (ctx.time(until)) ". "
                (ctx.say(msg::token_revoke_delete_token)) }
            p { a.button.main href=(back) { (Icon::CHECK) (ctx.say(msg::common_done)) } }
        }
    }
}
