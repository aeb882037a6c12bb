//! Batched `admin/loadtokens`: per-row outcomes and reimports.

use tessera_core::decide::tokens::import::{BatchReport, ImportBatch, ImportOutcome, Rows};
use tessera_core::decision::Refusal;
use tessera_core::import::ImportProblem;
use tessera_core::import::format::Format;
use tessera_core::import::owner_mode::OwnerMode;
use tessera_core::record::{Key, Pin, PolicyV1, Record, TokenType};
use tessera_core::secret::Purpose;
use tessera_core::user::{Owner, RealmName};

use crate::state::TestState;
use crate::tokens::{RFC_SEED, read_rows, read_updates};

fn batch(rows: &Rows) -> ImportBatch {
    ImportBatch { rows: rows.clone(), enable: true, ..ImportBatch::default() }
}

fn outcomes(BatchReport { rows: reports, .. }: BatchReport) -> Vec<(usize, String, ImportOutcome)> {
    reports.into_iter().map(|report| (report.line, report.serial, report.outcome)).collect()
}

#[test]
fn tokens_are_created_in_the_realm() {
    let mut state = TestState::with_users();
    let rows = read_rows(Format::OathCsv, &format!("A1,{RFC_SEED}\nA2,{RFC_SEED},totp,8,60,sha256\n"));
    let realm = Some(RealmName::from("corp"));
    let reports = state.run(&ImportBatch { realm: realm.clone(), ..batch(&rows) }).unwrap();
    assert_eq!(
        outcomes(reports),
        [(1, "A1".to_owned(), ImportOutcome::Created), (2, "A2".to_owned(), ImportOutcome::Created)]
    );
    let (first, second) = (state.token("A1"), state.token("A2"));
    assert_eq!((first.token_type, first.digits, first.active), (TokenType::Hmac, 6, true));
    assert_eq!((second.token_type, second.digits), (TokenType::Totp, 8));
    assert_eq!(first.realms, realm.into_iter().collect::<Vec<_>>());
    assert_eq!(&*first.description, "imported");
    assert!(first.owner.is_none());
    let audited: Vec<(&str, bool)> = state.audit.iter().map(|row| (&*row.serial, row.success)).collect();
    assert_eq!(audited, [("A1", true), ("A2", true)], "one row for each serial");
}

#[test]
fn a_bad_row_does_not_stop_the_others() {
    let mut state = TestState::with_users();
    let rows = read_rows(Format::OathCsv, &format!("A1,xyz\nA2,{RFC_SEED}\nA3,123,hotp\nA*,{RFC_SEED}\n"));
    let reports = state.run(&batch(&rows)).unwrap().rows;
    let failed: Vec<usize> = reports
        .iter()
        .filter(|report| matches!(report.outcome, ImportOutcome::Failed(_)))
        .map(|report| report.line)
        .collect();
    assert_eq!(failed, [1, 3, 4]);
    assert!(reports.iter().all(|report| !format!("{report:?}").contains("xyz")), "no seed in a report");
    assert_eq!(state.token("A2").token_type, TokenType::Hmac);
    let audited: Vec<bool> = state.audit.iter().map(|row| row.success).collect();
    assert_eq!(audited, [false, true, false, false]);
}

/// Importing a seed again must not make its used OTPs valid again.
#[test]
fn reimport_changes_nothing() {
    let mut state = TestState::with_users();
    let rows = read_rows(Format::OathCsv, &format!("A1,{RFC_SEED}\n"));
    state.run(&batch(&rows)).unwrap();
    state.change_usage("A1", |usage| usage.next_counter = 7);
    state.change_token("A1", |token| {
        token.active = false;
        token.realms = vec![RealmName::from("lab")];
    });
    let (token, usage) = (state.token("A1"), state.usage("A1"));
    let reports = state.run(&batch(&rows)).unwrap();
    assert_eq!(outcomes(reports), [(1, "A1".to_owned(), ImportOutcome::Unchanged)]);
    assert_eq!((state.token("A1"), state.usage("A1")), (token, usage));
}

