//! Sends an HTTP request to one node. Each request has its own connection, so none stays open during a prompt.

use std::error::Error;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, select};
use http_body_util::{BodyExt, Limited};
use hyper::client::conn::http1;
use hyper::header::{CONTENT_TYPE, HOST, USER_AGENT};
use hyper::http::request::Builder;
use hyper::http::uri::Authority;
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use tessera_client::{CheckRequest, Secret, wire};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{self, AlertDescription};

use crate::event_loop::EventLoop;
use crate::{Failure, error_message, host};

/// Timeout for connecting, including the DNS lookup and the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Delay before also trying a host's next address, as RFC 8305 recommends.
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);
const RESPONSE_BYTES_MAX: usize = 4 * 1024 * 1024;

pub(crate) struct Node {
    url: Uri,
    /// `None` for plain HTTP.
    tls: Option<TlsConnector>,
}

pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
    /// Why the node did not serve the request.
    cause: Option<String>,
}

pub(crate) struct NodeError {
    pub(crate) kind: NodeErrorKind,
    pub(crate) message: String,
}

/// The kind of error returned for a node. If nodes fail in different ways, the kind that sorts highest determines what
/// happens next.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NodeErrorKind {
    /// The node could not be reached, so no request was sent.
    Unreachable,
    /// The request may have been processed, and a retry may succeed.
    Transient,
    /// The node works, but has turned the request away.
    Busy,
    /// The error originated in this process, so it does not indicate a problem with the cluster.
    Local,
}

impl NodeErrorKind {
    pub(crate) const fn is_worth_retrying(self) -> bool {
        matches!(self, Self::Transient | Self::Busy)
    }
}

trait Stream: AsyncRead + AsyncWrite + Unpin {}
impl<T: AsyncRead + AsyncWrite + Unpin> Stream for T {}

impl Node {
    pub(crate) fn new(position: usize, url: &str, tls: &TlsConnector) -> Result<Self, Failure> {
        let url: Uri = wire::base_url(position, url)
            .map_err(|error| Failure::Misconfigured(error_message(&error)))?
            .parse()
            .map_err(|error| {
                Failure::Misconfigured(format!("invalid server URL at index {position}: {error}"))
            })?;
        Ok(Self { tls: (url.scheme_str() != Some("http")).then(|| tls.clone()), url })
    }

    pub(crate) async fn get(&self, events: &EventLoop, path: &str) -> Result<Response, NodeError> {
        self.send(events, Request::get(self.target(path)), String::new()).await
    }

    pub(crate) async fn post(
        &self,
        events: &EventLoop,
        path: &str,
        check: &CheckRequest,
        application_key: Option<&Secret>,
    ) -> Result<Response, NodeError> {
        let mut head =
            Request::post(self.target(path)).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        if let Some(key) = &check.idempotency_key {
            head = head.header("Idempotency-Key", key);
        }
        if let Some(key) = application_key {
            head = head.header(wire::APPLICATION_KEY_HEADER, key.expose());
        }
        self.send(events, head, wire::encode(check)).await
    }

    fn target(&self, path: &str) -> String {
        format!("{}{path}", self.url.path().trim_end_matches('/'))
    }

    async fn send(&self, events: &EventLoop, head: Builder, body: String) -> Result<Response, NodeError> {
        let failed = |kind, cause: String| NodeError {
            kind,
            message: format!("request to {} failed: {cause}", self.url),
        };
        let request = head
            .header(HOST, self.url.authority().map_or("", Authority::as_str))
            // Nodes recognize this module by its user agent and by the absence of `Accept`.
            .header(USER_AGENT, concat!("tessera-client/", env!("CARGO_PKG_VERSION")))
            .body(body)
            .map_err(|error| failed(NodeErrorKind::Local, error_message(&error)))?;
        let stream = events
            .timeout(CONNECT_TIMEOUT, self.connect(events))
            .await
            // A flood can fill a node's accept queue, and another attempt may get through.
            .ok_or_else(|| failed(NodeErrorKind::Transient, "cannot connect: timed out".to_owned()))?
            .map_err(|error| {
                if is_busy_alert(&error) {
                    return failed(NodeErrorKind::Busy, "the node is too busy for a handshake".to_owned());
                }
                failed(connect_error_kind(&error), format!("cannot connect: {error}"))
            })?;
        let response = exchange(stream, request)
            .await
            .map_err(|error| failed(NodeErrorKind::Transient, error_message(&*error)))?;
        let kind = match response.status {
            // Load balancers return 502 or 504 for a node that has just crashed.
            502..=504 => NodeErrorKind::Transient,
            429 if response.cause.is_some() => NodeErrorKind::Busy,
            _ => return Ok(response),
        };
        let cause = response.cause.map(|cause| format!(" ({cause})")).unwrap_or_default();
        Err(failed(kind, format!("HTTP status {}{cause}", response.status)))
    }

    async fn connect(&self, events: &EventLoop) -> io::Result<Box<dyn Stream>> {
        let name = self.url.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = self.url.port_u16().unwrap_or(if self.tls.is_some() { 443 } else { 80 });
        let attempts = resolve(name, port).await?.into_iter().map(|address| events.connect(address));
        let socket = events.first_success(NEXT_ADDRESS_DELAY, attempts).await.map_err(|errors| {
            errors
                .into_iter()
                .max_by_key(connect_error_kind)
                .unwrap_or_else(|| io::Error::other("no address found"))
        })?;
        let Some(tls) = &self.tls else { return Ok(Box::new(socket)) };
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        Ok(Box::new(tls.connect(name, socket).await?))
    }
}

/// The alert is not authenticated, but forging it can only keep an emergency rule closed.
fn is_busy_alert(error: &io::Error) -> bool {
    error.get_ref().and_then(|error| error.downcast_ref())
        == Some(&rustls::Error::AlertReceived(AlertDescription::UserCanceled))
}

fn connect_error_kind(error: &io::Error) -> NodeErrorKind {
    match error.raw_os_error() {
        Some(libc::EAGAIN | libc::EMFILE | libc::ENFILE | libc::ENOMEM | libc::ENOSPC) => {
            NodeErrorKind::Local
        }
        _ => NodeErrorKind::Unreachable,
    }
}

/// A DNS lookup cannot be cancelled, so it gets a thread of its own, which inherits the calling thread's signal mask.
async fn resolve(name: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = name.parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }
    let target = (name.to_owned(), port);
    let (done, finished) = oneshot::channel::<()>();
    let lookup = host::thread_builder().spawn(move || {
        let _done = done;
        target.to_socket_addrs().map(Vec::from_iter)
    })?;
    // Completes when the thread drops the sender.
    let _ = finished.await;
    lookup.join().map_err(|_| io::Error::other("the DNS lookup panicked"))?
}

async fn exchange(
    stream: Box<dyn Stream>,
    request: Request<String>,
) -> Result<Response, Box<dyn Error + Send + Sync>> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let response = Box::pin(async {
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await?;
        Ok::<_, Box<dyn Error + Send + Sync>>(Response {
            status: head.status.as_u16(),
            body: body.to_bytes().into(),
            cause: head
                .headers
                .get(wire::CAUSE_HEADER)
                .and_then(|cause| cause.to_str().ok())
                .map(str::to_owned),
        })
    });
    match select(response, Box::pin(connection)).await {
        Either::Left((response, _)) => response,
        // The server may have closed the connection after a complete response.
        Either::Right((_, response)) => response.await,
    }
}
