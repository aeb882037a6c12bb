//! `/reporting/show`: lists reports.

use std::collections::BTreeMap;
use std::io;

use http::HeaderValue;
use http::header::CONTENT_DISPOSITION;
use tessera_api_http::reply::quoted_cell;
use tessera_api_ops::reporting::{DAY_MS, date_param, visible_reports};
use tessera_core::audit::ReportRowV1;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::tokens::show::ROWS_MAX;
use tessera_core::policy::catalogue::access::SHOW;

use super::{REALMS, requested_statuses};
use crate::prelude::*;

const DEFAULT_PAGE_SIZE: usize = 50;

/// A report in the list. Fields for which Tessera has no data are empty.
#[derive(Serialize, JsonSchema)]
struct ReportEntry {
    timestamp: String,
    event: String,
    realm: String,
    /// The token state that was counted.
    parameter: String,
    value: &'static str,
    count: u64,
    detail: &'static str,
    session: &'static str,
    description: &'static str,
}

impl From<ReportRowV1> for ReportEntry {
    fn from(row: ReportRowV1) -> Self {
        Self {
            timestamp: timestamp(row.at),
            event: row.event.into(),
            realm: row.realm.into(),
            parameter: row.status.into(),
            value: "",
            count: row.count,
            detail: "",
            session: "",
            description: "",
        }
    }
}

/// Sortable columns. Sorting by a column that is always empty keeps the stored order.
const SORTABLE_COLUMNS: [&str; 9] =
    ["timestamp", "event", "realm", "parameter", "value", "count", "detail", "description", "session"];

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ReportPaging")]
struct Paging {
    pages: usize,
    pagesize: usize,
    report_rows: usize,
    page: usize,
}

pub(crate) const SHOW_DOC: Doc =
    Doc::new("Lists the reports.", &[streamed::<ReportEntry>(), Content::Other("text/csv")])
        .with_params(&[&[
            REALMS,
            optional("status", Text, "comma-separated states (default: all)"),
            optional("date", Text, "earliest report date, `YYYY-MM-DD`"),
            optional("until", Text, "Tessera extension: last report date, `YYYY-MM-DD`"),
            optional("sortby", OneOf(&SORTABLE_COLUMNS), "column to sort by (default: `timestamp`)"),
            optional("sortdir", OneOf(&["asc", "desc"]), "sort direction"),
            optional("page", Number, "page number, starting at 1; omit for all rows"),
            optional("pagesize", Number, "reports per page (default: 50)"),
            optional("outform", OneOf(&["json", "csv"]), "reply format"),
        ]])
        .notes("Reports are written only where a policy of the scope `reporting` asks for them.")
        .differs_from_linotp(
            "Columns that Tessera does not use are empty. Without `page`, all rows are returned. CSV is \
             formatted as in `/audit/search`.",
        );

pub(crate) async fn show(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let statuses = requested_statuses(params, "*")?;
    let since = date_param(params, "date")?.unwrap_or_default();
    let end = date_param(params, "until")?.map(|day| day.plus_seconds(DAY_MS / 1000));
    let page = params.number::<usize>("page")?.map(|page| page.max(1));
    let size = params.number::<usize>("pagesize")?.filter(|size| *size > 0);
    let sort = params.non_empty("sortby").unwrap_or("timestamp").to_owned();
    if !SORTABLE_COLUMNS.contains(&sort.as_str()) {
        return Err(
            invalid_param("sortby", format!("expected one of {}", SORTABLE_COLUMNS.join(", "))).into()
        );
    }
    let descending = params.equals("sortdir", "desc");
    let csv = params.text("outform") == Some("csv");
    let (_, reports) = visible_reports(&call, &SHOW, &statuses).await?;
    let mut order = SortIndex::default();
    let add_report = |number, report: ReportRowV1| {
        if report.at >= since && end.is_none_or(|end| report.at < end) {
            order.add(number, &report, &sort);
        }
    };
    reports.for_each(add_report).await?;
    let numbers = order.into_row_numbers(descending);
    let total = numbers.len();
    let size = size.unwrap_or(if page.is_some() { DEFAULT_PAGE_SIZE } else { total.max(1) });
    let first = page.map_or(0, |page| (page - 1).saturating_mul(size));
    let take = if page.is_some() { size } else { total };
    let numbers: Vec<u64> = numbers.into_iter().skip(first).take(take).collect();
    let count = numbers.len();
    let rows = reports.rows(numbers).await?.map(|report| report.map(ReportEntry::from));
    if csv {
        return Ok(csv_reply(count, rows));
    }
    let detail =
        Paging { pages: total.div_ceil(size), pagesize: size, report_rows: total, page: page.unwrap_or(1) };
    Ok(reply::list_with_detail(count, rows, page, detail))
}

