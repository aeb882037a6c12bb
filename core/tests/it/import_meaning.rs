//! An import reads what the file means, or says why it cannot. The OTPs are from RFC 4226 appendix D.

use tessera_core::decide::tokens::import::{ImportBatch, ImportOutcome, RowReport};
use tessera_core::import::detect::{detect_format, read_or_suggest_format};
use tessera_core::import::format::{Format, Options};
use tessera_core::import::managed_users::{self, FileError, UserFileFormat};
use tessera_core::import::{ImportError, ImportProblem, ParsedTokens, assignments};
use tessera_core::secret::random::Random;

use crate::import_formats::{describe, import, read, read_as, state, with_seed};
use crate::state::TestState;
use crate::tokens::{RFC_OTPS, check, check_serial};

fn read_with(template: &str, options: &Options) -> Result<ParsedTokens, ImportError> {
    let text = with_seed(template);
    read_or_suggest_format(detect_format(&text).unwrap(), &text, options, &mut Random::new(&[1; 32]))
}

fn read_mapped(template: &str, mapping: &str) -> Result<String, String> {
    let parsed = read_with(template, &Options { columns: mapping.parse()?, ..Options::default() });
    parsed.map(|parsed| describe(&parsed.rows[0])).map_err(|error| error.to_string())
}

fn import_with(state: &mut TestState, template: &str, options: &Options) -> Vec<RowReport> {
    let rows = read_with(template, options).unwrap().rows.into();
    state.run(&ImportBatch { rows, enable: true, ..ImportBatch::default() }).unwrap().rows
}

#[test]
fn unknown_columns_that_change_nothing_are_ignored() {
    for (header, cells, expected) in [
        ("Type,Digits,X", "totp,6,2024", "totp 6 sha1 30 -"),
        ("Type,X", "totp,30", "totp 6 sha1 30 -"),
        ("Type,X", "hotp,60", "hmac 6 sha1 0 -"),
        ("X", "6", "hmac 6 sha1 0 -"),
        ("Period,X", "30,60", "totp 6 sha1 30 -"),
    ] {
        let parsed = read(&format!("Serial,Secret,{header}\nT1,$HEX,{cells}"));
        assert_eq!(describe(&parsed.rows[0]), expected, "{header}");
        assert_eq!(parsed.notes.ignored, ["X".to_owned()].into());
    }
}

#[test]
fn a_column_that_may_affect_the_otp_must_be_mapped_or_dismissed() {
    for (header, cells, mapping, expected) in [
        ("Typ,Zeitintervall,Stellen", "totp,60,8", "step=Zeitintervall", "totp 8 sha1 60 -"),
        ("Type,Warranty (years)", "totp,5", "ignore=Warranty (years)", "totp 6 sha1 30 -"),
        ("Type,X", "totp,60", "step=X", "totp 6 sha1 60 -"),
        ("Type,Digits,X", "totp,6,120", "step=X", "totp 6 sha1 120 -"),
        ("X", "30 s", "step=X", "totp 6 sha1 30 -"),
        ("X", "60\nT2,$HEX,6o", "step=X", "totp 6 sha1 60 -"),
        ("X", "60", "ignore=X", "hmac 6 sha1 0 -"),
        ("X", "8", "digits=X", "hmac 8 sha1 0 -"),
        ("X", "Time", "type=X", "totp 6 sha1 30 -"),
        ("Algorithm,X", "TOTP,SHA-256", "hash=X", "totp 6 sha256 30 -"),
        ("Start counter", "17", "counter=Start counter", "hmac 6 sha1 17 -"),
        ("Period,Time step", "36,60", "step=Time step", "totp 6 sha1 60 -"),
        ("Digits,Digits", "6,8", "digits=column 4", "hmac 8 sha1 0 -"),
        ("Digits", "6,60", "step=column 4", "totp 6 sha1 60 -"),
    ] {
        let file = format!("Serial,Secret,{header}\nT1,$HEX,{cells}");
        let problem = read_mapped(&file, "").unwrap_err();
        assert!(problem.contains(&format!("--column '{mapping}'")), "{problem}");
        assert_eq!(read_mapped(&file, mapping).as_deref(), Ok(expected), "{file}");
    }
}

