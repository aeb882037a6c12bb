//! Login forwarding to a real FreeRADIUS server.

use std::time::Duration;

use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply, RemoteServer};
use tessera_test_ports::free_ports;
use tokio::time::Instant;

use super::clock::Clock;
use super::freeradius::{FreeRadius, PASSWORD, SECRET, find_freeradius_binary};
use super::support::ask_once;

pub(crate) fn server(port: u16, secret: &str, require_message_authenticator: bool) -> RemoteServer {
    let (host, nas_identifier) = ("127.0.0.1".to_owned(), "otp".to_owned());
    RemoteServer::Radius { host, port, secret: secret.into(), nas_identifier, require_message_authenticator }
}

pub(crate) fn question(servers: Vec<RemoteServer>, user: &str, pass: &str, state: Option<&str>) -> Question {
    let login = ForwardedLogin {
        client: None,
        user: user.to_owned(),
        pass: pass.into(),
        transaction: state.map(str::to_owned),
        parameters: vec![("realm".to_owned(), "r1".to_owned())],
        timeout_seconds: None,
        http: Default::default(),
    };
    Question::ForwardLogin { servers, login: Box::new(login) }
}

async fn ask(servers: Vec<RemoteServer>, user: &str, pass: &str, state: Option<&str>) -> Answer {
    ask_once(&question(servers, user, pass, state)).await
}

#[tokio::test]
#[ignore = "servers: needs FreeRADIUS"]
async fn freeradius_accepts_rejects_and_challenges() {
    let clock = Clock::stop();
    let radius = FreeRadius::start(find_freeradius_binary().unwrap());
    let right = || vec![server(radius.port, SECRET, false)];
    assert_eq!(ask(right(), "hans", PASSWORD, None).await, Answer::Remote(RemoteReply::Accepted));
    assert_eq!(ask(right(), "hans", "wrong", None).await, Answer::Remote(RemoteReply::Rejected));
    assert_eq!(ask(right(), "hans", "", None).await, Answer::Remote(RemoteReply::Rejected));
    let challenged = RemoteReply::Challenged { state: "abc".to_owned(), message: "Enter code".to_owned() };
    assert_eq!(ask(right(), "eva", "x", None).await, Answer::Remote(challenged));
    assert_eq!(ask(right(), "eva", "4711", Some("abc")).await, Answer::Remote(RemoteReply::Accepted));
    assert_eq!(ask(right(), "eva", "4712", Some("abc")).await, Answer::Remote(RemoteReply::Rejected));

    // An unreachable server is skipped. A server with a different secret does not respond.
    let unresponsive = vec![server(free_ports(1), SECRET, false), server(radius.port, SECRET, false)];
    // With two servers, the second is tried after 1.8 s.
    let start = Instant::now();
    let is_waiting = || start.elapsed() < Duration::from_millis(1900);
    let answer = clock.skip_time_while(is_waiting, ask(unresponsive, "hans", PASSWORD, None)).await;
    assert_eq!(answer, Answer::Remote(RemoteReply::Accepted));
    let start = Instant::now();
    let answer = clock
        .fast_forward_through(ask(vec![server(radius.port, "another", false)], "hans", PASSWORD, None))
        .await;
    assert_eq!(answer, Answer::Unavailable("no server can be reached".to_owned()));
    assert!(start.elapsed() > Duration::from_secs(3), "three attempts");

    // By default, FreeRADIUS delays an Access-Reject by one second, so the next server has already been tried by the
    // time it arrives.
    let several = (0..4).map(|_| server(radius.port, SECRET, false)).collect();
    // With four servers, the next one is tried after 1.2 s.
    let start = Instant::now();
    let is_waiting = || start.elapsed() < Duration::from_millis(1300);
    let answer = clock.skip_time_while(is_waiting, ask(several, "hans", "wrong", None)).await;
    assert_eq!(answer, Answer::Remote(RemoteReply::Rejected));

    let Answer::Unavailable(text) = ask(right(), "hans", &"x".repeat(129), None).await else {
        panic!("expected an error for the overlong password")
    };
    assert_eq!(text, "RADIUS server: the password is longer than RADIUS allows");
}