#[test]
fn new_seed_replaces_the_token_on_request_but_a_new_type_is_rejected() {
    let mut state = TestState::with_users();
    state.run(&batch(&read_rows(Format::OathCsv, &format!("A1,{RFC_SEED}\n")))).unwrap();
    state.change_usage("A1", |usage| usage.next_counter = 7);
    let (file, before) = ("A1,00112233445566778899\n", state.token("A1"));
    let outcome = outcomes(state.run(&batch(&read_rows(Format::OathCsv, file))).unwrap()).remove(0).2;
    assert_eq!((outcome, state.token("A1")), (ImportOutcome::Failed(ImportProblem::OtherSeed), before));
    let other = read_updates(Format::OathCsv, file);
    assert_eq!(outcomes(state.run(&batch(&other)).unwrap())[0].2, ImportOutcome::Replaced);
    assert_eq!(state.usage("A1").next_counter, 0);
    let totp = read_updates(Format::OathCsv, &format!("A1,{RFC_SEED},totp\n"));
    assert!(matches!(outcomes(state.run(&batch(&totp)).unwrap())[0].2, ImportOutcome::Failed(_)));
    assert_eq!(state.token("A1").token_type, TokenType::Hmac);
}

/// Imports one row with a PIN for each user, optionally into a realm.
fn import_for_users(
    state: &mut TestState,
    users: &[&str],
    realm: Option<&str>,
    owners: OwnerMode,
) -> Vec<ImportOutcome> {
    let lines = users.iter().enumerate().map(|(at, user)| format!("B{at},{RFC_SEED},hotp,{user},12{at}4\n"));
    let text = format!("serial,key,type,user,pin\n{}", lines.collect::<String>());
    let mut rows = read_rows(Format::OathCsv, &text).to_vec();
    owners.apply(&mut rows);
    let request = ImportBatch { realm: realm.map(RealmName::from), ..batch(&rows.into()) };
    outcomes(state.run(&request).unwrap()).into_iter().map(|(_, _, outcome)| outcome).collect()
}

#[test]
fn tokens_are_assigned_to_the_users_in_the_file() {
    let mut state = TestState::with_users();
    let results =
        import_for_users(&mut state, &["alice", "", "bob", "nobody"], Some("corp"), OwnerMode::AsWritten);
    let unknown = ImportOutcome::Failed("user nobody not found in realm corp".into());
    assert_eq!(results, [ImportOutcome::Created, ImportOutcome::Created, ImportOutcome::Created, unknown]);
    assert_eq!(
        (state.questions.len(), state.max_concurrent_questions),
        (3, 3),
        "all users are looked up concurrently"
    );
    let owner =
        |state: &TestState, serial| state.token(serial).owner.clone().map(|owner| owner.user_id.to_string());
    assert_eq!(
        [owner(&state, "B0"), owner(&state, "B1"), owner(&state, "B2")],
        [Some("u1".into()), None, Some("u2".into())]
    );
    assert_eq!(state.token("B0").realms, [RealmName::from("corp")]);
    assert!(matches!(state.token("B1").pin, Pin::Hashed(_)));
    let audited_users: Vec<&str> = state.audit.iter().map(|row| &*row.user).collect();
    assert_eq!(audited_users, ["alice", "", "bob", ""]);

    let mut state = TestState::with_users();
    assert_eq!(
        import_for_users(&mut state, &["carol@lab", "alice"], None, OwnerMode::AsWritten),
        [ImportOutcome::Created, ImportOutcome::Created]
    );
    let realms = ["B0", "B1"].map(|serial| state.token(serial).realms[0].to_string());
    assert_eq!(realms, ["lab", "corp"], "each token gets its user's realm");
}

#[test]
fn email_domains_are_stripped_only_on_request() {
    let mut state = TestState::with_users();
    let address = ["alice@example.com"];
    let results = import_for_users(&mut state, &address, Some("corp"), OwnerMode::AsWritten);
    assert!(
        matches!(&results[0], ImportOutcome::Failed(why) if why.to_string().contains("--owners without-domain")),
        "{results:?}"
    );
    assert_eq!(
        import_for_users(&mut state, &address, Some("corp"), OwnerMode::WithoutDomain),
        [ImportOutcome::Created]
    );
    assert!(state.token("B0").owner.is_some());
    let mut state = TestState::with_users();
    assert_eq!(
        import_for_users(&mut state, &address, Some("corp"), OwnerMode::Ignored),
        [ImportOutcome::Created]
    );
    assert!(state.token("B0").owner.is_none() && state.questions.is_empty());
}

