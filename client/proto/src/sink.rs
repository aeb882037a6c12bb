//! Event sinks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A syslog server or webhook that receives events.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "EventSink")]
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
    /// Unix timestamp in seconds.
    pub failing_since: Option<u64>,
}

/// The result of sending a test event.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct SinkTest {
    /// Whether the event was sent without an error.
    pub delivered: bool,
    /// Whether the receiver confirmed the event, which a syslog server cannot do.
    pub acknowledged: bool,
    /// Whether an unacknowledged event was sent with strict confirmation.
    pub strict_confirmation: bool,
    /// The node that sent the event.
    pub node: String,
    /// Why the event was not delivered.
    pub error: Option<String>,
}
