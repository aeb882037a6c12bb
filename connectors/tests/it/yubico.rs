//! Yubico OTP validation against small mock servers on loopback.

use std::io::{Read as _, Write as _};
use std::sync::Arc;

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha1::Sha1;
use tessera_core::decision::facts::{Answer, Question};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio::task::JoinHandle;

use super::clock::Clock;
use super::forward::{self, read_request, reply, unreachable_url};
use super::support::ask_once;
use super::tls_server::TlsServer;

const OTP: &str = "vvincredibletrerdegkkrkkneieultcjdghrejjbckh";

/// Starts a server that answers one request with `status`, signed with `secret`. The spawned task returns the request
/// line.
async fn server(status: &'static str) -> (String, JoinHandle<String>) {
    slow_server(status, None).await
}

/// Like `server`, but replies only after `go` is notified.
async fn slow_server(status: &'static str, go: Option<Arc<Notify>>) -> (String, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/wsapi/2.0/verify", listener.local_addr().unwrap());
    let task = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let request = read_request(&mut stream).await;
        let line = request.lines().next().unwrap_or_default().to_owned();
        if let Some(go) = go {
            go.notified().await;
        }
        let (http, body) = match status.strip_prefix("HTTP ") {
            Some(http) => (http, String::new()),
            None => ("200 OK", signed_reply(status, &line)),
        };
        stream.write_all(reply(http, &body).as_bytes()).await.unwrap();
        line
    });
    (url, task)
}

/// Builds a protocol 2.0 reply. The signature covers the other lines, sorted and joined with `&`. Like Yubico's own
/// server, this function omits the OTP and nonce from a `BAD_OTP` reply.
fn signed_reply(status: &str, request: &str) -> String {
    let nonce = request.split(['?', '&']).find_map(|part| part.strip_prefix("nonce=")).unwrap();
    let text = match status {
        "BAD_OTP" => "status=BAD_OTP&t=2026-11-22T02:00:00Z0123".to_owned(),
        _ => format!("nonce={nonce}&otp={OTP}&status={status}"),
    };
    let mac = Hmac::<Sha1>::new_from_slice(b"secret").unwrap().chain_update(&text).finalize();
    format!("h={}\r\n{}\r\n", BASE64.encode(&mac.into_bytes()), text.replace('&', "\r\n"))
}

fn question(urls: Vec<String>) -> Question {
    Question::ValidateYubico {
        urls,
        client_id: "87".to_owned(),
        // The value is the Base64 encoding of `secret`.
        secret: "c2VjcmV0".into(),
        otp: OTP.into(),
    }
}

async fn query_servers(urls: Vec<String>) -> Answer {
    ask_once(&question(urls)).await
}

#[track_caller]
fn check_status(answer: &Answer, status: &str) {
    let Answer::Yubico { body, .. } = answer else { panic!("{answer:?}") };
    assert!(body.contains(&format!("status={status}\r\n")), "{body}");
}

#[tokio::test]
async fn fails_over_when_a_server_does_not_respond() {
    let _clock = Clock::stop();
    let (url, task) = server("OK").await;
    let answer = query_servers(vec![unreachable_url(), url]).await;
    check_status(&answer, "OK");
    let Answer::Yubico { nonce, .. } = answer else { panic!() };
    // Old servers accept a nonce of 16 to 32 characters, newer ones up to 40.
    assert!(
        (16..=32).contains(&nonce.len()) && nonce.bytes().all(|byte| byte.is_ascii_hexdigit()),
        "{nonce}"
    );
    let line = task.await.unwrap();
    assert_eq!(line, format!("GET /wsapi/2.0/verify?nonce={nonce}&otp={OTP}&id=87 HTTP/1.1"));
}

/// An error status says nothing about whether the OTP is valid.
#[tokio::test]
async fn fails_over_when_a_server_returns_an_error() {
    let _clock = Clock::stop();
    for status in [
        "BACKEND_ERROR",
        "NOT_ENOUGH_ANSWERS",
        "NO_SUCH_CLIENT",
        "OPERATION_NOT_ALLOWED",
        "BAD_SIGNATURE",
        "MISSING_PARAMETER",
        "REPLAYED_REQUEST",
        "HTTP 503 Service Unavailable",
    ] {
        let ((first, _task), (second, _other)) = (server(status).await, server("OK").await);
        check_status(&query_servers(vec![first, second]).await, "OK");
    }
    for status in ["BAD_OTP", "REPLAYED_OTP"] {
        let ((first, _task), (second, unqueried)) = (server(status).await, server("OK").await);
        check_status(&query_servers(vec![first, second]).await, status);
        assert!(!unqueried.is_finished(), "{status} should be final");
    }
}

