//! Was that me? The last logins and changes.

use maud::html;

use crate::components::event::Event;
use crate::selfservice::layout::{Layout, PortalPage, Viewer};

/// The page; newest first. The events name their tokens as the owner does.
pub(crate) fn show(reader: Viewer<'_>, events: &[Event]) -> PortalPage {
    let language = reader.language;
    let body = html! {
        ol.card.block.history {
            @for event in events {
                li {
                    (event.when.long(language))
                    div {
                        (event.what.look().state(&event.what.text(language)))
                        p.soft.small { (event.serial) @if !event.serial.is_empty() && !event.client.is_empty() { " · " } (event.client) }
                    }
                }
            }
        }
        p.after {
            (reader.say("Something here was not you? Change your password and tell ", "Etwas davon waren nicht Sie? Ändern Sie Ihr Passwort und informieren Sie "))
            a href="/selfservice/help" { (reader.say("your helpdesk", "Ihren Helpdesk")) } "."
        }
    };
    let lead = reader.say(
        "Your last logins and changes, the newest first.",
        "Ihre letzten Anmeldungen und Änderungen, die neuesten zuerst.",
    );
    PortalPage::new(Layout::Task, reader.say("Was that me?", "War ich das?"), lead, body)
}
