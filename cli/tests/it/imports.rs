//! Previewing and importing token, user and policy files.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::dev_cluster::DevCluster;
use crate::operator::Operator;

/// The seed from RFC 4226 appendix D, in hexadecimal and in base32.
const HEX_SEED: &str = "3132333435363738393031323334353637383930";
const BASE32_SEED: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";

struct ImportFixture<'a> {
    operator: Operator<'a>,
    temp_dir: &'a Path,
}

impl ImportFixture<'_> {
    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.temp_dir.join(name);
        std::fs::write(&path, content).unwrap();
        path
    }

    /// Runs an import without a terminal, and returns the last output line and standard error.
    fn import(&self, path: &Path, kind: &str, args: &[&str]) -> (String, String) {
        let (_, output, problem) =
            self.operator.run_script(&[&[kind, "import", path.to_str().unwrap()], args].concat());
        (output.lines().last().unwrap_or_default().to_owned(), problem)
    }
}

#[test]
fn imports_can_be_previewed() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "cluster", 1);
    let home = temp.path().join("person");
    let files =
        ImportFixture { operator: Operator { home: &home, url: &env.urls[0] }, temp_dir: temp.path() };
    files.operator.log_in();
    user_import_previews_removals(&files);
    token_import_assigns_owners(&files);
    token_import_detects_the_format(&files);
    token_import_maps_corrects_and_counts(&files);
    token_import_shows_and_resets_stored_counters(&files);
    token_import_replaces_a_seed_on_request(&files);
    user_import_maps_columns(&files);
    oversized_files_are_not_read(&files);
    whitespace_in_a_referenced_secret_is_reported(&files);
    token_init_takes_base32_and_uris(&files.operator);
    token_init_resets_a_counter_on_request(&files.operator);
    policy_import_previews_changes(&files);
}

#[test]
#[ignore = "servers: needs python3"]
fn an_import_that_removes_users_asks_for_confirmation() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "cluster", 1);
    let home = temp.path().join("person");
    let files =
        ImportFixture { operator: Operator { home: &home, url: &env.urls[0] }, temp_dir: temp.path() };
    files.operator.log_in();
    let staff = ["--resolver", "staff"];
    let all = files.write("all.csv", "username,userid\nanna,0001\nbob,0002\n");
    assert!(files.import(&all, "user", &staff).0.starts_with("2 users created"));
    let shorter_csv = files.write("fewer.csv", "username,userid\nanna,0001\n");
    let (code, output) = files
        .operator
        .run_on_terminal(&[&["user", "import", shorter_csv.to_str().unwrap()], &staff[..]].concat(), "n");
    assert!(code == Some(1) && output.contains("This removes bob. Continue? [y/N]"), "{output}");
    assert!(files.import(&all, "user", &staff).0.ends_with("2 unchanged"), "nothing was changed");
}

fn user_import_previews_removals(files: &ImportFixture<'_>) {
    let staff = ["--resolver", "staff"];
    let all = files.write("all.csv", "Benutzer;Personalnummer;Nachname\nanna;0001;Müller\nbob;0002;Brown\n");
    let (output, _) = files.import(&all, "user", &[&staff[..], &["--dry-run"]].concat());
    assert_eq!(output, "without --dry-run: 2 users created, 0 changed, 0 removed, 0 unchanged");
    assert!(files.import(&all, "user", &staff).0.starts_with("2 users created"));
    // Windows ANSI, where `ü` is one byte.
    let ansi_csv = files.write("ansi.csv", b"username,userid,surname\nanna,0001,M\xfcller\n");
    let (_, problem) = files.import(&ansi_csv, "user", &staff);
    assert!(problem.contains("line 2 is not valid UTF-8") && problem.contains("windows-1252"), "{problem}");
    let with_encoding = [&staff[..], &["--encoding", "windows-1252"]].concat();
    let command = [&["user", "import", ansi_csv.to_str().unwrap()], &with_encoding[..]].concat();
    let text = files.operator.run_ok(&[&command[..], &["--dry-run", "--json"]].concat());
    let preview: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        (&preview["first"][0]["surname"], &preview["deleted"]["0002"]),
        (&"Müller".into(), &"bob".into())
    );
    let empty = files.write("empty.csv", "\n");
    let (_, problem) = files.import(&empty, "user", &staff);
    assert!(problem.contains("all users of staff would be removed"), "{problem}");
    assert!(files.import(&all, "user", &staff).0.ends_with("2 unchanged"), "nothing was changed");
}

