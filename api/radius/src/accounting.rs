//! Acknowledges and optionally records Accounting-Requests (RFC 2866).

use std::time::Instant;

use tessera_api_http::metrics::Limit;
use tessera_api_http::reply::ReplyOutcome;
use tessera_core::algo::radius::accounting::AccountingEvent;
use tessera_core::algo::radius::{ACCOUNTING_RESPONSE, Packet};
use tessera_core::decide::login::radius_accounting::{ACTION, RecordAccounting};
use tessera_core::decide::protection::dropped_rows::Sender;
use tessera_node::RunError;

use crate::admission::{AdmittedRequest, Service};

/// Returns the Accounting-Response, or `None` if recording failed, so that the client retries.
pub(crate) async fn acknowledge(request: &AdmittedRequest, packet: &Packet<'_>) -> Option<Vec<u8>> {
    let started = Instant::now();
    let result =
        if request.service == Service::RecordedAccounting { record(request, packet).await } else { Ok(()) };
    let outcome = if result.is_ok() { ReplyOutcome::Ok } else { ReplyOutcome::Unavailable };
    request.server.accounting_metrics.observe(outcome, started.elapsed());
    result.inspect_err(|error| request.report(error)).ok()?;
    Some(request.start_reply(ACCOUNTING_RESPONSE, packet)?.finish_accounting())
}

/// Records an accounting event unless the limit is exceeded. Skipped events are still acknowledged, because some RADIUS
/// clients would otherwise disconnect the user.
async fn record(request: &AdmittedRequest, packet: &Packet<'_>) -> Result<(), RunError> {
    let shared = &request.server.shared;
    let Some(event) = AccountingEvent::read(packet) else { return Ok(()) };
    let Some(committed) = request.server.recent_events.register(&request.client, &event, Instant::now())
    else {
        shared.metrics.record_limit_exceeded(Limit::Audit);
        shared.node.dropped_rows().count(Sender { client: Some(request.peer.ip()), source: None });
        return Ok(());
    };
    let caller = request.caller(ACTION);
    let row = RecordAccounting { radius_client: request.client.clone(), event };
    // Retransmissions wait for the first attempt, and take over if it fails.
    committed.get_or_try_init(|| async { shared.node.run(row, caller).await.map(drop) }).await?;
    Ok(())
}
