//! The JSON envelope around every reply.

use reqwest::header::HeaderMap;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tessera_proto::ErrorKind;

use crate::error::ClientError;
use crate::lenient;

/// The header that names the cause if a node could not serve a request, such as `no_quorum`.
pub const CAUSE_HEADER: &str = "tessera-error-cause";

/// How warnings and the causes of outages reach the caller.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Reporting {
    pub(crate) on_warning: Option<fn(&str)>,
    pub(crate) on_unserved: Option<fn(&str)>,
}

impl Reporting {
    fn warn(self, detail: Option<&Value>) {
        if let Some(on_warning) = self.on_warning
            && let Some(warnings) = detail.and_then(|detail| detail.get("warnings")?.as_array())
        {
            warnings.iter().filter_map(Value::as_str).for_each(on_warning);
        }
    }
}

/// An HTTP response with its complete body.
pub(crate) struct RawReply {
    /// The base URL of the responding node.
    pub(crate) url: String,
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Vec<u8>,
    pub(crate) reporting: Reporting,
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

#[derive(Default, Deserialize)]
struct Envelope {
    result: Option<ResultBody>,
    detail: Option<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ResultBody {
    status: bool,
    error: Option<ErrorBody>,
    queried: Option<i64>,
    page: Option<i64>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ErrorBody {
    pub(crate) code: i64,
    pub(crate) message: String,
    pub(crate) kind: String,
    pub(crate) parameter: String,
}

impl From<ErrorBody> for ClientError {
    fn from(ErrorBody { code, message, kind, parameter }: ErrorBody) -> Self {
        let parameter = Some(parameter).filter(|name| !name.is_empty());
        Self::Api { code, message, kind: ErrorKind::named(&kind), parameter }
    }
}

impl Reply {
    /// Parses the envelope.
    ///
    /// # Errors
    /// Returns the error that the server reported, or [`ClientError::BadReply`] if the reply is malformed.
    pub(crate) fn parse(path: &str, raw: &RawReply) -> Result<Self, ClientError> {
        check_status(raw)?;
        let malformed = |_| ClientError::bad_reply(path, "expected a JSON envelope");
        let mut body: Value = serde_json::from_slice(&raw.body).map_err(malformed)?;
        // The value may be large, so it does not pass through the lenient reader here.
        let value = body.pointer_mut("/result/value").map(Value::take).unwrap_or_default();
        let envelope: Envelope = lenient::read(body).map_err(malformed)?;
        let result = envelope.result.ok_or_else(|| ClientError::bad_reply(path, "missing `result`"))?;
        if let (false, Some(error)) = (result.status, result.error) {
            return Err(error.into());
        }
        raw.reporting.warn(envelope.detail.as_ref());
        Ok(Self {
            path: path.to_owned(),
            processed: result.status,
            value,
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

    /// Like [`Self::into_value`], for this crate's own types. See [`lenient::read`].
    pub(crate) fn into_lenient<T: DeserializeOwned>(self) -> Result<T, ClientError> {
        lenient::read(self.value).map_err(|_| ClientError::bad_reply(&self.path, "unexpected `result.value`"))
    }

    /// Deserialises one member of `result.value`. A missing one counts as `null`.
    pub(crate) fn member<T: DeserializeOwned>(&self, name: &str) -> Result<T, ClientError> {
        T::deserialize(self.value.get(name).unwrap_or(&Value::Null))
            .map_err(|_| self.invalid("unexpected `result.value`"))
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
    let cause = raw.headers.get(CAUSE_HEADER).and_then(|cause| cause.to_str().ok());
    if let Some((on_unserved, cause)) = raw.reporting.on_unserved.zip(cause) {
        on_unserved(cause);
    }
    let Envelope { result, detail } =
        serde_json::from_slice(&raw.body).and_then(lenient::read).unwrap_or_default();
    let error = result.and_then(|result| result.error);
    match (raw.status, error) {
        (401, Some(error)) => Err(ClientError::NotAuthenticated { message: error.message }),
        (401, None) => Err(rejected_login(detail.as_ref())),
        (_, Some(error)) => Err(error.into()),
        (code, None) => Err(ClientError::Status { code }),
    }
}

fn rejected_login(detail: Option<&Value>) -> ClientError {
    let field = |name: &str| detail?.get(name).map(lenient::to_string);
    let message = field("message").unwrap_or_default();
    if field("reason").is_some_and(|reason| reason == "otp_required") {
        ClientError::OtpRequired { message }
    } else {
        ClientError::NotAuthenticated { message }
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
    raw.reporting.warn(value.get("detail"));
    Ok(value)
}