/// Imports a Microsoft Entra file. Its user names include a domain, but the local logins do not.
fn token_import_assigns_owners(files: &ImportFixture<'_>) {
    files.operator.run_ok(&["realm", "set", "office", "--resolver", "staff"]);
    let text = format!(
        "upn,serial number,secret key,time interval,manufacturer,model\n\
         anna@example.com,1000001,{BASE32_SEED},30,Example,T1\nbob@example.com,1000002,{BASE32_SEED},60,Example,T1\n"
    );
    let entra_csv = files.write("entra.csv", text);
    let options = ["--format", "oathcsv", "--realm", "office"];
    let (output, _) = files.import(&entra_csv, "token", &options);
    assert!(output.starts_with("0 created, 0 replaced, 0 unchanged, 2 failed"), "{output}");
    let options = [&options[..], &["--owners", "without-domain"]].concat();
    let dry_run = [&["token", "import", entra_csv.to_str().unwrap()], &options[..], &["--dry-run"]].concat();
    let output = files.operator.run_ok(&dry_run);
    assert!(output.contains("6 digits, sha1, 60 s  bob"), "{output}");
    assert!(!output.contains(BASE32_SEED) && !output.contains(HEX_SEED), "{output}");
    assert!(
        output.ends_with("would be: 2 created, 0 replaced, 0 unchanged, 0 failed, 0 skipped\n"),
        "{output}"
    );
    assert_eq!(files.operator.serials(&[]), Vec::<String>::new());
    assert!(files.import(&entra_csv, "token", &options).0.starts_with("2 created"));
    assert_eq!(files.operator.serials(&["--owner", "bob"]), ["1000002"]);
}

fn token_import_detects_the_format(files: &ImportFixture<'_>) {
    let file = files.write("pam", format!("{BASE32_SEED}\n\" RATE_LIMIT 3 30\n\" TOTP_AUTH\n12345678\n"));
    let (output, notes) = files.import(&file, "token", &["--owner", "bob", "--realm", "office"]);
    assert!(output.starts_with("2 created") && notes.contains("ignored: RATE_LIMIT"), "{output} {notes}");
    assert_eq!(files.operator.serials(&["--owner", "bob"]).len(), 3);
    let (_, problem) = files.import(&file, "token", &["--format", "oathcsv"]);
    assert!(problem.contains("in google-authenticator format"), "{problem}");
    let (_, problem) = files.import(&files.write("letter", "Dear customer\n"), "token", &[]);
    assert!(problem.contains("failed to detect the file format"), "{problem}");
    let (_, problem) =
        files.import(&files.write("duo", format!("8.65962E+12,{HEX_SEED},30\n")), "token", &[]);
    assert!(problem.contains("rounded by a spreadsheet"), "{problem}");
    let file = files.write("seven", format!("S7,{HEX_SEED},hotp,7\n"));
    assert!(files.import(&file, "token", &[]).0.starts_with("1 created"));
    let file =
        files.write("uri", "otpauth://hotp/?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&digits=7&counter=0\n");
    assert!(files.import(&file, "token", &[]).0.contains("1 failed"));
    assert!(files.import(&file, "token", &["--nonstandard"]).0.starts_with("1 created"));
}

