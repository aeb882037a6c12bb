//! `/reporting`: token counts over time. Each endpoint requires the matching action in the `reporting.access` scope.

pub(crate) mod list;

use std::collections::{BTreeMap, BTreeSet};

use tessera_api_ops::reporting::{DAY_MS, date_param, remove, visible_reports};
use tessera_core::audit::ReportRowV1;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::reports::recorded_counts::ReportedStatuses;
use tessera_core::decide::reports::token_counts::TokenStatus;
use tessera_core::decide::system::monitoring::parse_statuses;
use tessera_core::policy::catalogue::Action;
use tessera_core::policy::catalogue::access::{DELETE_ALL, DELETE_BEFORE, MAXIMUM, PERIOD};
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;

use crate::prelude::*;

const REALMS: Param = optional(
    "realms",
    Text,
    "comma-separated realms; the default, `*`, means all realms plus tokens without a realm",
);
const STATUS: Param = optional("status", Text, "comma-separated states, or `*` for all (default: `total`)");

fn requested_statuses(params: &Params, default: &str) -> Result<BTreeSet<TokenStatus>, Refusal> {
    match params.non_empty("status").unwrap_or(default).trim() {
        "*" => Ok(TokenStatus::ALL.into()),
        list => parse_statuses(list),
    }
}

/// Token counts by realm and state.
type TokenCounts = BTreeMap<(Box<str>, Box<str>), u64>;

fn count_for(counts: &TokenCounts, realm: &RealmName, status: TokenStatus) -> Option<u64> {
    counts.get(&(realm.as_str().into(), status.name().into())).copied()
}

fn update_peak(counts: &mut TokenCounts, report: ReportRowV1) {
    let highest = counts.entry((report.realm, report.status)).or_default();
    *highest = report.count.max(*highest);
}

pub(crate) const MAXIMUM_DOC: Doc =
    Doc::new("Shows the highest number of tokens ever reported.", &[value::<Members<Members<i64>>>()])
        .notes("The count is -1 if there are no reports.")
        .with_params(&[&[REALMS, STATUS]]);

pub(crate) async fn maximum(call: Call) -> Result<Reply, Failure> {
    let statuses = requested_statuses(&call.params, "total")?;
    let (realms, reports) = visible_reports(&call, &MAXIMUM, &statuses).await?;
    let mut maxima = TokenCounts::new();
    reports.for_each(|_, report| update_peak(&mut maxima, report)).await?;
    let highest = |realm: &RealmName, status: TokenStatus| {
        count_for(&maxima, realm, status).map_or(-1, |maxima| i64::try_from(maxima).unwrap_or(i64::MAX))
    };
    let by_status = |realm| {
        Members(statuses.iter().map(|status| (status.name().to_owned(), highest(realm, *status))).collect())
    };
    Ok(reply::value(Members(realms.iter().map(|realm| (realm.to_string(), by_status(realm))).collect())))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PeriodReport")]
struct Period {
    realms: Vec<RealmPeriod>,
    period: DateRange,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "RealmPeriodReport")]
struct RealmPeriod {
    name: String,
    /// The peak count per state in the period. Falls back to the last count before the period, then to `null`.
    maxtokencount: Members<Option<u64>>,
}

#[derive(Serialize, JsonSchema)]
struct DateRange {
    from: String,
    to: String,
}

pub(crate) const PERIOD_DOC: Doc =
    Doc::new("Shows the highest number of tokens in a period.", &[value::<Period>()]).with_params(&[&[
        REALMS,
        STATUS,
        optional("from", Text, "first day, `YYYY-MM-DD` (default: 1970-01-01)"),
        optional("to", Text, "end date, exclusive (default: tomorrow)"),
    ]]);

