//! The HTTP/1.1 server, with keep-alive, optional TLS and graceful shutdown.
//!
//! A slow client ties up only its own task, never the accept loop. Handshakes, headers and bodies each have a timeout.
//!
//! Shutdown loses no requests. If a server closes a keep-alive connection just as a request arrives, the client cannot
//! know whether it was read. The server therefore first asks clients to close (`ServerState::Draining`). It then stops
//! listening, serves the connections in the accept queue, and closes a connection only after it has been idle for a
//! while.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::future::{BoxFuture, Either, select};
use futures::stream::{FuturesUnordered, Stream, StreamExt as _};
use http::header::{CONNECTION, HeaderValue};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tessera_node::Cause;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::task::{JoinSet, yield_now};

use crate::accept_queues::{AcceptQueues, STARTS_PER_ROUND};
use crate::client_address::Network;
use crate::connection_limit::{Activity, ConnectionLimit};
use crate::dispatch::Routes;
use crate::handshake_gate::{self, HandshakeGate};
pub use crate::https_certificate::{Pem, Tls, TlsError};
use crate::proxy_protocol::{self, Origin};
use crate::read_delay::{DelayMeter, MeteredStream};
use crate::reply::Unserved;

/// The timeout for a TLS handshake, and for the PROXY header before it.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a connection may go without a complete request head. Exceeds the idle timeout of cloud load balancers (up
/// to ten minutes). [`ConnectionLimit`] may close the connection sooner.
const REQUEST_HEADER_TIMEOUT: Duration = Duration::from_secs(620);
/// The default time to wait for in-flight requests at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the server still accepts a request on an idle connection after the listener has closed.
const LINGER: Duration = Duration::from_millis(300);
/// Pause after a failed accept (too many open files), so that the loop does not spin.
pub const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// TLS connections are accepted faster than they start, so that they wait at the gate, which can decline them.
const TLS_ACCEPTS_PER_ROUND: usize = 16 * STARTS_PER_ROUND;
const CONNECTION_CLOSE: HeaderValue = HeaderValue::from_static("close");
const HEAD_BYTES_MAX: usize = 64 * 1024;

/// The server's shutdown state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerState {
    /// Accepts new connections and keeps them alive.
    Normal,
    /// Accepts new connections, but closes each one after a reply so that clients move to other nodes.
    Draining,
    /// Accepts no new connections and finishes in-flight requests.
    Stopped,
}

/// Serves connections until stopped, then lets in-flight requests finish. Dropping the sender also stops the server.
pub async fn serve(
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    serving: watch::Receiver<ServerState>,
) {
    serve_with_proxies(&[], DRAIN_TIMEOUT, listener, tls, routes, serving).await;
}

/// Like [`serve`], but expects a PROXY protocol header from `proxies` and takes a custom drain timeout.
pub fn serve_with_proxies(
    proxies: &[Network],
    drain_timeout: Duration,
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    serving: watch::Receiver<ServerState>,
) -> BoxFuture<'_, ()> {
    // Boxed so that hyper's generic code is compiled in this crate, which is optimised more than the caller's.
    Box::pin(run(proxies, drain_timeout, listener, tls, routes, serving))
}

