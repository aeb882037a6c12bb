//! Bulk token changes, OTP lists, and programming hardware tokens.
//!
//! Scripts stand in for the vendor tools and record their input. Yubico's `ykman` checks that the command
//! lines are valid.

use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use data_encoding::{BASE32_NOPAD, HEXLOWER};
use serde_json::{Value, json};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;

use crate::dev::{Dev, PASSWORD};
use crate::support::{TIMEOUT_ARG, stderr, stdout, tessera};
use crate::tools::require_program;

/// A YubiKey's AES key, and an OTP that it generates with the prefix `ecebeeejedecebeg`.
const AES_KEY: &str = "9163508031b20d2fbb1868954e041729";
const AES_OTP: &str = "ecebeeejedecebegfcniufvgvjturjgvinhebbbertjnihit";

struct Fixture {
    temp_dir: tempfile::TempDir,
    url: String,
    dev: Dev,
}

impl Fixture {
    fn open() -> Self {
        let temp = tempfile::tempdir().unwrap();
        let environment = [("TESSERA_HTTP_DISABLED_CONTROLLERS", "")];
        let (dev, http) = Dev::serve(&temp.path().join("cluster"), &["--no-demo"], &environment);
        Self { temp_dir: temp, url: format!("http://127.0.0.1:{http}"), dev }
    }

