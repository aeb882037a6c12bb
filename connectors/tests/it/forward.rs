//! Login forwarding over HTTP, against small mock servers on loopback. The API tests use a real second server.

use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply, RemoteServer};
use tessera_test_ports::free_ports;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::clock::Clock;
use super::support::ask_once;
use super::tls_server::TlsServer;

/// Starts a server that answers one request. The task returns that request.
pub(crate) async fn server(reply: String) -> (String, JoinHandle<String>) {
    let (url, requests) = server_with_replies([reply]).await;
    (url, tokio::spawn(async { requests.await.unwrap().concat() }))
}

/// Starts a server that answers one request per connection. The task returns the requests.
pub(crate) async fn server_with_replies<const N: usize>(
    replies: [String; N],
) -> (String, JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/validate/check", listener.local_addr().unwrap());
    let task = tokio::spawn(async move {
        let mut requests = Vec::new();
        for reply in replies {
            let (mut stream, _) = listener.accept().await.unwrap();
            let request = read_request(&mut stream).await;
            stream.write_all(reply.as_bytes()).await.unwrap();
            requests.push(request);
        }
        requests
    });
    (url, task)
}

pub(crate) async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> String {
    let mut request = String::new();
    while !is_complete(&request) {
        let mut chunk = [0; 4096];
        let length = stream.read(&mut chunk).await.unwrap();
        assert!(length > 0, "the request ended early");
        request.push_str(std::str::from_utf8(chunk.get(..length).unwrap()).unwrap());
    }
    request
}

fn is_complete(request: &str) -> bool {
    let Some((head, body)) = request.split_once("\r\n\r\n") else { return false };
    let length = head
        .lines()
        .find_map(|line| line.to_ascii_lowercase().strip_prefix("content-length: ").map(str::to_owned));
    length.is_none_or(|length| body.len() >= length.parse::<usize>().unwrap())
}

pub(crate) fn reply(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}", body.len())
}

pub(crate) fn unreachable_url() -> String {
    format!("http://127.0.0.1:{}/validate/check", free_ports(1))
}

pub(crate) async fn forward_login_to(urls: Vec<String>) -> Answer {
    let servers = urls.into_iter().map(|url| RemoteServer::Http { url, verify_tls: true }).collect();
    let login = ForwardedLogin {
        client: Some([203, 0, 113, 9].into()),
        user: "h+ns".to_owned(),
        pass: "a b&c=ü".into(),
        transaction: None,
        parameters: vec![("realm".to_owned(), "r1".to_owned()), ("data".to_owned(), "10 €".to_owned())],
        timeout_seconds: None,
        http: Default::default(),
    };
    ask_once(&Question::ForwardLogin { servers, login: Box::new(login) }).await
}

#[tokio::test]
async fn login_is_posted_to_first_reachable_server() {
    let _clock = Clock::stop();
    let body = r#"{"result":{"status":true,"value":true}}"#;
    let (url, task) = server(reply("200 OK", body)).await;
    let answer = forward_login_to(vec![unreachable_url(), url]).await;
    assert_eq!(answer, Answer::Remote(RemoteReply::Http(body.to_owned())));
    let request = task.await.unwrap();
    assert!(request.starts_with("POST /validate/check HTTP/1.1\r\n"), "{request}");
    assert!(request.contains("content-type: application/x-www-form-urlencoded"), "{request}");
    let (_, form) = request.split_once("\r\n\r\n").unwrap();
    assert_eq!(form, "user=h%2Bns&pass=a+b%26c%3D%C3%BC&realm=r1&data=10+%E2%82%AC&client=203.0.113.9");
}

#[tokio::test]
async fn denial_by_a_privacyidea_policy_is_not_an_outage() {
    let _clock = Clock::stop();
    let body = r#"{"result":{"status":false,"error":{"code":303}}}"#;
    let (url, _task) = server(reply("403 Forbidden", body)).await;
    assert_eq!(forward_login_to(vec![url]).await, Answer::Remote(RemoteReply::Http(body.to_owned())));
}

/// An unavailable node returns 503, and a load balancer without backends returns 502.
#[tokio::test]
async fn unavailable_server_is_skipped() {
    let _clock = Clock::stop();
    for status in ["502 Bad Gateway", "503 Service Unavailable"] {
        let (first, _task) = server(reply(status, "")).await;
        let (second, _task) = server(reply("200 OK", "{}")).await;
        assert_eq!(
            forward_login_to(vec![first, second]).await,
            Answer::Remote(RemoteReply::Http("{}".to_owned()))
        );
        let (only, _task) = server(reply(status, "")).await;
        let expected = format!("the server replied with HTTP status {}", &status[..3]);
        assert_eq!(forward_login_to(vec![only]).await, Answer::Unavailable(expected));
    }
}

/// An invalid reply ends the request without trying the next server.
#[tokio::test]
async fn invalid_replies_are_reported_without_the_password() {
    let _clock = Clock::stop();
    for (first, expected) in [
        (reply("500 Oops", ""), "the server replied with HTTP status 500"),
        (reply("302 Found", ""), "the server replied with HTTP status 302"),
        (
            reply("403 Forbidden", r#"{"result":{"status":true,"value":true}}"#),
            "the server replied with HTTP status 403",
        ),
        (
            reply("400 Bad", r#"{"result":{"status":false,"error":{"code":907}}}"#),
            "the server replied with HTTP status 400",
        ),
        (reply("200 OK", &"x".repeat(1024 * 1024 + 1)), "the server's reply is too long or not valid UTF-8"),
        ("nonsense\r\n\r\n".to_owned(), "the server closed the connection or sent invalid HTTP"),
    ] {
        let (first, _task) = server(first).await;
        let (second, task) = server(reply("200 OK", "{}")).await;
        assert_eq!(forward_login_to(vec![first, second]).await, Answer::Unavailable(expected.to_owned()));
        task.abort();
    }
    let refused = "127.0.0.1 cannot be reached: Connection refused (os error 111)".to_owned();
    assert_eq!(forward_login_to(vec![unreachable_url()]).await, Answer::Unavailable(refused));
    let unparsable = "forward_server contains an invalid URL".to_owned();
    assert_eq!(forward_login_to(vec!["http://[".to_owned()]).await, Answer::Unavailable(unparsable));
}

/// The error must tell the administrator why logins fail.
#[tokio::test]
#[ignore = "servers: needs openssl"]
async fn password_is_not_sent_to_untrusted_server() {
    let _clock = Clock::stop();
    let server = TlsServer::start();
    let answer = forward_login_to(vec![format!("https://{}/validate/check", server.address)]).await;
    let expected = "127.0.0.1 cannot be reached: invalid peer certificate: UnknownIssuer".to_owned();
    assert_eq!(answer, Answer::Unavailable(expected));
}