/// Sorts reports using one integer key per report, to save memory when there are millions.
#[derive(Default)]
struct SortIndex {
    reports: Vec<(u64, u64)>,
    /// Interned sort strings and their keys.
    interned: BTreeMap<Box<str>, u64>,
}

impl SortIndex {
    fn add(&mut self, number: u64, report: &ReportRowV1, sort: &str) {
        let text = match sort {
            "event" => &report.event,
            "realm" => &report.realm,
            "parameter" => &report.status,
            "count" => return self.reports.push((report.count, number)),
            _ => return self.reports.push((0, number)),
        };
        let key = match self.interned.get(text) {
            Some(key) => *key,
            None => {
                let key = u64::try_from(self.interned.len()).unwrap_or(u64::MAX);
                self.interned.insert(text.clone(), key);
                key
            }
        };
        self.reports.push((key, number));
    }

    /// Returns the row numbers in sorted order.
    fn into_row_numbers(mut self, descending: bool) -> Vec<u64> {
        let ranks: BTreeMap<u64, u64> = self.interned.values().copied().zip(0..).collect();
        self.reports.sort_by_key(|(key, _)| ranks.get(key).copied().unwrap_or(*key));
        if descending {
            self.reports.reverse();
        }
        self.reports.into_iter().map(|(_, number)| number).collect()
    }
}

const COLUMNS: [&str; 9] =
    ["timestamp", "event", "realm", "parameter", "value", "count", "detail", "session", "description"];

/// Renders reports as CSV, with a comma after every field, including the last.
fn csv_reply(count: usize, rows: impl Iterator<Item = io::Result<ReportEntry>> + Send + 'static) -> Reply {
    let write = move |out: &mut dyn io::Write| {
        for (index, row) in rows.enumerate() {
            if index == 0 {
                writeln!(out, "{}", COLUMNS.map(|name| format!("\"{name}\",")).concat())?;
            }
            out.write_all(csv_line(&row?).as_bytes())?;
        }
        Ok(())
    };
    Reply::from_writer(HeaderValue::from_static("text/csv; charset=utf-8"), count > ROWS_MAX, write)
        .header(CONTENT_DISPOSITION, HeaderValue::from_static("attachment; filename=linotp-reports.csv"))
}

fn csv_line(row: &ReportEntry) -> String {
    let ReportEntry { timestamp, event, realm, parameter, value, count, detail, session, description } = row;
    let mut text = String::new();
    for field in [timestamp, event, realm, parameter, *value] {
        text += &format!("{},", quoted_cell(field));
    }
    text += &format!("{count},");
    for field in [detail, session, description] {
        text += &format!("{},", quoted_cell(field));
    }
    text.push('\n');
    text
}

#[cfg(test)]
mod tests {
    use tessera_core::time::UnixMillis;

    use super::*;

    #[test]
    fn csv_has_a_comma_after_every_field() {
        let row = ReportRowV1 {
            at: UnixMillis(0),
            event: "token_init".into(),
            realm: "corp".into(),
            status: "total".into(),
            count: 3,
        };
        let text = csv_reply(1, [Ok(ReportEntry::from(row))].into_iter());
        let text = std::str::from_utf8(&text.body).unwrap();
        let (head, line) = text.split_once('\n').unwrap();
        assert!(head.starts_with("\"timestamp\",\"event\",") && head.ends_with("\"description\","));
        let expected =
            "\"1970-01-01T00:00:00.000+00:00\",\"token_init\",\"corp\",\"total\",\"\",3,\"\",\"\",\"\",\n";
        assert_eq!(line, expected);
        assert!(csv_reply(0, std::iter::empty()).body.is_empty());
    }

    #[test]
    fn reports_sort_by_column_then_age() {
        let report = |event: &str, realm: &str, count| ReportRowV1 {
            at: UnixMillis(0),
            event: event.into(),
            realm: realm.into(),
            status: "total".into(),
            count,
        };
        let reports = [report("b", "lab", 3), report("a", "corp", 1), report("b", "corp", 2)];
        for (sort, expected) in [
            ("timestamp", [1, 2, 3]),
            ("event", [2, 1, 3]),
            ("realm", [2, 3, 1]),
            ("parameter", [1, 2, 3]),
            ("count", [2, 3, 1]),
        ] {
            for descending in [false, true] {
                let mut order = SortIndex::default();
                (1..).zip(&reports).for_each(|(number, report)| order.add(number, report, sort));
                let mut expected = expected;
                if descending {
                    expected.reverse();
                }
                assert_eq!(order.into_row_numbers(descending), expected, "{sort} {descending}");
            }
        }
    }
}
