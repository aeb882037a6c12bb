//! Token file imports with a streamed progress report (`/admin/loadtokens`, Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::import_preview::PreviewedToken;
use crate::lenient;
use crate::transport::{Payload, Request, read_lines};

/// A line of an import report.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum ImportLine {
    /// The server has parsed the file.
    Read {
        /// Number of tokens to import.
        total: u64,
        /// Rows that do not describe a token.
        skipped: Vec<ImportRow>,
        /// Rows that could not be parsed.
        failed: Vec<ImportRow>,
    },
    /// The first few tokens as parsed by the server. Sent only in a dry run.
    First(Vec<PreviewedToken>),
    /// The results for a batch of tokens.
    Rows(Vec<ImportRow>),
    /// The import has finished.
    Done {
        /// The error, if the import stopped early. The import can safely be retried.
        error: Option<String>,
    },
    /// Precedes a [`Self::Done`] whose error is transient, meaning that a retry may succeed.
    Retryable,
    /// Follows [`Self::Read`] if the server ignored parts of the file or had to make assumptions.
    Notes {
        /// The names of the ignored columns, elements and options.
        ignored: Vec<String>,
        /// The assumptions, as English sentences.
        warnings: Vec<String>,
    },
    /// Follows [`Self::Read`] if the file has more invalid rows than that line lists.
    Unlisted {
        /// Number of further rows that do not describe a token.
        skipped: usize,
        /// Number of further rows that could not be parsed.
        failed: usize,
    },
}

/// The result for one row of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct ImportRow {
    /// One-based line number in the file.
    #[serde(deserialize_with = "lenient::integer")]
    pub line: i64,
    /// The serial; empty if the row is not a token.
    #[serde(deserialize_with = "lenient::string")]
    pub serial: String,
    /// `created`, `replaced`, `unchanged` or `failed`; empty if the row was not processed.
    #[serde(deserialize_with = "lenient::string")]
    pub outcome: String,
    /// Why the row failed or was skipped.
    #[serde(deserialize_with = "lenient::string")]
    pub reason: String,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct RawLine {
    total: Option<u64>,
    skipped: Vec<ImportRow>,
    failed: Vec<ImportRow>,
    first: Vec<PreviewedToken>,
    ignored: Vec<String>,
    warnings: Vec<String>,
    unlisted: Option<RawUnlisted>,
    rows: Option<Vec<ImportRow>>,
    done: Option<bool>,
    error: Option<String>,
    /// Present if the error is transient.
    stop_code: Option<String>,
}

#[derive(Deserialize)]
struct RawUnlisted {
    skipped: usize,
    failed: usize,
}

impl ImportLine {
    /// Parses one line of the report, which may contain further events after the first.
    fn parse(path: &str, line: &[u8]) -> Result<(Self, Vec<Self>), ClientError> {
        let raw: RawLine = serde_json::from_slice(line)
            .map_err(|_| ClientError::bad_reply(path, "the import report contains invalid JSON"))?;
        let line = match raw {
            RawLine { total: Some(total), skipped, failed, first, ignored, warnings, unlisted, .. } => {
                let unlisted =
                    unlisted.map(|RawUnlisted { skipped, failed }| Self::Unlisted { skipped, failed });
                let first = Some(Self::First(first)).filter(|first| *first != Self::First(Vec::new()));
                let notes = (!ignored.is_empty() || !warnings.is_empty())
                    .then_some(Self::Notes { ignored, warnings });
                return Ok((
                    Self::Read { total, skipped, failed },
                    first.into_iter().chain(notes).chain(unlisted).collect(),
                ));
            }
            RawLine { rows: Some(rows), .. } => Self::Rows(rows),
            RawLine { done: Some(true), .. } => Self::Done { error: None },
            RawLine { done: Some(false), error, stop_code, .. } => {
                let error = error.unwrap_or_else(|| "unknown".to_owned());
                if stop_code.is_some() {
                    return Ok((Self::Retryable, vec![Self::Done { error: Some(error) }]));
                }
                Self::Done { error: Some(error) }
            }
            RawLine { .. } => {
                return Err(ClientError::bad_reply(path, "the import report contains an unknown line type"));
            }
        };
        Ok((line, Vec::new()))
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
            Ok((first, others)) => {
                for line in std::iter::once(first).chain(others) {
                    finished |= matches!(line, ImportLine::Done { .. });
                    callback(line);
                }
            }
            Err(error) => parse_error = Some(error),
        };
        let (url, response) = self.transport().start_stream(&request).await?;
        read_lines(&url, path, response, self.transport().reporting, &mut on_line).await?;
        match parse_error {
            Some(parse_error) => Err(parse_error),
            None if finished => Ok(()),
            None => Err(ClientError::bad_reply(path, "the import report is truncated")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_each_type_of_line() {
        let parse_events = |line: &str| ImportLine::parse("/x", line.as_bytes());
        let parse = |line: &str| parse_events(line).map(|(line, _)| line);
        let row = ImportRow { line: 3, reason: "no key".to_owned(), ..ImportRow::default() };
        assert_eq!(
            parse(r#"{"total": 2, "skipped": [{"line": 3, "reason": "no key"}], "failed": []}"#).unwrap(),
            ImportLine::Read { total: 2, skipped: vec![row], failed: Vec::new() }
        );
        let (_, first) =
            parse_events(r#"{"total": 1, "first": [{"line": 2, "serial": "A", "has_pin": true}]}"#).unwrap();
        let token =
            PreviewedToken { line: 2, serial: "A".to_owned(), has_pin: true, ..PreviewedToken::default() };
        assert_eq!(first, [ImportLine::First(vec![token])]);
        let rows = parse(r#"{"rows": [{"line": 1, "serial": "A", "outcome": "created"}]}"#).unwrap();
        let ImportLine::Rows(rows) = rows else { panic!("{rows:?}") };
        assert_eq!((rows[0].serial.as_str(), rows[0].outcome.as_str()), ("A", "created"));
        assert_eq!(parse(r#"{"done": true}"#).unwrap(), ImportLine::Done { error: None });
        let stopped = parse(r#"{"done": false, "error": "no leader"}"#).unwrap();
        assert_eq!(stopped, ImportLine::Done { error: Some("no leader".to_owned()) });
        assert!(parse("{}").is_err() && parse("nonsense").is_err());
    }

    #[test]
    fn only_transient_errors_are_retryable() {
        for (line, expected) in [
            (r#"{"done": false, "error": "any text", "stop_code": "busy"}"#, true),
            (r#"{"done": false, "error": "the node is busy"}"#, false),
            (r#"{"done": false, "error": "unknown realm x"}"#, false),
        ] {
            let (first, _) = ImportLine::parse("/", line.as_bytes()).unwrap();
            assert_eq!(first == ImportLine::Retryable, expected, "{line}");
        }
    }
}
