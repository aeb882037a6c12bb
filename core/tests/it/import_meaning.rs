//! An import reads what the file means, or says why it cannot. The OTPs are from RFC 4226 appendix D.

use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::import::{ImportBatch, ImportOutcome, RowReport};
use tessera_core::decide::tokens::lost_device::ReportLost;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::import::detect::{detect_format, read_or_suggest_format};
use tessera_core::import::format::{Format, Options};
use tessera_core::import::table::TableOptions;
use tessera_core::import::{ImportError, ImportProblem, ParsedTokens};
use tessera_core::record::{Pin, UndoAction};
use tessera_core::secret::random::Random;

use crate::import_formats::{describe, import, read, read_as, state, with_seed};
use crate::state::TestState;
use crate::tokens::{RFC_OTPS, check, check_serial};

fn read_with(template: &str, options: &Options) -> Result<ParsedTokens, ImportError> {
    let text = with_seed(template);
    read_or_suggest_format(detect_format(&text).unwrap(), &text, options, &mut Random::new(&[1; 32]))
}

fn read_mapped(template: &str, mapping: &str) -> Result<String, String> {
    let table = TableOptions { columns: mapping.parse()?, ..TableOptions::default() };
    let parsed = read_with(template, &Options { table, ..Options::default() });
    parsed.map(|parsed| describe(&parsed.rows[0])).map_err(|error| error.to_string())
}

fn import_with(state: &mut TestState, template: &str, options: &Options) -> Vec<RowReport> {
    let rows = read_with(template, options).unwrap().rows.into();
    state.run(&ImportBatch { rows, enable: true, ..ImportBatch::default() }).unwrap().rows
}

#[test]
fn an_unknown_column_must_be_mapped_or_dismissed() {
    for (header, cells, name, field, expected) in [
        ("Typ,Zeitintervall,Stellen", "totp,60,8", "Zeitintervall", "step", "totp 8 sha1 60 -"),
        ("Type,Digits,Warranty (months)", "totp,6,60", "Warranty (months)", "ignore", "totp 6 sha1 30 -"),
        ("Counter (base 16)", "100", "Counter (base 16)", "ignore", "hmac 6 sha1 0 -"),
        ("Time step (ms)", "60000", "Time step (ms)", "ignore", "hmac 6 sha1 0 -"),
        ("Status", "revoked", "Status", "ignore", "hmac 6 sha1 0 -"),
        ("Type,T0", "totp,946684800", "T0", "ignore", "totp 6 sha1 30 -"),
        ("X", "30 s", "X", "step", "totp 6 sha1 30 -"),
        ("X", "Time", "X", "type", "totp 6 sha1 30 -"),
        ("Algorithm,X", "TOTP,SHA-256", "X", "hash", "totp 6 sha256 30 -"),
        ("Start counter", "17", "Start counter", "counter", "hmac 6 sha1 17 -"),
        ("Digits,Digits", "6,8", "column 4", "ignore", "hmac 6 sha1 0 -"),
        ("Digits,", "6,60", "column 4", "step", "totp 6 sha1 60 -"),
    ] {
        let file = format!("Serial,Secret,{header}\nT1,$HEX,{cells}");
        let problem = read_mapped(&file, "").unwrap_err();
        assert!(problem.starts_with(&format!("line 2: column '{name}' is unknown")), "{problem}");
        assert_eq!(read_mapped(&file, &format!("{field}={name}")).as_deref(), Ok(expected), "{file}");
    }
    assert!(read_mapped("Serial,Secret,Notes\nT1,$HEX,", "").is_ok(), "an empty column says nothing");
}

#[test]
fn only_linotps_clients_may_send_surplus_columns() {
    let file = "T1,$HEX,totp,6,60,sha1,revoked";
    assert!(read_mapped(file, "").unwrap_err().contains("ignore=column 7"));
    assert_eq!(read_mapped(file, "ignore=column 7").unwrap(), "totp 6 sha1 60 -");
    let table = TableOptions { is_linotp: true, ..TableOptions::default() };
    let parsed = read_with(file, &Options { table, ..Options::default() }).unwrap();
    assert_eq!(parsed.notes.ignored, ["column 7".to_owned()].into());
}

