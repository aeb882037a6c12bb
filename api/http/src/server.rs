//! The HTTP/1.1 server, with keep-alive, optional TLS and graceful shutdown.
//!
//! A slow client ties up only its own task, never the accept loop. Handshakes, headers and bodies each have a timeout.
//!
//! Shutdown loses no requests. If a server closes a keep-alive connection just as a request arrives, the client cannot
//! know whether it was read. The server therefore first asks clients to close (`ServerState::Draining`). It then stops
//! listening, serves the connections in the accept queue, and closes a connection only after it has been idle for a
//! while.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use futures::future::{BoxFuture, Either, select};
use futures::stream::{FuturesUnordered, StreamExt as _};
use http::StatusCode;
use http::header::{CONNECTION, HeaderValue};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tessera_node::{Cause, ConnectionLimit, Slot};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{sleep, timeout};

use crate::accept_pace::Pace;
use crate::accept_queues::{AcceptQueues, STARTS_PER_ROUND};
use crate::activity::{Activity, Phase};
use crate::client_address::Network;
use crate::dispatch::Routes;
use crate::handshake_gate::{self, HandshakeGate};
pub use crate::https_certificate::{Pem, Tls, TlsError};
use crate::proxy_protocol;
use crate::read_delay::{DelayMeter, MeteredStream};
use crate::reply::Unserved;

/// The timeout for a TLS handshake, and for the PROXY header before it.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a connection may go without a complete request head. Exceeds the idle timeout of cloud load balancers (up
/// to ten minutes). [`ConnectionLimit`] may close the connection sooner.
const REQUEST_HEADER_TIMEOUT: Duration = Duration::from_secs(620);
/// How long the server still accepts a request on an idle connection after the listener has closed.
const LINGER: Duration = Duration::from_millis(300);
/// Pause after a failed accept (too many open files), so that the loop does not spin.
pub const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// TLS connections are accepted faster than they start, so that they wait at the gate, which can decline them.
const TLS_ACCEPTS_PER_ROUND: usize = 16 * STARTS_PER_ROUND;
const CONNECTION_CLOSE: HeaderValue = HeaderValue::from_static("close");
const CONNECTIONS_MAX: usize = 16_384;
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
/// Connections from `proxies` must start with a PROXY protocol header.
pub fn serve(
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
    mut serving: watch::Receiver<ServerState>,
) {
    let (close, closing) = watch::channel(false);
    let limit = ConnectionLimit::new("http", CONNECTIONS_MAX, 2);
    let accepts_per_round = if tls.is_some() { TLS_ACCEPTS_PER_ROUND } else { STARTS_PER_ROUND };
    let (gate, state, head_timeout) = (HandshakeGate::new(), serving.clone(), REQUEST_HEADER_TIMEOUT);
    let server = Arc::new(Server { tls, gate, routes, state, closing, head_timeout });
    let mut connections = JoinSet::new();
    let connection = |stream, peer: SocketAddr, pace, slot| {
        let is_proxy = proxies.iter().any(|network| network.contains(peer.ip()));
        serve_in_slot(server.clone(), (stream, canonical_address(peer), pace), is_proxy, slot)
    };
    let mut stop = std::pin::pin!(async { drop(serving.wait_for(|now| *now == ServerState::Stopped).await) });
    let queues = AcceptQueues::new(listener);
    let mut incoming = queues.incoming();
    for number in (1..=accepts_per_round).cycle() {
        let accepted = tokio::select! {
            () = &mut stop => break,
            Some(accepted) = incoming.next() => accepted,
        };
        match accepted {
            Ok((stream, peer, pace)) => {
                drop(connections.spawn(connection(stream, peer, pace, limit.admit(peer.ip()).await)));
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept a connection");
                sleep(ACCEPT_BACKOFF).await;
            }
        }
        while connections.try_join_next().is_some() {}
        if number == accepts_per_round {
            yield_now().await;
        }
    }
    drop(incoming);
    for (stream, peer) in queues.close() {
        connections.spawn(connection(stream, peer, Arc::default(), limit.admit(peer.ip()).await));
    }
    let mut drained = std::pin::pin!(async { while connections.join_next().await.is_some() {} });
    if timeout(LINGER, &mut drained).await.is_ok() {
        return;
    }
    close.send_replace(true);
    if timeout(drain_timeout, drained).await.is_err() {
        tracing::warn!("drain timeout: HTTP server stopped with requests in flight");
    }
}

