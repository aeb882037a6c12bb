//! Runs the Python scripts in this directory.

use std::path::Path;
use std::process::Command;

use crate::tools::python;

/// Fails the test unless the script succeeds. The script can import the library in `tests/harness`.
#[track_caller]
pub(crate) fn run_script(name: &str, arguments: &[&str]) {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let mut command = Command::new(python());
    command.arg("-B").arg(tests.join("it").join(name)).args(arguments);
    command.env("PYTHONPATH", &tests).env("TESSERA_BIN", env!("CARGO_BIN_EXE_tessera"));
    assert!(command.status().unwrap().success(), "{command:?} failed");
}
