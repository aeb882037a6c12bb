//! `GET /metrics`: all metrics in the Prometheus text format.

mod computed;
mod doctor;
mod redact;
mod text;

use http::header::HeaderValue;
use prometheus::TextEncoder;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;

use self::redact::RandomRounding;

pub(crate) const METRICS: Doc = Doc::new(
    "Returns metrics in the Prometheus text format.",
    &[Content::Other("text/plain")],
)
.notes(
    "Available to addresses in the node's `http.metrics_clients`. API keys with the `monitoring` scope get \
             additional detail.",
);

/// Serves the metrics, which never contain user or token names. Callers without an API key get a redacted version.
pub(crate) async fn metrics(call: Call) -> Result<Reply, Failure> {
    let mut families = call.shared.metrics.registry.gather();
    families.extend(call.shared.node.metrics().registry().gather());
    families.extend(call.shared.node.store().metrics());
    let mut text = String::new();
    if let Err(error) = TextEncoder::new().encode_utf8(&families, &mut text) {
        tracing::warn!(%error, "failed to encode metrics");
    }
    computed::write_store(&mut text, &call.shared.node);
    let has_api_key = call.caller.administrator.is_some();
    computed::write_external(&mut text, &call, has_api_key);
    computed::write_sinks(&mut text, &call.shared.node, has_api_key).await;
    if !has_api_key {
        text = redact::redact(&text, &call.shared.extension::<RandomRounding>());
    }
    doctor::write(&mut text, &call, has_api_key);
    Ok(Reply::new(HeaderValue::from_static("text/plain; version=0.0.4"), text))
}
