//! `/selfservice/history`: the user's recent logins and changes.

use tessera_api_ops::audit::user_activity;
use tessera_core::audit::action::ActionClass;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_core::audit::{REPLACES_TOKEN, SECOND_FACTOR_NEEDED};
use tessera_node::audit::CheckedAuditRow;

use super::context::PortalContext;
use super::layout::{Layout, PortalPage, Viewer};
use crate::admin::audit::recent_events;
use crate::components::audit_event::{Event, EventKind};
use crate::prelude::*;

const MAX_ROWS: u64 = 40;

/// The changes to sign-in methods that are listed along with logins and sign-ins.
const CHANGES: [&str; 14] = [
    "userservice/enroll",
    "userservice/link",
    "userservice/delete",
    "admin/init",
    "admin/invite",
    "admin/remove",
    "admin/losttoken",
    "*/assign",
    "*/unassign",
    "*/enable",
    "*/disable",
    "*/reset",
    "*/resync",
    "*/setpin",
];

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let filter = Filter::Any(vec![
        LoginResult::filter(|result| result != LoginResult::Repeated),
        ActionClass::filter(&[ActionClass::PortalSignIn]),
        Filter::matching(Column::Action, CHANGES.map(Pattern::glob).to_vec()),
        Filter::All(vec![
            Filter::matching(Column::Action, vec![Pattern::glob("userservice/*")]),
            Filter::matching(Column::Info, vec![Pattern::glob(&format!("*{REPLACES_TOKEN} *"))]),
        ]),
    ]);
    let query = Query { filter, descending: true, take: MAX_ROWS, ..Query::default() };
    let (rows, _, accounts) = user_activity::rows_of_session_user(&call, query).await?;
    let event = |row: CheckedAuditRow| {
        let (detail, info) = (row.row.action_detail.to_string(), row.row.info.to_string());
        let mut event = recent_events::event(&call, row, Some(&accounts));
        if let Ok(token) = portal.token(&event.serial) {
            portal.token_card(&call, token).name(portal.language).clone_into(&mut event.serial);
        }
        (label(portal.language, &event.kind, &detail, &info), event)
    };
    let events: Vec<(String, Event)> = rows.into_iter().map(event).collect();
    Ok(portal.page(&call, &render(portal.viewer(), &events)))
}

/// Describes a change in the portal's terms. Other events keep their audit log label.
fn label(language: Language, kind: &EventKind, detail: &str, info: &str) -> String {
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
fn render(viewer: Viewer<'_>, events: &[(String, Event)]) -> PortalPage {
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
