//! `GET /api/v2/auditlog/`.

use tessera_api_http::reply::to_single_line_json;
use tessera_api_ops::audit::filter::{BEFORE, METHOD, SINCE, application_filter, read_method, read_period};
use tessera_api_ops::audit::{find, patterns};
use tessera_core::audit::login_method::LoginMethod;
use tessera_core::audit::reason::FailureReason;
use tessera_core::audit::search::{
    CLEARANCE_LEVEL, Column, Condition, Filter, LOG_LEVEL, Pattern, Query, timestamp,
};
use tessera_node::audit::CheckedAuditRow;

use super::{COLUMNS, RowFormat, quote_administrator};
use crate::prelude::*;

const DEFAULT_PAGE_SIZE: u64 = 15;

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "AuditRecord")]
struct Record<'a> {
    id: u64,
    timestamp: String,
    serial: Option<&'a str>,
    /// Path of the request without the leading slash.
    action: Option<&'a str>,
    action_detail: Option<&'a str>,
    success: bool,
    token_type: Option<&'a str>,
    user: Option<&'a str>,
    realm: Option<&'a str>,
    administrator: Option<String>,
    info: Option<&'a str>,
    linotp_server: Option<&'a str>,
    client: Option<&'a str>,
    log_level: &'static str,
    clearance_level: u32,
    /// Whether the row is unchanged since it was written.
    signature_check: bool,
    /// Stable reason code for a failed login, such as `wrong_otp`. Tessera extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    /// What an accepted login has shown: a token type, `password`, `none` or `forwarded`. Tessera extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    method: Option<&'static str>,
}

/// A page of the audit log.
#[derive(JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(dead_code, reason = "only used for the schema")]
#[schemars(rename = "AuditRecordPage")]
struct Page<'a> {
    page: u64,
    /// Records on this page.
    page_size: u64,
    total_pages: u64,
    total_records: u64,
    page_records: Vec<Record<'a>>,
}

const FILTER_DOC: &str = "filter on this column; `*` is a wildcard";

pub(crate) const AUDITLOG: Doc = Doc::new("Lists audit log rows, newest first.", &[value::<Page<'_>>()])
    .with_params(&[&[
        optional("page", Number, "page number, starting at 0"),
        optional("pageSize", Number, "rows per page (default: 15); 0 for all"),
        optional("sortBy", Text, "column to sort by; `id` if omitted or unknown"),
        optional("sortOrder", Text, "`asc` or `desc` (default: `desc`)"),
        optional("id", Text, FILTER_DOC),
        optional("timestamp", Text, "filter by UTC time, such as `2026-11-21T*`"),
        optional("action", Text, FILTER_DOC),
        optional("actionDetail", Text, FILTER_DOC),
        optional("success", Flag, "filter by success or failure"),
        optional("serial", Text, FILTER_DOC),
        optional("tokenType", Text, FILTER_DOC),
        optional("user", Text, FILTER_DOC),
        optional("realm", Text, FILTER_DOC),
        optional("administrator", Text, FILTER_DOC),
        optional("info", Text, FILTER_DOC),
        optional("linotpServer", Text, FILTER_DOC),
        optional("client", Text, FILTER_DOC),
        optional("logLevel", Text, FILTER_DOC),
        optional("clearanceLevel", Text, FILTER_DOC),
        METHOD,
        SINCE,
        BEFORE,
        optional("application", Text, "Tessera extension: only the logins at this application"),
    ]])
    .differs_from_linotp(
        "The differences of `/audit/search` apply. Row numbers have gaps, because signatures and reports \
         are numbered too.",
    );

pub(crate) async fn auditlog(call: Call) -> Result<Reply, Failure> {
    let page = call.params.number("page")?.unwrap_or(0);
    let size = call.params.number("pageSize")?.unwrap_or(DEFAULT_PAGE_SIZE);
    let query = parse_query(&call.params, page, size)?;
    let (audit_log, found, permits) = find(&call, query).await?;
    let pages = if size == 0 { 1 } else { found.total.div_ceil(size) };
    let head = format!(
        "{{\"page\": {page}, \"pageSize\": {}, \"totalPages\": {pages}, \"totalRecords\": {}, \"pageRecords\": [",
        found.row_numbers.len(),
        found.total
    );
    let (before, after) = reply::envelope_parts();
    let format = RowFormat::json(before + &head, encode_record, format!("]}}{after}"));
    format.reply(audit_log, found.row_numbers, permits).await
}

fn parse_query(params: &Params, page: u64, size: u64) -> Result<Query, Refusal> {
    let find_column =
        |name: &str| COLUMNS.iter().find(|(_, _, known)| *known == name).map(|(column, _, _)| *column);
    let mut conditions = Vec::new();
    for (column, _, name) in &COLUMNS {
        let Some(text) = params.non_empty(name) else { continue };
        let any_of = if *column == Column::Success {
            vec![Pattern::exactly(if params.flag(name)? == Some(true) { "1" } else { "0" })]
        } else {
            patterns(*column, text, Pattern::glob)
        };
        conditions.push(Condition { column: *column, any_of });
    }
    let skip = page.checked_mul(size).ok_or_else(|| invalid_param("page", "page is out of range"))?;
    let application = params.non_empty("application").map(application_filter);
    Ok(Query {
        conditions,
        filter: Filter::All(read_method(params)?.into_iter().chain(application).collect()),
        sort: params.non_empty("sortBy").and_then(find_column).unwrap_or(Column::Number),
        descending: params.text("sortOrder") != Some("asc"),
        time_range: read_period(params)?,
        skip,
        take: if size == 0 { u64::MAX } else { size },
        ..Query::default()
    })
}

fn encode_record(CheckedAuditRow { number, row, integrity_verified: proven }: &CheckedAuditRow) -> Vec<u8> {
    fn non_empty(text: &str) -> Option<&str> {
        Some(text).filter(|text| !text.is_empty())
    }
    to_single_line_json(&Record {
        id: *number,
        timestamp: timestamp(row.at),
        serial: non_empty(&row.serial),
        action: non_empty(&row.action),
        action_detail: non_empty(&row.action_detail),
        success: row.success,
        token_type: non_empty(&row.token_type),
        user: non_empty(&row.user),
        realm: non_empty(&row.realm),
        administrator: non_empty(&row.administrator).map(quote_administrator),
        info: non_empty(&row.info),
        linotp_server: non_empty(&row.server),
        client: non_empty(&row.client),
        log_level: LOG_LEVEL,
        clearance_level: CLEARANCE_LEVEL,
        signature_check: *proven,
        reason: row.failure_reason().map(FailureReason::code),
        method: row.login_method().map(LoginMethod::name),
    })
}
