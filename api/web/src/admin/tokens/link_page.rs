//! The page shown after an enrollment link has been created.

use maud::{Html, html};
use tessera_texts::{Language, msg, say};

use crate::components::{Icon, Timestamp};

/// Shows where an enrollment link was sent, or the link itself if it was not sent.
pub(crate) fn link_page(
    language: Language,
    link: &str,
    sent_to: Option<&str>,
    until: &Timestamp,
    back: &str,
) -> Html {
    html! {
        div.work.person {
            @if let Some(address) = sent_to {
                header.head { h1 { (say!(language, token_link_sent_address, address)) } }
            } @else {
                header.head { h1 { (language.say(msg::token_share_link_with_user)) } }
                p.soft { (language.say(msg::token_link_not_sent_sending)) }
                @if link.starts_with('/') {
                    p { (language.say(msg::token_put_servers_address_before))
                        a href=(link) { (language.say(msg::token_link)) } "." }
                }
                p.code.secret data-secret { (link) }
            }
            p { (language.say(msg::token_link_can_used_once)) (until.render_long(language)) ". "
                (language.say(msg::token_revoke_delete_token)) }
            p { a.button.main href=(back) { (Icon::Check) (language.say(msg::common_done)) } }
        }
    }
}
