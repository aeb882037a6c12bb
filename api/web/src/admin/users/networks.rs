//! The part of a user's page about familiar networks and failures from elsewhere.

use maud::{Html, html};
use tessera_core::decide::protection::status::ProtectionStatus;
use tessera_texts::{msg, say};

use crate::admin::context::AdminContext;

pub(super) fn render(ctx: &AdminContext, status: &ProtectionStatus) -> Html {
    let networks: Vec<String> = status.familiar_networks.iter().map(ToString::to_string).collect();
    html! {
        @if !networks.is_empty() {
            section {
                div.head { h2 { (ctx.say(msg::user_familiar_networks)) } }
                p { (networks.join(", ")) }
                @for token in &status.tokens {
                    p.soft {
                        (say!(ctx.language, user_failed_attempts_on_serial, serial = token.serial, attempts = token.attempts))
                        @if let Some(end) = token.locked_until {
                            (ctx.say(msg::user_locked_there_until)) (ctx.local_time(end).render_inline(ctx.language)) "."
                        } @else if token.is_locked {
                            (ctx.say(msg::user_locked_there_until_unlock))
                        }
                    }
                }
            }
        }
    }
}
