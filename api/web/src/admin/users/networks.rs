//! The part of a user's page about familiar networks and failures from elsewhere.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::protection::status::ProtectionStatus;

use crate::components::Timestamp;

/// `lock_ends` has one entry for each of `status.tokens`.
pub(super) fn render(language: Language, status: &ProtectionStatus, lock_ends: &[Option<Timestamp>]) -> Html {
    let networks: Vec<String> = status.familiar_networks.iter().map(ToString::to_string).collect();
    html! {
        @if !networks.is_empty() {
            section {
                div.head { h2 { (language.say("Familiar networks", "Vertraute Netze")) } }
                p { (networks.join(", ")) }
                @for (token, end) in status.tokens.iter().zip(lock_ends) {
                    p.soft {
                        (say!(language, "Failed attempts on {0} from other networks: {1}.", "Fehlversuche für {0} aus anderen Netzen: {1}.", token.serial, token.attempts))
                        @if let Some(end) = end {
                            (language.say(" Locked there until ", " Dort gesperrt bis ")) (end.render_inline(language)) "."
                        } @else if token.is_locked {
                            (language.say(" Locked there until you unlock it.", " Dort gesperrt, bis Sie es entsperren."))
                        }
                    }
                }
            }
        }
    }
}
