//! A user's own audit log entries.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::account::Accounts;
use tessera_core::audit::search::{Filter, Query};
use tessera_core::decide::selfservice::account::AuthorizeActivityView;
use tessera_node::audit::CheckedAuditRow;

use super::search_failure;

/// The maximum number of rows per reply.
const ROWS_MAX: u64 = 500;

/// Returns the session user's matching rows, the total across all pages, and the user's accounts.
pub async fn rows_of_session_user(
    call: &Call,
    query: Query,
) -> Result<(Vec<CheckedAuditRow>, u64, Accounts), Failure> {
    let (own, accounts) = call.run_in_session("history", AuthorizeActivityView).await?;
    let filter = Filter::All(vec![own, query.filter]);
    let audit_log = call.shared.node.audit_log().await.map_err(search_failure)?;
    let found = audit_log
        .search(Query { filter, take: query.take.min(ROWS_MAX), ..query })
        .await
        .map_err(search_failure)?;
    let rows = audit_log.rows(found.row_numbers).await.map_err(search_failure)?;
    Ok((rows, found.total, accounts))
}
