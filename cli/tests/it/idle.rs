//! Clients that connect and send nothing.

use std::net::TcpStream;
use std::process::Command;
use std::time::Instant;

use crate::dev::{Dev, PASSWORD, is_ready, json};
use crate::ports::free_ports;
use crate::support::{PATIENCE, tessera};

/// The limit of open files for the node, which needs a few hundred itself.
const FILES: &str = "ulimit -n 600; exec \"$0\" \"$@\"";

/// The command with that limit.
fn with_few_files(command: &Command) -> Command {
    let mut limited = Command::new("/bin/sh");
    limited.args(["-c", FILES]).arg(command.get_program()).args(command.get_args());
    for (name, _) in command.get_envs().filter(|(_, value)| value.is_none()) {
        limited.env_remove(name);
    }
    limited
}

#[test]
fn a_thousand_silent_connections_neither_end_a_node_nor_keep_others_out() {
    let place = tempfile::tempdir().unwrap();
    let (folder, home) = (place.path().join("cluster"), place.path().join("home"));
    let first = free_ports(2);
    let (http, cluster) = (first.to_string(), (first + 1).to_string());
    let dev = tessera(&[
        "dev",
        "--no-demo",
        "--data-dir",
        folder.to_str().unwrap(),
        "--admin-password",
        PASSWORD,
        "--http-port",
        &http,
        "--cluster-port",
        &cluster,
    ]);
    let mut dev = Dev::spawn(with_few_files(&dev));
    dev.ready();

    let silent: Vec<TcpStream> =
        (0..1000).filter_map(|_| TcpStream::connect(("127.0.0.1", first)).ok()).collect();
    assert!(silent.len() > 600, "{} connections", silent.len());
    let begun = Instant::now();
    while !is_ready(&http) {
        assert!(begun.elapsed() < PATIENCE, "nobody is served");
    }
    let url = format!("http://127.0.0.1:{http}");
    json(&["cluster", "snapshot", "--url", &url, "--user", "admin", "--password", PASSWORD, "--json"], &home);
    assert!(is_ready(&http), "the node needs files for its snapshot");
    dev.stop();
}
