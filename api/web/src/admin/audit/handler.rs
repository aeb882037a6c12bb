//! `/manage/audit`: searches the audit log. Uses the same query and audit action as `/audit/search`.

use tessera_api_ops::audit::{filter, find, search_failure};
use tessera_core::audit::AuditRowV1;
use tessera_core::audit::action::ActionClass;
use tessera_core::audit::search::Query;
use tessera_node::audit::CheckedAuditRow;

use super::recent_events;
use super::view::{AuditPage, Row};
use crate::admin::context::AdminContext;
use crate::components::audit_event::EventKind;
use crate::components::pager::{Pager, page_number};
use crate::layout::Section;
use crate::prelude::*;

/// Entries per page, counted before repeats are collapsed.
const ROWS_PER_PAGE: u64 = 50;

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("audit/search");
    let ctx = AdminContext::open(&call, Section::Audit).await?;
    let search = filter::read(&call.params, false)?;
    let page = page_number(&call.params);
    let mut query = Query {
        descending: true,
        skip: (page - 1).saturating_mul(ROWS_PER_PAGE),
        take: ROWS_PER_PAGE,
        ..filter::apply(Query::default(), &search, &call, Some(&ctx.zone)).await?
    };
    // Viewing the audit log itself appends an entry. Later pages therefore use the first page's timestamp as their
    // cutoff, so that rows do not shift between pages.
    let until = call.params.number::<u64>("until")?.filter(|_| page > 1);
    query.time_range.end = query.time_range.end.min(UnixMillis(until.unwrap_or(u64::MAX)));
    let (audit_log, found, _permits) = find(&call, query).await?;
    let rows = audit_log.rows(found.row_numbers).await.map_err(search_failure)?;
    let newest = rows.first().map_or(0, |row| row.row.at.0.saturating_add(1));
    let rows: Vec<Row> = rows.into_iter().map(|row| to_row(&ctx, row)).collect();
    let extent = audit_log.extent().await.ok();
    let content = AuditPage {
        ctx: &ctx,
        oldest: extent.as_ref().and_then(|extent| extent.oldest).map(|(_, at)| at),
        lost_rows: extent.map(|extent| extent.lost_rows()),
        search: &search,
        zone: call.page_request.zone.as_ref().map(|zone| zone.label(ctx.now)),
        rows: &rows,
        pager: Pager { page, size: ROWS_PER_PAGE, total: found.total },
        until: until.unwrap_or(newest),
    };
    let title = ctx.say(msg::common_audit_log);
    Ok(ctx.page_with_flash(&call, title, &content.render()))
}

fn to_row(ctx: &AdminContext, CheckedAuditRow { number, row, integrity_verified }: CheckedAuditRow) -> Row {
    let (kind, client) = (recent_events::classify(&row), recent_events::client_label(&row));
    let ((actor, target), timestamp) = (actor_and_target(&row, &kind), ctx.local_time(row.at));
    Row { number, timestamp, kind, actor, target, client, is_verified: integrity_verified, stored: row }
}

/// Returns the actor and the target of an entry.
fn actor_and_target(row: &AuditRowV1, kind: &EventKind) -> (String, String) {
    if row.class() == Some(ActionClass::AdminSignIn) {
        return (row.user.to_string(), row.serial.to_string());
    }
    let user = match &*row.realm {
        "" => row.user.to_string(),
        realm if row.user.is_empty() => realm.to_owned(),
        realm => format!("{}@{realm}", row.user),
    };
    let is_call = matches!(kind, EventKind::Call { .. });
    if !is_call || row.administrator.is_empty() {
        return (if row.user.is_empty() { String::new() } else { user }, row.serial.to_string());
    }
    let actor = recent_events::login_of(&row.administrator).to_owned();
    // For a failed action, show the failure reason instead of the target. The target is still visible in the details.
    let target = match (row.success, &*row.serial) {
        (true, "") if row.info.is_empty() => user,
        (true, "") | (false, _) => row.info.to_string(),
        (true, serial) if row.user.is_empty() => serial.to_owned(),
        (true, serial) => format!("{serial}, {user}"),
    };
    (actor, target)
}
