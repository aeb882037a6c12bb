//! Utilities for running the `tessera` binary in tests.

use std::net::{TcpListener, TcpStream};
use std::process::{Command, Output};
use std::time::Duration;

/// How long a test waits for a condition or a reply. The limit exists only to keep tests from hanging.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
/// The request timeout for commands, equal to [`WAIT_TIMEOUT`].
pub(crate) const TIMEOUT_ARG: &str = "--timeout=120";

/// Builds a `tessera` command, isolated from the developer's environment.
pub(crate) fn tessera(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_tessera"));
    command.args(arguments);
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("TESSERA_") {
            command.env_remove(name);
        }
    }
    command
}

/// An address that refuses connections for as long as this value exists. The port is held by the client end of a
/// connection, so it is reserved but nothing listens on it.
pub(crate) struct ClosedPort {
    pub(crate) address: String,
    _sockets: (TcpListener, TcpStream),
}

impl ClosedPort {
    pub(crate) fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        Self { address: stream.local_addr().unwrap().to_string(), _sockets: (listener, stream) }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}

pub(crate) fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

pub(crate) fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}