/// The rows must fail because the user lookup is inconclusive. Reimporting after the outage assigns the token.
#[test]
fn rows_with_a_user_fail_if_the_resolver_is_unavailable() {
    let mut state = TestState::with_users();
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    let results = import_for_users(&mut state, &["alice", ""], Some("corp"), OwnerMode::AsWritten);
    assert!(
        matches!(&results[0], ImportOutcome::Failed(why) if why.to_string().contains("resolver staff is unavailable")),
        "{results:?}"
    );
    state.unavailable_resolvers.clear();
    let results = import_for_users(&mut state, &["alice", ""], Some("corp"), OwnerMode::AsWritten);
    assert_eq!(results, [ImportOutcome::Created, ImportOutcome::Unchanged]);
}

/// Returns rows for sequentially programmed Yubikeys, whose public ids share the first four bytes.
fn keys(numbers: std::ops::Range<u8>) -> Rows {
    let modhex = |number: u8| {
        let digit = |digit: u8| "cbdefghijklnrtuv".chars().nth(digit.into()).unwrap();
        format!("{}{}", digit(number >> 4), digit(number & 15))
    };
    let line = |number| format!("Yubico OTP,d,1,ecebeeejcc{},,{number:032x},,,0\n", modhex(number));
    read_rows(Format::YubikeyCsv, &numbers.map(line).collect::<String>())
}

fn key_of(state: &TestState, serial: &str) -> u128 {
    let sealed = state.token(serial).seed.clone().unwrap();
    let seed = state.keyring.open(Purpose::Seed, serial, &sealed).unwrap();
    u128::from_str_radix(std::str::from_utf8(&seed).unwrap(), 16).unwrap()
}

#[test]
fn sequential_yubikeys_get_distinct_serials() {
    let mut state = TestState::with_users();
    for dry_run in [true, false] {
        let reports = state.run(&ImportBatch { dry_run, ..batch(&keys(0..50)) }).unwrap();
        let created = outcomes(reports);
        assert!(created.iter().all(|(_, _, outcome)| *outcome == ImportOutcome::Created), "{created:?}");
        assert_eq!((created[0].1.as_str(), created[1].1.as_str()), ("UBAM808530744_1", "UBAMecebeeejcccb_1"));
        // A later batch assigns the same serials, even after a dry run that stored nothing.
        let rows = keys(0..50);
        let later =
            state.run(&ImportBatch { rows: rows[7..8].into(), dry_run: true, ..batch(&rows) }).unwrap();
        assert_eq!(outcomes(later)[0].1, "UBAMecebeeejccci_1");
    }
    for (row, serial, outcome) in outcomes(state.run(&batch(&keys(0..50))).unwrap()) {
        assert_eq!(
            (outcome, key_of(&state, &serial)),
            (ImportOutcome::Unchanged, row as u128 - 1),
            "{serial}"
        );
    }
    // The Yubikey personalization tool keeps appending to the same file.
    let reports = outcomes(state.run(&batch(&keys(0..52))).unwrap());
    assert_eq!(reports.iter().filter(|(_, _, outcome)| *outcome == ImportOutcome::Created).count(), 2);
    assert_eq!(
        outcomes(state.run(&batch(&keys(60..61))).unwrap())[0].1,
        "UBAMecebeeejccer_1",
        "imported from a separate file"
    );
}

/// A file may be imported in parts and then reimported, so the short serial may already belong to any of its Yubikeys,
/// not just the first.
#[test]
fn reimported_yubikey_keeps_its_serial() {
    for description in ["ecebeeejcccf", "key of alice"] {
        let mut state = TestState::with_users();
        state.run(&batch(&keys(4..5))).unwrap();
        state.change_token("UBAM808530744_1", |token| token.description = description.into());
        let reports = outcomes(state.run(&batch(&keys(0..5))).unwrap());
        let last = ("UBAM808530744_1".to_owned(), ImportOutcome::Unchanged);
        assert_eq!((reports[4].1.clone(), reports[4].2.clone()), last);
        assert!(reports[..4].iter().all(|(_, _, outcome)| *outcome == ImportOutcome::Created), "{reports:?}");
        assert_eq!(key_of(&state, "UBAM808530744_1"), 4);
    }
}

