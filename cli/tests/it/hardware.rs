//! Operators' work with many tokens: changes by filter, printed lists, and programming hardware tokens.
//!
//! Scripts stand in for the vendors' programs and record their input. Yubico's own program checks whether it understands the
//! command lines.

use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use data_encoding::{BASE32_NOPAD, HEXLOWER};
use serde_json::{Value, json};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;

use crate::dev::{Dev, PASSWORD};
use crate::ports::free_ports;
use crate::support::{TIMEOUT, stderr, stdout, tessera};
use crate::tools::require;

/// A Yubikey's key, and what it types with the prefix `ecebeeejedecebeg`.
const AES_KEY: &str = "9163508031b20d2fbb1868954e041729";
const AES_OTP: &str = "ecebeeejedecebegfcniufvgvjturjgvinhebbbertjnihit";

struct Office {
    place: tempfile::TempDir,
    url: String,
    dev: Dev,
}

impl Office {
    fn open() -> Self {
        let place = tempfile::tempdir().unwrap();
        let (http, cluster) = (free_ports(1), free_ports(1).to_string());
        let port = http.to_string();
        let options =
            ["--no-demo", "--http-port", &port, "--cluster-port", &cluster, "--admin-password", PASSWORD];
        let environment = [("TESSERA_HTTP_DISABLED_CONTROLLERS", "")];
        let mut dev = Dev::start_with(&place.path().join("cluster"), &options, &environment);
        dev.ready();
        Self { place, url: format!("http://127.0.0.1:{http}"), dev }
    }

