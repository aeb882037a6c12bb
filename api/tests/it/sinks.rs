//! Event sinks: delivery to small receivers that misbehave on request, and permissions.

use std::time::Duration;

use axum::body::Body;
use http::header::AUTHORIZATION;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::server::{Admin, Server, TEST_TIMEOUT, form_request, wait_until};

pub(crate) const OK: &str = "204 No Content";

pub(crate) struct Receiver(TcpListener);

impl Receiver {
    /// Adds a sink named `siem` that points to a new receiver.
    pub(crate) async fn add(admin: &Admin<'_>, scheme: &str, options: &str) -> Self {
        let receiver = Self(TcpListener::bind("127.0.0.1:0").await.unwrap());
        let address = receiver.0.local_addr().unwrap();
        admin.post("/system/setSink", &format!("name=siem&url={scheme}://{address}&{options}")).await.value();
        receiver
    }

    async fn accept(&self) -> TcpStream {
        timeout(TEST_TIMEOUT, self.0.accept()).await.unwrap().unwrap().0
    }

    /// Answers the next webhook request and returns its payload.
    pub(crate) async fn answer(&self, status: &str) -> Value {
        let (mut stream, mut head) = (BufReader::new(self.accept().await), String::new());
        while stream.read_line(&mut head).await.unwrap() > 2 {}
        assert!(head.starts_with("POST / "), "{head}");
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
        let mut body = vec![0; length.parse().unwrap()];
        stream.read_exact(&mut body).await.unwrap();
        stream.write_all(format!("HTTP/1.1 {status}\r\nconnection: close\r\n\r\n").as_bytes()).await.unwrap();
        serde_json::from_slice(&body).unwrap()
    }

    /// Returns the first data on the next connection, and that connection.
    async fn read_start(&self) -> (String, TcpStream) {
        let (mut stream, mut data) = (self.accept().await, Vec::with_capacity(8192));
        timeout(TEST_TIMEOUT, stream.read_buf(&mut data)).await.unwrap().unwrap();
        (String::from_utf8(data).unwrap(), stream)
    }

    async fn read_and_close_late(&self) -> String {
        let (mut connection, mut text) = (self.accept().await, String::new());
        timeout(TEST_TIMEOUT, connection.read_to_string(&mut text)).await.unwrap().unwrap();
        // This delay is the behavior under test, and any longer one has the same effect.
        sleep(Duration::from_secs(1)).await;
        text
    }

    async fn read_connection(&self) -> String {
        let mut text = String::new();
        timeout(TEST_TIMEOUT, self.accept().await.read_to_string(&mut text)).await.unwrap().unwrap();
        text
    }
}

