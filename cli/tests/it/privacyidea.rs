//! Compares the `/privacyidea` endpoints with a real privacyIDEA server.

use std::process::Command;

use crate::dev::{Dev, PASSWORD};
use crate::tools::{python, require_program};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/privacyidea/compare.py");

#[test]
#[ignore = "servers: needs privacyIDEA, oathtool and Python with cryptography"]
fn replies_differ_from_privacyidea_only_as_intended() {
    require_program(python(), &["-c", "import cryptography"]);
    let temp = tempfile::tempdir().unwrap();
    let environment = [("TESSERA_HTTP_COMPATIBILITY", "privacyidea")];
    let (dev, port) = Dev::serve(&temp.path().join("data"), &["--no-demo"], &environment);
    let url = format!("http://127.0.0.1:{port}");
    let arguments = ["-B", SCRIPT, env!("CARGO_BIN_EXE_tessera"), &url, PASSWORD];
    assert!(Command::new(python()).args(arguments).status().unwrap().success());
    dev.stop();
}