/// The OTPs are those of RFC 4226 appendix D for the counters 0, 1 and 2.
fn token_init_takes_base32_and_uris(operator: &Operator<'_>) {
    let uri = format!("otpauth://hotp/anna?secret={BASE32_SEED}&counter=2&digits=8");
    operator.run_ok(&["token", "init", "--serial", "B1", "--otpkey", BASE32_SEED]);
    operator.run_ok(&["token", "init", "--serial", "U1", "--otpkey", &uri]);
    for (serial, otp, expected) in
        [("B1", "755224", true), ("U1", "94287082", false), ("U1", "37359152", true)]
    {
        let (code, ..) = operator.run_script(&["token", "check", "--serial", serial, otp]);
        assert_eq!(code == Some(0), expected, "{serial} {otp}");
    }
    let (_, _, problem) = operator.run_script(&["token", "init", "--type", "totp", "--otpkey", &uri]);
    assert!(problem.contains("the URI conflicts with --type"), "{problem}");
}

fn policy_import_previews_changes(files: &ImportFixture<'_>) {
    let policy = |name: &str, action: &str| {
        format!("[{name}]\nscope = authentication\nrealm = office\naction = {action}\nactive = True\n\n")
    };
    let first = [policy("pin", "otppin=1"), policy("text", "smstext=ok")].concat();
    let first = files.write("first.cfg", first);
    assert_eq!(files.import(&first, "policy", &[]).0, "2 policies imported");
    let next =
        [policy("pin", "otppin=1"), policy("text", "smstext=Hello"), policy("new", "autosms")].concat();
    let next = files.write("next.cfg", next);
    let output = files.operator.run_ok(&["policy", "import", next.to_str().unwrap(), "--dry-run"]);
    assert_eq!(output, "1 created: new\n1 changed: text\n1 unchanged: pin\n");
    assert!(!files.operator.run_ok(&["policy", "list"]).contains("autosms"));
}

/// The OTP for counter 0 was computed with Python's `hmac` module.
fn token_init_resets_a_counter_on_request(operator: &Operator<'_>) {
    let key = "ab".repeat(65);
    let init = ["token", "init", "--serial", "AGAIN", "--otpkey", &key];
    for flags in [&[][..], &["--reset-counter"]] {
        operator.run_ok(&[&init[..], flags].concat());
        assert!(operator.run_ok(&["token", "check", "--serial", "AGAIN", "089858"]).contains("accepted"));
    }
}

/// The OTP for counter 0 was computed with Python's `hmac` module.
fn token_import_shows_and_resets_stored_counters(files: &ImportFixture<'_>) {
    let key = "ef".repeat(20);
    let file =
        |counter: u32| files.write("fobs.csv", format!("serial,key,type,counter\nA1,{key},hotp,{counter}\n"));
    let import = |counter, options: &[&str]| {
        files
            .operator
            .run_script(&[&["token", "import", file(counter).to_str().unwrap()], options].concat())
            .1
    };
    let is_accepted =
        || files.operator.run_script(&["token", "check", "--serial", "A1", "297272"]).1.contains("accepted");
    import(2024, &[]);
    assert!(import(0, &[]).contains("the counter is 2024 (file: 0)"));
    files.operator.run_ok(&["token", "remove", "--yes", "A1"]);
    assert!(import(0, &["--dry-run"]).contains("from 2024"));
    assert!(import(0, &[]).contains("--reset-counter") && !is_accepted());
    assert!(import(0, &["--reset-counter"]).contains("1 replaced") && is_accepted());
}

