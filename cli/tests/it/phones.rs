//! Tests pairing, login approval and login denial on three nodes, using an independent simulation of the phone app.

use std::process::Command;

use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::tools::{python, require_program};

const PHONE_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/phones.py");

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn phones_can_pair_and_answer_challenges_on_any_node() {
    require_program(python(), &["-c", "import nacl, cryptography"]);
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "phones", 3);
    let output = Command::new(python()).arg(PHONE_SCRIPT).arg(PASSWORD).args(&env.urls).output().unwrap();
    let messages = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}{messages}", String::from_utf8_lossy(&output.stdout));
    env.stop();
}

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn devices_keep_working_after_a_migration_from_linotp() {
    require_program(python(), &["-c", "import nacl, cryptography"]);
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "phones", 3);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/linotp_devices.py");
    let arguments = ["-B", script, env!("CARGO_BIN_EXE_tessera"), PASSWORD];
    assert!(Command::new(python()).args(arguments).args(&env.urls).status().unwrap().success());
    env.stop();
}