pub(crate) async fn period(call: Call) -> Result<Reply, Failure> {
    let statuses = requested_statuses(&call.params, "total")?;
    let from = date_param(&call.params, "from")?.unwrap_or_default();
    let today = call.shared.node.store().now().0 / DAY_MS;
    let to = date_param(&call.params, "to")?.unwrap_or(UnixMillis((today + 1) * DAY_MS));
    let (realms, reports) = visible_reports(&call, &PERIOD, &statuses).await?;
    let (mut within, mut before) = (TokenCounts::new(), TokenCounts::new());
    let accumulate = |_, report: ReportRowV1| {
        if report.at < from {
            before.insert((report.realm, report.status), report.count);
        } else if report.at < to {
            update_peak(&mut within, report);
        }
    };
    reports.for_each(accumulate).await?;
    let peak = |realm: &RealmName, status: TokenStatus| {
        count_for(&within, realm, status).or_else(|| count_for(&before, realm, status))
    };
    let row = |realm: &RealmName| RealmPeriod {
        name: realm.to_string(),
        maxtokencount: Members(
            statuses.iter().map(|status| (status.name().to_owned(), peak(realm, *status))).collect(),
        ),
    };
    let to_iso = |at: UnixMillis| timestamp(at).chars().take(19).collect();
    let period = DateRange { from: to_iso(from), to: to_iso(to) };
    Ok(reply::value(Period { realms: realms.iter().map(row).collect(), period }))
}

pub(crate) const DELETE_ALL_DOC: Doc = Doc::new("Deletes reports.", &[value::<u64>()])
    .with_params(&[&[REALMS, STATUS]])
    .differs_from_linotp("The rows are hidden permanently, and removed later by audit log retention.");

pub(crate) async fn delete_all(call: Call) -> Result<Reply, Failure> {
    delete(&call, &DELETE_ALL, UnixMillis(u64::MAX)).await
}

pub(crate) const DELETE_BEFORE_DOC: Doc = Doc::new("Deletes reports older than a date.", &[value::<u64>()])
    .with_params(&[&[required("date", Text, "earliest date to keep, `YYYY-MM-DD`"), REALMS, STATUS]])
    .differs_from_linotp("The rows are hidden permanently, and removed later by audit log retention.");

pub(crate) async fn delete_before(call: Call) -> Result<Reply, Failure> {
    let before = date_param(&call.params, "date")?
        .ok_or_else(|| invalid_param("date", "expected a date such as 2026-11-21"))?;
    delete(&call, &DELETE_BEFORE, before).await
}

pub(crate) const GET_REPORTED_STATUSES: Doc =
    Doc::new("Lists the token states reported for each realm.", &[value::<Members<Vec<&'static str>>>()])
        .with_params(&[&[REALMS]]);

pub(crate) async fn get_reported_statuses(call: Call) -> Result<Reply, Failure> {
    let realms = call.params.text("realms").unwrap_or_default().to_owned();
    let found = call.run(ReportedStatuses { realms }).await?;
    let names =
        |statuses: BTreeSet<TokenStatus>| statuses.into_iter().map(TokenStatus::name).collect::<Vec<_>>();
    Ok(reply::value(Members(
        found.into_iter().map(|(realm, statuses)| (realm.to_string(), names(statuses))).collect::<Vec<_>>(),
    )))
}

/// Replies with the number of reports deleted.
async fn delete(call: &Call, action: &'static Action<bool>, before: UnixMillis) -> Result<Reply, Failure> {
    let statuses = requested_statuses(&call.params, "total")?;
    Ok(reply::value(remove(call, action, &statuses, before).await?))
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};

    use super::*;

    #[test]
    fn dates_must_be_iso_8601() {
        let read = |text: &str| date_param(&decode(Some(text), BodyKind::None, b"").unwrap(), "d");
        // The expected timestamp was computed with `date -u -d 2026-11-21 +%s`.
        assert_eq!(read("d=2026-11-21"), Ok(Some(UnixMillis::from_seconds(1_795_219_200))));
        assert_eq!(read("d="), Ok(None));
        for bad in ["d=21.11.2026", "d=2026-13-01", "d=2026-11", "d=2026-11-21T10", "d=today"] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
