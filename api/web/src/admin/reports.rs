//! `/manage/reports`: token and user counts over time.

use std::collections::BTreeMap;
use std::time::Duration;

use tessera_api_ops::reporting::trend::{Trend, TrendPeriod, delete_old_reports, trends};
use tessera_api_ops::user_status;
use tessera_core::decide::reports::recorded_counts::ReportedStatuses;
use tessera_core::decide::reports::token_counts::{Counts, TokenStatus};
use tessera_core::decide::rollout::user_list::RealmCoverage;
use tessera_core::decide::system::monitoring::{CountTokens, CountUsers};
use tessera_core::policy::NO_REALM;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::timestamp::RelativeDay;
use crate::components::{Timestamp, form_problem, select_field, text};
use crate::layout::Section;
use crate::prelude::*;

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

/// The dashboard's "Users with a token".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum EnrolledUsers {
    /// The row has no users that the caller may list.
    #[default]
    NotCounted,
    /// A resolver did not list all of its users.
    Unknown,
    Counted(u64),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct RealmCounts {
    tokens: u64,
    enabled: u64,
    /// Tokens that await their setup.
    pending: u64,
    enrolled: EnrolledUsers,
    assigned: u64,
    owner_count: u64,
    /// Number of users in the resolvers, or `None` if not counted.
    users: Option<u64>,
}

struct TrendSection<'a> {
    ctx: &'a AdminContext,
    period: TrendPeriod,
    status: &'static str,
    /// The realms for which a count was ever recorded.
    trends: Vec<(RealmName, Trend)>,
    /// Whether a policy enables reporting; `None` if the caller may not view policies.
    is_recorded: Option<bool>,
    confirms_purge: bool,
}

struct Reports<'a> {
    ctx: &'a AdminContext,
    /// Counts by realm. `None` if the caller may not view them.
    today: Option<&'a [(RealmName, RealmCounts)]>,
    /// Totals. A token in several realms counts once.
    totals: RealmCounts,
    trend: Option<&'a TrendSection<'a>>,
    problem: Option<&'a str>,
}

const PAGE: &str = "/manage/reports";
const DAY_MS: u64 = 86_400_000;
/// Age in days of the cutoff date that the dialog for deleting old reports suggests.
const DEFAULT_RETENTION_DAYS: u64 = 365;

/// The selectable token statuses, by their LinOTP names.
const STATES: [(&str, Label); 6] = [
    ("total", msg::report_all_tokens),
    ("active", msg::report_enabled_tokens),
    ("inactive", msg::report_disabled_tokens),
    ("assigned", msg::report_assigned_tokens),
    ("unassigned", msg::common_unassigned_tokens),
    ("total users", msg::report_token_owners),
];

fn realm(language: Language, name: &RealmName) -> &str {
    if name.as_str() == NO_REALM { language.say(msg::report_no_realm) } else { name.as_str() }
}

fn number(language: Language, number: Option<u64>) -> String {
    number.map_or_else(|| "–".to_owned(), |number| language.number(number))
}

impl Reports<'_> {
    fn render(&self) -> Html {
        html! {
            div.work.person.settings.reports {
                div.head {
                    h1 { (self.ctx.say(msg::common_reports)) }
                    @if let Some([from, to]) = self.trend.filter(|past| self.ctx.has_right("reporting.access/show") && past.has_data()).map(TrendSection::days) {
                        (button("", &format!("/reporting/show?outform=csv&status=*&date={}&until={}", url_encode(&from), url_encode(&to)), None, self.ctx.say(msg::common_export_csv)))
                    }
                }
                (alert(self.problem))
                @if let Some(rows) = self.today { (self.current_counts_section(rows)) }
                @if let Some(past) = self.trend { (past.render()) }
            }
        }
    }

    fn current_counts_section(&self, rows: &[(RealmName, RealmCounts)]) -> Html {
        let has_user_counts = self.totals.users.is_some();
        let line = |name: &str, counts: &RealmCounts| {
            let RealmCounts { tokens, enabled, pending, enrolled, assigned, owner_count: owners, users } =
                *counts;
            let (disabled, unassigned) =
                (tokens.saturating_sub(enabled + pending), tokens.saturating_sub(assigned));
            html! {
                tr {
                    th scope="row" { (name) }
                    @for count in [tokens, enabled, disabled, pending, assigned, unassigned, owners] { td.end { (self.ctx.language.number(count)) } }
                    td.end {
                        @match enrolled {
                            EnrolledUsers::NotCounted => { "–" }
                            EnrolledUsers::Unknown => { (self.ctx.say(msg::common_user_list_incomplete)) }
                            EnrolledUsers::Counted(count) => { (self.ctx.language.number(count)) }
                        }
                    }
                    @if has_user_counts { td.end { (number(self.ctx.language, users)) } }
                }
            }
        };
        html! {
            section #today {
                div.head {
                    h2 { (self.ctx.say(msg::common_today)) }
                    @if self.ctx.has_right("monitoring/userinfo") && !has_user_counts {
                        a.small href={ (PAGE) "?people=yes" } data-part="today" {
                            (self.ctx.say(msg::report_count_all_users))
                        }
                    }
                }
                div.scroll tabindex="0" role="region" aria-label=(self.ctx.say(msg::report_current_counts)) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { (self.ctx.say(msg::common_realm)) }
                                th.end { (self.ctx.say(msg::common_tokens)) }
                                th.end { (self.ctx.say(msg::common_enabled)) }
                                th.end { (self.ctx.say(msg::common_disabled)) }
                                th.end { (self.ctx.say(msg::common_setup_incomplete)) }
                                th.end { (self.ctx.say(msg::report_assigned)) }
                                th.end { (self.ctx.say(msg::common_unassigned_label)) }
                                th.end { (self.ctx.say(msg::report_token_owners)) }
                                th.end { (self.ctx.say(msg::common_users_with_token)) }
                                @if has_user_counts { th.end { (self.ctx.say(msg::common_users)) } }
                            }
                        }
                        tbody { @for (name, counts) in rows { (line(realm(self.ctx.language, name), counts)) } }
                        @if rows.len() > 1 { tfoot { (line(self.ctx.say(msg::report_total), &self.totals)) } }
                    }
                }
                p.soft.small {
                    (self.ctx.say(msg::report_token_owners_include_administrators))
                }
            }
        }
    }
}

