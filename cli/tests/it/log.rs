//! The log of a running node.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::dev::{Dev, PATIENCE, free_ports, is_ready};
use crate::support::tessera;

const ID: &str = "gateway-7.42";

/// The line in which a node, started with this format, tells that it has answered a request.
fn answered(config: &str, http: &str, format: &str, log: &Path) -> String {
    let mut server = tessera(&["server", "--config", config]);
    server.env("TESSERA_LOG_FORMAT", format).env("TESSERA_LOG_LEVEL", "warn,tessera_api=debug");
    server.stderr(File::create(log).unwrap());
    let _running = Dev::spawn(server);
    let begin = Instant::now();
    while !is_ready(http) {
        assert!(begin.elapsed() < PATIENCE, "{}", fs::read_to_string(log).unwrap());
        std::thread::park_timeout(Duration::from_millis(20));
    }
    let mut node = TcpStream::connect(format!("127.0.0.1:{http}")).unwrap();
    write!(node, "GET /validate/check?user=nobody&pass=1 HTTP/1.0\r\nX-Request-Id: {ID}\r\n\r\n").unwrap();
    node.read_to_end(&mut Vec::new()).unwrap();
    let lines = fs::read_to_string(log).unwrap();
    let line = lines.lines().find(|line| line.contains(ID) && line.contains("request answered"));
    line.unwrap_or_else(|| panic!("{lines}")).to_owned()
}

/// As docs/monitoring.md shows it.
#[test]
fn lines_name_their_request_in_both_formats() {
    let place = tempfile::tempdir().unwrap();
    let (folder, log) = (place.path().join("cluster"), place.path().join("log"));
    let first = free_ports(2);
    let (http, cluster) = (first.to_string(), (first + 1).to_string());
    let mut dev = Dev::start(&folder, &["--no-demo", "--http-port", &http, "--cluster-port", &cluster]);
    dev.ready();
    let made: Value = serde_json::from_slice(&fs::read(folder.join("cluster.json")).unwrap()).unwrap();
    dev.stop();
    let config = made["nodes"][0]["config"].as_str().unwrap();

    let line: Value = serde_json::from_str(&answered(config, &http, "json", &log)).unwrap();
    assert_eq!(line["span"], json!({"endpoint": "/validate/check", "request.id": ID, "name": "request"}));
    assert_eq!(line["status"], 200);
    let line = answered(config, &http, "text", &log);
    assert!(
        line.contains(&format!(r#"DEBUG request{{request.id={ID} endpoint="/validate/check"}}: "#)),
        "{line}"
    );
}