    /// Runs a command as the administrator, with the given standard input.
    fn run(&self, line: &str, input: &str) -> Output {
        let mut arguments: Vec<&str> = line.split(' ').collect();
        arguments.extend(["--url", &self.url, "--user", "admin", "--password", PASSWORD, TIMEOUT_ARG]);
        let mut child = tessera(&arguments)
            .env("XDG_STATE_HOME", self.temp_dir.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    #[track_caller]
    fn run_ok(&self, line: &str, input: &str) -> String {
        let output = self.run(line, input);
        assert!(output.status.success(), "{line}: {}", stderr(&output));
        stdout(&output)
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run_ok(&format!("{line} --json"), "")).unwrap()
    }

    /// Returns the exit code and error message of a failing command.
    #[track_caller]
    fn run_failing(&self, line: &str) -> (Option<i32>, String) {
        let output = self.run(line, "");
        assert!(!output.status.success(), "{line}: {}", stdout(&output));
        (output.status.code(), stderr(&output))
    }

    fn is_accepted(&self, serial: &str, pass: &str) -> bool {
        self.run(&format!("token check --serial {serial} {pass}"), "").status.success()
    }

    /// Writes an executable shell script that stands in for a vendor tool.
    fn script(&self, name: &str, body: &str) -> PathBuf {
        let path = self.temp_dir.path().join(name);
        std::fs::write(&path, format!("#!/bin/sh\ncd \"$(dirname \"$0\")\"\n{body}")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        path
    }

    fn read_recording(&self, name: &str) -> String {
        std::fs::read_to_string(self.temp_dir.path().join(name)).unwrap()
    }
}

#[test]
fn bulk_changes_otp_lists_and_device_programming_work() {
    let fixture = Fixture::open();
    change_by_filter(&fixture);
    list_next_otps(&fixture);
    program_yubikeys(&fixture, first_otp);
    program_etokens(&fixture, first_otp);
    fixture.dev.stop();
}

#[test]
#[ignore = "servers: needs oathtool"]
fn programmed_keys_work_with_oathtool() {
    require_program("oathtool", &["--version"]);
    let fixture = Fixture::open();
    program_yubikeys(&fixture, oathtool);
    program_etokens(&fixture, oathtool);
    fixture.dev.stop();
}

#[test]
#[ignore = "servers: needs ykman"]
fn ykman_understands_the_command_lines() {
    require_program("ykman", &["--version"]);
    let fixture = Fixture::open();
    for line in program_yubikeys(&fixture, first_otp) {
        assert_ykman_accepts(&line);
    }
    fixture.dev.stop();
}

fn change_by_filter(fixture: &Fixture) {
    let file = fixture.temp_dir.path().join("tokens.csv");
    let rows: String = (0..40).map(|number| format!("M{number:02},{number:040x},hotp\n")).collect();
    std::fs::write(&file, rows + "T1,00112233445566778899,totp\nX1,00112233445566778899\n").unwrap();
    let (code, text) =
        fixture.run_failing(&format!("token import {} --format oathcsv --realm nosuch", file.display()));
    assert!(code == Some(1) && text.contains("unknown realm 'nosuch'"), "{text}");
    assert!(!text.contains("retrying"), "{text}");
    fixture.run_ok(&format!("token import {} --format oathcsv", file.display()), "");
    let (code, text) = fixture.run_failing("token set-realms M00 nosuch");
    assert!(code == Some(1) && text.contains("realm nosuch not found"), "{text}");

    let active = |state: bool| {
        let rows = fixture.json("token list");
        let rows = rows.as_array().unwrap().iter().filter(|row| row["active"] == state);
        rows.map(|row| row["serial"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let dry_run = fixture.json("token disable M* --type hmac --dry-run");
    assert_eq!((&dry_run["dry_run"], dry_run["tokens"].as_array().unwrap().len()), (&json!(true), 40));
    let (code, text) = fixture.run_failing("token disable --filter imported");
    assert_eq!(code, Some(2), "cannot confirm without a terminal: {text}");
    assert!(text.contains("42 tokens would be disabled") && text.contains("--yes"), "{text}");
    assert_eq!(active(false), Vec::<String>::new());

    assert_eq!(fixture.run_ok("token disable M* --yes", ""), "40 tokens disabled\n");
    assert_eq!(active(true), ["T1", "X1"]);
    assert_eq!(
        fixture.json("token enable --filter imported --type HMAC --yes"),
        json!({"enabled": 41, "failed": []})
    );
    assert_eq!(fixture.run_ok("token remove M* --yes", ""), "40 tokens removed\n");
    assert_eq!(active(true), ["T1", "X1"]);
    assert_eq!(fixture.run_failing("token reset nothing* --yes").0, Some(1));
    assert_eq!(fixture.run_ok("token reset X1", ""), "1 token reset\n");
}

/// The expected OTPs come from RFC 4226 appendix D.
fn list_next_otps(fixture: &Fixture) {
    let seed = "3132333435363738393031323334353637383930";
    let users = fixture.temp_dir.path().join("users");
    std::fs::write(&users, "alice:x:1:1::/:/bin/sh\n").unwrap();
    fixture.run_ok(&format!("resolver add-passwd some {}", users.display()), "");
    fixture.run_ok("realm set lists --resolver some", "");
    fixture.run_ok(&format!("token init --serial L1 --otpkey {seed} --realm lists"), "");
    assert!(fixture.run_failing("token otp L1").1.contains("linotpGetotp.active"));
    fixture.run_ok("config set linotpGetotp.active True", "");
    assert!(fixture.run_failing("token otp L1").1.contains("no policy"));
    fixture.run_ok("policy set lists --scope gettoken --action max_count_hotp=3 --realm lists", "");
    let rows = fixture.json("token otp L1 --count 9");
    let otps: Vec<&str> = rows.as_array().unwrap().iter().map(|row| row["otp"].as_str().unwrap()).collect();
    assert_eq!(otps, ["755224", "287082", "359152"]);
    assert!(fixture.is_accepted("L1", "755224"), "listing must not consume the OTP");
}

/// Tests YubiKey programming and returns the generated `ykman` command lines.
fn program_yubikeys(fixture: &Fixture, first_otp: fn(&[u8]) -> String) -> Vec<String> {
    let body = format!(
        "echo \"$@\" >> calls\nif [ \"$1\" = list ]; then echo 1382015; exit; fi\ncat > typed\n\
         case \"$*\" in *generate-key*) echo \"Using a randomly generated private ID: adb0ee7dd24a\"\n\
         echo \"Using a randomly generated secret key: {AES_KEY}\";; esac\n"
    );
    let ykman = fixture.script("ykman", &body);
    let program = |options: &str| {
        let line = format!("token program-yubikeys --program {} {options}", ykman.display());
        fixture.run_ok(&line, "\nx\n")
    };
    assert_eq!(program("--slot 2"), "UBOM1382015_2\n");
    let input = fixture.read_recording("typed");
    assert!(input.ends_with("\ny\n") && input.len() == 35, "{input}");
    let key = BASE32_NOPAD.decode(input.lines().next().unwrap().as_bytes()).unwrap();
    assert!(fixture.is_accepted("UBOM1382015_2", &first_otp(&key)));
    assert_eq!(program("--mode aes --prefix ecebeeejedecebeg"), "UBAM1382015_1\n");
    assert!(fixture.is_accepted("UBAM1382015_1", AES_OTP), "ykman's key must be enrolled");
    assert_eq!(program("--mode static --slot 2"), "UBSM1382015_2\n");
    assert!(fixture.is_accepted("UBSM1382015_2", fixture.read_recording("typed").lines().next().unwrap()));
    assert_eq!(program("--challenge-response"), "UBOM1382015_1\n");

    let calls = fixture.read_recording("calls");
    assert!(!calls.contains(input.trim_end_matches("\ny\n")), "a secret on a command line: {calls}");
    let printed = fixture.run_ok("token program-yubikeys --mode aes --print 77 78", "");
    assert_eq!(printed.lines().count(), 2);

    // If programming fails, the token remains but is disabled.
    fixture.script("ykman", "if [ \"$1\" = list ]; then echo 99; exit; fi\nexit 1\n");
    let line = format!("token program-yubikeys --program {}", ykman.display());
    let failed = fixture.run(&line, "\n");
    assert!(stderr(&failed).contains("failed"), "{}", stderr(&failed));
    assert_eq!(fixture.json("token list --serial UBOM99_1")[0]["active"], false);
    calls.lines().map(|call| format!("ykman {call}")).chain(printed.lines().map(str::to_owned)).collect()
}

/// Computes the HOTP value at counter 0.
fn first_otp(key: &[u8]) -> String {
    Hotp::new(key, HashAlgorithm::Sha1, 6).unwrap().code(0).as_str().to_owned()
}

/// Like [`first_otp`], using an independent implementation.
fn oathtool(key: &[u8]) -> String {
    let output = Command::new("oathtool").arg(HEXLOWER.encode(key)).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output).trim().to_owned()
}

/// Asserts that `ykman` accepts the command line. Without a YubiKey it still fails, but with a different exit
/// code.
fn assert_ykman_accepts(line: &str) {
    const USAGE_EXIT_CODE: i32 = 2;
    let mut words = line.split(' ');
    let program = words.next().unwrap();
    let output = Command::new(program).args(words).stdin(Stdio::null()).output().unwrap();
    assert_ne!(output.status.code(), Some(USAGE_EXIT_CODE), "{line}: {}", stderr(&output));
}

fn program_etokens(fixture: &Fixture, first_otp: fn(&[u8]) -> String) {
    let (code, text) = fixture.run_failing("token program-etokens");
    assert_eq!(code, Some(2));
    assert!(text.contains("--program"), "{text}");
    let script = fixture.script("card", "cat > card.in\necho initialised\necho serial=0002ABCD\n");
    let line = format!("token program-etokens --program {} --json", script.display());
    let card: Value = serde_json::from_str(&fixture.run_ok(&line, "\nx\n")).unwrap();
    assert_eq!(card["serial"], "0002ABCD");
    let script_input = fixture.read_recording("card.in");
    let value =
        |name: &str| script_input.lines().find_map(|line| line.strip_prefix(name)).unwrap().to_owned();
    assert_eq!((&card["user_pin"], &card["so_pin"]), (&json!(value("userpin=")), &json!(value("sopin="))));
    let key = value("key=");
    assert_eq!(key.len(), 40);
    assert!(fixture.is_accepted("0002ABCD", &first_otp(&HEXLOWER.decode(key.as_bytes()).unwrap())));
}
