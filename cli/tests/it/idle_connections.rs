//! Tests how the server handles clients that connect but send nothing.

use std::net::TcpStream;
use std::process::Command;
use std::time::Instant;

use tessera_test_ports::free_ports;

use crate::dev::{Dev, PASSWORD, command, is_ready, json};
use crate::support::WAIT_TIMEOUT;

/// Lowers the open file limit for the node, which needs a few hundred descriptors itself.
const ULIMIT_WRAPPER: &str = "ulimit -n 600; exec \"$0\" \"$@\"";

/// Wraps a command so that it runs under [`ULIMIT_WRAPPER`].
fn with_file_limit(command: &Command) -> Command {
    let mut limited = Command::new("/bin/sh");
    limited.args(["-c", ULIMIT_WRAPPER]).arg(command.get_program()).args(command.get_args());
    for (name, _) in command.get_envs().filter(|(_, value)| value.is_none()) {
        limited.env_remove(name);
    }
    limited
}

#[test]
fn idle_connections_neither_crash_a_node_nor_block_clients() {
    let temp = tempfile::tempdir().unwrap();
    let (directory, home) = (temp.path().join("cluster"), temp.path().join("home"));
    let first = free_ports(2);
    let (http, cluster) = (first.to_string(), (first + 1).to_string());
    let options =
        ["--no-demo", "--admin-password", PASSWORD, "--http-port", &http, "--cluster-port", &cluster];
    let mut dev = Dev::spawn(with_file_limit(&command(&directory, &options)));
    dev.wait_until_ready();

    let idle: Vec<TcpStream> =
        (0..1000).filter_map(|_| TcpStream::connect(("127.0.0.1", first)).ok()).collect();
    assert!(idle.len() > 600, "{} connections", idle.len());
    let started = Instant::now();
    while !is_ready(&http) {
        assert!(started.elapsed() < WAIT_TIMEOUT, "timed out waiting for a response");
    }
    let url = format!("http://127.0.0.1:{http}");
    json(&["cluster", "snapshot", "--url", &url, "--user", "admin", "--password", PASSWORD, "--json"], &home);
    assert!(is_ready(&http), "the node ran out of file descriptors during the snapshot");
    dev.stop();
}
