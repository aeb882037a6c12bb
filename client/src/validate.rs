//! `/validate`: authentication of end users.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::reply::{self, Reply};
use crate::transport::{Access, Payload, Request};

/// The parameters of an authentication check. `None` fields are not sent.
#[derive(derive_more::Debug, Clone, Default)]
#[debug("CheckRequest({user:?}, {realm:?}, {serial:?})")]
pub struct CheckRequest {
    /// Login name, possibly with `@realm`.
    pub user: Option<String>,
    /// The user's realm.
    pub realm: Option<String>,
    /// The user's resolver (`resConf`).
    pub resolver: Option<String>,
    /// Check only this token.
    pub serial: Option<String>,
    /// PIN and OTP, the PIN alone, or the response to a challenge.
    pub pass: Option<String>,
    /// The transaction id of the challenge being answered.
    pub transaction_id: Option<String>,
    /// Data to include in the challenge.
    pub data: Option<String>,
    /// Address of the machine the user logs in to (`client`; used if the server trusts the caller).
    pub client: Option<String>,
    /// Sent as the `Idempotency-Key` header, which makes retries safe on servers that support it (see the crate
    /// documentation). Use a new key for each login attempt.
    pub idempotency_key: Option<String>,
    /// Additional parameters, sent as given.
    pub extra: Vec<(String, String)>,
}

impl CheckRequest {
    /// Creates a request that checks a user's tokens.
    pub fn user(user: impl Into<String>, pass: impl Into<String>) -> Self {
        Self { user: Some(user.into()), pass: Some(pass.into()), ..Self::default() }
    }

    /// Creates a request that checks a single token.
    pub fn serial(serial: impl Into<String>, pass: impl Into<String>) -> Self {
        Self { serial: Some(serial.into()), pass: Some(pass.into()), ..Self::default() }
    }

    /// Marks the request as the response to a challenge.
    #[must_use]
    pub fn answering(mut self, transaction_id: impl Into<String>) -> Self {
        self.transaction_id = Some(transaction_id.into());
        self
    }

    pub(crate) fn parameters(&self) -> Vec<(&str, &str)> {
        let named = [
            ("user", &self.user),
            ("realm", &self.realm),
            ("resConf", &self.resolver),
            ("serial", &self.serial),
            ("pass", &self.pass),
            ("transactionid", &self.transaction_id),
            ("data", &self.data),
            ("client", &self.client),
        ];
        let extra = self.extra.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        named.into_iter().filter_map(|(name, value)| Some((name, value.as_deref()?))).chain(extra).collect()
    }
}

/// The result of an authentication check.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Verdict {
    /// Authentication succeeded.
    Accepted {
        /// The reply's `detail` object, if any.
        detail: Option<Value>,
    },
    /// Authentication failed.
    Rejected {
        /// The value of `detail.error`, which the server sends if the `detail_on_fail` policy applies.
        reason: Option<String>,
    },
    /// The server issued a challenge that the user must answer.
    Challenge(Challenge),
    /// The server could not process the check: it reported a failure with no error details, or replied `:-/`.
    Failed,
}

impl Verdict {
    /// True if the user is authenticated.
    pub fn is_accepted(&self) -> bool {
        matches!(self, Self::Accepted { .. })
    }
}

/// A challenge issued by the server. If several tokens were challenged, [`Challenge::tokens`] has an entry
/// for each.
#[derive(Debug, Clone, PartialEq, Default, Deserialize)]
#[serde(default)]
pub struct Challenge {
    /// The transaction id to send with the response.
    #[serde(rename = "transactionid")]
    pub transaction_id: String,
    /// Prompt for the user.
    pub message: String,
    /// Serial of the challenged token.
    #[serde(rename = "linotp_tokenserial")]
    pub serial: String,
    /// Type of the challenged token.
    #[serde(rename = "linotp_tokentype")]
    pub token_type: String,
    /// Description of the challenged token.
    #[serde(rename = "linotp_tokendescription")]
    pub description: String,
    /// Per-token challenges, keyed by serial, if several were triggered.
    #[serde(rename = "challenges")]
    pub tokens: BTreeMap<String, Challenge>,
    /// Fields specific to the token type (`signrequest`, `ocraurl`, ...).
    #[serde(flatten)]
    pub extra: Map<String, Value>,
}

/// A challenge as seen by `/validate/check_status`.
#[derive(Debug, Clone, PartialEq, Default, Deserialize)]
#[serde(default)]
pub struct TransactionStatus {
    /// `open` or `closed`.
    pub status: String,
    /// True if a correct response was received.
    pub valid_tan: bool,
    /// True if any response was received.
    pub received_tan: bool,
    /// Number of responses received.
    pub received_count: i64,
    /// True if the user approved the login in an app.
    pub accept: bool,
    /// True if the user declined the login in an app.
    pub reject: bool,
}

impl TransactionStatus {
    /// True if the authentication is complete.
    pub fn is_accepted(&self) -> bool {
        self.status == "closed" && self.valid_tan
    }
}

