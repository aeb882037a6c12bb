//! External programs needed by the `servers` test tier. Shared with the CLI tests.

use std::ffi::OsString;
use std::process::{Command, Stdio};

/// Fails the test unless the program runs and succeeds with these arguments.
#[track_caller]
pub(crate) fn require_program(program: impl Into<OsString>, arguments: &[&str]) {
    let mut command = Command::new(program.into());
    let output = command.args(arguments).stdin(Stdio::null()).output();
    assert!(
        output.as_ref().is_ok_and(|output| output.status.success()),
        "this test needs {command:?} to work; `./test servers` installs it: {output:?}"
    );
}

/// Returns the Python interpreter that has the test dependencies.
pub(crate) fn python() -> OsString {
    std::env::var_os("TESSERA_PYTHON").unwrap_or_else(|| "python3".into())
}
