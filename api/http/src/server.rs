//! Serves connections: HTTP/1.1 with keep-alive, in clear or over TLS, until told to stop.
//!
//! A slow client costs a task, never the accept loop: handshakes, heads and bodies have their own time limits.
//!
//! Stopping loses no request. If a server closes a kept connection just as the next request arrives, the client cannot know
//! whether that was read. So every reply first asks its client to close ([`Serving::Leaving`]); then nothing new is accepted,
//! the accept queue is served, and only connections that stay silent for a while after that are closed from this side.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use futures::future::{BoxFuture, Either, select};
use futures::stream::{FuturesUnordered, StreamExt as _};
use http::header::{CONNECTION, HeaderValue};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::{RootCertStore, ServerConfig};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::client_address::Network;
use crate::connection_limit::{Activity, ConnectionLimit};
use crate::dispatch::Routes;
use crate::proxy_protocol::{self, Origin};

/// How long a TLS handshake may take, and a proxy's header before it.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a connection may go without a complete request head; longer than load balancers keep idle connections, up to ten
/// minutes in large clouds. Less in a crowd, see [`ConnectionLimit`].
const HEAD_TIMEOUT: Duration = Duration::from_secs(620);
/// How long to wait for open requests at the end, unless specified.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long silent connections may still send a request once nothing new is accepted.
const LINGER: Duration = Duration::from_millis(300);
/// Pause after a failed accept (too many open files), so that the loop does not spin.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
const CLOSE: HeaderValue = HeaderValue::from_static("close");
const HEAD_BYTES_MAX: usize = 64 * 1024;

/// The certificates of the web API. All clones change together.
#[derive(Clone)]
pub struct Tls {
    acceptor: TlsAcceptor,
    certificates: Arc<Certificates>,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Tls")
    }
}

/// The certificates that clients are shown.
#[derive(Debug)]
struct Certificates {
    public: RwLock<Arc<CertifiedKey>>,
    /// For clients within the installation, with the host names they ask for.
    internal: Option<(Vec<String>, Arc<CertifiedKey>)>,
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let asked = hello.server_name().unwrap_or_default();
        let internal = self.internal.as_ref();
        match internal.filter(|(hosts, _)| hosts.iter().any(|host| host.eq_ignore_ascii_case(asked))) {
            Some((_, key)) => Some(key.clone()),
            None => Some(self.public.read().unwrap_or_else(PoisonError::into_inner).clone()),
        }
    }
}

/// A certificate chain and its private key, both in PEM form.
#[derive(Clone, Copy)]
pub struct Pem<'a> {
    /// The chain.
    pub certificates: &'a [u8],
    /// The private key.
    pub private_key: &'a [u8],
}

impl std::fmt::Debug for Pem<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Pem")
    }
}

impl Pem<'_> {
    fn key(self) -> Result<Arc<CertifiedKey>, TlsError> {
        let chain = CertificateDer::pem_slice_iter(self.certificates)
            .collect::<Result<Vec<_>, _>>()
            .map_err(TlsError::Certificate)?;
        let key = PrivateKeyDer::from_pem_slice(self.private_key).map_err(TlsError::Key)?;
        Ok(Arc::new(CertifiedKey::from_der(chain, key, &rustls::crypto::ring::default_provider())?))
    }
}

/// The certificate or key cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The certificate chain is not PEM.
    #[error("the certificate chain is not in PEM form")]
    Certificate(#[source] rustls::pki_types::pem::Error),
    /// The private key is not PEM.
    #[error("the private key is not in PEM form")]
    Key(#[source] rustls::pki_types::pem::Error),
    /// They do not match, or are of an unknown kind.
    #[error("certificate and private key cannot be used")]
    Unusable(#[from] rustls::Error),
    /// There is no authority for the certificates of clients.
    #[error("the authorities of clients cannot be used")]
    Authorities(#[from] VerifierBuilderError),
}

impl Tls {
    /// Shows `public` to everybody except clients that ask for one of the `internal` host names.
    ///
    /// # Errors
    /// If a certificate or key cannot be read, or they do not match.
    pub fn new(public: Pem<'_>, internal: Option<(Vec<String>, Pem<'_>)>) -> Result<Self, TlsError> {
        let internal = match internal {
            Some((hosts, pem)) => Some((hosts, pem.key()?)),
            None => None,
        };
        let certificates = Arc::new(Certificates { public: RwLock::new(public.key()?), internal });
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_cert_resolver(certificates.clone());
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Self { acceptor: TlsAcceptor::from(Arc::new(config)), certificates })
    }

    /// Shows the same certificates, but only to clients that have one of these authorities.
    pub fn for_clients_of(&self, authorities: RootCertStore) -> Result<TlsAcceptor, TlsError> {
        let provider = self.acceptor.config().crypto_provider();
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(authorities), provider.clone()).build()?;
        let config = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(self.certificates.clone());
        Ok(TlsAcceptor::from(Arc::new(config)))
    }

    /// Replaces the public certificate, for example after a renewal.
    ///
    /// # Errors
    /// As [`Self::new`]; the previous one then stays in use.
    pub fn renew(&self, public: Pem<'_>) -> Result<(), TlsError> {
        let key = public.key()?;
        *self.certificates.public.write().unwrap_or_else(PoisonError::into_inner) = key;
        Ok(())
    }
}

