//! Renders the user's recent sign-ins and changes.

use maud::html;
use tessera_core::audit::{REPLACES_TOKEN, SECOND_FACTOR_NEEDED};
use tessera_texts::{Language, msg};

use crate::components::audit_event::{Event, EventKind};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};

/// Describes a change in the portal's terms. Other events keep their audit log label.
pub(super) fn label(language: Language, kind: &EventKind, detail: &str, info: &str) -> String {
    if *kind == EventKind::Challenged && detail.contains(SECOND_FACTOR_NEEDED) {
        return language.say(msg::portal_password_accepted).to_owned();
    }
    let EventKind::Call { path, success, .. } = kind else { return kind.label(language) };
    let (controller, action) = path.split_once('/').unwrap_or_default();
    let text = match action.to_ascii_lowercase().as_str() {
        _ if info.contains(REPLACES_TOKEN) => msg::portal_sign_in_method_replaced,
        "init" | "assign" => msg::portal_sign_in_method_added,
        "enroll" => msg::portal_setup_started,
        "invite" => msg::portal_setup_link_created,
        "link" => msg::portal_setup_link_used,
        "delete" | "remove" | "unassign" => msg::portal_sign_in_method_removed,
        "losttoken" => msg::portal_sign_in_method_replaced,
        "enable" => msg::portal_sign_in_method_enabled,
        "disable" => msg::portal_sign_in_method_disabled,
        "reset" => msg::portal_sign_in_method_unlocked,
        "resync" => msg::portal_sign_in_method_resynced,
        "setpin" => msg::common_pin_set,
        _ => return kind.label(language),
    };
    let text = match (*success, action) {
        (true, _) => language.say(text),
        (false, "link") => language.say(msg::portal_setup_link_rejected),
        (false, _) => language.say(msg::portal_unsuccessful_change),
    };
    match controller {
        "admin" => format!("{text} {}", language.say(msg::portal_by_administrator)),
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
            (viewer.say(msg::portal_dont_recognize_something_change))
            a href="/selfservice/help" { (viewer.say(msg::portal_help_desk)) } "."
        }
    };
    let lead = viewer.say(msg::portal_recent_sign_ins_and);
    PortalPage::new(Layout::Task, viewer.say(msg::portal_recent_activity), lead, body)
}
