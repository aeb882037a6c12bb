//! Recent audit log entries, for embedding in other pages.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::audit::last_login::LOGIN_ACTIONS;
use tessera_api_ops::audit::{patterns, search_failure};
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::audit::{AuditRowV1, CHALLENGE_CREATED, HistoryRow, LoginLabels};
use tessera_core::decide::login::radius;
use tessera_core::decide::selfservice::sign_in::SECOND_FACTOR_NEEDED;
use tessera_node::audit::AuditLogRow;

use crate::admin::context::AdminContext;
use crate::components::audit_event::{Event, EventKind};
use crate::local_time;

const MAX_RECENT_EVENTS: u64 = 8;

/// Returns the newest entries that match `columns` exactly, or `None` if the caller may not view the audit log.
pub(crate) async fn newest_events(
    call: &Call,
    ctx: &AdminContext,
    columns: &[(Column, &str)],
    only_logins: bool,
) -> Result<Option<Vec<Event>>, Failure> {
    if !ctx.has_right("audit/view") {
        return Ok(None);
    }
    let exactly = |(column, text): &(Column, &str)| Condition {
        column: *column,
        any_of: patterns(*column, text, Pattern::exactly),
    };
    let logins = Condition {
        column: Column::Action,
        any_of: LOGIN_ACTIONS.iter().map(|action| Pattern::exactly(action)).collect(),
    };
    let query = Query {
        conditions: columns.iter().map(exactly).chain(only_logins.then_some(logins)).collect(),
        descending: true,
        take: MAX_RECENT_EVENTS,
        ..Query::default()
    };
    let audit_log = call.shared.node.audit_log().await?;
    let found = audit_log.search(query).await.map_err(search_failure)?;
    let rows = audit_log.rows(found.row_numbers).await.map_err(search_failure)?;
    Ok(Some(rows.into_iter().map(|row| event(call, row)).collect()))
}

pub(crate) fn event(call: &Call, row: AuditLogRow) -> Event {
    let AuditLogRow { row, .. } = row;
    Event {
        timestamp: local_time::format_timestamp(call, row.at),
        client: client_label(&row),
        serial: row.serial.to_string(),
        node: row.server.to_string(),
        kind: classify(HistoryRow::Audit(row)),
    }
}

fn client_label(row: &AuditRowV1) -> String {
    radius::audited_client_name(row)
        .map_or_else(|| row.client.to_string(), |name| format!("{name} ({})", row.client))
}

/// Endpoints under `validate/` that are not login attempts.
const NON_LOGIN_ACTIONS: [&str; 6] = [
    "validate/offlinerefill",
    "validate/check_status",
    "validate/initialize",
    "validate/smspin",
    "validate/ok",
    "validate/fail",
];

fn classify(row: HistoryRow) -> EventKind {
    let is_login = !matches!(&row, HistoryRow::Audit(row) if NON_LOGIN_ACTIONS.contains(&&*row.action));
    let login = LoginLabels::from_history(std::slice::from_ref(&row)).filter(|_| is_login);
    let HistoryRow::Audit(row) = row else { return EventKind::Refused(String::new()) };
    if matches!(&*row.action_detail, SECOND_FACTOR_NEEDED | CHALLENGE_CREATED)
        && (row.action.starts_with("userservice/") || row.action == "admin/login")
    {
        return EventKind::Challenged;
    }
    let Some(login) = login else {
        return EventKind::Call {
            path: row.action.into(),
            administrator: login_of(&row.administrator).to_owned(),
            success: row.success,
        };
    };
    match login.result {
        "accepted" => EventKind::LoggedIn,
        "challenged" => EventKind::Challenged,
        _ => row
            .failure_reason()
            .map_or_else(|| EventKind::Refused(row.action_detail.to_string()), EventKind::Failed),
    }
}

/// Extracts the username from the audit log's `login@realm (resolver)` format.
pub(crate) fn login_of(identity: &str) -> &str {
    identity.rsplit_once('@').map_or(identity, |(login, _)| login)
}

#[cfg(test)]
mod tests {
    use tessera_api_http::language::Language;

    use tessera_api_ops::audit::labels;

    /// Uses the permissions table as the list of all endpoints.
    #[test]
    fn every_endpoint_has_a_label() {
        let table = include_str!("../../../../tests/it/rights/table.txt");
        let lines = table.lines().filter(|line| line.starts_with("GET ") || line.starts_with("POST "));
        let paths: Vec<&str> = lines.filter_map(|line| line.split_whitespace().nth(1)).collect();
        assert!(paths.len() > 100);
        let unaudited =
            ["/", "/healthz", "/readyz", "/healthcheck/status", "/openapi.json", "/.well-known/webauthn"];
        let is_audited = |path: &&str| {
            !unaudited.contains(path) && !path.starts_with("/static/") && !path.starts_with("/u2f/")
        };
        for path in paths.into_iter().filter(is_audited) {
            for language in Language::ALL {
                assert!(labels::action_label(language, path.trim_start_matches('/')).is_some(), "{path}");
            }
        }
    }
}
