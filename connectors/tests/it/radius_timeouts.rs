//! Tests with slow or unresponsive RADIUS servers. Uses mocks, because `FreeRADIUS` cannot simulate this.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join3};
use tessera_connectors::Connectors;
use tessera_core::decision::facts::{Answer, Question, RemoteReply, RemoteServer};
use tokio::net::UdpSocket;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::clock::Clock;
use super::radius::{question, server};
use super::support::{TEST_TIMEOUT, keyring};
use super::unsigned_radius::reply;

const SECRET: &str = "geheim";
/// The Access-Accept packet code (RFC 2865 section 4).
const ACCESS_ACCEPT: u8 = 2;
const ACCESS_REJECT: u8 = 3;
/// Total timeout across all servers.
const TIMEOUT: Duration = Duration::from_millis(3600);

async fn unresponsive_server() -> (Arc<UdpSocket>, RemoteServer) {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let port = socket.local_addr().unwrap().port();
    (Arc::new(socket), server(port, SECRET, false))
}

fn login(servers: &[&RemoteServer]) -> Question {
    question(servers.iter().copied().cloned().collect(), "eva", "1", None)
}

/// Answers one request (RFC 2865 section 3), waiting for `go` if given, and then notifies `done`.
async fn answer(socket: &UdpSocket, code: u8, go: Option<&Notify>, done: &Notify) {
    let mut request = [0; 4096];
    let (_, client) = socket.recv_from(&mut request).await.unwrap();
    if let Some(go) = go {
        go.notified().await;
    }
    socket.send_to(&reply(code, &request, false), client).await.unwrap();
    done.notify_one();
}

/// Waits for requests to time out. The first 1.2 s pass in real time; after that the clock is fast-forwarded.
async fn wait_for_timeouts<T>(clock: &Clock, requests: impl Future<Output = T>) -> T {
    let mut requests = Box::pin(requests);
    assert!(
        clock.run(timeout(Duration::from_millis(1250), &mut requests)).await.is_err(),
        "the request finished too early"
    );
    clock.fast_forward_through(requests).await
}

/// The servers share a backend, so the second rejects the OTP that the first has already consumed.
#[tokio::test]
async fn late_accept_overrides_early_reject() {
    let clock = Clock::stop();
    let ((first, one), (second, two)) = (unresponsive_server().await, unresponsive_server().await);
    let (has_answered, done) = (Notify::new(), Notify::new());
    let (connectors, keys) = (Connectors::new(PathBuf::new()), keyring());
    let question = login(&[&one, &two]);
    let (decided, (), ()) = clock
        .fast_forward_through(join3(
            connectors.answer(&question, &keys),
            answer(&first, ACCESS_ACCEPT, Some(&has_answered), &done),
            answer(&second, ACCESS_REJECT, None, &has_answered),
        ))
        .await;
    assert_eq!(decided, Answer::Remote(RemoteReply::Accepted));
}

/// Most clients give up after three seconds, before the node's own request to the RADIUS server times out.
#[tokio::test]
async fn server_is_marked_down_even_if_clients_disconnect() {
    let (_socket, server) = unresponsive_server().await;
    let (connectors, keys, question) = (Connectors::new(PathBuf::new()), keyring(), login(&[&server]));
    let deadline = Instant::now() + TEST_TIMEOUT;
    while connectors.status().blocked_servers == 0 {
        assert!(Instant::now() < deadline, "the server was never marked as down");
        let _ = timeout(Duration::from_millis(100), connectors.answer(&question, &keys)).await;
    }
}

/// A server that is down gets a short timeout, but the first login after it recovers still succeeds.
#[tokio::test]
async fn server_marked_down_is_still_tried() {
    let clock = Clock::stop();
    let (socket, right) = unresponsive_server().await;
    let (connectors, keys) = (Connectors::new(PathBuf::new()), keyring());
    let RemoteServer::Radius { port, .. } = right else { panic!() };
    // The server ignores requests with a wrong secret. That must not affect requests with the right one.
    let (wrong, right) = (login(&[&server(port, "another", false)]), login(&[&right]));
    for _ in 0..3 {
        let answer = wait_for_timeouts(&clock, connectors.answer(&wrong, &keys)).await;
        assert_eq!(answer, Answer::Unavailable("no server can be reached".to_owned()));
    }
    assert_eq!(connectors.status().blocked_servers, 1);
    let time_to_fail = async |question| {
        // Measure on the test clock rather than the system clock.
        let started = Instant::now();
        assert!(matches!(connectors.answer(question, &keys).await, Answer::Unavailable(_)));
        started.elapsed()
    };
    let (short_wait, fully) =
        wait_for_timeouts(&clock, join(time_to_fail(&wrong), time_to_fail(&right))).await;
    assert!(short_wait < TIMEOUT && fully >= TIMEOUT, "{short_wait:?} {fully:?}");

    let mut request = [0; 4096];
    while socket.try_recv(&mut request).is_ok() {}
    let done = Notify::new();
    let (decided, ()) =
        tokio::join!(connectors.answer(&right, &keys), answer(&socket, ACCESS_ACCEPT, None, &done));
    assert_eq!(decided, Answer::Remote(RemoteReply::Accepted));
}
