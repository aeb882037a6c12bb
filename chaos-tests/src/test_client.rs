//! A client that records its requests in the timeline.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use serde::Deserialize;
use tessera_client::{
    CheckRequest, Client, ClientError, InitRequest, Secret, ShowRequest, TokenRow, Verdict,
};

use crate::oracle::{Token, TokenKind};
use crate::timeline::{Attempt, Enrollment, Outcome, SentOtp, Timeline, TokenCounters, TokenRead};
use crate::wait;

const RETRY_DELAY: Duration = Duration::from_millis(50);

impl From<&TokenRow> for TokenCounters {
    fn from(row: &TokenRow) -> Self {
        Self { next_counter: row.next_counter, fail_count: row.fail_count }
    }
}

/// Tokens, keyed by serial number.
pub type Listing = BTreeMap<String, TokenCounters>;

/// The fields of an audit row that identify its request.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct AuditRow {
    pub action: String,
    pub serial: String,
    pub success: bool,
    pub request_id: String,
}

/// Rows by number. Signatures and reports are `None`.
pub type AuditLog = BTreeMap<u64, Option<AuditRow>>;

#[derive(Deserialize)]
struct ExportLine {
    number: Option<u64>,
    row: Option<ExportedRow>,
}

#[derive(Deserialize)]
struct ExportedRow {
    #[serde(rename = "Audit")]
    audit: Option<AuditRow>,
}

/// A client that records its requests. If given several nodes, it picks one for each request.
#[derive(Debug, Clone)]
pub struct TestClient {
    /// The target node, or `None` if the client uses several.
    pub node: Option<u64>,
    client: Client,
    timeline: Arc<Timeline>,
}

impl TestClient {
    /// Creates a client without connecting.
    pub fn new(node: Option<u64>, urls: &[String], timeline: Arc<Timeline>) -> Result<Self> {
        let client = Client::builder()
            .urls(urls.iter().cloned())
            .timeout(wait::TIMEOUT)
            .connect_timeout(wait::TIMEOUT)
            .build()?;
        Ok(Self { node, client, timeline })
    }

    /// Returns the underlying client, for requests that should not be recorded.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Enrolls a token without a PIN. Returns true if the server acknowledged the enrollment.
    pub async fn enroll(&self, token: &Token) -> bool {
        let request = InitRequest {
            token_type: match token.kind {
                TokenKind::Hotp => "hmac".to_owned(),
                TokenKind::Totp => "totp".to_owned(),
            },
            serial: Some(token.serial.clone()),
            otpkey: Some(Secret::new(token.seed_hex())),
            otplen: Some(crate::oracle::DIGITS),
            ..InitRequest::default()
        };
        let acknowledged = self.client.init_token(&request).await.is_ok();
        self.timeline.add_enrollment(Enrollment { serial: token.serial.clone(), acknowledged });
        acknowledged
    }

    /// Logs in with the OTP for `counter`.
    pub async fn login(&self, token: &Token, counter: u64) -> Outcome {
        self.check(token, SentOtp::Valid(counter), token.otp(counter)).await
    }

    /// Logs in with the OTP for `counter`, retrying with the same `Idempotency-Key` until it gets a response.
    pub async fn login_with_retries(&self, token: &Token, counter: u64) -> Outcome {
        let started = self.timeline.now();
        let request = CheckRequest {
            idempotency_key: Some(format!("{}-{counter}", token.serial)),
            ..CheckRequest::serial(token.serial.clone(), token.otp(counter))
        };
        let outcome = loop {
            let outcome = outcome(self.client.check_s(&request).await);
            let answered = matches!(outcome, Outcome::Accepted | Outcome::Rejected | Outcome::Unexpected(_));
            if answered || self.timeline.now().saturating_sub(started) > wait::TIMEOUT {
                break outcome;
            }
            wait::pause(RETRY_DELAY).await;
        };
        self.record(&token.serial, token.kind, SentOtp::Valid(counter), started, outcome)
    }

