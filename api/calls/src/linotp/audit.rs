//! The audit log: `/audit` and `/api/v2/auditlog/`.
//!
//! Both run the same search and differ only in field names and format. Long replies are streamed in chunks to bound
//! memory use.

pub(crate) mod auditlog;
pub(crate) mod export;
pub(crate) mod search;

use http::HeaderValue;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{ChunkSender, Reply};
use tessera_api_ops::audit::search_failure;
use tessera_core::audit::search::Column;
use tessera_node::ListPermits;
use tessera_node::audit::{AuditLogReader, CheckedAuditRow};
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

/// Replies with more rows than this are streamed in chunks of this size.
const CHUNK_ROWS: usize = 1000;

/// Each column with its name in the legacy API and in `/api/v2`.
pub(crate) const COLUMNS: [(Column, &str, &str); 15] = [
    (Column::Number, "number", "id"),
    (Column::Date, "date", "timestamp"),
    (Column::Action, "action", "action"),
    (Column::ActionDetail, "action_detail", "actionDetail"),
    (Column::Success, "success", "success"),
    (Column::Serial, "serial", "serial"),
    (Column::TokenType, "tokentype", "tokenType"),
    (Column::User, "user", "user"),
    (Column::Realm, "realm", "realm"),
    (Column::Administrator, "administrator", "administrator"),
    (Column::Info, "info", "info"),
    (Column::Server, "linotp_server", "linotpServer"),
    (Column::Client, "client", "client"),
    (Column::LogLevel, "log_level", "logLevel"),
    (Column::ClearanceLevel, "clearance_level", "clearanceLevel"),
];

/// Quotes the administrator's name, even if it is empty, as LinOTP does.
fn quote_administrator(administrator: &str) -> String {
    format!("'{administrator}'")
}

/// The framing and row encoding of a reply.
struct RowFormat {
    content_type: HeaderValue,
    prefix: String,
    separator: &'static str,
    suffix: String,
    row: fn(&CheckedAuditRow) -> Vec<u8>,
}

impl RowFormat {
    fn json(prefix: String, row: fn(&CheckedAuditRow) -> Vec<u8>, suffix: String) -> Self {
        Self {
            content_type: HeaderValue::from_static("application/json"),
            prefix,
            separator: ", ",
            suffix,
            row,
        }
    }

    fn encode_rows(&self, rows: &[CheckedAuditRow], first: bool) -> Vec<u8> {
        let mut text = Vec::new();
        for (count, row) in rows.iter().enumerate() {
            if count > 0 || !first {
                text.extend_from_slice(self.separator.as_bytes());
            }
            text.extend((self.row)(row));
        }
        text
    }

    async fn reply(
        self,
        audit_log: AuditLogReader,
        numbers: Vec<u64>,
        permits: ListPermits,
    ) -> Result<Reply, Failure> {
        let content_type = self.content_type.clone();
        if numbers.len() > CHUNK_ROWS {
            let (sender, reply) = Reply::chunked(content_type);
            let send = async move {
                let _permits = permits;
                self.send(audit_log, numbers, sender).await;
            };
            tokio::spawn(send.instrument(request_span()));
            return Ok(reply);
        }
        let rows = audit_log.rows(numbers).await.map_err(search_failure)?;
        let mut body = self.prefix.clone().into_bytes();
        body.extend(self.encode_rows(&rows, true));
        body.extend_from_slice(self.suffix.as_bytes());
        Ok(Reply::new(content_type, body))
    }

    async fn send(self, audit_log: AuditLogReader, numbers: Vec<u64>, sender: ChunkSender) {
        if !sender.send(self.prefix.clone()).await {
            return;
        }
        let mut first = true;
        for part in numbers.chunks(CHUNK_ROWS) {
            match audit_log.rows(part.to_vec()).await {
                Ok(rows) => {
                    let text = self.encode_rows(&rows, first);
                    first &= rows.is_empty();
                    if !sender.send(text).await {
                        return;
                    }
                }
                Err(error) => {
                    tracing::warn!(error = %error, "failed to read the audit log; the reply is truncated");
                    return;
                }
            }
        }
        if sender.send(self.suffix).await {
            sender.finish();
        }
    }
}
