//! Liveness and readiness endpoints.

use bytes::Bytes;
use http::StatusCode;
use http::header::HeaderValue;
use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::ParamType::Text;
use tessera_api_http::endpoint_doc::{Content, Doc, bare_json, optional};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, VERSION_NUMBER};
use tessera_core::decision::Refusal;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "HealthStatus")]
struct Status {
    status: &'static str,
    /// Uptime in seconds, to one decimal place.
    uptime: serde_json::Number,
    version: &'static str,
}

pub(crate) const STATUS: Doc = Doc::new("LinOTP-compatible liveness check.", &[bare_json::<Status>()]);

/// `GET /healthcheck/status`: does not touch the store.
pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let tenths = call.shared.started.elapsed().as_millis() / 100;
    let text = format!("{}.{}", tenths / 10, tenths % 10);
    let uptime = text.parse().unwrap_or_else(|_| serde_json::Number::from(0));
    Ok(Reply::bare_json(&Status { status: "alive", uptime, version: VERSION_NUMBER }))
}

pub(crate) const ALIVE: Doc = Doc::new("Liveness check.", &[Content::Other("text/plain")]);

/// `GET /healthz`: succeeds while the process is running.
pub(crate) async fn alive(_: Call) -> Result<Reply, Failure> {
    Ok(plain_text_reply("alive\n"))
}

pub(crate) const READY: Doc =
    Doc::new("Checks whether the node can serve requests.", &[Content::Other("text/plain")])
        .with_params(&[&[optional("verbose", Text, "also list warnings, one per line")]])
        .statuses(&[(503, "The node is not ready. The body gives the reason.")]);

/// `GET /readyz`: returns 503 with a reason if the node is not ready. `verbose` appends disk and clock warnings.
pub(crate) async fn ready(call: Call) -> Result<Reply, Failure> {
    Ok(match call.shared.node.readiness() {
        Ok(()) if call.params.has("verbose") => {
            let warnings = call.shared.node.warnings();
            plain_text_reply(
                warnings.iter().fold("ready\n".to_owned(), |text, warning| format!("{text}{warning}\n")),
            )
        }
        Ok(()) => plain_text_reply("ready\n"),
        Err(problem) => plain_text_reply(format!("{problem}\n"))
            .status(StatusCode::SERVICE_UNAVAILABLE)
            .outcome(ReplyOutcome::Unavailable)
            .with_error(&Refusal::Unavailable(problem.to_string().into())),
    })
}

fn plain_text_reply(text: impl Into<Bytes>) -> Reply {
    Reply::new(HeaderValue::from_static("text/plain; charset=utf-8"), text)
}