/// What all connections share.
struct Server {
    tls: Option<Tls>,
    gate: HandshakeGate,
    routes: Routes,
    state: watch::Receiver<ServerState>,
    closing: watch::Receiver<bool>,
    head_timeout: Duration,
}

/// Converts an IPv4-mapped address to plain IPv4. A dual-stack socket reports `::ffff:192.0.2.1`, which policies and
/// audit log searches would not match.
pub fn canonical_address(peer: SocketAddr) -> SocketAddr {
    SocketAddr::new(peer.ip().to_canonical(), peer.port())
}

async fn serve_in_slot(
    server: Arc<Server>,
    (mut stream, mut peer, pace): (TcpStream, SocketAddr, Arc<Pace>),
    is_proxy: bool,
    mut slot: Slot,
) -> Option<()> {
    if is_proxy {
        let client = slot.hold(timeout(HANDSHAKE_TIMEOUT, proxy_protocol::read(&mut stream))).await?.ok()?;
        let client =
            client.inspect_err(|error| tracing::debug!(%error, %peer, "failed to read the PROXY header"));
        peer = client.ok()?.map_or(peer, canonical_address);
        slot.reassign(peer.ip());
    }
    slot.hold(serve_after_gate(&server, stream, peer, &pace)).await
}

async fn serve_after_gate(server: &Server, stream: TcpStream, peer: SocketAddr, pace: &Pace) {
    // A client that passed the gate before it had sent its hello could start its handshake at any time.
    if server.tls.is_some() && timeout(HANDSHAKE_TIMEOUT, stream.peek(&mut [0])).await.is_err() {
        return;
    }
    if server.tls.is_none() || server.gate.pass(peer.ip()).await.is_ok() {
        // Boxed, so that a connection needs little memory while it waits.
        return Box::pin(serve_connection(server, stream, peer, pace)).await;
    }
    handshake_gate::decline(&stream);
    if let Some(shared) = &server.routes.shared {
        shared.report(Unserved::Busy(Cause::Overload));
    }
}

async fn serve_connection(server: &Server, stream: TcpStream, peer: SocketAddr, pace: &Pace) {
    // Disable Nagle's algorithm: replies are small and written in one go.
    if stream.set_nodelay(true).is_err() {
        return;
    }
    let meter = &DelayMeter::default();
    let stream = MeteredStream { stream, meter };
    match &server.tls {
        None => serve_http(server, stream, meter, peer, Some(pace)).await,
        Some(tls) => match timeout(HANDSHAKE_TIMEOUT, tls.acceptor.accept(stream)).await {
            // The handshake gate declines cheaply, and tells the PAM module that the node is busy and not dead.
            Ok(Ok(stream)) => serve_http(server, stream, meter, peer, None).await,
            Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed"),
            Err(_) => tracing::debug!("TLS handshake timed out"),
        },
    }
}

/// A request that outlives its connection. Otherwise a password that has reached a slow directory would be neither
/// audited nor counted as a guess.
struct InFlight<F: Future<Output: Send> + Send + Unpin + 'static>(Option<F>);

impl<F: Future<Output: Send> + Send + Unpin> InFlight<F> {
    async fn finish(&mut self) -> Option<F::Output> {
        let output = self.0.as_mut()?.await;
        self.0.take().map(|_| output)
    }
}

impl<F: Future<Output: Send> + Send + Unpin> Drop for InFlight<F> {
    fn drop(&mut self) {
        // A request that has panicked must not be polled again.
        if let Some(request) = self.0.take().filter(|_| !std::thread::panicking()) {
            drop(Handle::try_current().map(|runtime| runtime.spawn(request)));
        }
    }
}

