//! `ANY /audit/search`.

use http::HeaderValue;
use http::header::CONTENT_DISPOSITION;
use tessera_api_http::reply::{quoted_cell, to_single_line_json};
use tessera_api_ops::audit::{filter, find, patterns};
use tessera_core::audit::reason::FailureReason;
use tessera_core::audit::search::{CLEARANCE_LEVEL, Column, Condition, LOG_LEVEL, Pattern, Query, timestamp};
use tessera_node::audit::CheckedAuditRow;

use super::{COLUMNS, RowFormat, quote_administrator};
use crate::prelude::*;

const CSV: HeaderValue = HeaderValue::from_static("text/csv; charset=utf-8");
const ATTACHMENT: HeaderValue = HeaderValue::from_static("attachment; filename=linotp-audit.csv");

const DEFAULT_PAGE_SIZE: u64 = 15;

/// The names of a row's cells, in order.
const CELL_NAMES: [&str; 17] = [
    "number",
    "date",
    "sig_check",
    "missing_line",
    "action",
    "success",
    "serial",
    "token_type",
    "user",
    "realm",
    "administrator",
    "action_detail",
    "info",
    "linotp_server",
    "client",
    "log_level",
    "clearance_level",
];

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "AuditTableRow")]
struct Row {
    id: u64,
    /// The values in this order:
    ///
    /// number, date, `sig_check` (`OK` or `FAIL`), `missing_line`, action, success (`0` or `1`), serial, `token_type`,
    /// user, realm, administrator, `action_detail`, info, `linotp_server`, client, `log_level`, `clearance_level`.
    #[schemars(with = "Vec<AnyJson>")]
    cell: Vec<Value>,
    /// The names of the cells.
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<[&'static str; 17]>,
    /// Stable reason code for a failed login, such as `wrong_otp`. Tessera extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
}

/// A page of search results.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "only used for the schema")]
#[schemars(rename = "AuditTable")]
struct Page {
    page: u64,
    rows: Vec<Row>,
    /// The total number of matching rows.
    total: u64,
}

const FILTER_DOC: &str = "pattern for this column: `%` matches any string, `_` any character";

const FILTERS: &[Param] = &[
    optional("number", Text, FILTER_DOC),
    optional("date", Text, "pattern for the UTC time, such as `2026-11-21T20:33:12.620+00:00`"),
    optional("action", Text, FILTER_DOC),
    optional("action_detail", Text, FILTER_DOC),
    optional("success", Text, "`1` or `0`"),
    optional("serial", Text, FILTER_DOC),
    optional("tokentype", Text, FILTER_DOC),
    optional("user", Text, FILTER_DOC),
    optional("realm", Text, FILTER_DOC),
    optional("administrator", Text, FILTER_DOC),
    optional("info", Text, FILTER_DOC),
    optional("linotp_server", Text, "pattern for the node name"),
    optional("client", Text, "pattern for the client's address"),
    optional("log_level", Text, FILTER_DOC),
    optional("clearance_level", Text, FILTER_DOC),
    optional("or", Flag, "match any filter instead of all"),
];

pub(crate) const SEARCH: Doc =
    Doc::new("Searches the audit log.", &[bare_json::<Page>(), Content::Other("text/csv")])
        .with_params(&[
            FILTERS,
            filter::PARAMS,
            &[
                optional(
                    "query",
                    Text,
                    "pattern for the column named in `qtype`; the filters above are then ignored",
                ),
                optional(
                    "qtype",
                    Text,
                    "column to search, or `extsearch` for `column=pattern;column=pattern`",
                ),
                optional("page", Text, "page number, starting at 1; omit `page` and `rp` for all rows"),
                optional("rp", Text, "rows per page (default: 15)"),
                optional("sortname", Text, "column to sort by (default: `number`)"),
                optional("sortorder", Text, "`asc` or `desc`"),
                optional("outform", Text, "`json` or `csv`"),
                optional("headers", Text, "if present, include the column names"),
                optional("delimiter", Text, "accepted but ignored"),
            ],
        ])
        .notes(
            "A node runs two searches at a time, and others wait. Replies of more than 1,000 rows are \
             streamed. In JSON, a failed login has its reason code in `rows[].reason`.",
        )
        .differs_from_linotp(
            "`total` counts the matching rows, also with `or`. Patterns are case-insensitive, and an unknown \
             column is an error. `sig_check` is `OK` if the next signature verifies the row. CSV output puts \
             no space before a value and escapes formulas.",
        );

pub(crate) async fn search(call: Call) -> Result<Reply, Failure> {
    let (query, page) = parse_query(&call.params)?;
    let criteria = filter::read(&call.params, true)?;
    let query = filter::apply(query, &criteria, &call, filter::read_zone(&call.params)?.as_ref()).await?;
    let csv = call.params.text("outform") == Some("csv");
    let with_names = call.params.has("headers");
    let (audit_log, found, permits) = find(&call, query).await?;
    if !csv {
        let format = RowFormat::json(
            format!("{{\"page\": {page}, \"rows\": ["),
            if with_names { |row| json_row(row, true) } else { |row| json_row(row, false) },
            format!("], \"total\": {}}}", found.total),
        );
        return format.reply(audit_log, found.row_numbers, permits).await;
    }
    let prefix = if with_names { csv_line(&CELL_NAMES.map(Value::from)) } else { String::new() };
    let row = |row: &CheckedAuditRow| csv_line(&cells(row)).into_bytes();
    let format = RowFormat { content_type: CSV, prefix, separator: "", suffix: "\n".to_owned(), row };
    Ok(format.reply(audit_log, found.row_numbers, permits).await?.header(CONTENT_DISPOSITION, ATTACHMENT))
}

/// Parses the query and the page number.
pub(crate) fn parse_query(params: &Params) -> Result<(Query, u64), Refusal> {
    let number = |name| params.non_empty(name).and_then(|text| text.trim().parse().ok()).filter(|n| *n > 0);
    let (page, rows) = (number("page").unwrap_or(1), number("rp").unwrap_or(DEFAULT_PAGE_SIZE));
    let is_paged = params.has("page") || params.has("rp");
    let (skip, take) = if is_paged { ((page - 1).saturating_mul(rows), rows) } else { (0, u64::MAX) };
    let sort = params.non_empty("sortname").map(|name| parse_column("sortname", name));
    let sort = sort.transpose()?.unwrap_or(Column::Number);
    let query = Query {
        conditions: conditions(params)?,
        match_any: params.is_set("or"),
        sort,
        descending: params.equals("sortorder", "desc"),
        skip,
        take,
        ..Query::default()
    };
    Ok((query, if is_paged { page } else { 1 }))
}

fn conditions(params: &Params) -> Result<Vec<Condition>, Refusal> {
    let Some(query) = params.text("query") else {
        let filters = COLUMNS.iter().filter_map(|(column, name, _)| Some((*column, params.non_empty(name)?)));
        return Ok(filters.map(|(column, pattern)| condition(column, pattern)).collect());
    };
    match params.non_empty("qtype") {
        Some(_) if query.is_empty() => Ok(Vec::new()),
        None => Ok(Vec::new()),
        Some("extsearch") => {
            let parts = query.split(';').filter(|part| !part.trim().is_empty());
            let pairs = parts.map(|part| part.split_once('=').ok_or_else(|| unknown_column("query", part)));
            let parsed = pairs.map(|pair| {
                let (name, pattern) = pair?;
                Ok((!pattern.is_empty()).then_some(condition(parse_column("query", name)?, pattern)))
            });
            Ok(parsed.collect::<Result<Vec<_>, Refusal>>()?.into_iter().flatten().collect())
        }
        Some(name) => Ok(vec![condition(parse_column("qtype", name)?, query)]),
    }
}

fn condition(column: Column, pattern: &str) -> Condition {
    Condition { column, any_of: patterns(column, pattern, Pattern::from_like_pattern) }
}

/// Looks up a column by its parameter name or cell name.
fn parse_column(parameter: &str, name: &str) -> Result<Column, Refusal> {
    let name = if name.trim() == "token_type" { "tokentype" } else { name.trim() };
    let known = COLUMNS.iter().find(|(_, known, _)| *known == name);
    known.map(|(column, _, _)| *column).ok_or_else(|| unknown_column(parameter, name))
}

fn unknown_column(parameter: &str, name: &str) -> Refusal {
    let names: Vec<&str> = COLUMNS.iter().map(|(_, name, _)| *name).collect();
    invalid_param(parameter, format!("'{name}' is not one of {}", names.join(", ")))
}

fn cells(CheckedAuditRow { number, row, integrity_verified: proven }: &CheckedAuditRow) -> Vec<Value> {
    vec![
        json!(number),
        json!(timestamp(row.at)),
        json!(if *proven { "OK" } else { "FAIL" }),
        json!(""),
        json!(row.action),
        json!(if row.success { "1" } else { "0" }),
        json!(row.serial),
        json!(row.token_type),
        json!(row.user),
        json!(row.realm),
        json!(quote_administrator(&row.administrator)),
        json!(row.action_detail),
        json!(row.info),
        json!(row.server),
        json!(row.client),
        json!(LOG_LEVEL),
        json!(CLEARANCE_LEVEL),
    ]
}

fn json_row(row: &CheckedAuditRow, with_names: bool) -> Vec<u8> {
    let reason = row.row.failure_reason().map(FailureReason::code);
    to_single_line_json(&Row {
        id: row.number,
        cell: cells(row),
        data: with_names.then_some(CELL_NAMES),
        reason,
    })
}

/// Formats a CSV line as comma-separated JSON strings and numbers.
fn csv_line(values: &[Value]) -> String {
    let cells = values.iter().map(|value| match value.as_str() {
        Some(text) => quoted_cell(text),
        None => value.to_string(),
    });
    format!("{}\n", cells.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};

    use super::*;

    fn query(text: &str) -> Result<(Query, u64), Refusal> {
        parse_query(&decode(Some(text), BodyKind::None, b"").unwrap())
    }

    fn conditions(text: &str) -> Vec<(Column, bool)> {
        let all = query(text).unwrap().0.conditions;
        all.iter().map(|condition| (condition.column, condition.matches("alice"))).collect()
    }

    #[test]
    fn filters_are_read_from_columns_or_query() {
        assert_eq!(
            conditions("user=al%25&serial=&realm=corp"),
            [(Column::User, true), (Column::Realm, false)]
        );
        assert_eq!(conditions("user=bob&query=al%25&qtype=user"), [(Column::User, true)]);
        assert_eq!(
            conditions("qtype=extsearch&query=user%3Dal%25%3Bsuccess%3D0%3Brealm%3D"),
            [(Column::User, true), (Column::Success, false)]
        );
        assert_eq!(conditions("user=bob&query=&qtype="), []);
        assert!(query("query=x&qtype=colour").is_err());
        assert!(query("sortname=colour").is_err());
    }

    #[test]
    fn paging_applies_only_when_requested() {
        let paging = |text: &str| {
            let (query, page) = query(text).unwrap();
            (query.skip, query.take, page)
        };
        assert_eq!(paging(""), (0, u64::MAX, 1));
        assert_eq!(paging("page=3"), (30, 15, 3));
        assert_eq!(paging("rp=20"), (0, 20, 1));
        assert_eq!(paging("page=x&rp=-1"), (0, 15, 1));
    }

    #[test]
    fn csv_cells_are_json_with_formulas_escaped() {
        // The expected value was generated in Python with `json.dumps([5, "a'b'", "é"], separators=(",", ":"))[1:-1]`.
        assert_eq!(csv_line(&[json!(5), json!("a\"b\""), json!("\u{e9}")]), "5,\"a'b'\",\"\\u00e9\"\n");
        assert_eq!(csv_line(&[json!(-1), json!("=1+1"), json!("-1")]), "-1,\"'=1+1\",\"-1\"\n");
    }
}
