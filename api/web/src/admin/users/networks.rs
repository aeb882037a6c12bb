//! The part of a user's page about familiar networks and failures from elsewhere.

use maud::{Html, html};
use tessera_core::decide::protection::status::ProtectionStatus;
use tessera_texts::{Language, msg, say};

use crate::components::Timestamp;

/// `lock_ends` has one entry for each of `status.tokens`.
pub(super) fn render(language: Language, status: &ProtectionStatus, lock_ends: &[Option<Timestamp>]) -> Html {
    let networks: Vec<String> = status.familiar_networks.iter().map(ToString::to_string).collect();
    html! {
        @if !networks.is_empty() {
            section {
                div.head { h2 { (language.say(msg::user_familiar_networks)) } }
                p { (networks.join(", ")) }
                @for (token, end) in status.tokens.iter().zip(lock_ends) {
                    p.soft {
                        (say!(language, user_failed_attempts_on_serial, serial = token.serial, attempts = token.attempts))
                        @if let Some(end) = end {
                            (language.say(msg::user_locked_there_until)) (end.render_inline(language)) "."
                        } @else if token.is_locked {
                            (language.say(msg::user_locked_there_until_unlock))
                        }
                    }
                }
            }
        }
    }
}
