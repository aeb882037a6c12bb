//! `/manage/reports`: current and historical token and user counts.

use std::collections::BTreeMap;
use std::time::Duration;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::Reply;
use tessera_api_ops::reporting::trend::{TrendPeriod, delete_old_reports, trends};
use tessera_api_ops::user_status;
use tessera_core::decide::reports::recorded_counts::ReportedStatuses;
use tessera_core::decide::reports::token_counts::{Counts, TokenStatus};
use tessera_core::decide::rollout::user_list::RealmCoverage;
use tessera_core::decide::system::monitoring::{CountTokens, CountUsers};
use tessera_core::policy::NO_REALM;
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;
use tessera_texts::msg;

use super::view::{EnrolledUsers, RealmCounts, Reports, TrendChart, TrendSection};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::Timestamp;
use crate::components::form::{form_problem, problem_text};
use crate::components::timestamp::RelativeDay;
use crate::layout::Section;

const PAGE: &str = "/manage/reports";
const DAY_MS: u64 = 86_400_000;
/// Age in days of the cutoff date that the dialog for deleting old reports suggests.
const DEFAULT_RETENTION_DAYS: u64 = 365;
/// How long the page waits for the resolvers' user lists.
const COVERAGE_TIMEOUT: Duration = Duration::from_secs(5);
/// Matches all realms, and tokens without a realm.
const ALL_REALMS: &str = "*";

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let action = call.params.get_owned("action");
    let call = call.audited_as(if action.is_some() { "reporting/delete_before" } else { "reporting/period" });
    let problem = match action.as_deref() {
        None => None,
        Some("forget") => match delete_old_reports(&call).await {
            Ok((date, _)) => {
                return Ok(Flash::new("forget", &date).redirect_to(&call, PAGE));
            }
            Err(failure) => Some(form_problem(&call, failure)?),
        },
        Some(other) => return Err(invalid_param("action", format!("unknown action '{other}'")).into()),
    };
    let ctx = AdminContext::open(&call, Section::Reports).await?;
    let (rows, all) = current_counts(&call, &ctx).await?.unzip();
    let has_dialog = problem.is_some() || call.params.text("ask") == Some("forget");
    let (period, period_error) = match TrendPeriod::read(&call.params, ctx.now) {
        Ok(period) => (period, None),
        Err(refusal) => {
            (TrendPeriod::last_30_days(ctx.now), Some(problem_text(call.page_request.language, &refusal)))
        }
    };
    let trend = match ctx.has_right("reporting.access/period") {
        true => Some(trend_section(&call, &ctx, period, has_dialog).await?),
        false => None,
    };
    if rows.is_none() && trend.is_none() {
        ctx.require_permission("monitoring/tokens")?;
    }
    let problem = problem.or(period_error);
    let page = Reports {
        today: rows.as_deref(),
        totals: all.unwrap_or_default(),
        may_count_users: ctx.has_right("monitoring/userinfo"),
        trend: trend.as_ref(),
        problem: problem.as_deref(),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(&call, ctx.language.say(msg::common_reports), &page.render(ctx.language)))
}

fn name(realm: &RealmName) -> String {
    if realm.as_str() == NO_REALM { String::new() } else { realm.to_string() }
}

/// Returns the counts per realm and in total, or `None` if the caller may not view them.
async fn current_counts(
    call: &Call,
    ctx: &AdminContext,
) -> Result<Option<(Vec<(String, RealmCounts)>, RealmCounts)>, Failure> {
    if !ctx.has_right("monitoring/tokens") {
        return Ok(None);
    }
    let (realms, status) = (ALL_REALMS.to_owned(), "active,assigned".to_owned());
    let found = call.run_as_action("monitoring/tokens", CountTokens { realms, status }).await?;
    let mut all = realm_counts(&found.summary, found.pending_total);
    let row = |(realm, counts): &(RealmName, Counts)| {
        (name(realm), realm_counts(counts, found.pending.get(realm).copied().unwrap_or(0)))
    };
    let mut rows: Vec<(String, RealmCounts)> = found.realms.iter().map(row).collect();
    if ctx.has_right("admin/userlist") {
        all.enrolled = add_enrolled_users(call, &mut rows).await;
    }
    if call.params.text("people") == Some("yes") && ctx.has_right("monitoring/userinfo") {
        // A resolver can be in several realms. Count its users only once.
        let mut per_resolver = BTreeMap::new();
        for (realm, resolvers) in
            call.run_as_action("monitoring/userinfo", CountUsers { realms: ALL_REALMS.to_owned() }).await?
        {
            if let Some((_, numbers)) = rows.iter_mut().find(|(name, _)| *name == realm.as_str()) {
                numbers.users = Some(resolvers.values().sum());
            }
            per_resolver.extend(resolvers);
        }
        all.users = Some(per_resolver.values().sum());
    }
    Ok(Some((rows, all)))
}

