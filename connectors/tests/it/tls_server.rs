//! An `openssl s_server` with a certificate from a private CA.

use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use super::message::certificates;
use super::support::require;

/// Replies to every request with a status page, and runs until dropped.
pub(crate) struct TlsServer {
    process: Child,
    /// Host and port.
    pub(crate) address: String,
    dir: tempfile::TempDir,
}

impl TlsServer {
    pub(crate) fn start() -> Self {
        require("openssl", "version");
        let dir = tempfile::tempdir().unwrap();
        let [ca, certificate, key] = certificates();
        for (name, pem) in [("ca.pem", ca), ("tls.pem", certificate), ("key.pem", key)] {
            std::fs::write(dir.path().join(name), pem).unwrap();
        }
        let arguments = ["s_server", "-accept", "127.0.0.1:0", "-www", "-cert", "tls.pem", "-key", "key.pem"];
        let mut process = Command::new("openssl")
            .args(arguments)
            .current_dir(dir.path())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines().map_while(Result::ok);
        let address = lines.find_map(|line| Some(line.strip_prefix("ACCEPT ")?.to_owned())).unwrap();
        Self { process, address, dir }
    }

    pub(crate) fn ca_file(&self) -> PathBuf {
        self.dir.path().join("ca.pem")
    }
}

impl Drop for TlsServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
