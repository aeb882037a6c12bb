//! `ANY /userservice/history`: the user's own audit log entries.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, bare_json, optional};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::audit::user_activity::rows_of_session_user;
use tessera_core::audit::search::timestamp;
use tessera_node::audit::CheckedAuditRow;

use super::SESSION;
use crate::linotp::audit::search;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserHistory")]
struct Grid {
    page: u64,
    total: u64,
    rows: Vec<Row>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserHistoryRow")]
struct Row {
    id: u64,
    /// Date in UTC, action, success, serial, token type, administrator, action detail, info.
    cell: [String; 8],
    /// True if only the name links the entry to this user, so it may be someone else's. Tessera extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    uncertain: Option<bool>,
}

pub(crate) const ACTIVITY: Doc =
    Doc::new("Lists the user's audit log entries, at most 500 at a time.", &[bare_json::<Grid>()])
        .with_params(&[
            SESSION,
            &[optional("page", Text, "page number, starting at 1"), optional("rp", Text, "rows per page")],
        ])
        .extra_params("same parameters as `/audit/search`")
        .differs_from_linotp("The limit of 500 rows is Tessera's own.");

pub(crate) async fn activity(call: Call) -> Result<Reply, Failure> {
    let (query, page) = search::parse_query(&call.params)?;
    let (rows, total, accounts) = rows_of_session_user(&call, query).await?;
    let row = |CheckedAuditRow { number, row, .. }: CheckedAuditRow| {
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
        Row {
            id: number,
            cell: cell.map(str::to_owned),
            uncertain: accounts.is_uncertain(&row).then_some(true),
        }
    };
    Ok(Reply::bare_json(&Grid {
        page: if total == 0 { 1 } else { page },
        total,
        rows: rows.into_iter().map(row).collect(),
    }))
}
