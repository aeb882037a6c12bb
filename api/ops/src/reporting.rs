//! Reads and deletes token count reports.

mod reader;
pub mod trend;

use std::collections::{BTreeMap, BTreeSet};

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_core::audit::ReportRowV1;
use tessera_core::decide::reports::recorded_counts::{DeleteReports, DeletionWatermarks, ViewReports};
use tessera_core::decide::reports::token_counts::TokenStatus;
use tessera_core::decision::Refusal;
use tessera_core::policy::catalogue::Action;
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;
use tessera_texts::text;

use self::reader::Reports;
use crate::audit::filter::parse_date;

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
    Ok((realms, reports.with_filter(is_visible)))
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
