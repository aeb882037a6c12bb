//! Tests pairing, login approval and login denial on three nodes, using an independent simulation of the phone app.

use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::script::run_script;
use crate::tools::{python, require_program};

fn run_on_three_nodes(script: &str, arguments: &[&str]) {
    require_program(python(), &["-c", "import nacl, cryptography"]);
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "phones", 3);
    let urls: Vec<&str> = env.urls.iter().map(String::as_str).collect();
    run_script(script, &[arguments, urls.as_slice()].concat());
    env.stop();
}

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn a_qr_token_pairs_and_answers_challenges_on_any_node() {
    run_on_three_nodes("phones.py", &["qr", PASSWORD]);
}

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn the_linotp_push_app_pairs_and_answers_challenges_on_any_node() {
    run_on_three_nodes("phones.py", &["push", PASSWORD]);
}

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn the_privacyidea_app_pairs_and_answers_challenges_on_any_node() {
    run_on_three_nodes("phones.py", &["privacyidea", PASSWORD]);
}

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn devices_keep_working_after_a_migration_from_linotp() {
    run_on_three_nodes("linotp_devices.py", &[PASSWORD]);
}