impl Client {
    /// Checks a user's PIN and OTP (`/validate/check`).
    ///
    /// # Errors
    /// Transport errors. If [`ClientError::outcome_is_unknown`] is true, treat the OTP as used.
    pub async fn check(&self, request: &CheckRequest) -> Result<Verdict, ClientError> {
        self.check_at("/validate/check", request).await
    }

    /// Checks one token by its serial (`/validate/check_s`).
    ///
    /// # Errors
    /// Same as [`Client::check`].
    pub async fn check_s(&self, request: &CheckRequest) -> Result<Verdict, ClientError> {
        self.check_at("/validate/check_s", request).await
    }

    /// Answers a challenge without naming the user (`/validate/check_t`).
    ///
    /// # Errors
    /// Same as [`Client::check`].
    pub async fn check_t(&self, request: &CheckRequest) -> Result<Verdict, ClientError> {
        self.check_at("/validate/check_t", request).await
    }

    /// Checks a PIN and OTP using the plain-text endpoint (`/validate/simplecheck`).
    ///
    /// # Errors
    /// Same as [`Client::check`].
    pub async fn simplecheck(&self, request: &CheckRequest) -> Result<Verdict, ClientError> {
        let path = "/validate/simplecheck";
        let raw = self.validate(path, request).await?;
        reply::check_status(&raw)?;
        let text =
            std::str::from_utf8(&raw.body).map_err(|_| ClientError::bad_reply(path, "invalid UTF-8"))?;
        parse_simplecheck(text).ok_or_else(|| ClientError::bad_reply(path, "expected `:-)`, `:-(` or `:-/`"))
    }

    /// Returns a transaction's challenges by id (`/validate/check_status`); empty if the server reports none.
    pub async fn check_status(
        &self,
        transaction_id: &str,
        pass: &str,
        user: Option<&str>,
    ) -> Result<BTreeMap<String, TransactionStatus>, ClientError> {
        let request = CheckRequest {
            user: user.map(str::to_owned),
            pass: Some(pass.to_owned()),
            ..CheckRequest::default()
        };
        let request = request.answering(transaction_id);
        let path = "/validate/check_status";
        let raw = self.validate(path, &request).await?;
        parse_transactions(&Reply::parse(path, &raw)?)
    }

    async fn check_at(&self, path: &str, request: &CheckRequest) -> Result<Verdict, ClientError> {
        let raw = self.validate(path, request).await?;
        parse_verdict(Reply::parse(path, &raw)?)
    }

    /// Sends a `/validate` request. These endpoints do not need the administrator session, so it is omitted.
    async fn validate(&self, path: &str, check: &CheckRequest) -> Result<reply::RawReply, ClientError> {
        let (parameters, idempotency_key) = (check.parameters(), check.idempotency_key.as_deref());
        let request = Request::post(path, Payload::Parameters(&parameters));
        let request = Request { access: Access::Public, idempotency_key, ..request };
        self.transport.send(&request).await
    }
}

pub(crate) fn parse_transactions(reply: &Reply) -> Result<BTreeMap<String, TransactionStatus>, ClientError> {
    #[derive(Deserialize, Default)]
    struct Detail {
        #[serde(default)]
        transactions: BTreeMap<String, TransactionStatus>,
    }
    let detail: Detail = reply
        .detail
        .clone()
        .map_or(Ok(Detail::default()), lenient::read)
        .map_err(|_| reply.invalid("unexpected `detail`"))?;
    Ok(detail.transactions)
}

pub(crate) fn parse_verdict(reply: Reply) -> Result<Verdict, ClientError> {
    if !reply.processed {
        return Ok(Verdict::Failed);
    }
    // `check_t` wraps the verdict in an object.
    let accepted = match reply.value.get("value") {
        Some(inner) => inner.as_bool(),
        None => reply.value.as_bool(),
    };
    match accepted {
        Some(true) => Ok(Verdict::Accepted { detail: reply.detail }),
        Some(false) => rejection_or_challenge(&reply),
        None => Err(reply.invalid("`result.value` is not a boolean")),
    }
}

fn rejection_or_challenge(reply: &Reply) -> Result<Verdict, ClientError> {
    let Some(detail) = reply.detail.clone() else { return Ok(Verdict::Rejected { reason: None }) };
    if detail.get("transactionid").is_some() {
        let challenge = lenient::read(detail).map_err(|_| reply.invalid("unexpected challenge"))?;
        return Ok(Verdict::Challenge(challenge));
    }
    Ok(Verdict::Rejected { reason: detail.get("error").map(lenient::to_string) })
}

/// Parses `:-)`, `:-(` or `:-/`. A `:-(` followed by a transaction id and a prompt is a challenge.
fn parse_simplecheck(text: &str) -> Option<Verdict> {
    match text.trim_end() {
        ":-)" => Some(Verdict::Accepted { detail: None }),
        ":-(" => Some(Verdict::Rejected { reason: None }),
        ":-/" => Some(Verdict::Failed),
        other => {
            let rest = other.strip_prefix(":-( ")?;
            let (transaction_id, message) = rest.split_once(' ').unwrap_or((rest, ""));
            Some(Verdict::Challenge(Challenge {
                transaction_id: transaction_id.to_owned(),
                message: message.to_owned(),
                ..Challenge::default()
            }))
        }
    }
}