/// The OTP for counter 0 is that of RFC 4226 appendix D.
fn token_import_replaces_a_seed_on_request(files: &ImportFixture<'_>) {
    files.import(&files.write("first.csv", format!("R1,{HEX_SEED}\n")), "token", &[]);
    let file = files.write("second.csv", format!("R1,{}\n", "f0".repeat(20)));
    assert!(files.import(&file, "token", &[]).0.contains("1 failed"));
    let (output, notes) = files.import(&file, "token", &["--update"]);
    assert!(output.contains("1 replaced"), "{output} {notes}");
    let operation = notes.split_once("tessera undo restore ").unwrap().1.trim();
    files.operator.run_ok(&["undo", "restore", operation, "--yes"]);
    files.operator.run_ok(&["token", "check", "--serial", "R1", "755224"]);
}

fn user_import_maps_columns(files: &ImportFixture<'_>) {
    for (content, options) in [
        ("1,anna,7\n", &["--column", "userid=0", "--column", "username=1"][..]),
        ("Badge,Login,Room\n1,anna,7\n", &["--column", "userid=Badge", "--column", "ignore=Room"]),
        ("anna;1;Adams, Dr.;;;;;\n", &["--delimiter", ";"]),
    ] {
        let (file, preview) = (files.write("mapped.csv", content), ["--resolver", "mapped", "--dry-run"]);
        assert!(files.import(&file, "user", &preview).1.contains(options[0]), "{content}");
        let (output, problem) = files.import(&file, "user", &[&preview[..], options].concat());
        assert!(output.contains("1 users created"), "{content}: {problem}");
    }
}

fn token_import_maps_corrects_and_counts(files: &ImportFixture<'_>) {
    let file = files.write("size.csv", format!("Serial,Secret,Size\nM1,{},8\n", "cd".repeat(20)));
    assert!(files.import(&file, "token", &[]).1.contains("--column 'ignore=Size'"));
    for (options, expected) in [
        (&["--column", "ignore=Size"][..], "1 created"),
        (&["--column", "digits=Size"], "1 failed"),
        (&["--column", "digits=Size", "--update"], "1 replaced"),
        (&["--column", "digits=Size"], "1 unchanged"),
    ] {
        let (output, problem) = files.import(&file, "token", options);
        assert!(output.contains(expected), "{options:?}: {output} {problem}");
    }
    let file = files.write("noise", format!("otpauth://totp/?secret={BASE32_SEED}\n{}", "x\n".repeat(1500)));
    let (output, notes) = files.import(&file, "token", &["--dry-run"]);
    assert!(output.ends_with("1500 skipped") && notes.contains("500 are only counted"), "{output} {notes}");
}

fn oversized_files_are_not_read(files: &ImportFixture<'_>) {
    let huge = files.write("huge", "");
    std::fs::File::create(&huge).unwrap().set_len(4 << 30).unwrap();
    files.write("part", "x".repeat(3 << 20));
    let config =
        files.write("parts.toml", "[settings]\na = { from_file = 'part' }\nb = { from_file = 'part' }");
    for (command, file) in [
        ("token import", &huge),
        ("token assign --file", &huge),
        ("user import --resolver staff", &huge),
        ("policy import", &huge),
        ("radius client add vpn --address 192.0.2.1 --secret-file", &huge),
        ("config apply", &huge),
        ("config apply", &config),
    ] {
        let arguments: Vec<&str> = command.split(' ').chain(file.to_str()).collect();
        let (code, _, problem) = files.operator.run_script(&arguments);
        assert!(code != Some(0) && problem.contains("larger than"), "{command}: {problem}");
    }
}

fn whitespace_in_a_referenced_secret_is_reported(files: &ImportFixture<'_>) {
    let config = files.write(
        "vpn.toml",
        "[radius_clients.vpn]\naddresses = ['192.0.2.1']\nsecret = { from_file = 'secret' }",
    );
    for (end, warns) in [("\n", false), (" \n", true)] {
        files.write("secret", format!("{BASE32_SEED}{end}"));
        let (_, _, notes) =
            files.operator.run_script(&["config", "apply", config.to_str().unwrap(), "--dry-run"]);
        assert_eq!(notes.contains("secret starts or ends with whitespace"), warns, "{notes}");
    }
}
