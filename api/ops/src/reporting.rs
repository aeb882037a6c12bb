//! Reads and deletes token count reports.

pub mod trend;

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_api_http::reply::batches;
use tessera_core::audit::ReportRowV1;
use tessera_core::audit::search::{Column, Condition, Pattern, Query, RowKind};
use tessera_core::decide::reports::recorded_counts::{DeleteReports, DeletionWatermarks, ViewReports};
use tessera_core::decide::reports::token_counts::TokenStatus;
use tessera_core::decide::tokens::show::ROWS_MAX;
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::Action;
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;
use tessera_node::ListPermits;
use tessera_node::audit::{AuditLogReader, SearchError};
use tessera_node::telemetry::request_span;
use tessera_texts::text;
use tracing::Instrument as _;

use crate::audit::filter::parse_date;
use crate::audit::search_failure;

pub const DAY_MS: u64 = 86_400_000;

fn realms(params: &Params) -> String {
    params.non_empty("realms").unwrap_or("*").to_owned()
}

/// Parses a `YYYY-MM-DD` parameter as midnight UTC.
pub fn date_param(params: &Params, name: &str) -> Result<Option<UnixMillis>, Refusal> {
    let Some(text) = params.non_empty(name) else { return Ok(None) };
    parse_date(text.trim()).map(Some).ok_or_else(|| invalid_param(name, text!(common_expected_date_such_as)))
}

/// Returns the realms that the caller may see, along with their reports. Deleted reports are excluded.
pub async fn visible_reports(
    call: &Call,
    action: &'static Action<bool>,
    statuses: &BTreeSet<TokenStatus>,
) -> Result<(Vec<RealmName>, Reports), Failure> {
    let reports = Reports::find(call, statuses).await?;
    let (realms, deleted) = call.run(ViewReports { action, realms: realms(&call.params) }).await?;
    let allowed = realms.clone();
    let is_visible = move |number, report: &ReportRowV1| {
        allowed.iter().any(|realm| realm.as_str() == &*report.realm) && !is_deleted(&deleted, number, report)
    };
    Ok((realms, Reports { filter: Box::new(is_visible), ..reports }))
}

fn is_deleted(watermarks: &DeletionWatermarks, number: u64, report: &ReportRowV1) -> bool {
    let key = (RealmName::from(&*report.realm), report.status.clone());
    watermarks.deleted.get(&key).is_some_and(|last| number <= *last)
}

/// Deletes reports older than `before` for the given token states, and returns the number deleted.
pub async fn remove(
    call: &Call,
    action: &'static Action<bool>,
    statuses: &BTreeSet<TokenStatus>,
    before: UnixMillis,
) -> Result<u64, Failure> {
    let mut rows: BTreeMap<(RealmName, Box<str>), Vec<u64>> = BTreeMap::new();
    let collect = |number, report: ReportRowV1| {
        if report.at < before {
            rows.entry((RealmName::from(&*report.realm), report.status)).or_default().push(number);
        }
    };
    Reports::find(call, statuses).await?.for_each(collect).await?;
    call.run(DeleteReports { action, realms: realms(&call.params), rows }).await
}

type Filter = Box<dyn Fn(u64, &ReportRowV1) -> bool + Send + Sync>;

/// A set of reports, oldest first.
pub struct Reports {
    audit_log: AuditLogReader,
    row_numbers: Vec<u64>,
    filter: Filter,
    permits: ListPermits,
}

fn read_failure(error: SearchError) -> Failure {
    match error {
        SearchError::Run(_) | SearchError::Incomplete | SearchError::Unwritable => search_failure(error),
        SearchError::AuditLog(error) => {
            Refusal::Unavailable(text!(reporting_failed_read_reports_error, error)).into()
        }
    }
}

impl Reports {
    /// Finds all reports for the given token statuses.
    pub async fn find(call: &Call, statuses: &BTreeSet<TokenStatus>) -> Result<Self, Failure> {
        let any_of = statuses.iter().map(|status| Pattern::exactly(status.name())).collect();
        let conditions = vec![Condition { column: Column::TokenType, any_of }];
        let audit_log = call.shared.node.audit_log().await.map_err(search_failure)?;
        let query = Query { kind: RowKind::Report, conditions, ..Query::default() };
        let (found, permits) = audit_log.list(query).await.map_err(read_failure)?;
        Ok(Self { audit_log, row_numbers: found.row_numbers, filter: Box::new(|_, _| true), permits })
    }

    /// Calls `visit` with each report and its row number.
    pub async fn for_each(&self, mut visit: impl FnMut(u64, ReportRowV1) + Send) -> Result<(), Failure> {
        for part in self.row_numbers.chunks(ROWS_MAX) {
            for (number, report) in self.audit_log.reports(part.to_vec()).await.map_err(read_failure)? {
                if (self.filter)(number, &report) {
                    visit(number, report);
                }
            }
        }
        Ok(())
    }

    /// Returns the reports with these row numbers, in order. Long lists are read lazily and must be iterated on a
    /// blocking thread.
    pub async fn rows(
        self,
        numbers: Vec<u64>,
    ) -> Result<Box<dyn Iterator<Item = io::Result<ReportRowV1>> + Send>, Failure> {
        let Self { audit_log, permits, .. } = self;
        if numbers.len() <= ROWS_MAX {
            let reports = audit_log.reports(numbers).await.map_err(read_failure)?;
            return Ok(Box::new(reports.into_iter().map(|(_, report)| Ok(report))));
        }
        let (sender, rows) = batches();
        let read = async move {
            let _permits = permits;
            for part in numbers.chunks(ROWS_MAX) {
                match audit_log.reports(part.to_vec()).await {
                    Ok(reports) => {
                        if !sender.send(reports.into_iter().map(|(_, report)| report).collect()).await {
                            return;
                        }
                    }
                    Err(error) => {
                        return tracing::warn!(%error, "failed to read the reports; the reply is truncated");
                    }
                }
            }
            sender.finish().await;
        };
        tokio::spawn(read.instrument(request_span()));
        Ok(Box::new(rows))
    }
}
