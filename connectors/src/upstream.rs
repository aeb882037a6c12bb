//! External servers that check OTPs.

pub(crate) mod forward;
mod radius;
pub(crate) mod yubico;

use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, Url};
use tokio::time::timeout;
use tracing::Instrument as _;

use crate::tls::{Trust, TrustError, client_config};

/// Time limit for all servers of a question together; the node waits 4 s for the whole answer.
const TIMEOUT: Duration = Duration::from_millis(3600);

/// Limit for connecting, shared by all addresses of a name: a lost packet is sent again after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1200);

/// The answer of servers, if it comes in time.
///
/// The attempts run to their end even if the login had to be quick or the client hung up. Otherwise nobody would learn that
/// a server is silent, or back.
async fn answer_of<T: Send + 'static>(
    asking: impl Future<Output = T> + Send + 'static,
    patience: Duration,
) -> Option<T> {
    timeout(patience, tokio::spawn(asking.in_current_span())).await.ok()?.ok()
}

/// An HTTP client that sends an OTP only to the intended server.
fn client(trust: Trust<'_>) -> Result<ClientBuilder, TrustError> {
    Ok(reqwest::Client::builder()
        .use_preconfigured_tls(client_config(trust)?)
        .connect_timeout(CONNECT_TIMEOUT)
        .redirect(Policy::none())
        .user_agent(concat!("tessera/", env!("CARGO_PKG_VERSION"))))
}

/// Host and port of a URL, for messages: the rest may be secret.
fn place_of(url: &str) -> String {
    let url = Url::parse(url).ok();
    let place = url.as_ref().and_then(|url| Some((url.host_str()?, url.port_or_known_default()?)));
    place.map_or_else(String::new, |(host, port)| format!("{host}:{port}"))
}

/// The root cause: the errors above it only say that there was no connection.
fn last_cause(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text = cause.to_string();
        source = cause.source();
    }
    text
}
