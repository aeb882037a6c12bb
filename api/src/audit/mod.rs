//! The audit trail: `/audit` and `/api/v2/auditlog/`.
//!
//! Both run the same search and differ in names and form. Short replies are built at once; longer ones are read and sent in
//! pieces, so that a long trail needs no memory.

pub(crate) mod auditlog;
pub(crate) mod key;
pub(crate) mod last_login;
pub(crate) mod plain;
pub(crate) mod search;
pub(crate) mod trail;

use bytes::Bytes;
use http::HeaderValue;
use tessera_core::audit::search::{Column, Pattern, Query};
use tessera_core::decide::admins::audit::ViewAudit;
use tessera_core::decision::Refusal;
use tessera_core::typed::spellings;
use tessera_node::Turns;
use tessera_node::audit::{SearchError, SearchResult, Trail, TrailRow};
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

use crate::call::Call;
use crate::error::Failure;
use crate::reply::{PieceSender, Pieces, Reply};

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

/// A pattern for administrators, with or without the quotation marks they are shown in.
fn unquoted(pattern: &str) -> &str {
    pattern.strip_prefix('\'').and_then(|inner| inner.strip_suffix('\'')).unwrap_or(pattern)
}

/// What a column is compared with. Users with two spellings are stored under one, but in old rows as typed.
pub(crate) fn patterns(column: Column, text: &str, pattern: fn(&str) -> Pattern) -> Vec<Pattern> {
    let text = if column == Column::Administrator { unquoted(text) } else { text };
    spellings(text).iter().map(|text| pattern(text)).collect()
}

/// Searches the current audit trail and records the search in it. Missing rights are refused after the search, so that a single
/// row says how it ended.
pub(crate) async fn find(call: &Call, query: Query) -> Result<(Trail, SearchResult, Turns), Failure> {
    let trail = call.shared.node.trail().await?;
    let ((found, turns), problem) = match trail.list(query).await {
        Ok(found) => (found, None),
        Err(SearchError::Run(error)) => return Err(Failure::Run(error)),
        Err(SearchError::History(error)) => {
            tracing::warn!(error = %error, "the audit trail cannot be searched");
            (Default::default(), Some(format!("audit/search failed: {error}")))
        }
    };
    match call.run(ViewAudit { problem }).await {
        Ok(()) => Ok((trail, found, turns)),
        Err(Failure::Refused { refusal: refusal @ Refusal::Other(_), .. }) => {
            Err(Failure::Refused { refusal, id: 0 })
        }
        Err(failure) => Err(failure),
    }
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

pub(crate) fn unreadable(error: SearchError) -> Failure {
    match error {
        SearchError::Run(error) => Failure::Run(error),
        SearchError::History(error) => {
            let refusal = Refusal::Other(format!("audit/search failed: {error}"));
            Failure::Refused { refusal, id: 0 }
        }
    }
}