/// The OTP of the other seed was computed with Python's `hmac` module.
#[test]
fn undo_brings_back_a_replaced_seed_with_its_owner_and_counter() {
    let mut state = state();
    import(&mut state, "serial,key,user,pin\nT1,$HEX,alice,one");
    assert!(check(&mut state, "alice", "one755224"));
    let file = format!("serial,key,user,pin\nT1,{},bob,two", "ef".repeat(20));
    assert_eq!(import(&mut state, &file), [ImportOutcome::Failed(ImportProblem::OtherSeed)]);
    let reports = import_with(&mut state, &file, &Options { updates: true, ..Options::default() });
    assert_eq!(reports[0].outcome, ImportOutcome::Replaced);
    assert!(check(&mut state, "bob", "two297272"));

    let filter =
        UndoFilter { serial: Some("T1".into()), change: Some(UndoAction::Replace), ..UndoFilter::default() };
    let restored = state.run(&RestoreTokens { filter, ..RestoreTokens::default() }).unwrap();
    assert_eq!(restored.tokens[0].skipped, None);
    assert!(!check(&mut state, "alice", "one755224") && check(&mut state, "alice", "one287082"));
    import_with(&mut state, &file, &Options { updates: true, ..Options::default() });
    assert!(!check(&mut state, "bob", "two297272"), "the other seed's OTP stays used too");
}

fn replace_seed(state: &mut TestState, seed: &str, user: &str) {
    let file = format!("serial,key,user\nT1,{seed},{user}");
    let reports = import_with(state, &file, &Options { updates: true, ..Options::default() });
    assert_eq!(reports[0].outcome, ImportOutcome::Replaced);
}

#[test]
fn a_new_seed_never_enables_a_token_and_keeps_the_pin_only_for_the_same_owner() {
    let mut state = state();
    import(&mut state, "serial,key,user,pin\nT1,$HEX,alice,one");
    state.run(&ReportLost { serial: "T1".into(), also: Vec::new() }).unwrap();
    replace_seed(&mut state, &"ef".repeat(20), "");
    replace_seed(&mut state, "$HEX", "alice");
    assert!(!check(&mut state, "alice", "one755224") && state.token("T1").pin != Pin::Unset);
    replace_seed(&mut state, &"ef".repeat(20), "bob");
    assert!(!check(&mut state, "bob", "297272") && state.token("T1").pin == Pin::Unset);
    replace_seed(&mut state, "$HEX", "alice");
    assert!(!state.token("T1").active);
}

#[test]
fn undo_brings_back_a_replaced_seed_but_keeps_a_later_pin_or_loss() {
    for is_lost in [false, true] {
        let mut state = state();
        import(&mut state, "serial,key,user,pin\nT1,$HEX,alice,one");
        assert!(check(&mut state, "alice", "one755224"));
        replace_seed(&mut state, &"ef".repeat(20), "");
        let changes = vec![TokenProperty::Pin("two".into())];
        state.run(&SetProperties { selection: Selection::serial("T1"), changes }).unwrap();
        if is_lost {
            state.run(&ReportLost { serial: "T1".into(), also: Vec::new() }).unwrap();
        }
        let filter = UndoFilter { serial: Some("T1".into()), ..UndoFilter::default() };
        let restored = state.run(&RestoreTokens { filter, ..RestoreTokens::default() }).unwrap();
        assert_eq!(restored.tokens[0].skipped, None);
        let token = state.token("T1");
        assert_eq!((token.active, token.info.contains_key("reported_lost")), (!is_lost, is_lost));
        assert!(!check(&mut state, "alice", "two755224") && !check(&mut state, "alice", "one287082"));
        assert_eq!(check(&mut state, "alice", "two287082"), !is_lost);
    }
}

