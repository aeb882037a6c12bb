//! External servers that check OTPs.

pub(crate) mod forward;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
pub(crate) mod radius;
pub(crate) mod yubico;

use std::time::Duration;

use parking_lot::Mutex;
use reqwest::{Client, Url};
use tokio::time::timeout;
use tracing::Instrument as _;

use crate::error::causes;
use crate::http::{Route, client_builder};
use crate::tls::{Trust, TrustError, client_config};

/// Total timeout across all servers. Must be shorter than the 4 s that the node waits for an answer.
const TIMEOUT: Duration = Duration::from_millis(3600);

/// Connect timeout, shared by all addresses of a host. Allows for one retransmission after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1200);

/// Runs `query` in its own task and returns its result if it finishes in time.
///
/// The task runs to completion even after a timeout or a client disconnect, so that the server's health is recorded.
async fn spawn_with_timeout<T: Send + 'static>(
    query: impl Future<Output = T> + Send + 'static,
    max_wait: Duration,
) -> Option<T> {
    timeout(max_wait, tokio::spawn(query.in_current_span())).await.ok()?.ok()
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum SetupError {
    #[error(transparent)]
    Tls(#[from] TrustError),
    #[error("failed to set up the HTTP client")]
    Client(#[source] reqwest::Error),
}

/// An HTTP client that is built on first use. It never follows redirects, so that an OTP goes only to the intended server.
#[derive(Debug, Default)]
struct LazyClient(Mutex<Option<Client>>);

impl LazyClient {
    fn get_or_build(&self, trust: &Trust, route: Route) -> Result<Client, SetupError> {
        let mut cached = self.0.lock();
        if let Some(client) = &*cached {
            return Ok(client.clone());
        }
        let builder = client_builder(client_config(trust)?, route).connect_timeout(CONNECT_TIMEOUT);
        let client = builder.build().map_err(|error| SetupError::Client(error.without_url()))?;
        Ok(cached.insert(client).clone())
    }
}

/// Returns the host and port of a URL, for messages. The rest of the URL may be secret.
fn host_and_port(url: &str) -> String {
    let url = Url::parse(url).ok();
    let address = url.as_ref().and_then(|url| Some((url.host_str()?, url.port_or_known_default()?)));
    address.map_or_else(String::new, |(host, port)| format!("{host}:{port}"))
}

/// Returns the innermost error message. The outer errors only say that the connection failed.
fn root_cause(error: &reqwest::Error) -> String {
    causes(error).last().map(ToString::to_string).unwrap_or_default()
}
