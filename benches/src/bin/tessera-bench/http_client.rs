//! A minimal HTTP/1.1 client built directly on hyper, to leave as much CPU as possible for the servers under test.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use http::header::{CONTENT_TYPE, HOST};
use http::request::Builder;
use http::{Request, Response, StatusCode, Uri};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use crate::plan::Outcome;
use crate::verdict;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
const MAX_REPLY_BYTES: usize = 1024 * 1024;
const FORM_CONTENT_TYPE: &str = "application/x-www-form-urlencoded";

/// A node's address and TLS settings.
pub(crate) struct Target {
    pub(crate) url: String,
    host: String,
    port: u16,
    /// Value of the `Host` header.
    authority: String,
    path: String,
    tls: Option<(TlsConnector, ServerName<'static>)>,
}

impl Target {
    pub(crate) fn parse(url: &str, tls: &rustls::ClientConfig) -> anyhow::Result<Self> {
        let uri: Uri = url.parse().with_context(|| format!("invalid URL {url}"))?;
        let authority = uri.authority().with_context(|| format!("{url} has no host"))?;
        let host = authority.host().trim_start_matches('[').trim_end_matches(']').to_owned();
        let (port, tls) = match uri.scheme_str() {
            Some("http") => (80, None),
            Some("https") => {
                let name = ServerName::try_from(host.clone()).context("invalid host name in --url")?;
                (443, Some((TlsConnector::from(Arc::new(tls.clone())), name)))
            }
            _ => bail!("invalid URL {url}: the scheme must be http or https"),
        };
        Ok(Self {
            url: url.to_owned(),
            host,
            port: authority.port_u16().unwrap_or(port),
            authority: authority.as_str().to_owned(),
            path: format!("{}/validate/check", uri.path().trim_end_matches('/')),
            tls,
        })
    }

    fn complete(&self, mut request: Builder, form: String) -> http::Result<Request<Full<Bytes>>> {
        if !form.is_empty() {
            request = request.header(CONTENT_TYPE, FORM_CONTENT_TYPE);
        }
        request.header(HOST, self.authority.as_str()).body(Full::new(Bytes::from(form)))
    }

    async fn connect(&self) -> anyhow::Result<SendRequest<Full<Bytes>>> {
        let stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        stream.set_nodelay(true)?;
        match &self.tls {
            None => handshake(stream).await,
            Some((connector, name)) => handshake(connector.connect(name.clone(), stream).await?).await,
        }
    }
}

async fn handshake<S>(stream: S) -> anyhow::Result<SendRequest<Full<Bytes>>>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // Connection errors surface through the pending request.
    tokio::spawn(connection);
    Ok(sender)
}

/// A connection to one node, re-established when lost.
#[derive(Default)]
pub(crate) struct Connection(Option<SendRequest<Full<Bytes>>>);

impl Connection {
    /// Sends a `/validate/check` request and waits up to `limit` for the result.
    pub(crate) async fn check(&mut self, target: &Target, body: String, limit: Duration) -> Outcome {
        let Some(sender) = self.ready_sender(target).await else { return Outcome::Unsent };
        let Ok(request) = target.complete(Request::post(target.path.as_str()), body) else {
            return Outcome::Unsent;
        };
        match exchange(sender, request, limit).await {
            Some(reply) if reply.status() == StatusCode::OK => Outcome::Verdict(verdict::parse(reply.body())),
            Some(_) => Outcome::Unknown,
            None => {
                // Drop the connection: a late reply would be mistaken for the reply to the next request.
                self.0 = None;
                Outcome::Unknown
            }
        }
    }

    /// Sends any request. The connection must not be used after an error.
    pub(crate) async fn send(
        &mut self,
        target: &Target,
        request: Builder,
        form: String,
        limit: Duration,
    ) -> anyhow::Result<Response<Bytes>> {
        let sender = self.ready_sender(target).await.context("failed to connect")?;
        exchange(sender, target.complete(request, form)?, limit).await.context("no reply")
    }

    async fn ready_sender(&mut self, target: &Target) -> Option<&mut SendRequest<Full<Bytes>>> {
        let usable = match &mut self.0 {
            Some(sender) => sender.ready().await.is_ok(),
            None => false,
        };
        if !usable {
            self.0 = timeout(CONNECT_TIMEOUT, target.connect()).await.ok().and_then(Result::ok);
        }
        self.0.as_mut()
    }
}

/// Sends one request. Returns `None` if the connection is no longer usable.
async fn exchange(
    sender: &mut SendRequest<Full<Bytes>>,
    request: Request<Full<Bytes>>,
    limit: Duration,
) -> Option<Response<Bytes>> {
    let reply = async {
        let (head, body) = sender.send_request(request).await.ok()?.into_parts();
        Some(Response::from_parts(head, Limited::new(body, MAX_REPLY_BYTES).collect().await.ok()?.to_bytes()))
    };
    timeout(limit, reply).await.ok()?
}
