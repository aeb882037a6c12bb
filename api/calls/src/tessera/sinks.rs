//! `/system/…Sink`: manages event sinks.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::sinks::run_test;
use tessera_core::decide::system::sinks::SinkStatus;
use tessera_core::record::SinkFraming;
use tessera_proto as proto;

pub(crate) async fn list(call: Call, request: proto::ListSinks) -> Result<Vec<proto::Sink>, Failure> {
    let sinks =
        call.run(request).await?.into_iter().map(|SinkStatus { name, sink, cursor, lag, framing_in_use }| {
            proto::Sink {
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
            }
        });
    Ok(sinks.collect())
}

pub(crate) async fn set(call: Call, request: proto::SetSink) -> Result<proto::SavedSink, Failure> {
    Ok(proto::SavedSink { secret: call.run(request).await? })
}

pub(crate) async fn send_test(call: Call, request: proto::TestSink) -> Result<proto::SinkTest, Failure> {
    run_test(&call, request).await
}
