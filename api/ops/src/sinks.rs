//! Tests event sinks.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::event::destination::Destination;
use tessera_core::decide::system::sinks::TestSink;
use tessera_core::user::SinkName;
use tessera_proto::SinkTest;

/// Sends a test event from this node.
pub async fn run_test(call: &Call, request: TestSink) -> Result<SinkTest, Failure> {
    let name = SinkName::from(request.name.as_str());
    let sink = call.run_as_action("system/testSink", request).await?;
    let is_webhook = Destination::parse(&sink.url).is_ok_and(|destination| destination.is_webhook);
    let is_strict = sink.syslog.is_strict;
    let error = call.shared.node.send_test_event(name, sink).await.err().map(|error| error.to_string());
    let delivered = error.is_none();
    Ok(SinkTest {
        delivered,
        acknowledged: delivered && is_webhook,
        strict_confirmation: delivered && !is_webhook && is_strict,
        node: call.shared.node.name().to_owned(),
        error,
    })
}