async fn run(
    proxies: &[Network],
    drain_timeout: Duration,
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    serving: watch::Receiver<ServerState>,
) {
    let (close, closing) = watch::channel(false);
    let (limit, gate) = (ConnectionLimit::from_rlimit(), HandshakeGate::new());
    let mut connections = JoinSet::new();
    let start = |connections: &mut JoinSet<()>, (stream, peer, permit): AcceptedSocket| {
        let (tls, routes, gate) = (tls.clone(), routes.clone(), gate.clone());
        let control = ConnectionControl {
            server_state: serving.clone(),
            closing: closing.clone(),
            limit: limit.clone(),
            head_timeout: REQUEST_HEADER_TIMEOUT,
        };
        let peer = canonical_address(peer);
        let proxied = proxies.iter().any(|network| network.contains(peer.ip()));
        connections.spawn(async move {
            let Some((stream, peer)) = resolve_client(stream, peer, proxied).await else { return };
            // A client that passed the gate before it had sent its hello could start its handshake at any time.
            if tls.is_some() && tokio::time::timeout(HANDSHAKE_TIMEOUT, stream.peek(&mut [0])).await.is_err()
            {
                return;
            }
            if tls.is_none() || gate.pass(peer.ip()).await.is_ok() {
                // Boxed, so that a connection needs little memory while it waits.
                Box::pin(serve_connection(stream, peer, tls, routes, control)).await;
            } else {
                handshake_gate::decline(&stream);
                if let Some(shared) = routes.shared {
                    shared.report(Unserved::Busy(Cause::Overload));
                }
            }
            drop(permit);
        });
    };
    let mut stopping = serving.clone();
    let mut stop =
        std::pin::pin!(async { drop(stopping.wait_for(|now| *now == ServerState::Stopped).await) });
    let queues = AcceptQueues::new(listener);
    let mut incoming = queues.incoming();
    let accepts_per_round = if tls.is_some() { TLS_ACCEPTS_PER_ROUND } else { STARTS_PER_ROUND };
    for number in (1..=accepts_per_round).cycle() {
        tokio::select! {
            () = &mut stop => break,
            accepted = accept(&mut incoming, &limit) => match accepted {
                Some(accepted) => start(&mut connections, accepted),
                None => tokio::time::sleep(ACCEPT_BACKOFF).await,
            },
        }
        while connections.try_join_next().is_some() {}
        if number == accepts_per_round {
            yield_now().await;
        }
    }
    drop(incoming);
    for (stream, peer) in queues.close() {
        if let Some(permit) = limit.try_acquire() {
            start(&mut connections, (stream, peer, permit));
        }
    }
    let mut drained = std::pin::pin!(async { while connections.join_next().await.is_some() {} });
    if tokio::time::timeout(LINGER, &mut drained).await.is_ok() {
        return;
    }
    close.send_replace(true);
    if tokio::time::timeout(drain_timeout, drained).await.is_err() {
        tracing::warn!("drain timeout: HTTP server stopped with requests in flight");
    }
}

/// Shutdown signals and limits for a connection.
#[derive(Clone)]
struct ConnectionControl {
    server_state: watch::Receiver<ServerState>,
    closing: watch::Receiver<bool>,
    limit: ConnectionLimit,
    head_timeout: Duration,
}

type AcceptedSocket = (TcpStream, SocketAddr, OwnedSemaphorePermit);

async fn accept(
    incoming: &mut (impl Stream<Item = io::Result<(TcpStream, SocketAddr)>> + Unpin),
    limit: &ConnectionLimit,
) -> Option<AcceptedSocket> {
    let permit = limit.acquire().await?;
    match incoming.next().await? {
        Ok((stream, peer)) => Some((stream, peer, permit)),
        Err(error) => {
            tracing::warn!(%error, "failed to accept a connection");
            None
        }
    }
}

/// Converts an IPv4-mapped address to plain IPv4. A dual-stack socket reports `::ffff:192.0.2.1`, which policies and
/// audit log searches would not match.
pub fn canonical_address(peer: SocketAddr) -> SocketAddr {
    SocketAddr::new(peer.ip().to_canonical(), peer.port())
}

/// Determines the client address from the socket or the PROXY header.
async fn resolve_client(
    mut stream: TcpStream,
    peer: SocketAddr,
    proxied: bool,
) -> Option<(TcpStream, SocketAddr)> {
    if !proxied {
        return Some((stream, peer));
    }
    match tokio::time::timeout(HANDSHAKE_TIMEOUT, proxy_protocol::read(&mut stream)).await {
        Ok(Ok(Origin::Client(client))) => Some((stream, canonical_address(client))),
        Ok(Ok(Origin::Proxy)) => Some((stream, peer)),
        Ok(Err(error)) => {
            tracing::debug!(%error, %peer, "failed to read the PROXY header, closing the connection");
            None
        }
        Err(_) => None,
    }
}

async fn serve_connection(
    stream: TcpStream,
    peer: SocketAddr,
    tls: Option<Tls>,
    routes: Routes,
    control: ConnectionControl,
) {
    // Disable Nagle's algorithm: replies are small and written in one go.
    if stream.set_nodelay(true).is_err() {
        return;
    }
    let meter = &DelayMeter::default();
    let stream = MeteredStream { stream, meter };
    match tls {
        None => serve_http(stream, meter, peer, routes, control).await,
        Some(tls) => match tokio::time::timeout(HANDSHAKE_TIMEOUT, tls.acceptor.accept(stream)).await {
            Ok(Ok(stream)) => serve_http(stream, meter, peer, routes, control).await,
            Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed"),
            Err(_) => tracing::debug!("TLS handshake timed out"),
        },
    }
}

