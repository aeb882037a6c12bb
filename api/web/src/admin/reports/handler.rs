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
use tessera_core::user::RealmName;
use tessera_texts::msg;

use super::view::{EnrolledUsers, PAGE, RealmCounts, Reports, TrendSection};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::{form_problem, problem_text};
use crate::layout::Section;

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
    let confirms_purge = problem.is_some() || call.params.text("ask") == Some("forget");
    let (period, period_error) = match TrendPeriod::read(&call.params, ctx.now) {
        Ok(period) => (period, None),
        Err(refusal) => {
            (TrendPeriod::last_30_days(ctx.now), Some(problem_text(call.page_request.language, &refusal)))
        }
    };
    let trend = match ctx.has_right("reporting.access/period") {
        true => Some(trend_section(&call, &ctx, period, confirms_purge).await?),
        false => None,
    };
    if rows.is_none() && trend.is_none() {
        ctx.require_permission("monitoring/tokens")?;
    }
    let problem = problem.or(period_error);
    let (today, totals) = (rows.as_deref(), all.unwrap_or_default());
    let page = Reports { ctx: &ctx, today, totals, trend: trend.as_ref(), problem: problem.as_deref() };
    Ok(ctx.page_with_flash(&call, ctx.say(msg::common_reports), &page.render()))
}

/// Returns the counts per realm and in total, or `None` if the caller may not view them.
async fn current_counts(
    call: &Call,
    ctx: &AdminContext,
) -> Result<Option<(Vec<(RealmName, RealmCounts)>, RealmCounts)>, Failure> {
    if !ctx.has_right("monitoring/tokens") {
        return Ok(None);
    }
    let (realms, status) = (ALL_REALMS.to_owned(), "active,assigned".to_owned());
    let found = call.run_as_action("monitoring/tokens", CountTokens { realms, status }).await?;
    let mut all = realm_counts(&found.summary, found.pending_total);
    let row = |(realm, counts): &(RealmName, Counts)| {
        (realm.clone(), realm_counts(counts, found.pending.get(realm).copied().unwrap_or(0)))
    };
    let mut rows: Vec<(RealmName, RealmCounts)> = found.realms.iter().map(row).collect();
    if ctx.has_right("admin/userlist") {
        all.enrolled = add_enrolled_users(call, &mut rows).await;
    }
    if call.params.text("people") == Some("yes") && ctx.has_right("monitoring/userinfo") {
        // A resolver can be in several realms. Count its users only once.
        let mut per_resolver = BTreeMap::new();
        for (realm, resolvers) in
            call.run_as_action("monitoring/userinfo", CountUsers { realms: ALL_REALMS.to_owned() }).await?
        {
            if let Some((_, numbers)) = rows.iter_mut().find(|(name, _)| *name == realm) {
                numbers.users = Some(resolvers.values().sum());
            }
            per_resolver.extend(resolvers);
        }
        all.users = Some(per_resolver.values().sum());
    }
    Ok(Some((rows, all)))
}

/// Adds the dashboard's numbers to the rows, and returns their total.
async fn add_enrolled_users(call: &Call, rows: &mut [(RealmName, RealmCounts)]) -> EnrolledUsers {
    let coverage = tokio::time::timeout(COVERAGE_TIMEOUT, Box::pin(user_status::coverage(call))).await;
    let Ok(Ok(mut realms)) = coverage else {
        rows.iter_mut().for_each(|(_, counts)| counts.enrolled = EnrolledUsers::Unknown);
        return EnrolledUsers::Unknown;
    };
    let sum = |realms: &[RealmCoverage]| match realms.iter().all(|realm| realm.is_complete) {
        true => EnrolledUsers::Counted(realms.iter().map(|realm| realm.counts.token_holders).sum()),
        false => EnrolledUsers::Unknown,
    };
    realms.retain(|found| rows.iter().any(|(name, _)| *name == found.realm));
    for (name, counts) in rows {
        if let Some(found) = realms.iter().find(|found| found.realm == *name) {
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

async fn trend_section<'a>(
    call: &Call,
    ctx: &'a AdminContext,
    period: TrendPeriod,
    confirms_purge: bool,
) -> Result<TrendSection<'a>, Failure> {
    let status = call.params.text("status").and_then(TokenStatus::parse).unwrap_or(TokenStatus::TOTAL);
    let mut trends = trends(call, status, period).await?;
    trends.retain(|(_, trend)| trend.all_time_peak.is_some());
    let is_recorded = match ctx.has_right("system/read") {
        true => {
            let request = ReportedStatuses { realms: ALL_REALMS.to_owned() };
            let reported = call.run_as_action("system/getReportedStatuses", request).await?;
            Some(reported.iter().any(|(_, statuses)| !statuses.is_empty()))
        }
        false => None,
    };
    Ok(TrendSection { ctx, period, status: status.name(), trends, is_recorded, confirms_purge })
}
