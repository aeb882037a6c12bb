//! The JSON envelope around every reply.

use reqwest::header::HeaderMap;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::error::ClientError;
use crate::lenient;

/// An HTTP response with its complete body.
pub(crate) struct RawReply {
    /// The base URL of the responding node.
    pub(crate) url: String,
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Vec<u8>,
}

/// A parsed reply that contains no error object.
#[derive(Debug)]
pub(crate) struct Reply {
    /// The request path, for error messages.
    path: String,
    /// False only if the server reported a failure with no error details.
    pub(crate) processed: bool,
    pub(crate) value: Value,
    pub(crate) detail: Option<Value>,
    pub(crate) queried: Option<i64>,
    pub(crate) page: Option<i64>,
}

#[derive(Deserialize)]
struct Envelope {
    result: Option<ResultBody>,
    detail: Option<Value>,
}

#[derive(Deserialize)]
struct ResultBody {
    #[serde(default, deserialize_with = "lenient::flag")]
    status: bool,
    #[serde(default)]
    value: Value,
    error: Option<ErrorBody>,
    #[serde(default, deserialize_with = "lenient::optional_integer")]
    queried: Option<i64>,
    #[serde(default, deserialize_with = "lenient::optional_integer")]
    page: Option<i64>,
}

#[derive(Deserialize)]
struct ErrorBody {
    #[serde(default, deserialize_with = "lenient::integer")]
    code: i64,
    #[serde(default, deserialize_with = "lenient::string")]
    message: String,
}

impl Reply {
    /// Parses the envelope.
    ///
    /// # Errors
    /// Returns the error that the server reported, or [`ClientError::BadReply`] if the reply is malformed.
    pub(crate) fn parse(path: &str, raw: &RawReply) -> Result<Self, ClientError> {
        check_status(raw)?;
        let envelope: Envelope = serde_json::from_slice(&raw.body)
            .map_err(|_| ClientError::bad_reply(path, "expected a JSON envelope"))?;
        let result = envelope.result.ok_or_else(|| ClientError::bad_reply(path, "missing `result`"))?;
        if let (false, Some(error)) = (result.status, result.error) {
            return Err(ClientError::Api { code: error.code, message: error.message });
        }
        Ok(Self {
            path: path.to_owned(),
            processed: result.status,
            value: result.value,
            detail: envelope.detail,
            queried: result.queried,
            page: result.page,
        })
    }

    /// Fails if the server reported a failure with no error details.
    pub(crate) fn ensure_ok(self) -> Result<Self, ClientError> {
        if self.processed { Ok(self) } else { Err(ClientError::Refused { path: self.path }) }
    }

    /// Deserialises `result.value`.
    pub(crate) fn into_value<T: DeserializeOwned>(self) -> Result<T, ClientError> {
        serde_json::from_value(self.value)
            .map_err(|_| ClientError::bad_reply(&self.path, "unexpected `result.value`"))
    }

    /// Returns `result.value` as a boolean.
    pub(crate) fn flag(&self) -> Result<bool, ClientError> {
        self.value.as_bool().ok_or_else(|| self.invalid("`result.value` is not a boolean"))
    }

    /// Fails unless `result.value` is true.
    pub(crate) fn expect_true(&self) -> Result<(), ClientError> {
        if self.flag()? { Ok(()) } else { Err(self.invalid("`result.value` is false")) }
    }

    /// Returns `result.value` as a token count.
    pub(crate) fn count(&self) -> Result<u64, ClientError> {
        self.value.as_u64().ok_or_else(|| self.invalid("`result.value` is not a number"))
    }

    pub(crate) fn invalid(&self, reason: &'static str) -> ClientError {
        ClientError::bad_reply(&self.path, reason)
    }
}

/// Checks the HTTP status. On failure, takes the details from the JSON error in the body, if any.
///
/// # Errors
/// Fails for any status other than 200.
pub(crate) fn check_status(raw: &RawReply) -> Result<(), ClientError> {
    if raw.status == 200 {
        return Ok(());
    }
    let envelope = serde_json::from_slice::<Envelope>(&raw.body).ok();
    let detail_message = envelope
        .as_ref()
        .and_then(|envelope| envelope.detail.as_ref()?.get("message"))
        .map(lenient::to_string)
        .unwrap_or_default();
    let error = envelope.and_then(|envelope| envelope.result?.error);
    match (raw.status, error) {
        (401, Some(error)) => Err(ClientError::NotAuthenticated { message: error.message }),
        (401, None) => Err(ClientError::NotAuthenticated { message: detail_message }),
        (_, Some(error)) => Err(ClientError::Api { code: error.code, message: error.message }),
        (code, None) => Err(ClientError::Status { code }),
    }
}

/// Parses the body as arbitrary JSON. An error envelope still produces an error.
pub(crate) fn parse_untyped_json(path: &str, raw: &RawReply) -> Result<Value, ClientError> {
    check_status(raw)?;
    let value: Value =
        serde_json::from_slice(&raw.body).map_err(|_| ClientError::bad_reply(path, "invalid JSON"))?;
    if value.pointer("/result/status") == Some(&Value::Bool(false)) {
        Reply::parse(path, raw)?.ensure_ok()?;
    }
    Ok(value)
}
