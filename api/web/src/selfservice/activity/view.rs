//! Renders the user's recent sign-ins and changes.

use maud::html;
use tessera_api_http::language::Language;
use tessera_core::audit::{REPLACES_TOKEN, SECOND_FACTOR_NEEDED};

use crate::components::audit_event::{Event, EventKind};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};

/// Describes a change in the portal's terms. Other events keep their audit log label.
pub(super) fn label(language: Language, kind: &EventKind, detail: &str, info: &str) -> String {
    if *kind == EventKind::Challenged && detail.contains(SECOND_FACTOR_NEEDED) {
        return language.say("Password accepted", "Passwort akzeptiert").to_owned();
    }
    let EventKind::Call { path, success, .. } = kind else { return kind.label(language) };
    let (controller, action) = path.split_once('/').unwrap_or_default();
    let (english, german) = match action.to_ascii_lowercase().as_str() {
        _ if info.contains(REPLACES_TOKEN) => ("Sign-in method replaced", "Anmeldemethode ersetzt"),
        "init" | "assign" => ("Sign-in method added", "Anmeldemethode hinzugefügt"),
        "enroll" => ("Setup started", "Einrichtung gestartet"),
        "invite" => ("Setup link created", "Einrichtungslink erzeugt"),
        "link" => ("Setup link used", "Einrichtungslink verwendet"),
        "delete" | "remove" | "unassign" => ("Sign-in method removed", "Anmeldemethode entfernt"),
        "losttoken" => ("Sign-in method replaced", "Anmeldemethode ersetzt"),
        "enable" => ("Sign-in method enabled", "Anmeldemethode aktiviert"),
        "disable" => ("Sign-in method disabled", "Anmeldemethode deaktiviert"),
        "reset" => ("Sign-in method unlocked", "Anmeldemethode entsperrt"),
        "resync" => ("Sign-in method resynced", "Anmeldemethode synchronisiert"),
        "setpin" => ("PIN set", "PIN gesetzt"),
        _ => return kind.label(language),
    };
    let text = match (*success, action) {
        (true, _) => language.say(english, german),
        (false, "link") => language.say("Setup link rejected", "Einrichtungslink abgelehnt"),
        (false, _) => language.say("Unsuccessful change", "Änderung fehlgeschlagen"),
    };
    match controller {
        "admin" => format!("{text} {}", language.say("by an administrator", "(Administrator)")),
        _ => text.to_owned(),
    }
}

/// Renders the labelled events, newest first. Each event's `serial` holds the token's display name.
pub(crate) fn render(viewer: Viewer<'_>, events: &[(String, Event)]) -> PortalPage {
    let language = viewer.language;
    let body = html! {
        ol.card.block.history {
            @for (label, event) in events {
                li {
                    (event.timestamp.render_with_day(language))
                    div {
                        (event.kind.style().badge(label))
                        p.soft.small { (event.serial) @if !event.serial.is_empty() && !event.client.is_empty() { " · " } (event.client) }
                        (event.uncertainty_note(language))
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