#[test]
fn a_mapping_must_fit_the_header() {
    let file = "Device,Seed,Batch\nT1,$HEX,";
    assert_eq!(read_mapped(file, "serial=device").unwrap(), "hmac 6 sha1 0 -");
    for (mapping, expected) in [
        ("", "serial=NAME"),
        ("serial=Device,step=y", "no column 'y'"),
        ("colour=Batch", "unknown field"),
        ("step=Batch,ignore=Batch", "twice"),
    ] {
        assert!(read_mapped(file, mapping).unwrap_err().contains(expected), "{mapping}");
    }
}

#[test]
fn formats_with_a_fixed_layout_respect_a_header() {
    let parsed = read_as(Format::DuoCsv, "Serial,Key,Counter\n1,$HEX,30").unwrap();
    assert_eq!(describe(&parsed.rows[0]), "hmac 6 sha1 30 -");
    for (format, file) in [
        (Format::DuoCsv, "Serial,Key,Digits\n1,$HEX,8"),
        (Format::PrivacyIdeaCsv, "User,Serial,Key,Type,Counter\na,1,$HEX,hotp,8"),
    ] {
        assert_eq!(read_as(format, file).unwrap_err().problem, ImportProblem::WrongFormat("oathcsv"));
    }
}

/// The SHA-256 OTP was computed with Python's `hmac` module.
#[test]
fn a_correction_fails_with_the_difference_until_it_is_requested() {
    for (cells, difference, otp) in [
        ("8,30,sha1", "OTP length 6 (file: 8)", "37359152"),
        ("6,60,sha1", "time step 30 (file: 60)", RFC_OTPS[1]),
        ("6,30,sha256", "hash sha1 (file: sha256)", "254785"),
    ] {
        let mut state = state();
        import(&mut state, "serial,key,type,user,pin\nT1,$HEX,totp,alice,pin");
        let (file, pass) = (format!("T1,$HEX,totp,{cells}"), format!("pin{otp}"));
        assert_eq!(
            import(&mut state, &file),
            [ImportOutcome::Failed(ImportProblem::OtherParameters(difference.to_owned()))]
        );
        let reports = import_with(&mut state, &file, &Options { updates: true, ..Options::default() });
        assert_eq!(reports[0].outcome, ImportOutcome::Corrected(difference.to_owned()));
        assert!(check(&mut state, "alice", &pass), "{file}");
        assert_eq!(import(&mut state, &file), [ImportOutcome::Unchanged]);
        for file in ["T1,$HEX,totp", &file] {
            import_with(&mut state, file, &Options { updates: true, ..Options::default() });
        }
        assert!(!check(&mut state, "alice", &pass), "{file}: the OTP was used");
    }
}

#[test]
fn a_longer_time_step_does_not_leave_the_counter_in_the_future() {
    let mut state = state();
    import(&mut state, "T1,$HEX,totp");
    state.change_usage("T1", |usage| usage.next_counter = 2);
    import_with(&mut state, "T1,$HEX,totp,6,60", &Options { updates: true, ..Options::default() });
    assert_eq!(check_serial(&mut state, "T1", RFC_OTPS[1]), Ok(true));
}

#[test]
fn another_owner_or_pin_fails_but_used_otps_become_invalid() {
    let file = |cells: &str| format!("serial,key,user,pin,counter\nT1,$HEX,{cells}");
    for (cells, expected) in
        [("bob,one,1", "another owner"), ("alice,two,1", "another PIN"), ("nobody,one,1", "nobody")]
    {
        let mut state = state();
        import(&mut state, &file("alice,one,0"));
        for same in ["alice@corp,one,0", "alice,,0"] {
            assert_eq!(import(&mut state, &file(same)), [ImportOutcome::Unchanged]);
        }
        for updates in [false, true] {
            let reports = import_with(&mut state, &file(cells), &Options { updates, ..Options::default() });
            assert!(
                matches!(&reports[0].outcome, ImportOutcome::Failed(why) if why.to_string().contains(expected)),
                "{reports:?}"
            );
        }
        assert!(!check(&mut state, "alice", "one755224") && check(&mut state, "alice", "one287082"));
    }
}

