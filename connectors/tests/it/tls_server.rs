//! An `openssl s_server` with a certificate from a private CA.

use std::io::BufRead as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::message::certificates;
use super::support::{ServerProcess, require_program};

/// A TLS test server that replies to every request with a status page and runs until dropped.
pub(crate) struct TlsServer {
    _process: ServerProcess,
    /// Host and port.
    pub(crate) address: String,
    dir: tempfile::TempDir,
}

impl TlsServer {
    pub(crate) fn start() -> Self {
        require_program("openssl", "version");
        let dir = tempfile::tempdir().unwrap();
        let [ca, certificate, key] = certificates();
        for (name, pem) in [("ca.pem", ca), ("tls.pem", certificate), ("key.pem", key)] {
            std::fs::write(dir.path().join(name), pem).unwrap();
        }
        let arguments = ["s_server", "-accept", "127.0.0.1:0", "-www", "-cert", "tls.pem", "-key", "key.pem"];
        let mut command = Command::new("openssl");
        command.args(arguments).current_dir(dir.path()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = ServerProcess::spawn(&mut command);
        let mut lines = process.output().lines().map_while(Result::ok);
        let address = lines.find_map(|line| Some(line.strip_prefix("ACCEPT ")?.to_owned())).unwrap();
        Self { _process: process, address, dir }
    }

    pub(crate) fn ca_file(&self) -> PathBuf {
        self.dir.path().join("ca.pem")
    }
}
