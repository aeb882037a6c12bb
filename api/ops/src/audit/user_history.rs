//! A user's own audit log entries.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_core::decide::selfservice::account::AuthorizeHistoryView;
use tessera_core::user_input::to_nfc;
use tessera_node::audit::AuditLogRow;

use super::{patterns, search_failure};

/// The maximum number of rows per reply.
const ROWS_MAX: u64 = 500;

/// Returns the session user's matching rows and the total across all pages.
pub async fn rows_of_session_user(call: &Call, query: Query) -> Result<(Vec<AuditLogRow>, u64), Failure> {
    let user = call.run_in_session("history", AuthorizeHistoryView).await?;
    let exactly = |column, text| Filter::matching(column, patterns(column, text, Pattern::exactly));
    let filter = Filter::All(vec![
        exactly(Column::User, &user.login),
        exactly(Column::Realm, user.realm.as_str()),
        query.filter,
    ]);
    let audit_log = call.shared.node.audit_log().await.map_err(search_failure)?;
    let found = audit_log
        .search(Query { filter, take: query.take.min(ROWS_MAX), ..query })
        .await
        .map_err(search_failure)?;
    let mut rows = audit_log.rows(found.row_numbers).await.map_err(search_failure)?;
    // Patterns ignore case, but some resolvers are case-sensitive.
    rows.retain(|found| user.lowercase_login.is_some() || to_nfc(&found.row.user) == user.login);
    Ok((rows, found.total))
}
