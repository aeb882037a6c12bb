//! Token file imports with a streamed progress report (`/admin/loadtokens`, Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::reply::Reply;
use crate::transport::{Payload, Request};

/// A line of an import report. The first has `total`, the following ones `rows`, and the last `done`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct ImportLine {
    /// Number of tokens to import.
    pub total: Option<u64>,
    /// Rows that do not describe a token.
    pub skipped: Vec<ImportRow>,
    /// Rows that could not be parsed.
    pub failed: Vec<ImportRow>,
    /// Present if the file has more invalid rows than `skipped` and `failed` list.
    pub unlisted: Option<UnlistedRows>,
    /// The first few tokens as parsed by the server. Sent only in a dry run.
    pub first: Vec<PreviewedToken>,
    /// The names of the ignored columns, elements and options.
    pub ignored: Vec<String>,
    /// The server's assumptions, as English sentences.
    pub warnings: Vec<String>,
    /// The results for a batch of tokens.
    pub rows: Option<Vec<ImportRow>>,
    /// False if the import stopped early. It can safely be retried.
    pub done: Option<bool>,
    /// Why the import stopped early.
    pub error: Option<String>,
    /// Present if the error is transient, meaning that a retry may succeed.
    pub stop_code: Option<String>,
}

/// The numbers of invalid rows that a report does not list.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub struct UnlistedRows {
    /// Rows that do not describe a token.
    pub skipped: usize,
    /// Rows that could not be parsed.
    pub failed: usize,
}

/// The result for one row of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct ImportRow {
    /// One-based line number in the file.
    pub line: i64,
    /// The serial; empty if the row is not a token.
    pub serial: String,
    /// `created`, `replaced`, `unchanged` or `failed`; empty if the row was not processed.
    pub outcome: String,
    /// Why the row failed or was skipped.
    pub reason: String,
}

impl ImportLine {
    fn parse(path: &str, line: &[u8]) -> Result<Self, ClientError> {
        match serde_json::from_slice(line).and_then(lenient::read) {
            Ok(Self { total: None, rows: None, done: None, .. }) => {
                Err(ClientError::bad_reply(path, "the import report contains an unknown line type"))
            }
            line => line.map_err(|_| ClientError::bad_reply(path, "the import report contains invalid JSON")),
        }
    }
}

impl Client {
    /// Uploads a token file to one node and calls `callback` for every line of the report. Accepts LinOTP's
    /// parameters, plus Tessera's `strict` and `dryrun`.
    ///
    /// # Errors
    /// Transport errors, or an API error if the whole request was rejected. An interrupted import is safe to
    /// retry, because existing tokens are left unchanged.
    pub async fn import_tokens(
        &self,
        parameters: &[(&str, &str)],
        file_name: &str,
        content: &[u8],
        callback: &mut (dyn FnMut(ImportLine) + Send),
    ) -> Result<(), ClientError> {
        let path = "/admin/loadtokens";
        let mut all = parameters.to_vec();
        all.push(("report", "lines"));
        all.extend(self.operation.as_deref().map(|id| ("undo_id", id)));
        let (content_type, bytes) = crate::client::upload_body(&all, file_name, content)?;
        let request = Request::post(path, Payload::Body { content_type: &content_type, bytes: &bytes });
        let mut finished = false;
        let mut parse_error = None;
        let mut on_line = |line: &[u8]| match ImportLine::parse(path, line) {
            Ok(line) => {
                finished |= line.done.is_some();
                callback(line);
            }
            Err(error) => parse_error = Some(error),
        };
        let report = self.transport.start_stream(&request, "application/x-ndjson").await?.or_else(|raw| {
            Reply::parse(path, &raw)?.ensure_ok()?;
            Err(ClientError::bad_reply(path, "expected line-delimited JSON"))
        })?;
        report.read_lines(path, &mut on_line).await?;
        match parse_error {
            Some(parse_error) => Err(parse_error),
            None if finished => Ok(()),
            None => Err(ClientError::bad_reply(path, "the import report is truncated")),
        }
    }
}

/// A sample token from the start of an import file, as parsed by the server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct PreviewedToken {
    /// One-based line number in the file.
    pub line: u64,
    /// The token's serial number.
    pub serial: String,
    /// The token type, such as `totp`.
    #[serde(rename = "type")]
    pub token_type: String,
    /// Number of digits in an OTP.
    pub digits: Option<u64>,
    /// The hash function.
    pub hash: String,
    /// Length of a time step, in seconds.
    pub time_step: Option<u64>,
    /// The OCRA suite, for `ocra2` tokens.
    pub suite: String,
    /// The initial counter.
    pub counter: Option<u64>,
    /// The user that the token would be assigned to.
    pub user: String,
    /// Whether the file specifies a PIN for the token.
    pub has_pin: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_each_type_of_line() {
        let parse = |line: &str| ImportLine::parse("/x", line.as_bytes());
        let read =
            parse(r#"{"total": 2, "skipped": [{"line": 3, "reason": "no key"}], "failed": []}"#).unwrap();
        let row = ImportRow { line: 3, reason: "no key".to_owned(), ..ImportRow::default() };
        assert_eq!((read.total, read.skipped, read.failed), (Some(2), vec![row], Vec::new()));
        let read = parse(r#"{"total": 1, "first": [{"line": 2, "serial": "A", "has_pin": true}]}"#).unwrap();
        let token =
            PreviewedToken { line: 2, serial: "A".to_owned(), has_pin: true, ..PreviewedToken::default() };
        assert_eq!(read.first, [token]);
        let rows =
            parse(r#"{"rows": [{"line": 1, "serial": "A", "outcome": "created"}]}"#).unwrap().rows.unwrap();
        assert_eq!((rows[0].serial.as_str(), rows[0].outcome.as_str()), ("A", "created"));
        assert_eq!(parse(r#"{"done": true}"#).unwrap().done, Some(true));
        let stopped = parse(r#"{"done": false, "error": "no leader"}"#).unwrap();
        assert_eq!((stopped.done, stopped.error.as_deref()), (Some(false), Some("no leader")));
        assert!(parse("{}").is_err() && parse("nonsense").is_err());
    }
}
