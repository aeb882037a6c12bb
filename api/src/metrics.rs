//! `GET /metrics`: all metrics in the Prometheus text format.

mod external;
mod redact;
mod store;

use http::header::HeaderValue;
use prometheus::TextEncoder;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Content, Doc};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;

use self::redact::Blur;

pub(crate) const METRICS: Doc =
    Doc::new("Metrics in the text format of Prometheus.", &[Content::Other("text/plain")])
        .notes(
            "For addresses that the node's configuration names in `http.metrics_clients`, and for API keys with the scope \
             `monitoring`, which see more.",
        )
        .statuses(&[(401, "The API key is not valid."), (403, "The caller may not read them.")]);

/// `GET /metrics`: the Prometheus text format. Contains no name of a user or token; callers without a key see nothing that
/// reveals a single login either.
pub(crate) async fn metrics(call: Call) -> Result<Reply, Failure> {
    let mut families = call.shared.metrics.registry.gather();
    families.extend(call.shared.node.metrics().registry().gather());
    let mut text = String::new();
    if let Err(error) = TextEncoder::new().encode_utf8(&families, &mut text) {
        tracing::warn!(%error, "metrics cannot be written");
    }
    store::write(&mut text, &call);
    let named = call.caller.administrator.is_some();
    external::write(&mut text, &call, named);
    if !named {
        text = redact::redact(&text, &call.shared.extension::<Blur>());
    }
    Ok(Reply::new(HeaderValue::from_static("text/plain; version=0.0.4"), text))
}