/// The second server is synchronised with the first, whose reply is still pending.
#[tokio::test]
async fn slow_server_is_awaited_and_not_queried_twice() {
    let clock = Clock::stop();
    let go = Arc::new(Notify::new());
    let (first, _task) = slow_server("OK", Some(Arc::clone(&go))).await;
    let (second, request_task) = server("REPLAYED_REQUEST").await;
    let verify_task = tokio::spawn(query_servers(vec![first, second]));
    clock.fast_forward_through(request_task).await.unwrap();
    go.notify_one();
    check_status(&verify_task.await.unwrap(), "OK");
}

#[tokio::test]
async fn errors_do_not_contain_the_otp() {
    let _clock = Clock::stop();
    let long = forward::server(reply("200 OK", &"x".repeat(10_000))).await.0;
    let unsigned = forward::server(reply("200 OK", "h=eA==\r\nstatus=OK\r\n")).await.0;
    for (urls, expected) in [
        (vec![server("HTTP 500 Oops").await.0], "HTTP status 500"),
        (vec![server("BACKEND_ERROR").await.0], "replied BACKEND_ERROR"),
        (vec![long], "too long"),
        (vec![unsigned], "not signed with yubico.secret"),
        (vec![unreachable_url()], "cannot be reached: Connection refused"),
        (vec!["nonsense".to_owned()], "invalid URL"),
        (Vec::new(), "no validation server responded"),
    ] {
        match query_servers(urls).await {
            Answer::Unavailable(text) => {
                assert!(text.contains(expected) && !text.contains("vvincredible"), "{text}");
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Environment variables that pass the server address and expected error to child test processes.
const CHILD_ENV: [&str; 2] = ["TESSERA_TEST_YUBICO_URL", "TESSERA_TEST_YUBICO_PROBLEM"];

/// Checks that the child process really ran a test, since it also exits successfully if no test matches.
#[track_caller]
pub(crate) fn assert_child_ran_test(output: &std::process::Output) {
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains(" 1 passed;"), "{printed}");
}

/// The trust store is configured through the environment, so each case runs in a child process.
#[tokio::test]
#[ignore = "servers: needs openssl"]
async fn self_hosted_server_needs_a_trusted_certificate() {
    let _clock = Clock::stop();
    if let [Ok(url), Ok(expected)] = CHILD_ENV.map(std::env::var) {
        let Answer::Unavailable(problem) = query_servers(vec![url]).await else {
            panic!("expected an error")
        };
        assert!(problem.contains(&expected) && !problem.contains(OTP), "{problem}");
        return;
    }
    let server = TlsServer::start();
    let url = format!("https://{}/wsapi/2.0/verify", server.address);
    for (trusted, expected) in [
        (Some(server.ca_file()), "replied without a status"),
        (None, "cannot be reached: invalid peer certificate"),
    ] {
        let mut test = std::process::Command::new(std::env::current_exe().unwrap());
        test.args(["--exact", "yubico::self_hosted_server_needs_a_trusted_certificate"]);
        test.arg("--include-ignored");
        test.envs(CHILD_ENV.into_iter().zip([url.as_str(), expected]));
        test.envs(trusted.map(|file| ("SSL_CERT_FILE", file)));
        let output = test.output().unwrap();
        assert_child_ran_test(&output);
    }
}

/// Some nodes can reach the internet only through a proxy.
#[tokio::test]
async fn uses_proxy_from_environment() {
    let _clock = Clock::stop();
    if let [Ok(url), Ok(expected)] = CHILD_ENV.map(std::env::var) {
        let Answer::Unavailable(problem) = query_servers(vec![url]).await else {
            panic!("expected an error")
        };
        assert!(problem.contains(&expected) && !problem.contains(OTP), "{problem}");
        return;
    }
    let proxy = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", proxy.local_addr().unwrap());
    let request_task = std::thread::spawn(move || {
        let (mut client, _) = proxy.accept().unwrap();
        let mut request = [0; 1024];
        let length = client.read(&mut request).unwrap();
        client.write_all(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n").unwrap();
        String::from_utf8_lossy(&request[..length]).into_owned()
    });
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "yubico::uses_proxy_from_environment"])
        .envs(CHILD_ENV.into_iter().zip(["https://yubico.invalid/wsapi/2.0/verify", "cannot be reached"]))
        .env("HTTPS_PROXY", address)
        .env_remove("NO_PROXY")
        .env_remove("no_proxy")
        .output()
        .unwrap();
    assert_child_ran_test(&output);
    assert!(request_task.join().unwrap().starts_with("CONNECT yubico.invalid:443 "));
}
