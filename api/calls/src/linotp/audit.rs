//! The audit trail: `/audit` and `/api/v2/auditlog/`.
//!
//! Both run the same search and differ in names and form. Short replies are built at once; longer ones are read and sent in
//! pieces, so that a long trail needs no memory.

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

/// Replies with up to this many rows are built in one piece; longer ones are read this many rows at a time.
const ROWS_AT_ONCE: usize = 1000;

/// A column with its names in the classic and in the newer interface.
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

/// The administrator of a row as LinOTP writes it: in quotation marks, even if there is none.
fn quoted(administrator: &str) -> String {
    format!("'{administrator}'")
}

/// What surrounds the rows, and what a row looks like.
struct Form {
    content_type: HeaderValue,
    before: String,
    /// Between two rows.
    between: &'static str,
    after: String,
    row: fn(&TrailRow, bool) -> Vec<u8>,
    /// Whether each row names its columns.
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

    /// The reply with these rows.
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
                    tracing::warn!(error = %error, "the audit trail could not be sent as a whole");
                    return;
                }
            }
        }
        if sender.send(Bytes::from(self.after)).await {
            sender.finish();
        }
    }
}