#[test]
fn another_spelling_of_the_owner_creates_no_duplicates() {
    let mut state = state();
    let file = "$B32\n\" TOTP_AUTH\n12345678\n23456789";
    import(&mut state, file);
    assert!(check(&mut state, "alice", "12345678"));
    let reports =
        import_with(&mut state, file, &Options { owner: "alice@corp".to_owned(), ..Options::default() });
    assert!(reports.iter().all(|report| report.outcome == ImportOutcome::Unchanged), "{reports:?}");
    assert!(!check(&mut state, "alice", "12345678") && check(&mut state, "alice", RFC_OTPS[2]));
}

#[test]
fn bad_rows_beyond_the_first_thousand_are_only_counted() {
    for (format, first, bad, expected) in [
        (Format::Otpauth, "otpauth://totp/a?secret=$B32", "x", (1, 4000, 0)),
        (Format::OathCsv, "A,$HEX", "B@,11,x", (1, 0, 4000)),
        (Format::OathCsv, "A,$HEX", "A,11", (1, 0, 4000)),
        (Format::OathCsv, "A,$HEX", "B@,x", (1001, 0, 3000)),
        (Format::YubikeyCsv, "1,,0,11,,", "1,,0,22,,", (1, 4000, 0)),
    ] {
        let rows: Vec<String> = (0..5000).map(|number| bad.replace('@', &number.to_string())).collect();
        let parsed = read_as(format, &format!("{first}\n{}", rows.join("\n"))).unwrap();
        let unlisted = parsed.notes.unlisted;
        assert_eq!((parsed.rows.len(), unlisted.skipped, unlisted.failed), expected, "{bad}");
        assert_eq!(parsed.skipped.len() + parsed.failures.len(), 1000);
    }
}

#[test]
fn the_banner_before_a_privacyidea_export_is_skipped() {
    let banner = "\n      _   ____\n / .__/_/ |_(_)`\\_,_/\n/_/   /___/\n     v3.10.2\n    \n";
    for export in [include_str!("../token_files/privacyidea-export.xml"), "n/a, X1, $HEX, hotp, 6"] {
        let parsed = read(&format!("{banner}{export}"));
        assert_eq!(describe(&parsed.rows[0]), describe(&read(export).rows[0]));
        assert_eq!((parsed.failures, parsed.skipped), (vec![], vec![]));
    }
}

/// The key and the OTP are the example of Yubico's `ykparse`, with a longer public ID.
#[test]
fn a_duo_list_of_yubikeys_is_recognized() {
    for header in ["", "Serial Number,Private Identity,Secret Key\n"] {
        let mut state = state();
        let file = format!("{header}1234567, 87 92 eb fe 26 cc, ecde18dbe76fbd0c33330f1c354871db");
        assert_eq!(import(&mut state, &file), [ImportOutcome::Created]);
        assert_eq!(
            check_serial(&mut state, "UBAM1234567_X", "ccccdteffujehknhfjbrjnlnldnhcujvddbikngjrtgh"),
            Ok(true)
        );
    }
}

#[test]
fn a_header_below_other_rows_is_not_read_as_a_token() {
    let part = "Serial,Seed,Period\nT2,$HEX,60";
    assert_eq!(read(&format!("Serial,Seed,Period\nT1,$HEX,30\n{part}")).rows.len(), 2);
    for above in ["Order,4711", "Serial,Seed,Counter\nT1,$HEX,5"] {
        assert!(
            read_mapped(&format!("{above}\n{part}"), "").unwrap_err().contains("a header must come first")
        );
    }
}

#[test]
fn a_dry_run_audits_a_wrong_pin() {
    let mut state = state();
    import(&mut state, "serial,key,user,pin\nT1,$HEX,alice,one");
    let rows = read("serial,key,user,pin\nT1,$HEX,alice,two").rows.into();
    state.run(&ImportBatch { rows, dry_run: true, ..ImportBatch::default() }).unwrap();
    assert!(state.last_audit().info.contains("another PIN"));
}
