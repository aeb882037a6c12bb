//! `ANY /userservice/history`: the user's own rows of the audit trail.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_core::audit::search::{Column, Filter, Pattern, Query, timestamp};
use tessera_core::decide::selfservice::account::OpenHistory;
use tessera_core::typed::composed;
use tessera_node::audit::TrailRow;

use super::SESSION;
use crate::audit::{patterns, unreadable};
use crate::call::Call;
use crate::describe::{Doc, Kind, bare, may};
use crate::error::Failure;
use crate::reply::Reply;

/// The most rows in one reply.
const ROWS_MAX: u64 = 500;

#[derive(Serialize, JsonSchema)]
struct Grid {
    page: u64,
    total: u64,
    rows: Vec<Row>,
}

#[derive(Serialize, JsonSchema)]
struct Row {
    id: u64,
    /// Date in UTC, action, success, serial, token type, administrator, action detail, info.
    cell: [String; 8],
}

pub(crate) const HISTORY: Doc = Doc::new(
    "Lists the rows of the audit trail that are about the user, at most 500 at a time.",
    &[bare::<Grid>()],
)
.takes(&[SESSION, &[may("page", Kind::Text, "page, from 1"), may("rp", Kind::Text, "rows per page")]])
.others("as for `/audit/search`");

pub(crate) async fn history(call: Call) -> Result<Reply, Failure> {
    let (query, page) = crate::audit::search::read(&call.params)?;
    let (rows, total) = own_rows(&call, query).await?;
    let row = |TrailRow { number, row, .. }: TrailRow| {
        let date = timestamp(row.at).replace('T', " ").replace("+00:00", "000");
        let success = if row.success { "1" } else { "0" };
        let cell = [
            &*date,
            &row.action,
            success,
            &row.serial,
            &row.token_type,
            &row.administrator,
            &row.action_detail,
            &row.info,
        ];
        Row { id: number, cell: cell.map(str::to_owned) }
    };
    Ok(Reply::bare_json(&Grid {
        page: if total == 0 { 1 } else { page },
        total,
        rows: rows.into_iter().map(row).collect(),
    }))
}

/// The rows of the session's user that a search finds, and how many there are on all pages.
pub(crate) async fn own_rows(call: &Call, query: Query) -> Result<(Vec<TrailRow>, u64), Failure> {
    let user = call.errand("history", OpenHistory).await?;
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
    // Patterns ignore case, but for some user stores these are two people.
    rows.retain(|found| user.folded.is_some() || composed(&found.row.user) == user.login);
    Ok((rows, found.total))
}
