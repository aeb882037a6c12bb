//! Tests files from other products, from format detection through to login. The OTPs are from RFC 4226 and RFC 6238.

use tessera_core::decide::tokens::import::{ImportBatch, ImportOutcome};
use tessera_core::import::detect::{detect_format, read_or_suggest_format};
use tessera_core::import::duo_csv::TokenModel;
use tessera_core::import::format::{Format, Options};
use tessera_core::import::notes::ImportWarning;
use tessera_core::import::pskc::KeyProtection;
use tessera_core::import::table::TableOptions;
use tessera_core::import::{ImportError, ImportProblem, ParsedTokens, Row, duo_csv};
use tessera_core::secret::random::Random;
use tessera_core::time::UnixMillis;

use crate::state::TestState;
use crate::tokens::{RFC_OTPS, RFC_SEED, check, check_serial};

const BASE32_SEED: &str = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";
const PRIVACYIDEA_PSKC: &str = include_str!("../token_files/privacyidea-export.xml");
const ENCRYPTED_COUNTER: &str = include_str!("../token_files/pskc-encrypted-counter.xml");
const DRAFT_PSKC: &str = include_str!("../token_files/pskc-usage.xml");

/// Replaces `$HEX` and `$B32` with the seed.
pub(crate) fn with_seed(template: &str) -> String {
    template.replace("$HEX", RFC_SEED).replace("$B32", BASE32_SEED)
}

pub(crate) fn read_as(format: Format, template: &str) -> Result<ParsedTokens, ImportError> {
    let protection = KeyProtection::Key("12345678901234567890123456789012".into());
    let options = Options { protection, owner: "alice".to_owned(), ..Options::default() };
    read_or_suggest_format(format, &with_seed(template), &options, &mut Random::new(&[1; 32]))
}

#[track_caller]
pub(crate) fn read(template: &str) -> ParsedTokens {
    read_as(detect_format(&with_seed(template)).expect(template), template).expect(template)
}

/// Returns a state in time step 2, in which a TOTP token shows `RFC_OTPS[2]`.
pub(crate) fn state() -> TestState {
    let mut state = TestState::with_users();
    state.now = UnixMillis::from_seconds(65);
    state
}

pub(crate) fn import(state: &mut TestState, template: &str) -> Vec<ImportOutcome> {
    let batch = ImportBatch {
        rows: read(template).rows.into(),
        realm: Some("corp".into()),
        enable: true,
        ..ImportBatch::default()
    };
    state.run(&batch).unwrap().rows.into_iter().map(|row| row.outcome).collect()
}