async fn serve_http<S>(server: &Server, stream: S, meter: &DelayMeter, peer: SocketAddr, pace: Option<&Pace>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send,
{
    let (Server { routes, state, head_timeout, .. }, mut closing) = (server, server.closing.clone());
    let activity = &Activity(Phase::New(Instant::now()).into());
    let is_new = &AtomicBool::new(true);
    let service = service_fn(|mut request: http::Request<Incoming>| {
        let delay = meter.get();
        request.extensions_mut().insert(delay);
        activity.set(Phase::InRequest);
        let mut request = InFlight(Some(routes.handle(peer, request.map(axum::body::Body::new))));
        async move {
            let mut reply = request.finish().await.unwrap_or_default();
            activity.set(Phase::Idle(Instant::now()));
            meter.reset();
            let mut must_queue = false;
            match pace {
                Some(pace) if reply.status() == StatusCode::SERVICE_UNAVAILABLE => {
                    must_queue = pace.refused(delay);
                }
                Some(pace) if is_new.swap(false, Ordering::Relaxed) => pace.served(),
                Some(_) | None => {}
            }
            if must_queue || *state.borrow() != ServerState::Normal {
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
        .max_header_size(HEAD_BYTES_MAX)
        .max_buf_size(HEAD_BYTES_MAX)
        // Finish a request whose client hangs up.
        .half_close(true)
        // Send headers and body in one write. `pipeline_flush` also does that, but drops replies to malformed requests.
        .writev(false);
    let mut connection = std::pin::pin!(server.serve_connection(TokioIo::new(stream), service));
    // Wrapped in `FuturesUnordered` so that it is polled only when woken, not on every poll of the connection.
    let mut shutdown = FuturesUnordered::from_iter([async {
        tokio::select! {
            _ = closing.wait_for(|close| *close) => true,
            // Shut down gracefully if the connection has served a request, because it may still be sending its last reply.
            was_used = activity.wait_until_idle_for(*head_timeout) => was_used,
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
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
    use tokio::task::JoinHandle;

    use super::*;

    const LIMIT: Duration = Duration::from_millis(200);

    async fn send(request: &str, routes: axum::Router) -> (DuplexStream, JoinHandle<()>) {
        let (mut client, stream) = duplex(2 * HEAD_BYTES_MAX);
        client.write_all(request.as_bytes()).await.unwrap();
        let server = tokio::spawn(async move {
            let (_serve, server_state) = watch::channel(ServerState::Normal);
            let (_close, closing) = watch::channel(false);
            let (gate, routes) = (HandshakeGate::new(), routes.into());
            let server =
                Server { tls: None, gate, routes, state: server_state, closing, head_timeout: LIMIT };
            serve_http(&server, stream, &DelayMeter::default(), ([127, 0, 0, 1], 1).into(), None).await;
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

    #[tokio::test]
    async fn a_request_is_finished_although_its_connection_makes_room() {
        let (events, mut received) = tokio::sync::mpsc::channel(1);
        // The second event fits only after the test has taken the first, and so on.
        let routes = axum::Router::new().fallback(async move || {
            for event in 0..4 {
                events.send(event).await.unwrap();
            }
        });
        let (_client, server) = send("GET / HTTP/1.1\r\nHost: a\r\n\r\n", routes).await;
        assert_eq!(received.recv().await, Some(0));
        server.abort();
        server.await.unwrap_err();
        for event in 1..4 {
            assert_eq!(received.recv().await, Some(event));
        }
    }

    #[tokio::test]
    async fn a_request_head_can_have_64_kib() {
        for (size, status) in [(65_536, "404"), (65_537, "431"), (70_000, "431")] {
            let head = |filler: &str| format!("GET / HTTP/1.1\r\nConnection: close\r\nX: {filler}\r\n\r\n");
            let (mut client, _server) =
                send(&head(&"x".repeat(size - head("").len())), axum::Router::new()).await;
            let mut read = String::new();
            client.read_to_string(&mut read).await.unwrap();
            assert_eq!(read.split(' ').nth(1), Some(status), "{size}");
        }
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