impl TrendSection<'_> {
    const fn has_data(&self) -> bool {
        !self.trends.is_empty()
    }

    /// Returns the first and the last day of the period.
    fn days(&self) -> [String; 2] {
        [self.period.from, UnixMillis(self.period.to.0.saturating_sub(DAY_MS))].map(iso_date)
    }

    fn render(&self) -> Html {
        let may_purge = self.ctx.has_right("reporting.access/delete_before");
        html! {
            section #past {
                div.head { h2 { (self.ctx.say(msg::report_over_time)) } }
                @if self.is_recorded == Some(false) { (reporting_disabled_note(self.ctx)) }
                @if self.has_data() {
                    (self.filter_form())
                    (self.table())
                    (self.steps())
                } @else if self.is_recorded.is_none() {
                    p.soft { (self.ctx.say(msg::report_no_counts_recorded_may)) }
                } @else if self.is_recorded == Some(true) {
                    p.soft { (self.ctx.say(msg::report_no_counts_changed_since)) }
                }
                @if may_purge && self.confirms_purge {
                    (purge_dialog(self.ctx))
                } @else if may_purge && self.has_data() {
                    p { (button("stop", &format!("{PAGE}?ask=forget"), None, self.ctx.say(msg::report_delete_old_data))) }
                }
            }
        }
    }

    fn filter_form(&self) -> Html {
        let [from, to] = self.days();
        let states = STATES.map(|(name, text)| (name, self.ctx.say(text)));
        html! {
            form.period action=(PAGE) {
                (select_field("status", self.ctx.say(msg::report_metric), &states, self.status))
                (field("from", self.ctx.say(msg::common_from), "", None, &text("from", "date", &from)))
                (field("to", self.ctx.say(msg::report_to), "", None, &text("to", "date", &to)))
                button.button { (self.ctx.say(msg::report_show)) }
            }
        }
    }

    fn table(&self) -> Html {
        let y_max = self
            .trends
            .iter()
            .flat_map(|(_, trend)| &trend.steps)
            .flatten()
            .max()
            .copied()
            .unwrap_or_default();
        html! {
            div.scroll tabindex="0" role="region" aria-label=(self.ctx.say(msg::report_counts_over_time)) {
                table.table.numbers {
                    thead {
                        tr {
                            th { (self.ctx.say(msg::common_realm)) }
                            th.end { (self.ctx.say(msg::report_end_period)) }
                            th.end { (self.ctx.say(msg::report_peak)) }
                            th { (self.ctx.say(msg::report_reached)) }
                            th.end { (self.ctx.say(msg::report_all_time_peak)) }
                            th { (self.ctx.say(msg::report_trend)) }
                        }
                    }
                    tbody {
                        @for (name, trend) in &self.trends {
                            tr {
                                th scope="row" { (realm(self.ctx.language, name)) }
                                td.end { (number(self.ctx.language, trend.final_count)) }
                                td.end { b { (number(self.ctx.language, trend.period_peak.map(|(count, _)| count))) } }
                                td.soft {
                                    @match trend.period_peak {
                                        Some((_, Some(when))) => (date(self.ctx.now, when).render_short(self.ctx.language)),
                                        Some((_, None)) => (self.ctx.say(msg::report_earlier)),
                                        None => "–",
                                    }
                                }
                                td.end { (number(self.ctx.language, trend.all_time_peak)) }
                                td { (chart(self.ctx.language, &trend.steps, y_max)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn steps(&self) -> Html {
        let title = match self.period.days {
            1 => self.ctx.say(msg::report_daily_peaks),
            7 => self.ctx.say(msg::report_weekly_peaks),
            30 => self.ctx.say(msg::report_30_day_peaks),
            _ => self.ctx.say(msg::report_yearly_peaks),
        };
        html! {
            details {
                summary { (title) }
                div.scroll tabindex="0" role="region" aria-label=(title) {
                    table.table.numbers {
                        thead {
                            tr {
                                th { (self.ctx.say(msg::report_from)) }
                                @for (name, _) in &self.trends { th.end { (realm(self.ctx.language, name)) } }
                            }
                        }
                        tbody {
                            @for (index, begin) in self.period.start_times().enumerate() {
                                tr {
                                    th scope="row" { (date(self.ctx.now, begin).render_short(self.ctx.language)) }
                                    @for (_, trend) in &self.trends { td.end { (number(self.ctx.language, trend.steps.get(index).copied().flatten())) } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn reporting_disabled_note(ctx: &AdminContext) -> Html {
    let language = ctx.language;
    let add = button("", "/manage/policies/new", Some(Icon::PLUS), language.say(msg::common_new_policy));
    Note {
        tone: Tone::Info,
        title: language.say(msg::report_history_not_being_recorded),
        text: language.say(msg::report_record_token_count_whenever),
        buttons: ctx.may_write().then_some(add),
    }
    .inline()
}

fn purge_dialog(ctx: &AdminContext) -> Html {
    let day = iso_date(UnixMillis(ctx.now.0.saturating_sub(DEFAULT_RETENTION_DAYS * DAY_MS)));
    let content = html! {
        (field("date", ctx.say(msg::report_delete_data_before), "", None, &text("date", "date", &day)))
        (dialog_buttons(ctx.language, "", "forget", ctx.say(msg::common_delete), PAGE))
    };
    Note {
        tone: Tone::Warn,
        title: ctx.say(msg::report_delete_old_report_data),
        text: ctx.say(msg::report_data_deleted_from_all),
        buttons: Some(ctx.form(PAGE).wrap("question", &content)),
    }
    .inline()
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

/// Chart height in SVG user units.
const CHART_HEIGHT: u64 = 100;

/// Renders a step chart. `y_max` is the maximum across all charts, so that they share one scale.
fn chart(language: Language, steps: &[Option<u64>], y_max: u64) -> Html {
    let mut path = String::new();
    let mut has_previous = false;
    for (index, count) in steps.iter().enumerate() {
        if let Some(count) = count {
            let height = CHART_HEIGHT - (count.saturating_mul(CHART_HEIGHT) / y_max.max(1)).min(CHART_HEIGHT);
            let begin = if has_previous { format!("V{height}") } else { format!("M{index} {height}") };
            path += &format!("{begin}H{}", index + 1);
        }
        has_previous = count.is_some();
    }
    let [first, last] = [steps.iter().flatten().next(), steps.iter().flatten().next_back()]
        .map(|count| number(language, count.copied()));
    html! {
        svg.chart viewBox={ "0 -4 " (steps.len().max(1)) " " (CHART_HEIGHT + 8) } preserveAspectRatio="none" role="img"
            aria-label=(say!(language, report_from_first_last, first, last)) {
            path d=(path) vector-effect="non-scaling-stroke" {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_has_gaps_for_missing_data() {
        let chart = chart(Language::En, &[None, Some(5), Some(10), None, Some(0)], 10).into_string();
        assert!(chart.contains(r#"d="M1 50H2V0H3M4 100H5""#), "{chart}");
        assert!(chart.contains("from 5 to 0") && !chart.contains("style"));
        assert!(super::chart(Language::En, &[], 0).into_string().contains(r#"d="""#));
    }

    #[test]
    fn hides_sections_without_permission() {
        let page = |today| {
            let all =
                RealmCounts { tokens: 3, enabled: 2, assigned: 1, owner_count: 1, ..RealmCounts::default() };
            let ctx = &AdminContext::with_rights(Language::En, &[]);
            Reports { ctx, today, totals: all, trend: None, problem: None }.render().into_string()
        };
        assert!(!page(None).contains("Today") && !page(None).contains("Over time"));
        let rows = [(RealmName::from(NO_REALM), RealmCounts { tokens: 1284, ..RealmCounts::default() })];
        assert!(page(Some(&rows)).contains("1,284") && page(Some(&rows)).contains("No realm"));
    }
}