fn keycloak(enabled: bool, secret: &str, data: &str) -> String {
    let secret = serde_json::json!({ "value": secret }).to_string();
    let otp = serde_json::json!({ "type": "otp", "secretData": secret, "credentialData": data });
    let credentials = format!(r#"[{{"type":"webauthn"}},{otp}]"#);
    format!(
        r#"{{"realm":"r","users":[{{"username":"alice","enabled":{enabled},"credentials":{credentials}}}]}}"#
    )
}

fn keycloak_hotp(enabled: bool) -> String {
    let data = r#"{"subType":"hotp","digits":6,"counter":2,"period":0,"algorithm":"HmacSHA1"}"#;
    keycloak(enabled, "12345678901234567890", data)
}

/// Returns the type, digits, hash, time step or counter, and owner.
pub(crate) fn describe(Row { token, counter, .. }: &Row) -> String {
    assert!(token.seed.expose().starts_with(RFC_SEED));
    let owner = token.assignment.as_ref().and_then(|assignment| assignment.user.as_deref()).unwrap_or("-");
    let (hash, number) = (token.hashlib.as_deref().unwrap_or("-"), token.time_step.or(*counter).unwrap_or(0));
    format!("{} {} {hash} {number} {owner}", token.token_type, token.otplen.unwrap())
}

#[test]
fn formats_are_detected_and_read() {
    let data =
        r#"{"subType":"totp","digits":8,"period":60,"algorithm":"HmacSHA512","secretEncoding":"BASE32"}"#;
    for (file, expected) in [
        (PRIVACYIDEA_PSKC, "hmac 6 sha1 40 -; totp 6 sha256 30 -"),
        (ENCRYPTED_COUNTER, "hmac 6 - 5000 -"),
        (DRAFT_PSKC, "hmac 8 - 0 -"),
        ("Serial,Secret,Time Step (s)\nX1,$HEX,60\n", "totp 6 sha1 60 -"),
        ("Serial,Secret Key,Algorithm,Digits,Interval\nX1,$HEX,TOTP,8,60\n", "totp 8 sha1 60 -"),
        ("Serial,Secret,Algorithm,Hash\nX1,$HEX,TOTP,SHA-256\n", "totp 6 sha256 30 -"),
        ("Serial,Secret,Period,Counter\nX1,$HEX,60,\nX2,$HEX,,9\n", "totp 6 sha1 60 -; hmac 6 sha1 9 -"),
        ("a@b, X1, $HEX, hotp, 8\nn/a, X2, $HEX, totp, 6, 60\n", "hmac 8 sha1 0 a@b; totp 6 sha1 60 -"),
        ("1001,$HEX,30\n1002,$HEX,60\n", "totp 6 sha1 30 -; totp 6 sha1 60 -"),
        ("1001,$HEX,0\n1002,$HEX,17\n", "hmac 6 sha1 0 -; hmac 6 sha1 17 -"),
        ("otpauth://totp/A%3A%20j%C3%B6?secret=$B32&amp;algorithm=SHA256&period=60", "totp 6 sha256 60 jö"),
        ("otpauth://hotp/bob?secret=$B32&counter=40&digits=8\n", "hmac 8 sha1 40 bob"),
        ("# users\nHOTP/T60/8 al - $HEX\nHOTP\tbob\t+\t$HEX\t40\n", "totp 8 sha1 60 al; hmac 6 sha1 40 bob"),
        ("$B32\n\" STEP_SIZE 60\n\" TOTP_AUTH\n", "totp 6 sha1 60 alice"),
        (&keycloak(true, BASE32_SEED, data), "totp 8 sha512 60 alice"),
    ] {
        for file in [file.to_owned(), format!("\u{feff}{}", file.replace('\n', "\r\n"))] {
            let parsed = read(&file);
            assert_eq!(parsed.rows.iter().map(describe).collect::<Vec<_>>().join("; "), expected, "{file}");
            assert_eq!((parsed.failures, parsed.skipped), (vec![], vec![]), "{file}");
        }
    }
}

#[test]
fn the_last_used_otp_is_rejected_and_the_next_is_accepted() {
    for (file, pin) in [
        ("otpauth://hotp/alice?secret=$B32&counter=2", ""),
        ("HOTP alice 4711 $HEX 1 287082 2026-12-01T08:00:00L", "4711"),
        ("HOTP/T30 alice - $HEX 0 287082 1970-01-01T00:00:31L", ""),
        ("$B32\n\" HOTP_COUNTER 2\n", ""),
        ("$B32\n\" DISALLOW_REUSE 1 0\n\" TOTP_AUTH\n", ""),
        (&keycloak_hotp(true), ""),
    ] {
        let mut state = state();
        assert_eq!(import(&mut state, file), [ImportOutcome::Created], "{file}");
        let [_, used, next, _] = RFC_OTPS.map(|otp| format!("{pin}{otp}"));
        assert!(!check(&mut state, "alice", &used) && !check(&mut state, "bob", &next), "{file}");
        assert!(check(&mut state, "alice", &next), "{file}");
        assert_eq!(import(&mut state, file), [ImportOutcome::Unchanged], "{file}");
        assert!(!check(&mut state, "alice", &next), "{file}");
    }
}

#[test]
fn a_later_export_advances_the_same_token() {
    let mut state = state();
    import(&mut state, "HOTP alice - $HEX");
    assert_eq!(
        import(&mut state, "HOTP alice - $HEX 1 287082"),
        [ImportOutcome::Corrected("counter 0 (file: 2)".to_owned())]
    );
    assert!(!check(&mut state, "alice", RFC_OTPS[1]) && check(&mut state, "alice", RFC_OTPS[2]));
}

#[test]
fn privacyidea_exports_keep_owner_drift_and_last_time_step() {
    let mut state = state();
    let file = "alice@corp, X1, $HEX, hotp, 6";
    assert_eq!(read(file).notes.warnings, [ImportWarning::NoCountersOrHashes].into());
    import(&mut state, file);
    assert!(check(&mut state, "alice", RFC_OTPS[0]));
    let used = PRIVACYIDEA_PSKC.replace("<counter><plainvalue>0", "<counter><plainvalue>7");
    import(&mut state, &used.replace(">0.0<", ">-400.3<"));
    let usage = state.usage("TOTP0001");
    assert_eq!((usage.next_counter, usage.time_shift), (8, -400));
}

#[test]
fn a_disabled_keycloak_user_gets_a_disabled_token() {
    let mut state = state();
    assert_eq!(import(&mut state, &keycloak_hotp(false)), [ImportOutcome::Created]);
    assert!(!check(&mut state, "alice", RFC_OTPS[2]));
}

#[test]
fn each_scratch_code_works_once_across_imports() {
    let mut state = state();
    let codes: Vec<String> = (10_000_000..10_000_015).map(|code| code.to_string()).collect();
    let file = |codes: &[String]| format!("$B32\n\" TOTP_AUTH\n{}", codes.join("\n"));
    assert_eq!(import(&mut state, &file(&codes)), [ImportOutcome::Created, ImportOutcome::Created]);
    import(&mut state, &file(&codes[1..]));
    assert!(!check(&mut state, "alice", &codes[0]), "the PAM module has removed this code");
    for code in &codes[1..] {
        assert!(check(&mut state, "alice", code), "{code}");
        import(&mut state, &file(&codes));
        assert!(!check(&mut state, "alice", code), "{code} again");
    }
}

#[test]
fn each_key_of_a_device_becomes_a_token_except_its_pin() {
    let package = |(id, algorithm): (u8, &str)| {
        format!(
            "<KeyPackage><DeviceInfo><SerialNo>D</SerialNo></DeviceInfo><Key Id=\"{id}\" Algorithm=\"x:{algorithm}\">\
             <Data><Secret><PlainValue>MTIzNDU2Nzg5MDEyMzQ1Njc4OTA=</PlainValue></Secret></Data></Key></KeyPackage>"
        )
    };
    let file = format!(
        "<KeyContainer>{}</KeyContainer>",
        [(1, "hotp"), (2, "pin"), (3, "hotp")].map(package).concat()
    );
    let mut state = state();
    assert_eq!((import(&mut state, &file).len(), read(&file).failures.len()), (2, 0));
    assert_eq!(check_serial(&mut state, "D_3", RFC_OTPS[0]), Ok(true));
}

#[test]
fn impossible_values_fail_their_row() {
    for file in
        ["Z1,$HEX,hotp,60", "Z1,$HEX,totp,6,0", "otpauth://totp/alice?secret=$B32&digits=1", "Z1,$HEX,tan"]
    {
        assert!(matches!(import(&mut state(), file)[..], [ImportOutcome::Failed(_)]), "{file}");
    }
}

#[test]
fn values_that_token_init_rejects_need_an_option() {
    for (file, is_possible) in
        [("Z1,$HEX,hotp,7", true), ("Z1,$HEX,totp,6,90", true), ("Z1,$HEX,hotp,60", false)]
    {
        assert!(matches!(import(&mut state(), file)[..], [ImportOutcome::Failed(_)]), "{file}");
        let options = Options { allows_nonstandard: true, ..Options::default() };
        let parsed =
            read_or_suggest_format(Format::OathCsv, &with_seed(file), &options, &mut Random::new(&[1; 32]));
        let batch = ImportBatch { rows: parsed.unwrap().rows.into(), ..ImportBatch::default() };
        assert_eq!(
            state().run(&batch).unwrap().rows[0].outcome == ImportOutcome::Created,
            is_possible,
            "{file}"
        );
    }
}

/// The file has the layout that Keycloak writes, with invented values.
#[test]
fn a_keycloak_export_with_other_credentials_and_federated_users_is_read() {
    let parsed = read(include_str!("../token_files/keycloak-realm.json"));
    let rows: Vec<String> = parsed.rows.iter().map(describe).collect();
    assert_eq!(rows, ["totp 6 sha1 30 alice", "hmac 8 sha256 3 bob"]);
    assert_eq!((parsed.failures, parsed.notes.ignored), (vec![], ["password".to_owned()].into()));
}

#[test]
fn ignored_parts_are_named() {
    for (file, name) in [
        ("Serial,Secret,Model\nX1,$HEX,2024", "Model"),
        ("otpauth://totp/alice?secret=$B32&image=x", "image"),
        ("$B32\n\" RATE_LIMIT 3 30\n\" TOTP_AUTH", "RATE_LIMIT"),
        (&DRAFT_PSKC.replace("<Data>", "<Policy><ExpiryDate/></Policy><Data>"), "Policy"),
        (&keycloak_hotp(true), "webauthn"),
    ] {
        assert_eq!(read(file).notes.ignored, [name.to_owned()].into(), "{file}");
    }
}

#[test]
fn errors_name_the_cause_but_no_secret() {
    for format in Format::ALL {
        assert!(read_as(format, "# nothing\n").is_err(), "{format:?}");
        let problem = read_as(format, "HOTP alice - $HEX").err().map(|error| error.problem);
        assert_eq!(problem, (format != Format::PamOath).then_some(ImportProblem::WrongFormat("pam-oath")));
    }
    for (format, file, expected) in [
        (Format::OathCsv, "1001,$HEX,30", "duo-csv"),
        (Format::DuoCsv, "1001,$HEX,30\n1002,$HEX,17", "specify the token type"),
        (Format::Otpauth, "otpauth-migration://offline?data=$B32", "transfer code"),
        (Format::Otpauth, "otpauth://totp/a?secret=$B32&secret=$B32", "twice"),
        (Format::Keycloak, r#"{"realm":"r"}"#, "admin console omits users"),
        (Format::Keycloak, r#"[{"realm":"a"},{"realm":"b"}]"#, "expected one realm"),
        (Format::Keycloak, r#"{"realm":"r","users":"$HEX"}"#, "unexpected JSON"),
        (Format::GoogleAuthenticator, "$B32\n\" TOTP_AUTH\n$B32", "one user's file at a time"),
        (Format::Pskc, &ENCRYPTED_COUNTER.replace("ksCX", "AAAA"), "MAC value"),
    ] {
        let message = read_as(format, file).unwrap_err().to_string();
        assert!(message.contains(expected), "{file}: {message}");
        assert!(!message.contains(RFC_SEED) && !message.contains(BASE32_SEED), "{message}");
    }
}

#[test]
fn options_replace_the_assumptions_about_a_duo_file() {
    let model = TokenModel { is_time_based: Some(false), digits: Some(8) };
    let parsed = duo_csv::parse(&with_seed("1001,$HEX,30"), model, &TableOptions::default()).unwrap();
    assert_eq!((describe(&parsed.rows[0]).as_str(), parsed.notes.warnings.len()), ("hmac 8 sha1 30 -", 0));
}
