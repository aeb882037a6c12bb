//! `GET /audit/status`: how far back the audit log reaches. Requires permission to view the audit log.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::audit::gap::AuditGap;
use tessera_api_ops::audit::search_failure;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::admins::audit_access::ViewAudit;

#[derive(Serialize, JsonSchema)]
struct AuditStatus {
    /// The oldest row; `null` if there is none.
    first: Option<u64>,
    /// The time of that row.
    oldest: Option<String>,
    last: u64,
    /// The number of stored rows.
    rows: u64,
    /// The size on this node, without the search index.
    bytes: u64,
    /// `null` means no limit.
    retention_days: Option<u64>,
    /// `null` means no limit.
    retention_rows: Option<u64>,
    /// The gaps that retention has not passed.
    gaps: Vec<AuditGap>,
}

pub(crate) const STATUS: Doc =
    Doc::new("Shows how far back the audit log reaches, its size and its gaps.", &[value::<AuditStatus>()]);

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    call.run(ViewAudit::default()).await?;
    let extent =
        call.shared.node.audit_log().await.map_err(search_failure)?.extent().await.map_err(search_failure)?;
    let retention = call.shared.node.configuration().settings.audit_retention();
    Ok(reply::value(AuditStatus {
        first: extent.oldest.map(|(number, _)| number),
        oldest: extent.oldest.map(|(_, at)| timestamp(at)),
        last: extent.last_row,
        rows: extent.last_row.saturating_sub(extent.removed_up_to + extent.lost_rows()),
        bytes: extent.bytes,
        retention_days: retention.days,
        retention_rows: retention.rows,
        gaps: extent.gaps.iter().map(AuditGap::from).collect(),
    }))
}
