//! The audit log: how far back it reaches, the key that verifies its signatures, and the hourly login counts.

use tessera_api_http::endpoint_doc::{Doc, Number, optional, value};
use tessera_api_ops::audit::{gap_reply, search_failure};
use tessera_api_ops::login_stats::{HOURS_MAX, LoginCounts, LoginStats, recent_hours};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::admins::audit_access::ViewAudit;
use tessera_core::decide::reports::login_stats::ViewLoginStats;
use tessera_proto as proto;

use crate::prelude::*;

pub(crate) async fn status(call: Call, _: proto::GetAuditStatus) -> Result<proto::AuditStatus, Failure> {
    call.run(ViewAudit::default()).await?;
    let extent =
        call.shared.node.audit_log().await.map_err(search_failure)?.extent().await.map_err(search_failure)?;
    let retention = call.shared.node.configuration().settings.audit_retention();
    Ok(proto::AuditStatus {
        first: extent.oldest.map(|(number, _)| number),
        oldest: extent.oldest.map(|(_, at)| timestamp(at)),
        last: extent.last_row,
        rows: extent.last_row.saturating_sub(extent.removed_up_to + extent.lost_rows()),
        bytes: extent.bytes,
        retention_days: retention.days,
        retention_rows: retention.rows,
        gaps: extent.gaps.iter().map(gap_reply).collect(),
    })
}

pub(crate) async fn key(call: Call, _: proto::GetAuditKey) -> Result<proto::AuditKey, Failure> {
    call.run(ViewAudit::default()).await?;
    let public_key = call.shared.node.audit_key().map(|key| key.to_pem());
    Ok(proto::AuditKey { algorithm: "Ed25519".to_owned(), public_key })
}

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

pub(crate) const LOGIN_STATS: Doc =
    Doc::new("Counts accepted and rejected logins per hour.", &[value::<LoginStatistics>()])
        .notes("Covers the realms in which the caller may list tokens. Tessera extension.")
        .with_params(&[&[optional(
            "hours",
            Number,
            "number of hours, including the current one: 1 to 744, default 24",
        )]])
        .strict();

pub(crate) async fn login_stats(call: Call) -> Result<Reply, Failure> {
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
