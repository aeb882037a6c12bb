//! `GET /audit/trail`: exports the hash-chained, signed audit log for offline verification. Requires permission to view
//! the audit log.
//!
//! Each line is a JSON object: the starting position in the chain, then the rows with their hashes.
//! `tessera audit verify --file` checks the export; see `docs/operations/audit-log.md`.

use data_encoding::HEXLOWER;
use http::HeaderValue;
use tessera_api_http::reply::{ChunkSender, to_single_line_json};
use tessera_api_ops::audit::search_failure;
use tessera_core::audit::signature::SealV1;
use tessera_core::decide::admins::audit_access::ViewAudit;
use tessera_node::audit::AuditLogReader;
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

use crate::prelude::*;

const NDJSON: HeaderValue = HeaderValue::from_static("application/x-ndjson");
const CHUNK_ROWS: usize = 1000;

pub(crate) const EXPORT: Doc = Doc::new(
    "Exports the audit log with its hashes and signatures.",
    &[Content::Other("application/x-ndjson")],
)
.with_params(&[&[optional("from", Number, "first row to export; defaults to the oldest")]])
.strict();

pub(crate) async fn export(call: Call) -> Result<Reply, Failure> {
    let from = call.params.number::<u64>("from")?.unwrap_or(1);
    // Sign first, because only signed rows can be verified offline. If signing fails, export the rows anyway.
    if let Err(error) = call.shared.node.sign_audit_head().await {
        tracing::warn!(error = %error, "failed to sign the audit log before an export");
    }
    let audit_log = call.shared.node.audit_log().await.map_err(search_failure)?;
    call.run(ViewAudit::default()).await?;
    // On a busy cluster, more rows have arrived since that signature.
    let end = call.shared.node.sign_audit_position(audit_log.head()).ok();
    let (sender, reply) = Reply::chunked(NDJSON);
    tokio::spawn(send(audit_log, from, end, sender).instrument(request_span()));
    Ok(reply)
}

async fn send(audit_log: AuditLogReader, from: u64, end: Option<SealV1>, sender: ChunkSender) {
    let mut before = match audit_log.head_before(from).await {
        Ok(before) => before,
        Err(error) => {
            tracing::warn!(error = %error, "failed to export the audit log");
            return;
        }
    };
    let position = json!({"number": before.number, "hash": HEXLOWER.encode(&before.hash)});
    let mut text = to_single_line_json(
        &json!({"before": position, "end": end, "gaps": audit_log.gaps_after(before.number)}),
    );
    text.push(b'\n');
    loop {
        if !sender.send(std::mem::take(&mut text)).await {
            return;
        }
        if before.number >= audit_log.head().number {
            return sender.finish();
        }
        let rows = match audit_log.rows_with_hashes(before.number.saturating_add(1), CHUNK_ROWS).await {
            Ok(rows) if !rows.is_empty() => rows,
            Ok(_) => return,
            Err(error) => {
                tracing::warn!(error = %error, "failed to read the audit log; the export is truncated");
                return;
            }
        };
        for (position, row) in rows {
            text.extend(to_single_line_json(
                &json!({"number": position.number, "hash": HEXLOWER.encode(&position.hash), "row": row}),
            ));
            text.push(b'\n');
            before = position;
        }
    }
}
