//! `tessera audit status`.

use tessera_client::Client;
use tessera_client::GetAuditStatus;

use super::search::note_if_unavailable;
use crate::output::{self, Format};

pub(super) async fn run(client: &Client, format: Format) -> anyhow::Result<()> {
    let status = client.run(&GetAuditStatus).await.inspect_err(note_if_unavailable)?;
    if format == Format::Json {
        return output::json(&status);
    }
    if let (Some(first), Some(oldest)) = (status.first, &status.oldest) {
        let oldest = oldest.get(..19).unwrap_or(oldest).replace('T', " ");
        output::line(&format!(
            "the audit log reaches back to {oldest} UTC (rows {first} to {})",
            status.last
        ));
    }
    output::line(&format!("{} rows take {} MB on this node", status.rows, status.bytes.div_ceil(1_000_000)));
    output::line(&match (status.retention_days, status.retention_rows) {
        (Some(days), Some(rows)) => format!("retention keeps {days} days, but at most {rows} rows"),
        (Some(days), None) => format!("retention keeps {days} days"),
        (None, Some(rows)) => format!("retention keeps {rows} rows"),
        (None, None) => "retention has no limit".to_owned(),
    });
    for gap in &status.gaps {
        output::line(&format!("gap: {}", gap.text));
    }
    Ok(())
}
