//! `Idempotency-Key`: a retried login gets the original reply.

use axum::body::Body;
use http::StatusCode;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::server::{OTPS, Server, TestResponse, form_request};

pub(super) async fn send(server: &Server, path: &str, key: &str, form: &str) -> TestResponse {
    let request =
        form_request(path).header("Idempotency-Key", key.as_bytes()).body(Body::from(form.to_owned()));
    server.send(request.unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_gets_the_same_reply_on_every_endpoint() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    for (number, (path, target)) in [
        ("/validate/check", "user=alice&pass=mypin"),
        ("/validate/check_s", "serial=H1&pass=mypin"),
        ("/validate/simplecheck", "user=alice&pass=mypin"),
    ]
    .into_iter()
    .enumerate()
    {
        let (key, form) = (format!("key-{number}"), format!("{target}{}", OTPS[number]));
        let first = send(&server, path, &key, &form).await;
        let again = send(&server, path, &key, &form).await;
        assert!(first.text().contains("true") || first.text() == ":-)", "{}", first.text());
        assert_eq!(first.body, again.body);
        let replayed = send(&server, path, "another", &form).await;
        assert_ne!(first.body, replayed.body, "under another key it is a replay");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_idempotency_key_is_an_http_error_not_a_rejection() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    let form = format!("user=alice&pass=mypin{}", OTPS[0]);
    assert_eq!(send(&server, "/validate/check", "k", &form).await.value(), true);
    let other = send(&server, "/validate/check", "k", "user=alice&pass=mypin000000").await;
    assert_eq!(other.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(other.text().contains("The Idempotency-Key") || other.text().contains("the Idempotency-Key"));
    for bad in ["", &"k".repeat(129), "k\u{e9}"] {
        let answer = send(&server, "/validate/check", bad, &form).await;
        assert_eq!(answer.status, StatusCode::BAD_REQUEST, "{bad}");
        assert!(answer.text().contains("1 to 128 visible ASCII"), "{}", answer.text());
    }
}

/// Accepts a message at the SMS gateway and returns the connection without replying.
async fn accept_sms(gateway: &TcpListener) -> TcpStream {
    let (mut stream, _) = gateway.accept().await.unwrap();
    let mut request = Vec::new();
    while !request.windows(5).any(|part| part == b"&sms=") {
        assert!(stream.read_buf(&mut request).await.unwrap() > 0, "the request ended early");
    }
    stream
}

/// A retry that arrives while the SMS is being sent also waits for delivery.
#[tokio::test(flavor = "multi_thread")]
async fn both_attempts_get_the_sms_outcome() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let gateway = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let config = format!(
        "%7B%22URL%22%3A%22http%3A%2F%2F{}%2F%22%2C%22RETURN_SUCCESS%22%3A%22OK%22%7D",
        gateway.local_addr().unwrap()
    );
    let provider = format!("type=sms&name=gateway&class=HttpSMSProvider&timeout=60&config={config}");
    assert_eq!(admin.post("/system/setProvider", &provider).await.value(), true);
    admin.post("/admin/init", "type=sms&serial=S1&pin=mypin&user=alice&phone=555").await;
    for (reply_body, is_issued) in [("NO", false), ("OK", true)] {
        let attempt = || send(&server, "/validate/check", reply_body, "user=alice&pass=mypin");
        let (first, again) = tokio::join!(attempt(), async {
            let mut stream = accept_sms(&gateway).await;
            let answer =
                format!("HTTP/1.1 200 OK\r\ncontent-length: 2\r\nconnection: close\r\n\r\n{reply_body}");
            let (again, sent) = tokio::join!(attempt(), stream.write_all(answer.as_bytes()));
            sent.unwrap();
            again
        });
        let transaction = first.json()["detail"]["transactionid"].clone();
        assert_eq!(
            (transaction.is_string(), first.body),
            (is_issued, again.body),
            "the gateway says {reply_body}"
        );
    }
}