async fn status(admin: &Admin<'_>) -> Value {
    admin.get("/system/getSinks").await.value()[0].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_webhook_is_reported_and_retried() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    server.post("/validate/check", "user=earlier&pass=1").await;
    let receiver = Receiver::add(&admin, "http", "types=login.*&batch_size=1").await;
    server.post("/validate/check", "user=first&pass=1").await;
    let event = receiver.answer("307 Temporary Redirect\r\nlocation: /elsewhere").await;
    assert_eq!(
        [&event["type"], &event["data"]["user"], &event["data"]["reason"]],
        ["login.failure", "first", "unknown_user"]
    );
    wait_until(async || status(&admin).await["error"].to_string().contains("redirects"), "no error").await;
    let is_lagging = async || {
        let metrics = server.get("/metrics").await.text();
        let lag = metrics.lines().find_map(|line| line.strip_prefix("tessera_sink_lag_seconds{sink=\"1\"} "));
        lag.unwrap() != "0" && metrics.contains("tessera_sink_failing{sink=\"1\"} 1")
    };
    wait_until(is_lagging, "the metrics show no lag").await;
    server.post("/validate/check", "user=second&pass=1").await;
    assert_eq!(receiver.answer(OK).await, event);
    assert_eq!(receiver.answer(OK).await["data"]["user"], "second");
    wait_until(async || status(&admin).await["error"].is_null(), "the error stays").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn event_that_is_too_large_is_named_and_kept() {
    const TOO_LARGE: &str = "413 Content Too Large";
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let receiver = Receiver::add(&admin, "http", "types=login.*&enabled=false").await;
    server.post("/validate/check", "user=first&pass=1").await;
    server.post("/validate/check", "user=second&pass=1").await;
    admin.post("/system/setSink", "name=siem&enabled=true").await.value();
    let events = receiver.answer(TOO_LARGE).await["data"].clone();
    assert_eq!(receiver.answer(OK).await["data"], json!([events[0]]));
    assert_eq!(receiver.answer(TOO_LARGE).await["data"], json!([events[1]]));
    let expected = format!("event {}; raise its size limit", events[1]["sequence"]);
    wait_until(async || status(&admin).await["error"].to_string().contains(&expected), "no error").await;
    assert_eq!(receiver.answer(OK).await["data"], json!([events[1]]));
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_that_retention_overtakes_gets_a_gap_event() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let receiver = Receiver::add(&admin, "http", "types=login.*&enabled=false").await;
    let position = status(&admin).await["position"].as_u64().unwrap();
    admin.post("/system/setConfig", "key=audit.retention_rows&value=10").await.value();
    for _ in 0..20 {
        server.post("/validate/check", "user=nobody&pass=1").await;
    }
    let removed = server.node.trim_audit().await.unwrap();
    wait_until(async || server.node.store().audit_log().anchor().number == removed, "not trimmed").await;
    admin.post("/system/setSink", "name=siem&enabled=true").await.value();
    let gap = receiver.answer(OK).await["data"][0].clone();
    assert_eq!(
        json!([gap["type"], gap["data"]["first_missing"], gap["sequence"]]),
        json!(["sink.gap", position + 1, removed])
    );
    assert_eq!(receiver.answer(OK).await["data"][0]["sequence"], removed + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn sinks_and_retention_continue_after_lost_rows() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let receiver = Receiver::add(&admin, "http", "types=login.*,audit.gap&batch_size=1&enabled=false").await;
    let position = status(&admin).await["position"].as_u64().unwrap();
    server.post("/validate/check", "user=lost&pass=1").await;
    server.node.store().snapshot().await.unwrap();
    wait_until(async || server.node.store().status().snapshot_index > 0, "no snapshot").await;
    let server = server.restart(|data| std::fs::remove_dir_all(data.join("history")).unwrap()).await;
    wait_until(async || server.node.audit_log().await.is_ok(), "no gap is recorded").await;

    let admin = server.admin().await;
    admin.post("/system/setSink", "name=siem&enabled=true").await.value();
    server.post("/validate/check", "user=later&pass=1").await;
    let gap = receiver.answer(OK).await;
    assert_eq!(json!([gap["type"], gap["data"]["first_missing"]]), json!(["sink.gap", position + 1]));
    assert_eq!(receiver.answer(OK).await["type"], "audit.gap");
    assert_eq!(receiver.answer(OK).await["data"]["user"], "later");
    assert_eq!(admin.get("/cluster/history").await.value()["fault"]["row"], 1, "a gap is also a fault");
    let page = admin.get("/manage/audit").await.text();
    assert!(page.contains("The log reaches back to") && page.contains("Lost entries"));
    assert_eq!(admin.get("/audit/status").await.value()["gaps"][0]["last"], gap["sequence"]);

    admin.post("/system/setConfig", "audit.retention_rows=2&audit.retention_days=1").await.value();
    assert!(server.node.trim_audit().await.unwrap() > gap["sequence"].as_u64().unwrap());
    assert_eq!(admin.get("/cluster/history").await.value()["fault"], Value::Null);
    assert_eq!(admin.get("/audit/status").await.value()["gaps"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn syslog_is_repeated_until_the_server_outlives_reading_it() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let receiver = Receiver::add(&admin, "tcp", "types=config.sink&framing=newline").await;
    // The server dies with the event in its socket buffer.
    receiver.accept().await.peek(&mut [0]).await.unwrap();
    // It dies right after reading the event.
    let message = receiver.read_connection().await;
    drop(receiver.accept().await);
    assert!(message.contains(" config.sink - {") && message.ends_with("}\n"), "{message}");
    assert_eq!(receiver.read_connection().await, message);
    while !receiver.read_connection().await.is_empty() {}
    wait_until(async || status(&admin).await["error"].is_null(), "not confirmed").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn strict_confirmation_repeats_events_after_a_late_close() {
    let check = async |framing: &str| {
        let server = Server::start().await;
        let options = format!("types=config.sink&framing={framing}&strict_confirmation=true");
        let receiver = Receiver::add(&server.admin().await, "tcp", &options).await;
        let message = receiver.read_and_close_late().await;
        assert!(message.contains("system/setSink"), "{message}");
        assert_eq!(receiver.read_start().await.0, message, "{framing}");
    };
    tokio::join!(Box::pin(check("newline")), Box::pin(check("octet-counting")));
}

#[tokio::test(flavor = "multi_thread")]
async fn server_that_closes_late_gets_one_copy_by_default() {
    let check = async |framing: &str| {
        let server = Server::start().await;
        let admin = server.admin().await;
        let receiver = Receiver::add(&admin, "tcp", &format!("types=config.sink&framing={framing}")).await;
        let start = status(&admin).await["position"].clone();
        assert_eq!(receiver.read_and_close_late().await.matches("system/setSink").count(), 1, "{framing}");
        assert_eq!(receiver.read_connection().await, "", "{framing}");
        wait_until(async || status(&admin).await["position"] != start, "not confirmed").await;
        assert_eq!(status(&admin).await["framing_in_use"], framing.replace("auto", "newline"));
    };
    tokio::join!(Box::pin(check("auto")), Box::pin(check("bsd")), Box::pin(check("octet-counting")));
}

#[tokio::test(flavor = "multi_thread")]
async fn syslog_is_shown_as_unconfirmed() {
    let check = async |is_strict: bool| {
        let server = Server::start().await;
        let admin = server.admin().await;
        let options = format!("types=token.*&framing=newline&strict_confirmation={is_strict}");
        let receiver = Receiver::add(&admin, "tcp", &options).await;
        // Like a proxy without a server, the receiver discards the event.
        let (test, _) = tokio::join!(admin.post("/system/testSink", "name=siem"), receiver.read_connection());
        for reply in [test.value(), status(&admin).await] {
            assert_eq!(
                json!([reply["error"], reply["acknowledged"], reply["strict_confirmation"]]),
                json!([null, false, is_strict])
            );
        }
        let page = admin.get("/manage/sinks").await.text();
        assert!(page.contains(">Unconfirmed<") && !page.contains(">Active<"), "{page}");
        assert_eq!(page.contains("· Strict confirmation"), is_strict);
        assert_eq!(page.contains("turn on strict confirmation"), !is_strict);
    };
    tokio::join!(Box::pin(check(false)), Box::pin(check(true)));
}

#[tokio::test(flavor = "multi_thread")]
async fn server_that_rejects_lines_gets_the_events_once_octets_are_counted() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let receiver = Receiver::add(&admin, "tcp", "types=login.*").await;
    server.post("/validate/check", "user=first&pass=1").await;
    let line = receiver.read_start().await.0;
    assert!(line.starts_with('<') && line.contains("first"), "{line}");
    let is_reported = async || status(&admin).await["error"].to_string().contains("another framing");
    wait_until(is_reported, "no error").await;
    admin.post("/system/setSink", "name=siem&framing=octet-counting").await.value();
    let mut text = line.clone();
    while text.is_empty() || text == line {
        text = receiver.read_start().await.0;
    }
    assert_eq!(text, format!("{} {}", line.len() - 1, line.trim_end()));
}

#[tokio::test(flavor = "multi_thread")]
async fn token_lock_is_reported_once() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "").await;
    let receiver = Receiver::add(&admin, "http", "types=token.lock*,token.unlock&batch_size=1").await;
    for _ in 0..12 {
        server.post("/validate/check_s", "serial=H1&pass=000000").await;
    }
    admin.post("/admin/reset", "serial=H1").await.value();
    for expected in ["token.lock", "token.unlock"] {
        let event = receiver.answer(OK).await;
        assert_eq!([&event["type"], &event["data"]["serial"]], [expected, "H1"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_is_told_who_removed_it() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let receiver = Receiver::add(&admin, "http", "types=config.sink&batch_size=1").await;
    assert_eq!(receiver.answer(OK).await["data"]["action"], "system/setSink");
    admin.post("/system/delSink", "name=siem").await.value();
    let event = receiver.answer(OK).await;
    assert_eq!(event["data"]["action"], "system/delSink");
    assert!(event["data"]["administrator"].as_str().unwrap().starts_with("admin@"));
}

#[tokio::test(flavor = "multi_thread")]
async fn api_key_needs_the_audit_scope_and_never_sees_secrets() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let _receiver = Receiver::add(&admin, "http", "enabled=false&authorization=hunter2").await;
    for (name, scopes, is_allowed) in [("a", "system", false), ("b", "system,audit:read", true)] {
        let key = admin.post("/admins/keys/create", &format!("name={name}&scope={scopes}")).await.value();
        let request = form_request("/system/setSink")
            .header(AUTHORIZATION, format!("Bearer {}", key["key"].as_str().unwrap()));
        let reply = server.send(request.body(Body::from("name=siem&types=token.*")).unwrap()).await;
        assert_eq!(reply.json()["result"]["status"], is_allowed, "{}", reply.text());
    }
    for path in ["/system/getSinks", "/audit/search", "/manage/sinks?ask=edit&about=siem"] {
        let text = admin.get(path).await.text();
        assert!(text.contains("siem") && !text.contains("hunter2") && !text.contains("whsec_"), "{path}");
    }
}

#[tokio::test]
async fn no_part_of_a_list_is_lost() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let sink = "name=siem&url=tcp://127.0.0.1:9&enabled=false";
    admin.post("/system/setSink", &format!("{sink}&types[]=login.*&types[]=token.*")).await.value();
    assert_eq!(admin.get("/system/getSinks").await.value()[0]["types"], json!(["login.*", "token.*"]));
    for (path, form, advice) in [
        ("/system/setSink", format!("{sink}&type=login.*"), "unknown parameter"),
        ("/system/setSink", format!("{sink}&types=login.*&types=token.*"), "use 'types[]'"),
        ("/system/setSink", format!("{sink}&types=login.*&types[]=token.*"), "use 'types[]'"),
        ("/admins/roles/set", "username=admin&role=owner&realms[0]=a".to_owned(), "unknown parameter"),
        ("/admins/roles/set", "username=admin&role=owner&Realms=a".to_owned(), "unknown parameter"),
        ("/admins/roles/set", "username=admin&role=owner&only_in=a".to_owned(), "unknown parameter"),
        ("/system/setApplication", "name=a&type=api&methods=totp&methods=push".to_owned(), "use 'methods[]'"),
    ] {
        let reply = admin.post(path, &form).await.text();
        assert!(reply.contains(advice), "{reply}");
    }
}
