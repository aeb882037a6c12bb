//! `/audit/status` and `/audit/key`: how far back the audit log reaches, and the key that verifies its signatures.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::audit::{gap_reply, search_failure};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::admins::audit_access::ViewAudit;
use tessera_proto as proto;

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
