//! `/system/…Sink`: manages event sinks.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    Doc, Flag, Number, OneOf, Param, Secret, Text, optional, required, value,
};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::sinks::{TestOutcome, read, run_test};
use tessera_core::decide::system::sinks::{ListSinks, RemoveSink, SinkStatus};
use tessera_core::record::SinkFraming;
use tessera_core::secret::SecretText;
use tessera_proto as proto;

const NAME: &[Param] = &[required("name", Text, "name of the event sink")];

pub(crate) const LIST: Doc = Doc::new(
    "Lists the event sinks and their progress, without their secrets.",
    &[value::<Vec<proto::Sink>>()],
);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let sinks = call.run(ListSinks).await?.into_iter().map(
        |SinkStatus { name, sink, cursor, lag, framing_in_use }| proto::Sink {
            name: name.to_string(),
            url: sink.url.to_string(),
            enabled: sink.is_enabled,
            format: sink.format.name().to_owned(),
            framing: sink.syslog.framing.name().to_owned(),
            framing_in_use: framing_in_use.map(SinkFraming::name).map(str::to_owned),
            strict_confirmation: sink.syslog.is_strict,
            acknowledged: framing_in_use.is_none(),
            batch_size: sink.batch_size,
            types: sink.filter.types.iter().map(ToString::to_string).collect(),
            realms: sink.filter.realms.iter().map(ToString::to_string).collect(),
            ca_certificate: sink.ca_certificate.as_deref().map(str::to_owned),
            secrets: sink.secrets.keys().map(|kind| kind.name().to_owned()).collect(),
            position: cursor.position,
            lag,
            error: cursor.failure.as_ref().map(|failure| failure.message.to_string()),
            failing_since: cursor.failure.as_ref().map(|failure| failure.since.seconds()),
        },
    );
    Ok(reply::value(sinks.collect::<Vec<_>>()))
}

#[derive(Serialize, JsonSchema)]
struct SavedSink<'a> {
    /// The generated signing secret, if any. It is shown only once.
    secret: Option<&'a str>,
}

pub(crate) const SET: Doc = Doc::new("Adds or updates an event sink.", &[value::<SavedSink<'_>>()])
    .notes("Omitted parameters keep their values. With a new URL, CA or proxy, send each stored secret again or clear it.")
    .with_params(&[
        NAME,
        &[
            optional("url", Text, "`tls://` or `tcp://` for syslog, `https://` or `http://` for a webhook"),
            optional("enabled", Flag, "`false` pauses delivery"),
            optional("types", Text, "comma-separated event types, such as `login.*,!login.success`; if empty, all"),
            optional("realms", Text, "comma-separated realms; if empty, all events"),
            optional("format", OneOf(&["json", "cef", "splunk"]), "`cef` is for syslog, `splunk` for Splunk's HTTP Event Collector"),
            optional("framing", OneOf(&["octet-counting", "newline", "auto", "bsd"]), "syslog: how messages are delimited; `bsd` is lines with a BSD header; new `tcp://` sinks default to `auto`"),
            optional("strict_confirmation", Flag, "syslog behind a proxy or load balancer: repeat events if their connection ends early or closes late; off by default"),
            optional("batch_size", Number, "webhook: events per request, 1 to 1000"),
            optional("secret", Secret, "webhook: the signing secret, `whsec_…`; if empty, one is generated"),
            optional("authorization", Secret, "webhook: the `Authorization` header; if empty, none"),
            optional("proxy", Secret, "webhook: the proxy, as `http://[user:password@]host:port`; if empty, none"),
            optional("ca_certificate", Text, "the CA certificates to trust, as PEM; if empty, the system's"),
            optional("client_certificate", Secret, "client certificate and private key, as PEM; if empty, none"),
            optional("new", Flag, "`true` to create only, `false` to update only"),
        ],
    ]);

pub(crate) async fn set(mut call: Call) -> Result<Reply, Failure> {
    let request = read(&mut call.params)?;
    Ok(reply::value(SavedSink { secret: call.run(request).await?.as_ref().map(SecretText::expose) }))
}

pub(crate) const REMOVE: Doc = Doc::new("Removes an event sink.", &[value::<bool>()]).with_params(&[NAME]);

pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    call.run(RemoveSink(call.params.required("name")?.into())).await?;
    Ok(reply::value(true))
}

pub(crate) const TEST: Doc =
    Doc::new("Sends a test event from this node to an event sink.", &[value::<proto::SinkTest>()])
        .with_params(&[NAME]);

pub(crate) async fn send_test(call: Call) -> Result<Reply, Failure> {
    let (acknowledged, strict_confirmation, error) = match run_test(&call).await? {
        TestOutcome::Acknowledged => (true, false, None),
        TestOutcome::Unconfirmed { is_strict } => (false, is_strict, None),
        TestOutcome::Failed(error) => (false, false, Some(error)),
    };
    Ok(reply::value(proto::SinkTest {
        delivered: error.is_none(),
        acknowledged,
        strict_confirmation,
        node: call.shared.node.name().to_owned(),
        error,
    }))
}
