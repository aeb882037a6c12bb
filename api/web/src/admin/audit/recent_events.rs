//! Recent audit log entries, for embedding in other pages.

use tessera_api_http::call::Call;
use tessera_api_ops::audit::recent::newest_rows;
use tessera_core::audit::AuditRowV1;
use tessera_core::audit::account::Accounts;
use tessera_core::audit::action::ActionClass;
use tessera_core::audit::detail::Detail;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::search::Filter;
use tessera_node::audit::CheckedAuditRow;

use crate::admin::context::AdminContext;
use crate::components::audit_event::{Event, EventKind, RecentEvents};
use crate::components::timestamp::format_timestamp;

const MAX_RECENT_EVENTS: u64 = 8;

/// Loads the newest entries that `visible` selects; see [`newest_rows`].
pub(crate) async fn newest_events(
    call: &Call,
    ctx: &AdminContext,
    visible: Option<Filter>,
    user: Option<&Accounts>,
) -> RecentEvents {
    let rows = newest_rows(&call.shared.node, visible, MAX_RECENT_EVENTS).await;
    RecentEvents {
        events: rows.map(|rows| rows.into_iter().map(|row| event(call, row, user)).collect()),
        may_view_log: ctx.has_right("audit/view"),
    }
}

/// `user` is the person whose history shows the event, if any.
pub(crate) fn event(call: &Call, row: CheckedAuditRow, user: Option<&Accounts>) -> Event {
    let CheckedAuditRow { row, .. } = row;
    Event {
        timestamp: format_timestamp(call, row.at),
        client: client_label(&row),
        serial: row.serial.to_string(),
        node: row.server.to_string(),
        kind: classify(&row),
        is_uncertain: user.is_some_and(|accounts| accounts.is_uncertain(&row)),
    }
}

pub(super) fn client_label(row: &AuditRowV1) -> String {
    let source = row.source();
    source
        .application
        .or(source.radius_client)
        .map_or_else(|| row.client.to_string(), |name| format!("{name} ({})", row.client))
}

pub(super) fn classify(row: &AuditRowV1) -> EventKind {
    match row.login_result() {
        Some(LoginResult::Accepted) => EventKind::LoggedIn(row.login_method()),
        Some(LoginResult::Challenged) => EventKind::Challenged,
        Some(LoginResult::Repeated) => EventKind::Repeated,
        Some(LoginResult::Rejected(Some(reason))) => EventKind::Failed(reason),
        Some(LoginResult::Rejected(None)) => EventKind::Refused(row.action_detail.to_string()),
        None => match Detail::parse(&row.action_detail) {
            Detail::Challenge if row.class() != Some(ActionClass::Automatic) => EventKind::Challenged,
            Detail::Repeat => EventKind::Repeated,
            Detail::Challenge | Detail::PushConfirmed | Detail::Failure(_) | Detail::Other => {
                EventKind::Call {
                    path: row.action.to_string(),
                    administrator: login_of(&row.administrator).to_owned(),
                    success: row.success,
                }
            }
        },
    }
}

/// Extracts the username from the audit log's `login@realm (resolver)` format.
pub(crate) fn login_of(identity: &str) -> &str {
    identity.rsplit_once('@').map_or(identity, |(login, _)| login)
}
