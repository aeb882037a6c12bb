//! Tests event sinks.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::event::destination::Destination;
use tessera_core::decide::system::sinks::TestSink;
use tessera_core::user::SinkName;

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
pub async fn run_test(call: &Call, request: TestSink) -> Result<TestOutcome, Failure> {
    let name = SinkName::from(request.name.as_str());
    let sink = call.run_as_action("system/testSink", request).await?;
    let is_webhook = Destination::parse(&sink.url).is_ok_and(|destination| destination.is_webhook);
    let is_strict = sink.syslog.is_strict;
    Ok(match call.shared.node.send_test_event(name, sink).await {
        Ok(()) if is_webhook => TestOutcome::Acknowledged,
        Ok(()) => TestOutcome::Unconfirmed { is_strict },
        Err(error) => TestOutcome::Failed(error.to_string()),
    })
}
