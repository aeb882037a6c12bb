//! Phones that share no code with the server pair with tokens, and confirm and decline logins, on three nodes.

use std::process::Command;

use crate::site::{PASSWORD, Site};
use crate::tools::{python, require};

const PHONES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/phones.py");

#[test]
#[ignore = "servers: needs Python with PyNaCl and cryptography"]
fn phones_pair_and_answer_at_any_node() {
    require(python(), &["-c", "import nacl, cryptography"]);
    let place = tempfile::tempdir().unwrap();
    let mut site = Site::start(place.path(), "phones", 3);
    let output = Command::new(python()).arg(PHONES).arg(PASSWORD).args(&site.urls).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}{said}", String::from_utf8_lossy(&output.stdout));
    site.stop();
}
