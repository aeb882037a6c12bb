//! The audit log: `/audit` and `/api/v2/auditlog/`.
//!
//! Both run the same search and differ only in field names and format. Long replies are streamed in chunks to bound
//! memory use.

pub(crate) mod auditlog;
pub(crate) mod key;
pub(crate) mod search;
pub(crate) mod trail;

use bytes::Bytes;
use http::HeaderValue;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{PieceSender, Pieces, Reply};
use tessera_api_ops::audit::unreadable;
use tessera_core::audit::search::Column;
use tessera_node::Turns;
use tessera_node::audit::{Trail, TrailRow};
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

/// Replies with more rows than this are streamed in chunks of this size.
const ROWS_AT_ONCE: usize = 1000;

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
fn quoted(administrator: &str) -> String {
    format!("'{administrator}'")
}

/// The framing and row encoding of a reply.
struct Form {
    content_type: HeaderValue,
    before: String,
    between: &'static str,
    after: String,
    row: fn(&TrailRow, bool) -> Vec<u8>,
    /// Whether each row includes the column names.
    named: bool,
}

impl Form {
    fn rows(&self, rows: &[TrailRow], first: bool) -> Vec<u8> {
        let mut text = Vec::new();
        for (count, row) in rows.iter().enumerate() {
            if count > 0 || !first {
                text.extend_from_slice(self.between.as_bytes());
            }
            text.extend((self.row)(row, self.named));
        }
        text
    }

    async fn reply(self, trail: Trail, numbers: Vec<u64>, turns: Turns) -> Result<Reply, Failure> {
        let content_type = self.content_type.clone();
        if numbers.len() > ROWS_AT_ONCE {
            let (sender, pieces) = Pieces::channel();
            let send = async move {
                let _until_then = turns;
                self.send(trail, numbers, sender).await;
            };
            tokio::spawn(send.instrument(request_span()));
            return Ok(Reply::streamed(content_type, pieces));
        }
        let rows = trail.rows(numbers).await.map_err(unreadable)?;
        let mut body = self.before.clone().into_bytes();
        body.extend(self.rows(&rows, true));
        body.extend_from_slice(self.after.as_bytes());
        Ok(Reply::new(content_type, body))
    }

    async fn send(self, trail: Trail, numbers: Vec<u64>, sender: PieceSender) {
        if !sender.send(Bytes::from(self.before.clone())).await {
            return;
        }
        let mut first = true;
        for part in numbers.chunks(ROWS_AT_ONCE) {
            match trail.rows(part.to_vec()).await {
                Ok(rows) => {
                    let text = self.rows(&rows, first);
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
        if sender.send(Bytes::from(self.after)).await {
            sender.finish();
        }
    }
}
