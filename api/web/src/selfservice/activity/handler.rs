//! `GET /selfservice/history`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::audit::user_activity;
use tessera_core::audit::REPLACES_TOKEN;
use tessera_core::audit::action::ActionClass;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_node::audit::CheckedAuditRow;

use super::view;
use crate::admin::audit::recent_events;
use crate::components::audit_event::Event;
use crate::selfservice::context::PortalContext;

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
    let (rows, _, accounts) = user_activity::rows_of_session_user(
        &call,
        Query { filter, descending: true, take: MAX_ROWS, ..Query::default() },
    )
    .await?;
    let event = |row: CheckedAuditRow| {
        let (detail, info) = (row.row.action_detail.to_string(), row.row.info.to_string());
        let mut event = recent_events::event(&call, row, Some(&accounts));
        if let Ok(token) = portal.token(&event.serial) {
            portal.token_card(&call, token).name(portal.language).clone_into(&mut event.serial);
        }
        (view::label(portal.language, &event.kind, &detail, &info), event)
    };
    let events: Vec<(String, Event)> = rows.into_iter().map(event).collect();
    Ok(portal.page(&call, &view::render(portal.viewer(), &events)))
}
