//! Event sinks.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::comma_list;
use crate::named_enum::choice_enum;
use crate::operation::{Route, operation};
use crate::secret::{Secret, plain_if_set};

/// Lists the event sinks and their progress, without their secrets.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListSinks;

operation!(ListSinks, Route::get("/system/getSinks"), Vec<Sink>);

/// Adds or updates an event sink.
///
/// Omitted parameters keep their values. With a new URL, CA or proxy, send each stored secret again or clear it.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct SetSink {
    /// The name of the event sink.
    pub name: String,
    /// `true` to create only, `false` to update only.
    #[arg(skip)]
    pub new: Option<bool>,
    /// The URL, with the scheme tls or tcp for syslog, and https or http for a webhook.
    ///
    /// It is stored unencrypted and is visible to auditors, so put credentials in the Authorization header. When you
    /// change the URL, CA or proxy, supply each stored secret again or clear it.
    #[arg(id = "to", long = "to", value_name = "URL")]
    pub url: Option<String>,
    /// Comma-separated event types, such as `login.*,!login.success`; empty for all.
    ///
    /// `!` excludes a type. `!other` leaves out most page views and listings.
    #[serde(default, with = "comma_list")]
    #[schemars(with = "Option<String>", extend("format" = "comma-separated"))]
    #[arg(long, value_delimiter = ',')]
    pub types: Option<Vec<String>>,
    /// Send only the events of these comma-separated realms; empty for all events.
    ///
    /// Configuration changes and many actions by serial number name no realm, so this filter drops them.
    #[serde(default, with = "comma_list")]
    #[schemars(with = "Option<String>", extend("format" = "comma-separated"))]
    #[arg(long, value_delimiter = ',')]
    pub realms: Option<Vec<String>>,
    /// The format of events; `json` by default.
    ///
    /// `cef` is for syslog. `splunk` is for the path `/services/collector/event` of Splunk's HTTP Event Collector, and
    /// needs no signing secret. Its events have the source `tessera`, and the token's index and source type.
    #[arg(long)]
    pub format: Option<SinkFormat>,
    /// How syslog messages are delimited; `auto` by default.
    ///
    /// `auto` sends one message per line over tcp, and counts octets over tls. A receiver that disconnects upon lines needs
    /// `octet-counting`. `sink list` shows the framing in use.
    ///
    /// `bsd` sends lines that start with `<PRIORITY>TIME HOST tessera:`, for servers that do not parse RFC 5424. The
    /// time is in RFC 3339 format.
    #[arg(long)]
    pub framing: Option<SinkFraming>,
    /// Detect syslog outages behind a proxy or load balancer; off by default.
    ///
    /// Events are repeated if their connection ends within four seconds or closes late, so a receiver that limits the
    /// age or idle time of connections can get copies without end. An outage still goes unnoticed if the receiver was
    /// already slow, or if the proxy closes as soon as Tessera does (`option abortonclose`).
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub strict_confirmation: Option<bool>,
    /// The number of events per webhook request, from 1 to 1000; 100 by default.
    ///
    /// A payload has the type `batch` and lists the events in `data`. With a size of 1, the payload is the event itself.
    #[arg(long, value_name = "COUNT")]
    pub batch_size: Option<u32>,
    /// Resume or pause delivery.
    ///
    /// A paused sink keeps its position in the audit log.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub enabled: Option<bool>,
    /// The CA certificates to trust, as PEM; empty for the system's.
    #[arg(skip)]
    pub ca_certificate: Option<String>,
    /// A webhook's signing secret, `whsec_…`; empty to generate one.
    #[serde(serialize_with = "plain_if_set")]
    #[arg(skip)]
    pub secret: Option<Secret>,
    /// A webhook's `Authorization` header; empty for none.
    #[serde(serialize_with = "plain_if_set")]
    #[arg(skip)]
    pub authorization: Option<Secret>,
    /// A webhook's proxy, as `http://[user:password@]host:port`; empty for none.
    #[serde(serialize_with = "plain_if_set")]
    #[arg(skip)]
    pub proxy: Option<Secret>,
    /// A client certificate and its private key, as PEM; empty for none.
    #[serde(serialize_with = "plain_if_set")]
    #[arg(skip)]
    pub client_certificate: Option<Secret>,
}

operation!(SetSink, Route::post("/system/setSink"), SavedSink);

/// Removes an event sink.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RemoveSink {
    /// The name of the event sink.
    pub name: String,
}

operation!(RemoveSink, Route::post("/system/delSink"), bool);

/// Sends a test event from this node to an event sink.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct TestSink {
    /// The name of the event sink.
    pub name: String,
}

operation!(TestSink, Route::post("/system/testSink"), SinkTest);

choice_enum! {
    /// Variants are stored by position, so only append new ones.
    pub enum SinkFormat {
        Json = "json",
        Cef = "cef",
        Splunk = "splunk",
    }
}

choice_enum! {
    /// How syslog messages are delimited (RFC 6587, section 3.4). Variants are stored by position, so only append new ones.
    pub enum SinkFraming {
        OctetCounting = "octet-counting",
        Newline = "newline",
        Auto = "auto",
        Bsd = "bsd",
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SavedSink {
    /// The generated signing secret, if any. It is shown only once.
    #[serde(serialize_with = "plain_if_set")]
    pub secret: Option<Secret>,
}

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
    /// Like `framing`, but with what `auto` stands for. Syslog only.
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
