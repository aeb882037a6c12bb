//! Renders the user's recent sign-ins and changes.

use maud::html;

use crate::components::audit_event::Event;
use crate::selfservice::layout::{Layout, PortalPage, Viewer};

/// Renders the events, newest first. Each event's `serial` holds the token's display name.
pub(crate) fn render(viewer: Viewer<'_>, events: &[Event]) -> PortalPage {
    let language = viewer.language;
    let body = html! {
        ol.card.block.history {
            @for event in events {
                li {
                    (event.timestamp.render_with_day(language))
                    div {
                        (event.kind.style().badge(&event.kind.text(language)))
                        p.soft.small { (event.serial) @if !event.serial.is_empty() && !event.client.is_empty() { " · " } (event.client) }
                    }
                }
            }
        }
        p.after {
            (viewer.say("Don’t recognize something? Change your password and contact ", "Kommt Ihnen etwas unbekannt vor? Ändern Sie Ihr Passwort und informieren Sie "))
            a href="/selfservice/help" { (viewer.say("your help desk", "Ihren Helpdesk")) } "."
        }
    };
    let lead = viewer.say(
        "Your recent sign-ins and changes, newest first.",
        "Ihre letzten Anmeldungen und Änderungen, die neuesten zuerst.",
    );
    PortalPage::new(Layout::Task, viewer.say("Recent activity", "Letzte Aktivitäten"), lead, body)
}