#[test]
fn a_column_that_is_read_by_position_is_reported() {
    let file = "Serial,Secret,Type,Digits,X\nT1,$HEX,totp,6,60";
    let warning = read(file).notes.warnings.first().unwrap().to_string();
    assert!(warning.starts_with("column 'X' was read as the time step"), "{warning}");
    assert_eq!(read_mapped(file, "").unwrap(), "totp 6 sha1 60 -");
    assert_eq!(read_mapped(file, "ignore=x").unwrap(), "totp 6 sha1 30 -");
}

#[test]
fn a_mapping_must_fit_the_header() {
    let file = "Device,Seed,Batch\nT1,$HEX,2024";
    assert_eq!(read_mapped(file, "serial=device").unwrap(), "hmac 6 sha1 0 -");
    for (mapping, expected) in [
        ("", "serial=NAME"),
        ("serial=Device,step=y", "no column 'y'"),
        ("colour=Batch", "FIELD=NAME"),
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

#[test]
fn user_and_assignment_lists_name_their_ignored_columns() {
    let format = UserFileFormat::Csv { delimiter: None, quote: '"', skip_header: true, columns: None };
    for (name, password) in [("Abteilung", ""), ("Kennwort", "Sales")] {
        let file = managed_users::parse(&format!("a,b,c,d,e,f,g,{name}\ndan,1,,,,,,Sales"), &format).unwrap();
        assert_eq!(file.users[0].password, password);
        assert_eq!(file.ignored_columns == [name], password.is_empty());
    }
    assert_eq!(
        assignments::parse("serial,user,Code\nA,dan,1").unwrap().1.ignored,
        ["Code".to_owned()].into()
    );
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
fn a_start_time_other_than_zero_stops_the_import() {
    for (start, is_zero) in
        [("0", true), ("", true), ("1970-01-01T00:00:00Z", true), ("946684800", false), ("2000-01-01", false)]
    {
        let file = format!("serial,key,type,T0\nT1,$HEX,totp,{start}");
        assert_eq!(read_mapped(&file, "").is_ok(), is_zero, "{start}");
        assert_eq!(read_mapped(&file, "ignore=T0").unwrap(), "totp 6 sha1 30 -");
    }
}

#[test]
fn a_header_does_not_become_a_user() {
    let parse = |text: &str, skip_header, is_mapped: bool| {
        let columns = is_mapped.then(|| [("username".to_owned(), 0), ("userid".to_owned(), 1)].into());
        managed_users::parse(text, &UserFileFormat::Csv { delimiter: None, quote: '"', skip_header, columns })
    };
    let french = "Compte,Matricule,Nom,Prenom,Courriel,Fixe,Portable,Service";
    for header in [french, "Compte,Matricule", "Cuenta,Clave,Apellido,Nombre,Correo,Tel1,Tel2,Area"] {
        let file = format!("{header}\ndan,1,Doe,Dan,d@example.com,,+1555,Sales");
        for is_mapped in [false, true] {
            assert_eq!(parse(&file, false, is_mapped), Err(FileError::UnknownHeader(1)));
            assert_eq!(parse(&format!("Staff\n{file}"), true, is_mapped), Err(FileError::UnknownHeader(2)));
            assert_eq!(parse(&file, true, is_mapped).unwrap().read_by_position.is_empty(), is_mapped);
        }
    }
    assert_eq!(
        parse(&format!("{french}\ndan,dd,,,,,,Sales"), false, false),
        Err(FileError::UnknownHeader(1))
    );
    assert_eq!(parse("username,userid\ndan,dd", false, true).unwrap().users.len(), 1);
    for first in ["admin,admin", "eve,ee,,,,,,secret", "eve,ee,Doe,Eve,e@example.com", "eve,u1"] {
        assert_eq!(parse(&format!("{first}\ndan,1"), false, false).unwrap().users.len(), 2, "{first}");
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
    for above in ["Customer,Example", "Serial,Seed,Counter\nT1,$HEX,5"] {
        assert!(
            read_mapped(&format!("{above}\n{part}"), "").unwrap_err().contains("a header must come first")
        );
    }
}

#[test]
fn an_empty_type_beside_a_time_step_is_reported() {
    for (kind, warnings) in [("", 1), ("hotp", 0), ("totp", 0)] {
        assert_eq!(
            read(&format!("Serial,Seed,Type,Period\nT1,$HEX,{kind},60")).notes.warnings.len(),
            warnings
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
