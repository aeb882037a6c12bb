//! `/manage/reports`: current and historical token and user counts.

use std::collections::BTreeMap;

use tessera_api_http::call::Call;
use tessera_api_http::error::{Failure, message};
use tessera_api_http::params::invalid;
use tessera_api_http::reply::Reply;
use tessera_api_ops::reporting::trend::{Steps, delete_old, trends};
use tessera_core::calendar::DateTime;
use tessera_core::decide::reports::count::{Counts, TokenStatus};
use tessera_core::decide::reports::reporting::ReportedStatuses;
use tessera_core::decide::system::monitoring::{CountTokens, CountUsers};
use tessera_core::policy::NO_REALM;
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;

use super::view::{Numbers, Past, Reports, TrendChart};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::Timestamp;
use crate::components::timestamp::Day;
use crate::layout::Section;

const ADDRESS: &str = "/manage/reports";
const DAY_MS: u64 = 86_400_000;
/// Default age in days beyond which report data is deleted.
const OLD_DAYS: u64 = 365;
/// Matches all realms, and tokens without a realm.
const EVERYWHERE: &str = "*";

/// `ANY /manage/reports`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("reporting/delete_before");
    let problem = match call.params.owned("action").as_deref() {
        None => None,
        Some("forget") => match delete_old(&call).await {
            Ok((date, _)) => return Ok(Flash { what: "forget", about: &date, count: 1 }.back_to(ADDRESS)),
            Err(Failure::Refused { refusal, .. } | Failure::Unread(refusal)) => Some(message(&refusal)),
            Err(other) => return Err(other),
        },
        Some(other) => return Err(invalid("action", &format!("unknown action '{other}'")).into()),
    };
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let (rows, all) = today(&call, &ctx).await?.unzip();
    let asks = problem.is_some() || call.params.text("ask") == Some("forget");
    let (period, misread) = match Steps::read(&call.params, ctx.now) {
        Ok(period) => (period, None),
        Err(refusal) => (Steps::usual(ctx.now), Some(message(&refusal))),
    };
    let past = match ctx.may("reporting.access/period") {
        true => Some(Gathered::find(&call, &ctx, period).await?),
        false => None,
    };
    if rows.is_none() && past.is_none() {
        ctx.need("monitoring/tokens")?;
    }
    let old = iso(UnixMillis(ctx.now.0.saturating_sub(OLD_DAYS * DAY_MS)));
    let forget = Some(old.as_str()).filter(|_| asks && ctx.may("reporting.access/delete_before"));
    let past = past.as_ref().map(|past| past.shown(&ctx, forget));
    let problem = problem.or(misread);
    let page = Reports {
        today: rows.as_deref(),
        all: all.unwrap_or_default(),
        may_count_people: ctx.may("monitoring/userinfo"),
        past: past.as_ref(),
        problem: problem.as_deref(),
        csrf: &ctx.csrf,
    };
    Ok(ctx.answer(&call, ctx.language.say("Reports", "Berichte"), &page.show(ctx.language)))
}

fn name(realm: &RealmName) -> String {
    if realm.as_str() == NO_REALM { String::new() } else { realm.to_string() }
}

/// Returns the counts per realm and in total, or `None` without permission to view them.
async fn today(
    call: &Call,
    ctx: &AdminContext,
) -> Result<Option<(Vec<(String, Numbers)>, Numbers)>, Failure> {
    if !ctx.may("monitoring/tokens") {
        return Ok(None);
    }
    let (realms, status) = (EVERYWHERE.to_owned(), "active,assigned".to_owned());
    let found = call.run_as("monitoring/tokens", CountTokens { realms, status }).await?;
    let mut all = numbers(&found.summary);
    let mut rows: Vec<(String, Numbers)> =
        found.realms.iter().map(|(realm, counts)| (name(realm), numbers(counts))).collect();
    if call.params.text("people") == Some("yes") && ctx.may("monitoring/userinfo") {
        // A resolver can be in several realms. Count its users only once.
        let mut different = BTreeMap::new();
        for (realm, stores) in
            call.run_as("monitoring/userinfo", CountUsers { realms: EVERYWHERE.to_owned() }).await?
        {
            if let Some((_, numbers)) = rows.iter_mut().find(|(name, _)| *name == realm.as_str()) {
                numbers.people = Some(stores.values().sum());
            }
            different.extend(stores);
        }
        all.people = Some(different.values().sum());
    }
    Ok(Some((rows, all)))
}

fn numbers(counts: &Counts) -> Numbers {
    let of =
        |name| TokenStatus::parse(name).and_then(|status| counts.get(&status)).copied().unwrap_or_default();
    Numbers {
        tokens: of("total"),
        enabled: of("active"),
        assigned: of("assigned"),
        owners: of("total users"),
        people: None,
    }
}

struct Gathered {
    from: String,
    to: String,
    status: &'static str,
    days: u64,
    begins: Vec<Timestamp>,
    courses: Vec<TrendChart>,
    is_recorded: bool,
}

impl Gathered {
    async fn find(call: &Call, ctx: &AdminContext, period: Steps) -> Result<Self, Failure> {
        let status = call.params.text("status").and_then(TokenStatus::parse).unwrap_or(TokenStatus::TOTAL);
        let found = trends(call, status, period).await?;
        let is_recorded = match ctx.may("system/read") {
            true => {
                let reported = call
                    .run_as("system/getReportedStatuses", ReportedStatuses { realms: EVERYWHERE.to_owned() })
                    .await?;
                reported.iter().any(|(_, statuses)| !statuses.is_empty())
            }
            false => true,
        };
        let courses = found.into_iter().map(|(realm, course)| TrendChart {
            realm: name(&realm),
            steps: course.steps,
            highest: course.highest.map(|(count, at)| (count, at.map(|at| date(ctx.now, at)))),
            ever: course.ever,
        });
        Ok(Self {
            from: iso(period.from),
            to: iso(UnixMillis(period.to.0.saturating_sub(DAY_MS))),
            status: status.name(),
            days: period.days,
            begins: period.begins().map(|at| date(ctx.now, at)).collect(),
            courses: courses.collect(),
            is_recorded,
        })
    }

    fn shown<'p>(&'p self, ctx: &AdminContext, forget: Option<&'p str>) -> Past<'p> {
        Past {
            from: &self.from,
            to: &self.to,
            status: self.status,
            days: self.days,
            begins: &self.begins,
            courses: &self.courses,
            is_recorded: self.is_recorded,
            may_export: ctx.may("reporting.access/show"),
            may_forget: ctx.may("reporting.access/delete_before"),
            forget,
        }
    }
}

/// Formats a date as `YYYY-MM-DD`.
fn iso(at: UnixMillis) -> String {
    let DateTime { year, month, day, .. } = DateTime::of(at);
    format!("{year:04}-{month:02}-{day:02}")
}

/// Returns a report date. Reports use UTC days, so they never say "today" or "yesterday".
fn date(now: UnixMillis, at: UnixMillis) -> Timestamp {
    let (of, today) = (DateTime::of(at), DateTime::of(now));
    let small = |number: u64| u8::try_from(number).unwrap_or_default();
    let (month, day) = (small(of.month), small(of.day));
    let day = match of.year == today.year {
        true => Day::ThisYear { month, day },
        false => Day::Other { year: u16::try_from(of.year).unwrap_or(u16::MAX), month, day },
    };
    Timestamp { exact: iso(at), day, hour: small(of.hour), minute: small(of.minute) }
}