async fn serve_http<S>(
    stream: S,
    meter: &DelayMeter,
    peer: SocketAddr,
    routes: Routes,
    control: ConnectionControl,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send,
{
    let ConnectionControl { server_state: serving, mut closing, limit, head_timeout } = control;
    let activity = Activity::new();
    let (activity, serving) = (&activity, &serving);
    let service = service_fn(|mut request: http::Request<Incoming>| {
        request.extensions_mut().insert(meter.get());
        activity.request_started();
        let reply = routes.handle(peer, request.map(axum::body::Body::new));
        async move {
            let mut reply = reply.await;
            activity.request_ended();
            meter.reset();
            if *serving.borrow() != ServerState::Normal {
                reply.headers_mut().insert(CONNECTION, CONNECTION_CLOSE);
            }
            Ok::<_, Infallible>(reply)
        }
    });
    // hyper's default limit is 100 headers. Setting it explicitly would add a copy to every request.
    let mut server = http1::Builder::new();
    server
        // Disable hyper's timeout, which would start a new timer for each request. The timer below is shared across
        // requests.
        .header_read_timeout(None)
        .max_buf_size(HEAD_BYTES_MAX)
        // Finish a request whose client hangs up. Otherwise a password that has reached a slow directory would be
        // neither audited nor counted as a guess.
        .half_close(true)
        // Send headers and body in one write. `pipeline_flush` also does that, but drops replies to malformed requests.
        .writev(false);
    let mut connection = std::pin::pin!(server.serve_connection(TokioIo::new(stream), service));
    // Wrapped in `FuturesUnordered` so that it is polled only when woken, not on every poll of the connection.
    let mut shutdown = FuturesUnordered::from_iter([async {
        tokio::select! {
            _ = closing.wait_for(|close| *close) => true,
            // Shut down gracefully if the connection has served a request, because it may still be sending its last
            // reply.
            () = limit.wait_for_eviction(activity) => activity.was_used(),
            () = activity.wait_until_idle_for(head_timeout) => activity.was_used(),
        }
    }]);
    let result = match select(connection.as_mut(), shutdown.next()).await {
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
    use std::sync::atomic::{AtomicBool, Ordering};

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
    use tokio::task::JoinHandle;
    use tokio::time::{sleep, timeout};

    use super::*;

    const LIMIT: Duration = Duration::from_millis(200);

    async fn send(request: &str, routes: axum::Router) -> (DuplexStream, JoinHandle<()>) {
        let (mut client, stream) = duplex(4096);
        client.write_all(request.as_bytes()).await.unwrap();
        let server = tokio::spawn(async move {
            let (_serve, server_state) = watch::channel(ServerState::Normal);
            let (_close, closing) = watch::channel(false);
            let limit = ConnectionLimit::from_rlimit();
            let control = ConnectionControl { server_state, closing, limit, head_timeout: LIMIT };
            serve_http(stream, &DelayMeter::default(), ([127, 0, 0, 1], 1).into(), routes.into(), control)
                .await;
        });
        (client, server)
    }

    #[tokio::test]
    async fn a_request_is_finished_although_its_client_hangs_up() {
        static IS_FINISHED: AtomicBool = AtomicBool::new(false);
        let routes = axum::Router::new().fallback(async || {
            sleep(LIMIT).await;
            IS_FINISHED.store(true, Ordering::Relaxed);
        });
        let (client, server) = send("GET / HTTP/1.1\r\nHost: a\r\n\r\n", routes).await;
        drop(client);
        server.await.unwrap();
        assert!(IS_FINISHED.load(Ordering::Relaxed));
    }

    /// Reads until the server closes the connection. The handler takes longer than the timeout for reading the request
    /// headers.
    async fn read_until_closed(request: &str) -> String {
        let routes = axum::Router::new().fallback(async || sleep(LIMIT * 2).await);
        let (mut client, _server) = send(request, routes).await;
        let mut read = String::new();
        timeout(Duration::from_secs(60), client.read_to_string(&mut read)).await.unwrap().unwrap();
        read
    }

    #[tokio::test]
    async fn head_timeout_closes_incomplete_requests_but_not_slow_replies() {
        let (full_request, half) = ("GET / HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\r\nHo");
        for (sent, replies) in [
            ("", 0),
            (half, 0),
            (full_request, 1),
            (&[full_request, half].concat(), 1),
            (&full_request.repeat(2), 2),
        ] {
            assert_eq!(read_until_closed(sent).await.matches("200 OK").count(), replies, "{sent}");
        }
    }
}
