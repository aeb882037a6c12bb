//! Wrapped key files with shell commands. `cli/tests/system/test_hsm.py` tests whole clusters with a PKCS#11 token.

use std::time::Duration;

use tessera_connectors::error_chain;
use tessera_node::config::{KeyWrapSource, key_wrap_section};
use tessera_node::keys::key_wrap::{Backend, CommandLine, KeyWrap};
use tessera_node::keys::{ClusterKeys, KeyLineProblem, StoredKeys};

const ROT13: &str = "tr A-Za-z N-ZA-Mn-za-m";
/// Written with Python's `cryptography` and `zlib`; [`ROT13`] wraps its data key. It pins the file format.
const GOLDEN: &str = include_str!("../golden/wrapped.key");

fn commands(wrap: &str, unwrap: &str) -> KeyWrap {
    let shell =
        |script: &str| CommandLine { program: "/bin/sh".into(), arguments: vec!["-c".into(), script.into()] };
    let backend = Backend::Command { wrap: Some(shell(wrap)), unwrap: shell(unwrap) };
    KeyWrap { backend, timeout: Duration::from_secs(120) }
}

fn wrap_error(wrap: &KeyWrap) -> String {
    error_chain(&StoredKeys::new(ClusterKeys::generate().unwrap(), Some(wrap)).unwrap_err())
}

fn load(text: &str) -> Result<Option<KeyWrap>, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    KeyWrapSource::new(file.path(), []).load().map_err(|error| error.to_string())
}

#[test]
fn a_stored_file_opens_also_after_a_windows_editor_saved_it() {
    for text in [GOLDEN.to_owned(), format!("\u{feff}{}", GOLDEN.replace('\n', "\r\n"))] {
        let stored = StoredKeys::parse(&text).unwrap();
        let keys = stored.open(Some(&commands(ROT13, ROT13))).unwrap();
        assert!(keys.text().ends_with(&format!("key 1 {}\n", "5a".repeat(32))));
        assert!(error_chain(&stored.open(None).unwrap_err()).contains("no [key_wrap] section"));
    }
}

#[test]
fn corruption_is_detected_without_unwrapping() {
    for position in GOLDEN.find("method").unwrap()..GOLDEN.len() - 1 {
        let mut bytes = GOLDEN.as_bytes().to_vec();
        *bytes.get_mut(position).unwrap() ^= 1;
        for text in [std::str::from_utf8(&bytes).unwrap(), &GOLDEN[..position]] {
            assert_eq!(StoredKeys::parse(text).unwrap_err().1, KeyLineProblem::CorruptWrapping);
        }
    }
}

#[test]
fn wrapping_fails_unless_the_commands_encrypt_and_decrypt() {
    StoredKeys::new(ClusterKeys::generate().unwrap(), Some(&commands(ROT13, ROT13))).unwrap();
    for (wrap, unwrap, expected) in [
        ("cat", "cat", "did not encrypt its input"),
        ("base64 -d", "base64", "did not encrypt its input"),
        ("true", "true", "did not encrypt its input"),
        (ROT13, "echo hello", "did not return a key"),
        (ROT13, "head -c 32 /dev/zero | base64", "wrapped with a different key"),
        (ROT13, "echo Vault is sealed >&2; exit 2", "(exit status: 2): Vault is sealed"),
        (ROT13, "kill -KILL $$", "SIGKILL"),
        ("yes", ROT13, "output exceeds 16384 bytes"),
        ("echo bad input=$(cat) given >&2; exit 1", ROT13, "bad [redacted] given"),
    ] {
        let message = wrap_error(&commands(wrap, unwrap));
        assert!(message.contains(expected), "{wrap}, {unwrap}: {message}");
    }
}

#[test]
fn a_hung_command_times_out() {
    let wrap = KeyWrap { timeout: Duration::from_millis(50), ..commands("sleep 3600 | cat", ROT13) };
    assert!(wrap_error(&wrap).contains("timed out"));
}

#[test]
fn settings_are_validated_and_written_back_unchanged() {
    const TOKEN: &str =
        "pkcs11_module = 'm.so'\npkcs11_token = 'a \"b\"'\npkcs11_key = 'k'\npkcs11_pin_file = 'pin'";
    assert_eq!(load("[node]\nid = 1"), Ok(None));
    for settings in [TOKEN, "unwrap_command = ['/bin/x', 'a\\b']\ntimeout_seconds = 7"] {
        let wrap = load(&format!("[key_wrap]\n{settings}")).unwrap().unwrap();
        assert_eq!(load(&key_wrap_section(&wrap)), Ok(Some(wrap)));
    }
    for (settings, expected) in [
        ("pkcs11_module = 'm.so'", "key_wrap.pkcs11_pin_file: is missing"),
        ("wrap_command = ['/bin/x']", "key_wrap.unwrap_command: is missing"),
        ("unwrap_command = ['vault']", "absolute path"),
        ("unwrap_command = []", "absolute path"),
        ("unwrap_command = '/bin/x y'", "a list of strings"),
        ("module = 'm.so'", "key_wrap.module: unknown key"),
        ("pkcs11_key = 'k'\nunwrap_command = ['/bin/x']", "conflicts with"),
        ("pkcs11_key =", "not valid TOML"),
    ] {
        let message = load(&format!("[key_wrap]\n{settings}")).unwrap_err();
        assert!(message.contains(expected), "{settings}: {message}");
    }
}
