//! Runs commands as an administrator, either on a terminal or as a script.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::dev::run;
use crate::dev_cluster::PASSWORD;
use crate::support::{TIMEOUT_ARG, stderr, stdout, tessera};

/// Runs a command on a pseudo-terminal and answers each prompt (`^C` sends Ctrl-C). Prints the terminal's
/// output, and `NO ECHO` if echo was left disabled.
const PTY_SCRIPT: &str = r"
import os, pty, sys, termios
answers = sys.argv[1].split('|')
child, terminal = pty.fork()
if child == 0:
    os.execv(sys.argv[2], sys.argv[2:])
shown = b''
while True:
    try:
        data = os.read(terminal, 4096)
    except OSError:
        break
    if not data:
        break
    shown += data
    if shown.endswith((b': ', b'[y/N] ')) and answers:
        answer = answers.pop(0)
        os.write(terminal, b'\x03' if answer == '^C' else answer.encode() + b'\n')
if not termios.tcgetattr(terminal)[3] & termios.ECHO:
    shown += b'NO ECHO'
sys.stdout.buffer.write(shown)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
";

/// An administrator with their own home directory.
pub(crate) struct Operator<'a> {
    pub(crate) home: &'a Path,
    /// The value for `TESSERA_URL`; empty leaves the variable unset.
    pub(crate) url: &'a str,
}

impl Operator<'_> {
    /// Runs a command on a terminal and returns the exit code and screen contents.
    pub(crate) fn run_on_terminal(&self, arguments: &[&str], answers: &str) -> (Option<i32>, String) {
        let program = tessera(arguments);
        let mut python = Command::new("python3");
        python
            .args(["-c", PTY_SCRIPT, answers])
            .arg(program.get_program())
            .args(program.get_args())
            .arg(TIMEOUT_ARG);
        if !self.url.is_empty() {
            python.env("TESSERA_URL", self.url);
        }
        let output = python.env("XDG_STATE_HOME", self.home).output();
        let output = output
            .unwrap_or_else(|error| panic!("this test needs python3; `./test servers` installs it: {error}"));
        (output.status.code(), stdout(&output))
    }

    /// Logs in as `admin` without a terminal.
    #[track_caller]
    pub(crate) fn log_in(&self) {
        self.run_ok(&["login", "--user", "admin", "--password", PASSWORD]);
    }

    /// Runs a command without a terminal, expects success and returns its output.
    #[track_caller]
    pub(crate) fn run_ok(&self, arguments: &[&str]) -> String {
        let output = run(&[arguments, &["--url", self.url]].concat(), self.home);
        assert!(output.status.success(), "{arguments:?}: {}", stderr(&output));
        stdout(&output)
    }

    /// Runs a command without a terminal and returns the exit code, standard output and standard error.
    pub(crate) fn run_script(&self, arguments: &[&str]) -> (Option<i32>, String, String) {
        let output = run(&[arguments, &["--url", self.url]].concat(), self.home);
        (output.status.code(), stdout(&output), stderr(&output))
    }

    #[track_caller]
    pub(crate) fn serials(&self, arguments: &[&str]) -> Vec<String> {
        let text =
            self.run_ok(&[&["token", "list", "--sort", "TokenSerialnumber", "--json"], arguments].concat());
        let rows: Vec<Value> = serde_json::from_str(&text).unwrap();
        rows.iter().map(|row| row["serial"].as_str().unwrap().to_owned()).collect()
    }
}