/// Adds the dashboard's numbers to the rows, and returns their total.
async fn add_enrolled_users(call: &Call, rows: &mut [(String, RealmCounts)]) -> EnrolledUsers {
    let coverage = tokio::time::timeout(COVERAGE_TIMEOUT, Box::pin(user_status::coverage(call))).await;
    let Ok(Ok(mut realms)) = coverage else {
        rows.iter_mut().for_each(|(_, counts)| counts.enrolled = EnrolledUsers::Unknown);
        return EnrolledUsers::Unknown;
    };
    let sum = |realms: &[RealmCoverage]| match realms.iter().all(|realm| realm.is_complete) {
        true => EnrolledUsers::Counted(realms.iter().map(|realm| realm.counts.token_holders).sum()),
        false => EnrolledUsers::Unknown,
    };
    realms.retain(|found| rows.iter().any(|(name, _)| name == found.realm.as_str()));
    for (name, counts) in rows {
        if let Some(found) = realms.iter().find(|found| found.realm.as_str() == name) {
            counts.enrolled = sum(std::slice::from_ref(found));
        }
    }
    sum(&realms)
}

fn realm_counts(counts: &Counts, pending: u64) -> RealmCounts {
    let count =
        |name| TokenStatus::parse(name).and_then(|status| counts.get(&status)).copied().unwrap_or_default();
    RealmCounts {
        tokens: count("total"),
        enabled: count("active"),
        pending,
        enrolled: EnrolledUsers::NotCounted,
        assigned: count("assigned"),
        owner_count: count("total users"),
        users: None,
    }
}

async fn trend_section(
    call: &Call,
    ctx: &AdminContext,
    period: TrendPeriod,
    has_dialog: bool,
) -> Result<TrendSection, Failure> {
    let status = call.params.text("status").and_then(TokenStatus::parse).unwrap_or(TokenStatus::TOTAL);
    let found = trends(call, status, period).await?;
    let is_recorded = match ctx.has_right("system/read") {
        true => {
            let request = ReportedStatuses { realms: ALL_REALMS.to_owned() };
            let reported = call.run_as_action("system/getReportedStatuses", request).await?;
            Some(reported.iter().any(|(_, statuses)| !statuses.is_empty()))
        }
        false => None,
    };
    let realm_trends = found.into_iter().map(|(realm, trend)| TrendChart {
        realm: name(&realm),
        steps: trend.steps,
        highest: trend.period_peak.map(|(count, at)| (count, at.map(|at| date(ctx.now, at)))),
        all_time_peak: trend.all_time_peak,
    });
    let may_purge = ctx.has_right("reporting.access/delete_before");
    let cutoff = UnixMillis(ctx.now.0.saturating_sub(DEFAULT_RETENTION_DAYS * DAY_MS));
    Ok(TrendSection {
        from: iso_date(period.from),
        to: iso_date(UnixMillis(period.to.0.saturating_sub(DAY_MS))),
        status: status.name(),
        days: period.days,
        step_starts: period.start_times().map(|at| date(ctx.now, at)).collect(),
        trends: realm_trends.collect(),
        is_recorded,
        may_export: ctx.has_right("reporting.access/show"),
        may_purge,
        purge_before: (has_dialog && may_purge).then(|| iso_date(cutoff)),
    })
}

/// Formats a date as `YYYY-MM-DD`.
fn iso_date(at: UnixMillis) -> String {
    at.format("%F")
}

/// Converts `at` to an absolute date. Reports use UTC days, so "today" and "yesterday" could be misleading.
fn date(now: UnixMillis, at: UnixMillis) -> Timestamp {
    let (of, today) = (at.to_civil(), now.to_civil());
    let [month, day, hour, minute] = [of.month(), of.day(), of.hour(), of.minute()].map(i8::unsigned_abs);
    let day = match of.year() == today.year() {
        true => RelativeDay::ThisYear { month, day },
        false => RelativeDay::Other { year: of.year().unsigned_abs(), month, day },
    };
    Timestamp { exact: iso_date(at), day, hour, minute }
}