/// How connections are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Serving {
    /// New connections are accepted, and connections are kept.
    Normal,
    /// New connections are accepted; each reply announces that its connection will close, so that clients go elsewhere.
    Leaving,
    /// Nothing new is accepted, open requests are finished.
    Stopped,
}

/// Serves connections until told to stop, then lets open requests finish. Dropping the sender means stop.
pub async fn serve(
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    serving: watch::Receiver<Serving>,
) {
    serve_behind(&[], DRAIN_TIMEOUT, listener, tls, routes, serving).await;
}

/// As [`serve`], but connections of these proxies start with a PROXY protocol header, and open requests have this long to
/// finish at the end.
pub fn serve_behind(
    proxies: &[Network],
    drain_timeout: Duration,
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    serving: watch::Receiver<Serving>,
) -> BoxFuture<'_, ()> {
    // Boxed, so that hyper is compiled in this crate and not in the caller's, which is optimised less.
    Box::pin(run(proxies, drain_timeout, listener, tls, routes, serving))
}

async fn run(
    proxies: &[Network],
    drain_timeout: Duration,
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    serving: watch::Receiver<Serving>,
) {
    let (close, closing) = watch::channel(false);
    let limit = ConnectionLimit::of_this_process();
    let mut connections = JoinSet::new();
    let start = |connections: &mut JoinSet<()>, (stream, peer, place): Accepted| {
        let (tls, routes) = (tls.clone(), routes.clone());
        let phase = Phase {
            serving: serving.clone(),
            closing: closing.clone(),
            limit: limit.clone(),
            head_timeout: HEAD_TIMEOUT,
        };
        let proxied = proxies.iter().any(|network| network.contains(peer.ip()));
        connections.spawn(async move {
            if let Some((stream, peer)) = client(stream, peer, proxied).await {
                connection(stream, peer, tls, routes, phase).await;
            }
            drop(place);
        });
    };
    let mut stopping = serving.clone();
    let mut stop = std::pin::pin!(async { drop(stopping.wait_for(|now| *now == Serving::Stopped).await) });
    loop {
        tokio::select! {
            () = &mut stop => break,
            accepted = accept(&listener, &limit) => match accepted {
                Some(accepted) => start(&mut connections, accepted),
                None => tokio::time::sleep(ACCEPT_PAUSE).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
    for (stream, peer) in stop_listening(listener) {
        if let Some(place) = limit.free_place() {
            start(&mut connections, (stream, peer, place));
        }
    }
    let mut drained = std::pin::pin!(async { while connections.join_next().await.is_some() {} });
    if tokio::time::timeout(LINGER, &mut drained).await.is_ok() {
        return;
    }
    close.send_replace(true);
    if tokio::time::timeout(drain_timeout, drained).await.is_err() {
        tracing::warn!("requests were still open when the web API stopped");
    }
}

/// What a connection follows.
#[derive(Clone)]
struct Phase {
    serving: watch::Receiver<Serving>,
    closing: watch::Receiver<bool>,
    limit: ConnectionLimit,
    head_timeout: Duration,
}

type Accepted = (TcpStream, SocketAddr, OwnedSemaphorePermit);

async fn accept(listener: &TcpListener, limit: &ConnectionLimit) -> Option<Accepted> {
    let place = limit.place().await?;
    match listener.accept().await {
        Ok((stream, peer)) => Some((stream, canonical(peer), place)),
        Err(error) => {
            tracing::warn!(%error, "a connection could not be accepted");
            None
        }
    }
}

/// Stops listening, and returns the connections in the accept queue: their clients believe they are connected, and closing
/// would cut them off.
fn stop_listening(listener: TcpListener) -> Vec<(TcpStream, SocketAddr)> {
    let Ok(listener) = listener.into_std() else { return Vec::new() };
    refuse_handshakes(&listener);
    // The socket does not block: an error marks the end of the queue.
    std::iter::from_fn(|| listener.accept().ok())
        .filter_map(|(stream, peer)| {
            stream.set_nonblocking(true).ok()?;
            Some((TcpStream::from_std(stream).ok()?, canonical(peer)))
        })
        .collect()
}

/// Where one socket serves both families, IPv4 clients appear as `::ffff:192.0.2.1`. Nobody writes that in a policy or looks
/// for it in the audit trail.
pub fn canonical(peer: SocketAddr) -> SocketAddr {
    SocketAddr::new(peer.ip().to_canonical(), peer.port())
}

/// Drops every packet that arrives at the listening socket, so that no handshake completes after the last look at the accept
/// queue.
///
/// Such a client tries again after a moment and finds that nobody listens.
#[cfg(target_os = "linux")]
fn refuse_handshakes(listener: &std::net::TcpListener) {
    /// `BPF_RET | BPF_K` of `linux/bpf_common.h`: keep this many bytes of the packet.
    const RETURN: u16 = 0x06;
    let nothing = socket2::SockFilter::new(RETURN, 0, 0, 0);
    if let Err(error) = socket2::SockRef::from(listener).attach_filter(&[nothing]) {
        tracing::debug!(%error, "handshakes cannot be held off while the listener is closed");
    }
}

#[cfg(not(target_os = "linux"))]
fn refuse_handshakes(_listener: &std::net::TcpListener) {}

/// The client of a connection: the other end, or whomever the proxy there names.
async fn client(mut stream: TcpStream, peer: SocketAddr, proxied: bool) -> Option<(TcpStream, SocketAddr)> {
    if !proxied {
        return Some((stream, peer));
    }
    match tokio::time::timeout(HANDSHAKE_TIMEOUT, proxy_protocol::read(&mut stream)).await {
        Ok(Ok(Origin::Client(client))) => Some((stream, canonical(client))),
        Ok(Ok(Origin::Proxy)) => Some((stream, peer)),
        Ok(Err(error)) => {
            tracing::debug!(%error, %peer, "a proxy's connection is closed");
            None
        }
        Err(_) => None,
    }
}

async fn connection(stream: TcpStream, peer: SocketAddr, tls: Option<Tls>, routes: Routes, phase: Phase) {
    // Replies are small and written at once; waiting for more would only delay them.
    if stream.set_nodelay(true).is_err() {
        return;
    }
    match tls {
        None => http(stream, peer, routes, phase).await,
        Some(tls) => match tokio::time::timeout(HANDSHAKE_TIMEOUT, tls.acceptor.accept(stream)).await {
            Ok(Ok(stream)) => http(stream, peer, routes, phase).await,
            Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed"),
            Err(_) => tracing::debug!("TLS handshake timed out"),
        },
    }
}

async fn http<S>(stream: S, peer: SocketAddr, routes: Routes, phase: Phase)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let Phase { serving, mut closing, limit, head_timeout } = phase;
    let activity = Activity::new();
    let (activity, serving) = (&activity, &serving);
    let service = service_fn(|request: http::Request<Incoming>| {
        activity.request_began();
        let reply = routes.answer(peer, request.map(axum::body::Body::new));
        async move {
            let mut reply = reply.await;
            activity.request_ended();
            if *serving.borrow() != Serving::Normal {
                reply.headers_mut().insert(CONNECTION, CLOSE);
            }
            Ok::<_, Infallible>(reply)
        }
    });
    // hyper takes 100 headers. Saying so would make it copy room for all of them with each request.
    let mut server = http1::Builder::new();
    server
        // It would set a timer for each request. Ours, below, lasts for many.
        .header_read_timeout(None)
        .max_buf_size(HEAD_BYTES_MAX)
        // Head and body in one buffer. `pipeline_flush` would do that too, and lose the reply to a head that cannot be read.
        .writev(false);
    let mut connection = std::pin::pin!(server.serve_connection(TokioIo::new(stream), service));
    // In a set of its own this is only polled when it is woken, and not with every step of every request.
    let mut asked_to_end = FuturesUnordered::from_iter([async {
        tokio::select! {
            _ = closing.wait_for(|close| *close) => true,
            // The last reply of a connection that was used may still be on the way.
            () = limit.wants_place_of(activity) => activity.was_used(),
            () = activity.silent_for(head_timeout) => activity.was_used(),
        }
    }]);
    let result = match select(connection.as_mut(), asked_to_end.next()).await {
        Either::Left((result, _)) => result,
        Either::Right((Some(false), _)) => return,
        Either::Right((_, mut connection)) => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = result {
        tracing::debug!(%error, "connection ended early");
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};
    use tokio::time::{sleep, timeout};

    use super::*;

    const LIMIT: Duration = Duration::from_millis(200);

    /// What a client reads until its connection is closed. A reply takes longer than the limit for heads.
    async fn until_closed(sent: &str) -> String {
        let (_serve, serving) = watch::channel(Serving::Normal);
        let (_close, closing) = watch::channel(false);
        let phase =
            Phase { serving, closing, limit: ConnectionLimit::of_this_process(), head_timeout: LIMIT };
        let routes = axum::Router::new().fallback(async || sleep(LIMIT * 2).await).into();
        let (mut client, stream) = duplex(4096);
        client.write_all(sent.as_bytes()).await.unwrap();
        tokio::spawn(http(stream, ([127, 0, 0, 1], 1).into(), routes, phase));
        let mut read = String::new();
        timeout(Duration::from_secs(60), client.read_to_string(&mut read)).await.unwrap().unwrap();
        read
    }

    #[tokio::test]
    async fn a_connection_without_a_whole_head_is_closed_and_one_with_a_slow_reply_is_not() {
        let (whole, half) = ("GET / HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\r\nHo");
        for (sent, replies) in
            [("", 0), (half, 0), (whole, 1), (&[whole, half].concat(), 1), (&whole.repeat(2), 2)]
        {
            assert_eq!(until_closed(sent).await.matches("200 OK").count(), replies, "{sent}");
        }
    }
}