    pub async fn login_with_wrong_otp(&self, token: &Token, digits: &str) -> Outcome {
        self.check(token, SentOtp::Wrong, digits.to_owned()).await
    }

    async fn check(&self, token: &Token, sent: SentOtp, digits: String) -> Outcome {
        let started = self.timeline.now();
        let answer = self.client.check_s(&CheckRequest::serial(token.serial.clone(), digits)).await;
        self.record(&token.serial, token.kind, sent, started, outcome(answer))
    }

    /// Tries to complete a push login, whether or not the phone has confirmed it. `login` is
    /// `<serial>/<transaction ID>`. The timeline records each login as a separate token with a single OTP.
    pub async fn finish_push_login(&self, login: &str, sent: SentOtp) -> Outcome {
        let started = self.timeline.now();
        let (serial, transaction) = login.split_once('/').unwrap_or_default();
        let transaction_id = Some(transaction.to_owned());
        let request = CheckRequest { transaction_id, ..CheckRequest::serial(serial, "") };
        let outcome = match self.client.check_s(&request).await {
            // The login is still waiting for confirmation.
            Ok(Verdict::Challenge(_)) => Outcome::Rejected,
            answer => outcome(answer),
        };
        self.record(login, TokenKind::Hotp, sent, started, outcome)
    }

    /// Records a completed attempt in the timeline and returns its outcome.
    fn record(
        &self,
        serial: &str,
        kind: TokenKind,
        sent: SentOtp,
        started: Duration,
        outcome: Outcome,
    ) -> Outcome {
        let (serial, node, ended) = (serial.to_owned(), self.node, self.timeline.now());
        let attempt =
            Attempt { serial, kind, sent, node, started, ended_at: ended, outcome: outcome.clone() };
        self.timeline.add_attempt(attempt);
        outcome
    }

    /// Reads a token's counters. Returns true if the token was found.
    pub async fn read_token(&self, token: &Token) -> bool {
        let started = self.timeline.now();
        let request = ShowRequest { serial: Some(token.serial.clone()), ..ShowRequest::default() };
        let Ok(page) = self.client.show_tokens(&request).await else { return false };
        let ended = self.timeline.now();
        let Some(row) = page.rows.first() else { return false };
        let (serial, counters) = (token.serial.clone(), TokenCounters::from(row));
        self.timeline.add_read(TokenRead { serial, started_at: started, ended_at: ended, counters });
        true
    }

    /// Exports this node's copy of the audit log.
    pub async fn audit_log(&self) -> Result<AuditLog> {
        let mut download = self.client.audit_trail(1).await?;
        let mut bytes = Vec::new();
        while let Some(chunk) = download.next().await? {
            bytes.extend(chunk);
        }
        let lines: Vec<ExportLine> =
            serde_json::Deserializer::from_slice(&bytes).into_iter().collect::<Result<_, _>>()?;
        Ok(lines.into_iter().filter_map(|line| Some((line.number?, line.row?.audit))).collect())
    }

    /// Returns all tokens as reported by this node.
    pub async fn tokens(&self) -> Result<Listing> {
        let page = self
            .client
            .show_tokens(&ShowRequest::default())
            .await
            .with_context(|| format!("failed to list tokens on node {:?}", self.node))?;
        Ok(page.rows.iter().map(|row| (row.serial.clone(), TokenCounters::from(row))).collect())
    }
}

fn outcome(answer: Result<Verdict, ClientError>) -> Outcome {
    match answer {
        Ok(Verdict::Accepted { .. }) => Outcome::Accepted,
        Ok(Verdict::Rejected { .. }) => Outcome::Rejected,
        Err(ClientError::Status { code: 503 }) => Outcome::Unavailable,
        Err(ClientError::Connect { .. }) => Outcome::NotSent,
        Err(error @ (ClientError::Broken { .. } | ClientError::Timeout { .. })) => {
            Outcome::Unanswered(error.to_string())
        }
        Ok(other) => Outcome::Unexpected(format!("{other:?}")),
        Err(error) => Outcome::Unexpected(error.to_string()),
    }
}
