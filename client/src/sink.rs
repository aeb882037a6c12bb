//! Management of event sinks (Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::secret::Secret;
use crate::transport::present;

/// A syslog server or webhook that receives events.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct Sink {
    /// The sink's unique name.
    pub name: String,
    /// `tls://` or `tcp://` for syslog, `https://` or `http://` for a webhook.
    pub url: String,
    /// False while delivery is paused.
    pub enabled: bool,
    /// `json`, `cef` or `splunk`.
    pub format: String,
    /// `auto`, `octet-counting`, `newline` or `bsd`.
    pub framing: String,
    /// Like `framing`, but the detected framing replaces `auto` once it is certain. Syslog only.
    pub framing_in_use: Option<String>,
    /// Whether syslog events are repeated if their connection ends early or closes late.
    pub strict_confirmation: bool,
    /// Whether the receiver confirms events. A syslog server cannot, so events may be lost without an `error`.
    pub acknowledged: bool,
    /// The maximum number of events per webhook request.
    pub batch_size: u32,
    /// The selected event types; empty for all.
    pub types: Vec<String>,
    /// The selected realms; empty for all events.
    pub realms: Vec<String>,
    /// The trusted CA certificates, in PEM format.
    pub ca_certificate: Option<String>,
    /// The names of the secret parameters that are set.
    pub secrets: Vec<String>,
    /// The sequence number up to which events were sent without an error.
    pub position: u64,
    /// The number of audit log entries after `position`.
    pub lag: u64,
    /// Why the last delivery failed.
    pub error: Option<String>,
    /// When delivery began to fail, in Unix seconds.
    pub failing_since: Option<u64>,
}

/// Changes to a [`Sink`]. Fields set to `None` are left unchanged.
#[derive(Debug, Clone, Default)]
pub struct SinkChange {
    /// `Some(true)` only creates, and `Some(false)` only updates.
    pub is_new: Option<bool>,
    /// When the URL, CA or proxy changes, each stored secret must be set again or cleared.
    pub url: Option<String>,
    /// `Some(false)` pauses delivery.
    pub enabled: Option<bool>,
    /// `json`, `cef` or `splunk`.
    pub format: Option<String>,
    /// `auto`, `octet-counting`, `newline` or `bsd`.
    pub framing: Option<String>,
    /// Whether syslog events are repeated if their connection ends early or closes late.
    pub strict_confirmation: Option<bool>,
    /// The maximum number of events per webhook request.
    pub batch_size: Option<u32>,
    /// Event types. A trailing `*` matches any suffix, and a leading `!` excludes.
    pub types: Option<Vec<String>>,
    /// Realms; empty for all events.
    pub realms: Option<Vec<String>>,
    /// CA certificates in PEM format; empty for the system's.
    pub ca_certificate: Option<Secret>,
    /// A webhook's signing secret; empty to generate one.
    pub secret: Option<Secret>,
    /// A webhook's `Authorization` header; empty for none.
    pub authorization: Option<Secret>,
    /// A client certificate and its private key in PEM format; empty for none.
    pub client_certificate: Option<Secret>,
    /// The URL of a webhook's proxy, which may contain a password; empty for none.
    pub proxy: Option<Secret>,
}

/// The result of sending a test event.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct SinkTest {
    /// Whether the event was sent without an error.
    pub delivered: bool,
    /// Whether the receiver is known to have confirmed the event, which a syslog server cannot do.
    pub acknowledged: bool,
    /// Whether an unacknowledged event was sent with strict confirmation.
    pub strict_confirmation: bool,
    /// The node that sent the event.
    pub node: String,
    /// Why the event was not delivered.
    pub error: Option<String>,
}

impl Client {
    /// Lists the event sinks (`/system/getSinks`).
    pub async fn sinks(&self) -> Result<Vec<Sink>, ClientError> {
        self.get("/system/getSinks", &[]).await?.into_value()
    }

    /// Adds or changes an event sink (`/system/setSink`). Returns the signing secret if the server generated one.
    pub async fn set_sink(&self, name: &str, change: &SinkChange) -> Result<Option<Secret>, ClientError> {
        let bool_param = |is_set: bool| if is_set { "true" } else { "false" };
        let batch_size = change.batch_size.map(|size| size.to_string());
        let [types, realms] =
            [&change.types, &change.realms].map(|list| list.as_ref().map(|list| list.join(",")));
        let parameters = present(&[
            ("name", Some(name)),
            ("new", change.is_new.map(bool_param)),
            ("url", change.url.as_deref()),
            ("enabled", change.enabled.map(bool_param)),
            ("format", change.format.as_deref()),
            ("framing", change.framing.as_deref()),
            ("strict_confirmation", change.strict_confirmation.map(bool_param)),
            ("batch_size", batch_size.as_deref()),
            ("types", types.as_deref()),
            ("realms", realms.as_deref()),
            ("ca_certificate", change.ca_certificate.as_ref().map(Secret::expose)),
            ("secret", change.secret.as_ref().map(Secret::expose)),
            ("authorization", change.authorization.as_ref().map(Secret::expose)),
            ("proxy", change.proxy.as_ref().map(Secret::expose)),
            ("client_certificate", change.client_certificate.as_ref().map(Secret::expose)),
        ]);
        let secret: Option<String> = self.post("/system/setSink", &parameters).await?.member("secret")?;
        Ok(secret.map(Secret::new))
    }

    /// Removes an event sink (`/system/delSink`).
    pub async fn remove_sink(&self, name: &str) -> Result<(), ClientError> {
        self.post("/system/delSink", &[("name", name)]).await.map(drop)
    }

    /// Sends a test event to a sink (`/system/testSink`).
    pub async fn test_sink(&self, name: &str) -> Result<SinkTest, ClientError> {
        self.post("/system/testSink", &[("name", name)]).await?.into_value()
    }
}
