//! The log of a running node.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::dev::{Dev, PASSWORD, is_ready, json};
use crate::ports::free_ports;
use crate::support::{PATIENCE, tessera};

const ID: &str = "gateway-7.42";
const GIVEN_UP: &str = "a server does not answer";
/// Longer than a server may take before it counts as silent, and much shorter than the node's timeout.
const SILENCE: Duration = Duration::from_millis(1300);

/// Starts a server that closes each connection after [`SILENCE`] without an answer; returns its URL.
fn silent_server() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for _connection in listener.incoming() {
            std::thread::park_timeout(SILENCE);
        }
    });
    url
}

/// Two lines of a node that was started with this format: the request's own task writes the first, and the task that asks a
/// silent server the second.
fn lines(config: &str, http: &str, format: &str, log: &Path) -> [String; 2] {
    let mut server = tessera(&["server", "--config", config]);
    server.env("TESSERA_LOG_FORMAT", format).env("TESSERA_LOG_LEVEL", "warn,tessera_api=debug");
    server.stderr(File::create(log).unwrap());
    let _running = Dev::spawn(server);
    let begin = Instant::now();
    while !is_ready(http) {
        assert!(begin.elapsed() < PATIENCE, "{}", fs::read_to_string(log).unwrap());
        std::thread::park_timeout(Duration::from_millis(20));
    }
    while begin.elapsed() < PATIENCE && !fs::read_to_string(log).unwrap().contains(GIVEN_UP) {
        let mut node = TcpStream::connect(format!("127.0.0.1:{http}")).unwrap();
        write!(node, "GET /validate/check?serial=FAR&pass=1123456 HTTP/1.0\r\nX-Request-Id: {ID}\r\n\r\n")
            .unwrap();
        node.read_to_end(&mut Vec::new()).unwrap();
    }
    let lines = fs::read_to_string(log).unwrap();
    ["request answered", GIVEN_UP].map(|text| {
        let line = lines.lines().find(|line| line.contains(ID) && line.contains(text));
        line.unwrap_or_else(|| panic!("{lines}")).to_owned()
    })
}

/// As docs/monitoring.md shows it.
#[test]
fn lines_name_their_request_in_both_formats() {
    let place = tempfile::tempdir().unwrap();
    let (folder, log) = (place.path().join("cluster"), place.path().join("log"));
    let first = free_ports(2);
    let (http, cluster) = (first.to_string(), (first + 1).to_string());
    let mut dev = Dev::start(
        &folder,
        &["--no-demo", "--admin-password", PASSWORD, "--http-port", &http, "--cluster-port", &cluster],
    );
    dev.ready();
    let silent = format!("remote.server={}", silent_server());
    let url = format!("http://127.0.0.1:{http}");
    json(&["login", "--url", &url, "--user", "admin", "--password", PASSWORD, "--json"], place.path());
    let remote =
        ["token", "init", "--type=remote", "--serial=FAR", "--pin=1", "--json", "--param=remote.serial=X"];
    json(&[&remote[..], &["--param", &silent]].concat(), place.path());
    let made: Value = serde_json::from_slice(&fs::read(folder.join("cluster.json")).unwrap()).unwrap();
    dev.stop();
    let config = made["nodes"][0]["config"].as_str().unwrap();

    let [answered, given_up] = lines(config, &http, "json", &log).map(|line| line.parse::<Value>().unwrap());
    let span = json!({"endpoint": "/validate/check", "request.id": ID, "name": "request"});
    assert_eq!((&answered["span"], &given_up["span"], &answered["status"]), (&span, &span, &json!(200)));
    let span = format!(r#"request{{request.id={ID} endpoint="/validate/check"}}: "#);
    for (line, level) in lines(config, &http, "text", &log).iter().zip(["DEBUG", "WARN"]) {
        assert!(line.contains(&format!("{level} {span}tessera_")), "{line}");
    }
}
