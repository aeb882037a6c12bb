//! A user's own rows of the audit log.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_core::decide::selfservice::account::OpenHistory;
use tessera_core::typed::composed;
use tessera_node::audit::TrailRow;

use super::{patterns, unreadable};

/// The maximum number of rows per reply.
const ROWS_MAX: u64 = 500;

/// Returns the session user's matching rows and the total across all pages.
pub async fn own_rows(call: &Call, query: Query) -> Result<(Vec<TrailRow>, u64), Failure> {
    let user = call.run_in_session("history", OpenHistory).await?;
    let exactly = |column, text| Filter::is(column, patterns(column, text, Pattern::exactly));
    let filter = Filter::All(vec![
        exactly(Column::User, &user.login),
        exactly(Column::Realm, user.realm.as_str()),
        query.filter,
    ]);
    let trail = call.shared.node.trail().await?;
    let found =
        trail.search(Query { filter, take: query.take.min(ROWS_MAX), ..query }).await.map_err(unreadable)?;
    let mut rows = trail.rows(found.numbers).await.map_err(unreadable)?;
    // Patterns ignore case, but some resolvers are case-sensitive.
    rows.retain(|found| user.folded.is_some() || composed(&found.row.user) == user.login);
    Ok((rows, found.total))
}
