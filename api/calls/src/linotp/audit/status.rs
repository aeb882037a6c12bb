//! `GET /audit/status`: how far back the audit log reaches. Requires permission to view the audit log.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::audit::gap;
use tessera_api_ops::audit::search_failure;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::admins::audit_access::ViewAudit;
use tessera_proto as proto;

pub(crate) const STATUS: Doc = Doc::new(
    "Shows how far back the audit log reaches, its size and its gaps.",
    &[value::<proto::AuditStatus>()],
);

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    call.run(ViewAudit::default()).await?;
    let extent =
        call.shared.node.audit_log().await.map_err(search_failure)?.extent().await.map_err(search_failure)?;
    let retention = call.shared.node.configuration().settings.audit_retention();
    Ok(reply::value(proto::AuditStatus {
        first: extent.oldest.map(|(number, _)| number),
        oldest: extent.oldest.map(|(_, at)| timestamp(at)),
        last: extent.last_row,
        rows: extent.last_row.saturating_sub(extent.removed_up_to + extent.lost_rows()),
        bytes: extent.bytes,
        retention_days: retention.days,
        retention_rows: retention.rows,
        gaps: extent.gaps.iter().map(gap::reply).collect(),
    }))
}
