//! `/admin/loginstats`: hourly login counts for the whole cluster. Tessera extension.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Number, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::login_stats::{HOURS_MAX, LoginCounts, LoginStats, recent_hours};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::reports::login_stats::ViewLoginStats;

#[derive(Serialize, JsonSchema)]
struct LoginsInHour {
    /// The start of the hour, in ISO 8601 format.
    start: String,
    accepted: u64,
    rejected: u64,
}

#[derive(Serialize, JsonSchema)]
struct ReasonCount {
    reason: &'static str,
    count: u64,
}

#[derive(Serialize, JsonSchema)]
struct LoginStatistics {
    accepted: u64,
    rejected: u64,
    /// One entry per hour, oldest first.
    hours: Vec<LoginsInHour>,
    /// The reason codes of the rejected logins, most frequent first.
    reasons: Vec<ReasonCount>,
}

pub(crate) const SHOW: Doc =
    Doc::new("Counts accepted and rejected logins per hour.", &[value::<LoginStatistics>()])
        .notes("Covers the realms in which the caller may list tokens. Tessera extension.")
        .with_params(&[&[optional(
            "hours",
            Number,
            "number of hours, including the current one: 1 to 744, default 24",
        )]]);

pub(crate) async fn show(call: Call) -> Result<Reply, Failure> {
    let node = &call.shared.node;
    let now = node.store().now();
    let count = call.params.number("hours")?.unwrap_or(24);
    if !(1..=HOURS_MAX).contains(&count) {
        return Err(invalid_param("hours", format!("expected a number from 1 to {HOURS_MAX}")).into());
    }
    let stats = LoginStats::load(node, call.run(ViewLoginStats).await?, now).await?;
    let hours: Vec<_> = recent_hours(now).take(count).collect();
    let period = hours.last().map_or(now, |hour| hour.start)..hours.first().map_or(now, |hour| hour.end);
    let hours = hours.iter().rev().map(|hour| {
        let LoginCounts { accepted, rejected } = stats.counts(hour);
        LoginsInHour { start: timestamp(hour.start), accepted, rejected }
    });
    let reasons = stats
        .reasons(&period)
        .into_iter()
        .map(|(reason, count)| ReasonCount { reason: reason.code(), count });
    let LoginCounts { accepted, rejected } = stats.counts(&period);
    Ok(reply::value(LoginStatistics {
        accepted,
        rejected,
        hours: hours.collect(),
        reasons: reasons.collect(),
    }))
}
