//! Tests the log output of a running node.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::dev::{Dev, PASSWORD, cluster_file, is_ready, json};
use crate::support::{WAIT_TIMEOUT, tessera};

const REQUEST_ID: &str = "gateway-7.42";
const UNRESPONSIVE_MSG: &str = "server is unresponsive";
/// Long enough for a server to count as unresponsive, and much shorter than the node's timeout.
const RESPONSE_DELAY: Duration = Duration::from_millis(1300);

/// Starts a server that closes each connection after [`RESPONSE_DELAY`] without responding; returns its URL.
fn unresponsive_server() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for _connection in listener.incoming() {
            std::thread::park_timeout(RESPONSE_DELAY);
        }
    });
    url
}

/// Starts a node with the given log format and returns two log lines: one from the request's own task, and one from the
/// task that calls an unresponsive server.
fn capture_log_lines(config: &str, http: &str, format: &str, log: &Path) -> [String; 2] {
    let mut server = tessera(&["server", "--config", config]);
    server.env("TESSERA_LOG_FORMAT", format).env("TESSERA_LOG_LEVEL", "warn,tessera_api=debug");
    server.stderr(File::create(log).unwrap());
    let _process = Dev::spawn(server);
    let started = Instant::now();
    while !is_ready(http) {
        assert!(started.elapsed() < WAIT_TIMEOUT, "{}", fs::read_to_string(log).unwrap());
        std::thread::park_timeout(Duration::from_millis(20));
    }
    while started.elapsed() < WAIT_TIMEOUT && !fs::read_to_string(log).unwrap().contains(UNRESPONSIVE_MSG) {
        let mut node = TcpStream::connect(format!("127.0.0.1:{http}")).unwrap();
        write!(
            node,
            "GET /validate/check?serial=FAR&pass=1123456 HTTP/1.0\r\nX-Request-Id: {REQUEST_ID}\r\n\r\n"
        )
        .unwrap();
        node.read_to_end(&mut Vec::new()).unwrap();
    }
    let lines = fs::read_to_string(log).unwrap();
    ["request answered", UNRESPONSIVE_MSG].map(|text| {
        let line = lines.lines().find(|line| line.contains(REQUEST_ID) && line.contains(text));
        line.unwrap_or_else(|| panic!("{lines}")).to_owned()
    })
}

/// Checks the formats described in docs/operations/monitoring.md.
#[test]
fn log_lines_include_the_request_id_in_both_formats() {
    let temp = tempfile::tempdir().unwrap();
    let (directory, log) = (temp.path().join("cluster"), temp.path().join("log"));
    let (dev, http) = Dev::serve(&directory, &["--no-demo"], &[]);
    let http = http.to_string();
    let server = format!("remote.server={}", unresponsive_server());
    let url = format!("http://127.0.0.1:{http}");
    json(&["login", "--url", &url, "--user", "admin", "--password", PASSWORD, "--json"], temp.path());
    let remote =
        ["token", "init", "--type=remote", "--serial=FAR", "--pin=1", "--json", "--param=remote.serial=X"];
    json(&[&remote[..], &["--param", &server]].concat(), temp.path());
    let cluster_file = cluster_file(&directory);
    dev.stop();
    let config = cluster_file["nodes"][0]["config"].as_str().unwrap();

    let [answered, unresponsive] =
        capture_log_lines(config, &http, "json", &log).map(|line| line.parse::<Value>().unwrap());
    let span = json!({"endpoint": "/validate/check", "request.id": REQUEST_ID, "name": "request"});
    assert_eq!((&answered["span"], &unresponsive["span"], &answered["status"]), (&span, &span, &json!(200)));
    let span = format!(r#"request{{request.id={REQUEST_ID} endpoint="/validate/check"}}: "#);
    for (line, level) in capture_log_lines(config, &http, "text", &log).iter().zip(["DEBUG", "WARN"]) {
        assert!(line.contains(&format!("{level} {span}tessera_")), "{line}");
    }
}
