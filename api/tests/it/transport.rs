//! Tests the handling of HTTP methods, paths, bodies and connections.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::routing::get;
use http::header::{ALLOW, CONTENT_TYPE};
use http::{Method, Request, StatusCode};
use tessera_api::{BODY_BYTES_MAX, Routes, ServerState, Tls};
use tessera_test_ports::free_ports;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;

use crate::clock::PausedClock;
use crate::server::{Server, request};

pub(crate) async fn serve(
    listener: TcpListener,
    tls: Option<Tls>,
    routes: Routes,
    state: watch::Receiver<ServerState>,
) {
    tessera_api::serve(&[], Duration::from_secs(10), listener, tls, routes, state).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn other_methods_and_paths_get_an_html_page() {
    let server = Server::start().await;
    for (method, path, status) in [
        (Method::PUT, "/validate/check", StatusCode::METHOD_NOT_ALLOWED),
        (Method::GET, "/admin/init", StatusCode::METHOD_NOT_ALLOWED),
        (Method::HEAD, "/admin/init", StatusCode::METHOD_NOT_ALLOWED),
        (Method::GET, "/validate/check/", StatusCode::NOT_FOUND),
        (Method::GET, "/validate/Check", StatusCode::NOT_FOUND),
        (Method::GET, "/validate/check_url", StatusCode::NOT_FOUND),
    ] {
        let answer = server.send(request(method.clone(), path)).await;
        assert_eq!(answer.status, status, "{method} {path}");
        assert_eq!(answer.headers[CONTENT_TYPE], "text/html; charset=utf-8", "{method} {path}");
    }
    let options = server.send(request(Method::OPTIONS, "/validate/check")).await;
    assert_eq!((options.status, options.body.len()), (StatusCode::OK, 0));
    assert_eq!(options.headers[ALLOW], "GET, HEAD, OPTIONS, POST");
    let head = server.send(request(Method::HEAD, "/validate/ok")).await;
    assert_eq!((head.status, head.body.len()), (StatusCode::OK, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn request_bodies_are_validated() {
    let server = Server::start().await;
    let post = |kind: &'static str, body: Vec<u8>| {
        let request = Request::post("/validate/check").header(CONTENT_TYPE, kind);
        server.send(request.body(Body::from(body)).unwrap())
    };
    let broken = post("application/json", b"{\"user\":".to_vec()).await;
    assert_eq!(broken.status, StatusCode::BAD_REQUEST);
    assert!(broken.text().starts_with("<!DOCTYPE html>"));
    let over_limit = post("application/x-www-form-urlencoded", vec![b'a'; BODY_BYTES_MAX + 1]).await;
    assert_eq!(over_limit.status, StatusCode::PAYLOAD_TOO_LARGE);
    let at_limit = post("application/x-www-form-urlencoded", vec![b'a'; BODY_BYTES_MAX]).await;
    assert_eq!(at_limit.value(), false);
}

/// Serves on a reserved port until the returned sender stops the server or is dropped.
async fn listen(server: &Server) -> (SocketAddr, watch::Sender<ServerState>, JoinHandle<()>) {
    // Use a reserved port so that no other test can bind it after the server stops.
    let listener = TcpListener::bind(("127.0.0.1", free_ports(1))).await.unwrap();
    let (address, (phase, phases)) = (listener.local_addr().unwrap(), watch::channel(ServerState::Normal));
    (address, phase, tokio::spawn(serve(listener, None, server.router.clone(), phases)))
}

async fn exchange(stream: &mut TcpStream, text: &str) -> String {
    stream.write_all(text.as_bytes()).await.unwrap();
    let mut reply = Vec::new();
    let mut buffer = [0; 1024];
    while !String::from_utf8_lossy(&reply).ends_with('}') {
        let length = stream.read(&mut buffer).await.unwrap();
        assert_ne!(length, 0, "closed after {}", String::from_utf8_lossy(&reply));
        reply.extend_from_slice(&buffer[..length]);
    }
    String::from_utf8(reply).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_are_kept_until_the_server_stops() {
    let server = Server::start().await;
    let (address, phase, serving) = listen(&server).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    for _ in 0..2 {
        let reply = exchange(&mut stream, "GET /validate/ok HTTP/1.1\r\nHost: localhost\r\n\r\n").await;
        assert!(reply.starts_with("HTTP/1.1 200 OK\r\n"), "{reply}");
    }
    phase.send_replace(ServerState::Stopped);
    serving.await.unwrap();
    let mut rest = Vec::new();
    assert_eq!(stream.read_to_end(&mut rest).await.unwrap(), 0);
    assert!(TcpStream::connect(address).await.is_err());
}

/// Required by RFC 9110 section 9.3.2.
#[tokio::test(flavor = "multi_thread")]
async fn head_and_get_return_the_same_headers() {
    let server = Server::start().await;
    let (address, _phase, _serving) = listen(&server).await;
    let ask = async |method: &str, path: &str| {
        let request =
            format!("{method} {path} HTTP/1.1\r\nHost: a\r\nX-Request-Id: 7\r\nConnection: close\r\n\r\n");
        let (mut stream, mut reply) = (TcpStream::connect(address).await.unwrap(), String::new());
        stream.write_all(request.as_bytes()).await.unwrap();
        stream.read_to_string(&mut reply).await.unwrap();
        let (head, body) = reply.split_once("\r\n\r\n").unwrap();
        let fields = head.lines().filter(|line| !line.starts_with("date:")).map(str::to_owned);
        (fields.collect::<BTreeSet<_>>(), body.len())
    };
    for path in ["/validate/ok", "/validate/check?user=a&pass=b", "/", "/admin/show", "/admin/init"] {
        let (fields, length) = ask("GET", path).await;
        assert!(fields.contains(&format!("content-length: {length}")), "{path}: {fields:?}");
        assert_eq!(ask("HEAD", path).await, (fields, 0), "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn malformed_request_head_gets_an_error_status() {
    let server = Server::start().await;
    let (address, _phase, _serving) = listen(&server).await;
    let extra_headers = |headers| "X-More: 1\r\n".repeat(headers);
    for (headers, status) in
        [(extra_headers(100), "200"), (extra_headers(101), "431"), ("no colon\r\n".to_owned(), "400")]
    {
        let request = format!("GET /validate/ok HTTP/1.0\r\n{headers}\r\n");
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut reply = String::new();
        stream.read_to_string(&mut reply).await.unwrap();
        assert_eq!(reply.split(' ').nth(1), Some(status), "{reply}");
    }
}

#[tokio::test]
async fn draining_server_replies_and_closes_connections() {
    const REQUEST: &str = "GET /validate/ok HTTP/1.1\r\nHost: localhost\r\n\r\n";
    let server = Server::start().await;
    let (address, phase, serving) = listen(&server).await;
    let mut open_connection = TcpStream::connect(address).await.unwrap();
    let mut idle = TcpStream::connect(address).await.unwrap();
    let reply = exchange(&mut open_connection, REQUEST).await;
    assert!(!reply.to_lowercase().contains("connection: close"), "{reply}");

    phase.send_replace(ServerState::Draining);
    let mut new = TcpStream::connect(address).await.unwrap();
    for stream in [&mut open_connection, &mut new] {
        let reply = exchange(stream, REQUEST).await;
        assert!(reply.starts_with("HTTP/1.1 200 OK\r\n"), "{reply}");
        assert!(reply.to_lowercase().contains("connection: close"), "{reply}");
        assert_eq!(stream.read(&mut [0; 1]).await.unwrap(), 0, "closed after the reply");
    }

    // Pause the clock, because a stopped server keeps idle connections open only briefly.
    let clock = PausedClock::new();
    phase.send_replace(ServerState::Stopped);
    let reply = exchange(&mut idle, REQUEST).await;
    drop(clock);
    assert!(reply.starts_with("HTTP/1.1 200 OK\r\n"), "a late request must be served: {reply}");
    serving.await.unwrap();
    assert!(TcpStream::connect(address).await.is_err());
}

/// Clients send the whole request before they read the reply. If the server closed the connection early, the client
/// would never see the reply.
#[tokio::test(flavor = "multi_thread")]
async fn oversized_body_still_gets_a_413() {
    let server = Server::start().await;
    let (address, _phase, _serving) = listen(&server).await;
    let head = "POST /validate/check HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10000000\r\n";

    let mut sender = TcpStream::connect(address).await.unwrap();
    sender.write_all(format!("{head}\r\n").as_bytes()).await.unwrap();
    sender.write_all(&vec![b'a'; 10_000_000]).await.unwrap();
    let mut reply = [0; 12];
    sender.read_exact(&mut reply).await.unwrap();
    assert_eq!(&reply, b"HTTP/1.1 413");

    let mut expecting_continue = TcpStream::connect(address).await.unwrap();
    expecting_continue.write_all(format!("{head}Expect: 100-continue\r\n\r\n").as_bytes()).await.unwrap();
    expecting_continue.read_exact(&mut reply).await.unwrap();
    assert_eq!(&reply, b"HTTP/1.1 413", "without having sent the body");
}

/// Policies, rate limits and the audit log all rely on this client address.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs IPv6 on the loopback interface"]
async fn dual_stack_socket_reports_canonical_addresses() {
    let listener = TcpListener::bind("[::]:0").await.expect("this test of `./test servers` needs IPv6");
    let port = listener.local_addr().unwrap().port();
    let echo_peer =
        get(|ConnectInfo(peer): ConnectInfo<SocketAddr>| async move { format!("{{{}}}", peer.ip()) });
    let (phase, phases) = watch::channel(ServerState::Normal);
    let serving = tokio::spawn(serve(listener, None, Router::new().route("/", echo_peer).into(), phases));
    for (address, expected) in [("127.0.0.1", "{127.0.0.1}"), ("::1", "{::1}")] {
        let mut stream = TcpStream::connect((address, port)).await.expect(address);
        let reply = exchange(&mut stream, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await;
        assert!(reply.ends_with(expected), "{reply}");
    }
    phase.send_replace(ServerState::Stopped);
    serving.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_waits_up_to_the_drain_timeout() {
    for (drain_timeout, finished) in [(Duration::from_millis(50), false), (Duration::from_secs(60), true)] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (started, end) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        let (start_signal, ends) = (started.clone(), end.clone());
        let slow = get(|| async move {
            start_signal.notify_one();
            ends.notified().await;
            "{}"
        });
        let (phase, phases) = watch::channel(ServerState::Normal);
        let router = Router::new().route("/", slow).into();
        let serving = tokio::spawn(async move {
            tessera_api::serve(&[], drain_timeout, listener, None, router, phases).await;
        });
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();
        started.notified().await;
        phase.send_replace(ServerState::Stopped);
        if finished {
            end.notify_one();
        }
        serving.await.unwrap();
        let mut reply = String::new();
        stream.read_to_string(&mut reply).await.unwrap();
        assert_eq!(reply.ends_with("{}"), finished, "{reply}");
    }
}