    /// Runs a command as the administrator, with this standard input.
    fn run(&self, line: &str, input: &str) -> Output {
        let mut arguments: Vec<&str> = line.split(' ').collect();
        arguments.extend(["--url", &self.url, "--user", "admin", "--password", PASSWORD, TIMEOUT]);
        let mut child = tessera(&arguments)
            .env("XDG_STATE_HOME", self.place.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    #[track_caller]
    fn done(&self, line: &str, input: &str) -> String {
        let output = self.run(line, input);
        assert!(output.status.success(), "{line}: {}", stderr(&output));
        stdout(&output)
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.done(&format!("{line} --json"), "")).unwrap()
    }

    /// The exit code and message of a failing command.
    #[track_caller]
    fn refused(&self, line: &str) -> (Option<i32>, String) {
        let output = self.run(line, "");
        assert!(!output.status.success(), "{line}: {}", stdout(&output));
        (output.status.code(), stderr(&output))
    }

    fn is_accepted(&self, serial: &str, pass: &str) -> bool {
        self.run(&format!("token check --serial {serial} {pass}"), "").status.success()
    }

    /// A program that records its arguments and input, and prints something.
    fn script(&self, name: &str, body: &str) -> PathBuf {
        let path = self.place.path().join(name);
        std::fs::write(&path, format!("#!/bin/sh\ncd \"$(dirname \"$0\")\"\n{body}")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        path
    }

    fn noted(&self, name: &str) -> String {
        std::fs::read_to_string(self.place.path().join(name)).unwrap()
    }
}

#[test]
fn many_tokens_are_changed_listed_and_programmed() {
    let office = Office::open();
    change_over_a_filter(&office);
    print_a_list(&office);
    program_yubikeys(&office, first_otp);
    program_etokens(&office, first_otp);
    office.dev.stop();
}

#[test]
#[ignore = "servers: needs oathtool"]
fn programmed_keys_work_with_oathtool() {
    require("oathtool", &["--version"]);
    let office = Office::open();
    program_yubikeys(&office, oathtool);
    program_etokens(&office, oathtool);
    office.dev.stop();
}

#[test]
#[ignore = "servers: needs ykman"]
fn ykman_understands_the_command_lines() {
    require("ykman", &["--version"]);
    let office = Office::open();
    for line in program_yubikeys(&office, first_otp) {
        assert_understood(&line);
    }
    office.dev.stop();
}

fn change_over_a_filter(office: &Office) {
    let file = office.place.path().join("tokens.csv");
    let rows: String = (0..40).map(|number| format!("M{number:02},{number:040x},hotp\n")).collect();
    std::fs::write(&file, rows + "T1,00112233445566778899,totp\nX1,00112233445566778899\n").unwrap();
    let (code, text) =
        office.refused(&format!("token import {} --format oathcsv --realm nosuch", file.display()));
    assert!(code == Some(1) && text.contains("there is no realm 'nosuch'"), "{text}");
    assert!(!text.contains("begun again"), "{text}");
    office.done(&format!("token import {} --format oathcsv", file.display()), "");
    let (code, text) = office.refused("token set-realms M00 nosuch");
    assert!(code == Some(1) && text.contains("there is no realm nosuch"), "{text}");

    let active = |state: bool| {
        let rows = office.json("token list");
        let rows = rows.as_array().unwrap().iter().filter(|row| row["active"] == state);
        rows.map(|row| row["serial"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let named = office.json("token disable M* --type hmac --dry-run");
    assert_eq!((&named["dry_run"], named["tokens"].as_array().unwrap().len()), (&json!(true), 40));
    let (code, text) = office.refused("token disable --filter imported");
    assert_eq!(code, Some(2), "nobody is there to be asked: {text}");
    assert!(text.contains("42 tokens would be disabled") && text.contains("--yes"), "{text}");
    assert_eq!(active(false), Vec::<String>::new());

    assert_eq!(office.done("token disable M* --yes", ""), "40 tokens disabled\n");
    assert_eq!(active(true), ["T1", "X1"]);
    assert_eq!(
        office.json("token enable --filter imported --type HMAC --yes"),
        json!({"enabled": 41, "failed": []})
    );
    assert_eq!(office.done("token remove M* --yes", ""), "40 tokens removed\n");
    assert_eq!(active(true), ["T1", "X1"]);
    assert_eq!(office.refused("token reset nothing* --yes").0, Some(1));
    assert_eq!(office.done("token reset X1", ""), "1 token reset\n");
}

/// RFC 4226 appendix D.
fn print_a_list(office: &Office) {
    let seed = "3132333435363738393031323334353637383930";
    let users = office.place.path().join("users");
    std::fs::write(&users, "alice:x:1:1::/:/bin/sh\n").unwrap();
    office.done(&format!("resolver add-passwd some {}", users.display()), "");
    office.done("realm set lists --resolver some", "");
    office.done(&format!("token init --serial L1 --otpkey {seed} --realm lists"), "");
    assert!(office.refused("token otp L1").1.contains("linotpGetotp.active"));
    office.done("config set linotpGetotp.active True", "");
    assert!(office.refused("token otp L1").1.contains("no policy"));
    office.done("policy set lists --scope gettoken --action max_count_hotp=3 --realm lists", "");
    let rows = office.json("token otp L1 --count 9");
    let otps: Vec<&str> = rows.as_array().unwrap().iter().map(|row| row["otp"].as_str().unwrap()).collect();
    assert_eq!(otps, ["755224", "287082", "359152"]);
    assert!(office.is_accepted("L1", "755224"), "it is still good");
}

/// Returns the command lines for `ykman`.
fn program_yubikeys(office: &Office, first_otp: fn(&[u8]) -> String) -> Vec<String> {
    let body = format!(
        "echo \"$@\" >> calls\nif [ \"$1\" = list ]; then echo 1382015; exit; fi\ncat > typed\n\
         case \"$*\" in *generate-key*) echo \"Using a randomly generated private ID: adb0ee7dd24a\"\n\
         echo \"Using a randomly generated secret key: {AES_KEY}\";; esac\n"
    );
    let ykman = office.script("ykman", &body);
    let program = |options: &str| {
        let line = format!("token program-yubikeys --program {} {options}", ykman.display());
        office.done(&line, "\nx\n")
    };
    assert_eq!(program("--slot 2"), "UBOM1382015_2\n");
    let typed = office.noted("typed");
    assert!(typed.ends_with("\ny\n") && typed.len() == 35, "{typed}");
    let key = BASE32_NOPAD.decode(typed.lines().next().unwrap().as_bytes()).unwrap();
    assert!(office.is_accepted("UBOM1382015_2", &first_otp(&key)));
    assert_eq!(program("--mode aes --prefix ecebeeejedecebeg"), "UBAM1382015_1\n");
    assert!(office.is_accepted("UBAM1382015_1", AES_OTP), "the key that was read back");
    assert_eq!(program("--mode static --slot 2"), "UBSM1382015_2\n");
    assert!(office.is_accepted("UBSM1382015_2", office.noted("typed").lines().next().unwrap()));
    assert_eq!(program("--challenge-response"), "UBOM1382015_1\n");

    let calls = office.noted("calls");
    assert!(!calls.contains(typed.trim_end_matches("\ny\n")), "a secret on a command line: {calls}");
    let printed = office.done("token program-yubikeys --mode aes --print 77 78", "");
    assert_eq!(printed.lines().count(), 2);

    // If the key cannot be written, the token stays behind but nobody can use it.
    office.script("ykman", "if [ \"$1\" = list ]; then echo 99; exit; fi\nexit 1\n");
    let line = format!("token program-yubikeys --program {}", ykman.display());
    let failed = office.run(&line, "\n");
    assert!(stderr(&failed).contains("failed"), "{}", stderr(&failed));
    assert_eq!(office.json("token list --serial UBOM99_1")[0]["active"], false);
    calls.lines().map(|call| format!("ykman {call}")).chain(printed.lines().map(str::to_owned)).collect()
}

/// The key's value at counter 0.
fn first_otp(key: &[u8]) -> String {
    Hotp::new(key, HashAlgorithm::Sha1, 6).unwrap().code(0).as_str().to_owned()
}

/// The same from another implementation.
fn oathtool(key: &[u8]) -> String {
    let output = Command::new("oathtool").arg(HEXLOWER.encode(key)).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output).trim().to_owned()
}

/// Without a Yubikey `ykman` fails, but differently than for an unknown command line.
fn assert_understood(line: &str) {
    const WRONG_USAGE: i32 = 2;
    let mut words = line.split(' ');
    let program = words.next().unwrap();
    let output = Command::new(program).args(words).stdin(Stdio::null()).output().unwrap();
    assert_ne!(output.status.code(), Some(WRONG_USAGE), "{line}: {}", stderr(&output));
}

fn program_etokens(office: &Office, first_otp: fn(&[u8]) -> String) {
    let (code, text) = office.refused("token program-etokens");
    assert_eq!(code, Some(2));
    assert!(text.contains("--program"), "{text}");
    let script = office.script("card", "cat > card.in\necho initialised\necho serial=0002ABCD\n");
    let line = format!("token program-etokens --program {} --json", script.display());
    let card: Value = serde_json::from_str(&office.done(&line, "\nx\n")).unwrap();
    assert_eq!(card["serial"], "0002ABCD");
    let given = office.noted("card.in");
    let value = |name: &str| given.lines().find_map(|line| line.strip_prefix(name)).unwrap().to_owned();
    assert_eq!((&card["user_pin"], &card["so_pin"]), (&json!(value("userpin=")), &json!(value("sopin="))));
    let key = value("key=");
    assert_eq!(key.len(), 40);
    assert!(office.is_accepted("0002ABCD", &first_otp(&HEXLOWER.decode(key.as_bytes()).unwrap())));
}