/// The same public id with a different AES key means that the slot was reprogrammed.
#[test]
fn reprogrammed_slot_keeps_its_serial() {
    let mut state = TestState::with_users();
    state.run(&batch(&keys(1..3))).unwrap();
    for (public_id, serial) in [("ecebeeejcccb", "UBAM808530744_1"), ("ECEBEEEJCCCD", "UBAMecebeeejcccd_1")] {
        let line = format!("Yubico OTP,d,1,{public_id},,{:032x},,,0\n", 99);
        let reports = outcomes(state.run(&batch(&read_updates(Format::YubikeyCsv, &line))).unwrap());
        assert_eq!(reports, [(1, serial.to_owned(), ImportOutcome::Replaced)]);
        assert_eq!(key_of(&state, serial), 99);
    }
}

/// Matches LinOTP, which calls `checkPolicyPost("admin", "setPin", …)` after each imported token.
#[test]
fn random_pin_policy_applies_to_imports() {
    let mut state = TestState::with_users();
    let policy = |realm: &str| PolicyV1 {
        scope: "enrollment".into(),
        action: "otp_pin_random=6, otp_pin_random_content=n, otp_pin_encrypt=1".into(),
        realm: realm.into(),
        user: "*".into(),
        ..PolicyV1::default()
    };
    state.put(Key::Policy("P".into()), Record::Policy(policy("corp").into()));
    let import = |state: &mut TestState, serial: &str, realm: Option<&str>| {
        let rows = read_updates(Format::OathCsv, &format!("{serial},{RFC_SEED}\n"));
        state.run(&ImportBatch { realm: realm.map(RealmName::from), ..batch(&rows) }).unwrap();
        state.token(serial).pin.clone()
    };
    assert_eq!(import(&mut state, "A1", Some("lab")), Pin::Unset);
    for (serial, realm) in [("A2", Some("corp")), ("A3", None)] {
        let Pin::Reversible(sealed) = import(&mut state, serial, realm) else { panic!("{serial}") };
        let pin = state.keyring.open(Purpose::UserPin, serial, &sealed).unwrap();
        assert!(pin.len() == 6 && pin.iter().all(u8::is_ascii_digit));
    }
    // Importing a new seed for an assigned token does not change its PIN.
    let owner = Owner { resolver: TestState::spec("staff"), user_id: "u1".into() };
    state.change_token("A3", |token| (token.owner, token.pin, token.seed) = (Some(owner), Pin::Unset, None));
    assert_eq!(import(&mut state, "A3", Some("corp")), Pin::Unset);
}

#[test]
fn imported_counter_is_kept() {
    let mut state = TestState::with_users();
    let text = format!(
        "<Tokens><Token serial=\"S1\"><Applications><Application><Seed>{RFC_SEED}</Seed>\
         <MovingFactor>42</MovingFactor></Application></Applications></Token></Tokens>"
    );
    state.run(&batch(&read_rows(Format::SafeNet, &text))).unwrap();
    assert_eq!(state.usage("S1").next_counter, 42);
}

#[test]
fn dry_run_reports_without_writing() {
    let mut state = TestState::with_users();
    let rows = read_rows(Format::OathCsv, &format!("A1,{RFC_SEED}\nA2,xyz\n"));
    let reports = state.run(&ImportBatch { dry_run: true, ..batch(&rows) }).unwrap().rows;
    assert_eq!(reports[0].outcome, ImportOutcome::Created);
    assert!(matches!(reports[1].outcome, ImportOutcome::Failed(_)));
    assert!(state.audit.is_empty());
    assert_eq!(
        state.run(&batch(&rows)).unwrap().rows[0].outcome,
        ImportOutcome::Created,
        "the dry run created nothing"
    );
}

#[test]
fn import_into_unknown_realm_is_rejected() {
    let mut state = TestState::with_users();
    let rows = read_rows(Format::OathCsv, &format!("A1,{RFC_SEED}\n"));
    let request = ImportBatch { realm: Some(RealmName::from("nowhere")), ..batch(&rows) };
    let Err(Refusal::Invalid(text)) = state.run(&request) else { panic!("not refused") };
    assert!(text.to_string().starts_with("target realm could not be assigned"), "{text}");
}

#[test]
fn a_seed_of_less_than_80_bits_is_rejected() {
    let rows = read_rows(Format::OathCsv, "A1,3132\nA2,313233343536373839\nA3,31323334353637383930\n");
    let report = TestState::with_users().run(&batch(&rows)).unwrap();
    let created: Vec<bool> = report.rows.iter().map(|row| row.outcome == ImportOutcome::Created).collect();
    assert_eq!(created, [false, false, true]);
}
