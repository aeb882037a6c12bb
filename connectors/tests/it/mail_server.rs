//! Runs `mail_server.py`, which documents the options.

use std::io::{BufRead as _, BufReader, Lines};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::Value;

pub(crate) struct MailServer {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    pub(crate) port: u16,
}

impl MailServer {
    pub(crate) fn start(options: &Value) -> Self {
        // Use the system Python: `aiosmtpd` is installed as a Debian package, so it is not available in a virtual
        // environment.
        let mut process = Command::new("/usr/bin/python3")
            .args(["-c", include_str!("mail_server.py"), &options.to_string()])
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut output = BufReader::new(process.stdout.take().unwrap()).lines();
        let port =
            output.next().unwrap_or_else(|| panic!("aiosmtpd failed to start; `./test servers` installs it"));
        Self { process, output, port: port.unwrap().parse().unwrap() }
    }

    /// Stops the server and returns the emails that it has accepted.
    pub(crate) fn finish(mut self) -> Vec<Value> {
        self.process.kill().unwrap();
        self.output.by_ref().map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect()
    }
}

impl Drop for MailServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
