//! Parses the settings of event sinks, and tests sinks.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_core::audit::event::destination::Destination;
use tessera_core::decide::system::sinks::{SetSink, TestSink};
use tessera_core::decision::Refusal;
use tessera_core::record::{SinkFormat, SinkFraming, SinkSecret};
use tessera_core::user::SinkName;

pub fn read(params: &mut Params) -> Result<SetSink, Refusal> {
    let secrets = SinkSecret::ALL
        .into_iter()
        .filter_map(|kind| Some((kind, params.take_secret(kind.name())?)))
        .collect();
    let list = |name| {
        Some(params.text(name)?.split(',').flat_map(str::split_whitespace).map(str::to_owned).collect())
    };
    let format = |name| {
        SinkFormat::from_name(name).ok_or_else(|| invalid_param("format", "must be json, cef or splunk"))
    };
    let framing = |name| {
        SinkFraming::from_name(name)
            .ok_or_else(|| invalid_param("framing", "must be auto, octet-counting, newline or bsd"))
    };
    Ok(SetSink {
        name: params.required("name")?.to_owned(),
        is_new: params.flag("new")?,
        url: params.text("url").map(str::to_owned),
        is_enabled: params.flag("enabled")?,
        format: params.non_empty("format").map(format).transpose()?,
        framing: params.non_empty("framing").map(framing).transpose()?,
        is_strict: params.flag("strict_confirmation")?,
        batch_size: params.number("batch_size")?,
        types: list("types"),
        realms: list("realms"),
        ca_certificate: params.text("ca_certificate").map(str::to_owned),
        secrets,
    })
}

/// What is known about a test event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TestOutcome {
    /// A webhook has accepted it.
    Acknowledged,
    /// It was sent by syslog, which has no acknowledgements.
    Unconfirmed {
        is_strict: bool,
    },
    Failed(String),
}

/// Sends a test event from this node.
pub async fn run_test(call: &Call) -> Result<TestOutcome, Failure> {
    let name = SinkName::from(call.params.required("name")?);
    let sink = call.run_as_action("system/testSink", TestSink(name.clone())).await?;
    let is_webhook = Destination::parse(&sink.url).is_ok_and(|destination| destination.is_webhook);
    let is_strict = sink.syslog.is_strict;
    Ok(match call.shared.node.send_test_event(name, sink).await {
        Ok(()) if is_webhook => TestOutcome::Acknowledged,
        Ok(()) => TestOutcome::Unconfirmed { is_strict },
        Err(error) => TestOutcome::Failed(error.to_string()),
    })
}
