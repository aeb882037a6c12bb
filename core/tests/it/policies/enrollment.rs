//! Policies in the `enrollment` scope.

use std::sync::Arc;

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::import::{BatchReport, ImportBatch, ImportOutcome, RowReport};
use tessera_core::decide::tokens::lifecycle::{Assign, SetActive, Unassign};
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decision::Refusal;
use tessera_core::import::format::Format;
use tessera_core::record::Pin;
use tessera_core::secret::{Purpose, SecretText};

use super::cases;
use super::site::{Site, enrollment_policy, init_request, init_request_with_type, policy_with_action};
use crate::tokens::{RFC_SEED, read_rows};

fn assign(site: &mut Site, serials: &[&str], user: &str) -> Result<u32, Refusal> {
    let serials = serials.iter().map(|serial| (*serial).to_owned()).collect();
    site.state.run(&Assign { serials, user: UserParams::login(user), pin: None })
}

fn set_active(site: &mut Site, serial: &str, active: bool) -> Result<u32, Refusal> {
    let request = SetActive { selection: Selection::serial(serial), active };
    site.state.run(&request).map(|count| count.tokens)
}

fn is_token_limit_error<T>(outcome: &Result<T, Refusal>) -> bool {
    matches!(outcome, Err(Refusal::TooManyTokens(_)))
}

fn is_type_limit_error<T>(outcome: &Result<T, Refusal>) -> bool {
    matches!(outcome, Err(Refusal::TooManyTokensOfType(_)))
}

fn is_denied<T>(outcome: &Result<T, Refusal>) -> bool {
    matches!(outcome, Err(Refusal::NotAllowed(_)))
}

type CharPredicate = fn(char) -> bool;

/// Decrypts a token's reversible PIN.
fn pin(site: &Site, serial: &str) -> String {
    let Pin::Reversible(sealed) = &site.state.token(serial).pin else {
        panic!("{serial} has no encrypted PIN")
    };
    let opened = site.state.keyring.open(Purpose::UserPin, serial, sealed).unwrap();
    String::from_utf8(opened.to_vec()).unwrap()
}

cases! {
    tokencount_limits_the_active_tokens_of_a_realm(site) {
        for serial in ["H2", "H3", "H4"] {
            site.enroll(serial, "1234", "eva", "");
        }
        site.enroll("X1", "1234", "", "r2");
        site.policy(enrollment_policy("tokencount=4").realm("r1"));
        assert!(is_denied(&site.init(&init_request("H5", "", "eva", ""))));
        assert!(is_denied(&assign(&mut site, &["X1"], "eva")));
        assert_eq!(set_active(&mut site, "H4", true), Ok(1), "already counted");
        site.state.run(&Unassign { serial: Some("H4".to_owned()), pin: None }).unwrap();
        assert!(is_denied(&site.init(&init_request("H5", "", "eva", ""))), "unassigning frees nothing");
        set_active(&mut site, "H4", false).unwrap();
        assert_eq!(site.init(&init_request("H5", "", "eva", "")).as_deref(), Ok("H5"));
        assert!(is_denied(&set_active(&mut site, "H4", true)));
        assert_eq!(site.init(&init_request("H5", "", "eva", "")).as_deref(), Ok("H5"), "enrolled again");
        assert_eq!(site.init(&init_request("M1", "", "max", "r2")).as_deref(), Ok("M1"), "another realm");
    }

    /// Each token in a request counts toward the limit.
    tokencount_counts_all_tokens_of_a_request(site) {
        for serial in ["X1", "X2"] {
            site.enroll(serial, "1234", "", "r1");
            set_active(&mut site, serial, false).unwrap();
        }
        site.policy(enrollment_policy("tokencount=2").realm("r1"));
        assert!(is_denied(&set_active(&mut site, "X*", true)));
        assert_eq!(set_active(&mut site, "X1", true), Ok(1));
    }

    /// An import fills a realm up to its limit and reports the excess rows. Existing tokens are not counted twice.
    an_import_stops_at_the_limit_of_its_realm(site) {
        site.enroll("X1", "1234", "", "r2");
        site.policy(enrollment_policy("tokencount=3").realm("r2"));
        let text = ["A1", "X1", "A2", "A3"].map(|serial| format!("{serial},{RFC_SEED}\n")).concat();
        let rows = read_rows(Format::OathCsv, &text);
        let realm = Some("r2".into());
        let all = ImportBatch { rows, realm, enable: true, ..ImportBatch::default() };
        let mut outcomes = |request: &ImportBatch| {
            let BatchReport { rows, added: coming } = site.state.run(request).unwrap();
            let letter = |row: &RowReport| match &row.outcome {
                ImportOutcome::Created => 'c',
                ImportOutcome::Replaced | ImportOutcome::Corrected(_) => 'r',
                ImportOutcome::Unchanged => 'u',
                ImportOutcome::Failed(why) if why.to_string().contains("its limit of 3") => 'f',
                ImportOutcome::Failed(why) => panic!("{why}"),
            };
            let text = rows.iter().map(letter).collect::<String>();
            (text, coming.active_count(&"r2".into()), coming)
        };
        let dry = ImportBatch { dry_run: true, ..all.clone() };
        let (text, added, _) = outcomes(&dry);
        assert_eq!((text.as_str(), added), ("cucf", 2));
        // The caller keeps track of earlier batches.
        let (_, _, before) = outcomes(&ImportBatch { rows: all.rows[..2].into(), ..dry.clone() });
        let next_batch = ImportBatch { rows: all.rows[2..].into(), added_earlier: Arc::new(before), ..dry };
        assert_eq!(outcomes(&next_batch).0, "cf");
        assert_eq!(outcomes(&ImportBatch { enable: false, dry_run: true, ..all.clone() }).0, "cucc");
        assert_eq!(outcomes(&all).0, "cucf");
        let (text, added, _) = outcomes(&all);
        assert_eq!((text.as_str(), added), ("uuuf", 0));
    }

    /// The limit applies as if tokens were assigned one by one, even in a multi-batch dry run.
    import_respects_maxtoken(site) {
        // The user `hans` already has one token.
        site.policy(enrollment_policy("maxtoken=3"));
        let lines = (0..4).map(|number| format!("N{number},{RFC_SEED},hans\n")).collect::<String>();
        let text = format!("serial,key,user\n{lines}");
        let rows = read_rows(Format::OathCsv, &text);
        let all = ImportBatch { rows, enable: true, ..ImportBatch::default() };
        let before = site.state.run(&ImportBatch { rows: all.rows[..1].into(), dry_run: true, ..all.clone() }).unwrap().added;
        let next_batch = ImportBatch { rows: all.rows[1..].into(), dry_run: true, added_earlier: Arc::new(before), ..all.clone() };
        for (request, possible) in [(next_batch, 1), (all, 2)] {
            let reports = site.state.run(&request).unwrap().rows;
            let created = reports.iter().take_while(|row| row.outcome == ImportOutcome::Created).count();
            assert_eq!(created, possible);
            assert!(matches!(&reports[created].outcome, ImportOutcome::Failed(why) if why.to_string().contains("hans has reached the token limit")));
        }
    }

    /// Importing and assigning tokens are separate permissions, each granted per realm.
    import_with_users_requires_the_assign_permission(site) {
        let text = format!("serial,key,user\nN1,{RFC_SEED},hans\nN2,{RFC_SEED},\n");
        let rows = read_rows(Format::OathCsv, &text);
        let all = ImportBatch { rows, realm: Some("r1".into()), enable: true, ..ImportBatch::default() };
        site.policy(policy_with_action("import").name("I").scope("admin").realm("r1").user("superadmin"));
        let reports = site.state.run(&all).unwrap().rows;
        assert!(matches!(&reports[0].outcome, ImportOutcome::Failed(why) if why.to_string().contains("'assign' permission for user hans")), "{reports:?}");
        assert_eq!(reports[1].outcome, ImportOutcome::Created);
        site.policy(policy_with_action("import, assign").name("I").scope("admin").realm("r1").user("superadmin"));
        assert_eq!(site.state.run(&all).unwrap().rows[0].outcome, ImportOutcome::Created);
    }

    an_import_confirms_a_pin_only_to_those_who_may_set_it(site) {
        let [right, wrong] = ["one", "two"].map(|pin| {
            let rows = read_rows(Format::OathCsv, &format!("serial,key,user,pin\nN1,{RFC_SEED},hans,{pin}\n"));
            ImportBatch { rows, realm: Some("r1".into()), enable: true, ..ImportBatch::default() }
        });
        assert_eq!(site.state.run(&right).unwrap().rows[0].outcome, ImportOutcome::Created);
        for (actions, tells_apart) in [("import, assign", false), ("import, assign, setOTPPIN", true)] {
            site.policy(policy_with_action(actions).name("I").scope("admin").realm("r1").user("superadmin"));
            let [right, wrong] = [&right, &wrong].map(|batch| site.state.run(batch).unwrap().rows.remove(0).outcome);
            assert_eq!(right != wrong, tells_apart, "{actions}");
        }
    }

    import_is_limited_to_the_administrators_realms(site) {
        let text = format!("H1,{RFC_SEED}\nN1,{RFC_SEED}\n");
        let rows = read_rows(Format::OathCsv, &text);
        let all = ImportBatch { rows, enable: true, ..ImportBatch::default() };
        let before = site.state.token("H1");
        site.policy(policy_with_action("import").name("I").scope("admin").realm("r2").user("superadmin"));
        let BatchReport { rows, .. } = site.state.run(&all).unwrap();
        assert!(matches!(&rows[0].outcome, ImportOutcome::Failed(why) if why.to_string().contains("'import' permission for token H1")), "{rows:?}");
        assert_eq!((&rows[1].outcome, site.state.token("H1")), (&ImportOutcome::Created, before), "hans keeps his seed");
        assert_eq!(site.state.token("N1").realms, ["r2".into()], "defaults to one of the administrator's realms");
        assert!(site.state.last_audit().action_detail.starts_with("tokennum = "));
        let elsewhere = ImportBatch { realm: Some("r1".into()), ..all.clone() };
        assert!(matches!(site.state.run(&elsewhere), Err(Refusal::Invalid(_))));
        site.policy(policy_with_action("show").name("I").scope("admin").realm("r2").user("superadmin"));
        assert!(matches!(site.state.run(&all), Err(Refusal::NotAllowed(_))));
    }

    maxtoken_limits_the_tokens_of_a_user(site) {
        site.enroll("X1", "1234", "", "r1");
        site.enroll("X2", "1234", "", "r1");
        site.policy(enrollment_policy("maxtoken=2"));
        assert!(is_token_limit_error(&assign(&mut site, &["X1", "X2"], "hans")), "together they exceed the limit");
        assert_eq!(assign(&mut site, &["X1"], "hans"), Ok(1));
        assert!(is_token_limit_error(&assign(&mut site, &["X2"], "hans")));
        assert!(is_token_limit_error(&site.init(&init_request("H3", "", "hans", ""))));
        set_active(&mut site, "X1", false).unwrap();
        assert!(is_token_limit_error(&site.init(&init_request("H3", "", "hans", ""))), "disabled tokens count");
        assert_eq!(site.init(&init_request("H1", "", "hans", "")).as_deref(), Ok("H1"), "enrolled again");
        assert_eq!(site.init(&init_request("E1", "", "eva", "")).as_deref(), Ok("E1"));
        site.policy(enrollment_policy("maxtoken=-1"));
        assert_eq!(site.init(&init_request("H3", "", "hans", "")).as_deref(), Ok("H3"));
    }

    maxtoken_of_a_type_limits_only_that_type(site) {
        site.policy(enrollment_policy("maxtokenHMAC=1"));
        assert!(is_type_limit_error(&site.init(&init_request("H2", "", "hans", ""))));
        let totp = init_request_with_type("totp", "T1", "", "hans");
        assert_eq!(site.init(&totp).as_deref(), Ok("T1"));
        site.policy(enrollment_policy("maxtokenHMAC=1").user("eva"));
        assert_eq!(site.init(&init_request("H2", "", "hans", "")).as_deref(), Ok("H2"));
    }

    /// Two nodes take the last free slot concurrently. The second transaction must not commit.
    limits_hold_for_concurrent_requests(site) {
        site.policy(enrollment_policy("maxtoken=2"));
        let one = site.state.decide(&init_request("A1", "", "hans", ""));
        let other = site.state.decide(&init_request("A2", "", "hans", ""));
        assert!(one.reply.is_ok() && other.reply.is_ok());
        assert!(matches!(site.state.apply(one.txn), tessera_core::state::txn::Outcome::Committed(_)));
        assert!(matches!(site.state.apply(other.txn), tessera_core::state::txn::Outcome::Conflict(..)));
    }

    random_pin_overrides_the_enrollment_pin(site) {
        site.policy(enrollment_policy("otp_pin_random=12, otp_pin_random_content=n, otp_pin_encrypt=1"));
        site.enroll("R1", "mine", "eva", "");
        let first = pin(&site, "R1");
        assert!(first.len() == 12 && first.bytes().all(|byte| byte.is_ascii_digit()), "{first}");
        assign(&mut site, &["R1"], "hans").unwrap();
        let second = pin(&site, "R1");
        assert_ne!(first, second);
        let change = TokenProperty::Pin(SecretText::from("mine"));
        site.state.run(&SetProperties { selection: Selection::serial("R1"), changes: vec![change] }).unwrap();
        assert_eq!(pin(&site, "R1"), "mine", "an explicitly set PIN is not randomized");
        site.check("hans", "mine755224", true);
    }

    random_pins_use_the_configured_character_classes(site) {
        let groups: [(&str, CharPredicate); 5] = [
            ("c", |c| c.is_ascii_lowercase()),
            ("C", |c| c.is_ascii_uppercase()),
            ("cn", |c| c.is_ascii_lowercase() || c.is_ascii_digit()),
            ("s", |c| "!#$%&()*+,-./:;<=>?@[]^_".contains(c)),
            ("", |c| c.is_ascii_alphanumeric()),
        ];
        for (content, belongs) in groups {
            let action = format!("otp_pin_random=99, otp_pin_random_content={content}, otp_pin_encrypt=1");
            site.policy(enrollment_policy(&action));
            site.enroll("R1", "", "eva", "");
            let pin = pin(&site, "R1");
            assert!(pin.chars().count() == 99 && pin.chars().all(belongs), "{content}: {pin}");
        }
    }

    pins_are_hashed_unless_a_policy_of_the_realm_says_otherwise(site) {
        site.policy(enrollment_policy("otp_pin_encrypt=1").realm("r2"));
        site.enroll("E1", "1234", "eva", "");
        assert!(matches!(site.state.token("E1").pin, Pin::Hashed(_)));
        site.enroll("M1", "4321", "max", "r2");
        assert_eq!(pin(&site, "M1"), "4321");
    }

    apps_show_label_and_issuer(site) {
        site.policy(enrollment_policy("tokenlabel=\"<u>@<r>, <s>\", tokenissuer=Example <d>"));
        let mut request = init_request("L1", "", "eva", "");
        request.description = Some("phone".to_owned());
        let url = site.state.run(&request).unwrap().otpauth_url.unwrap();
        let url = url.expose();
        assert!(url.starts_with("otpauth://hotp/Example%20phone:eva%40r1%2C%20L1?"), "{url}");
        assert!(url.contains("issuer=Example%20phone"), "{url}");
        site.policy(enrollment_policy("tokenlabel=<u>@<r>"));
        let url = site.state.run(&init_request("L3", "", "max", "R2")).unwrap().otpauth_url.unwrap();
        assert!(url.expose().starts_with("otpauth://hotp/LinOTP:max%40R2?"), "as sent: {}", url.expose());
        site.policy(enrollment_policy("tokenlabel=<u>").user("hans"));
        let url = site.state.run(&init_request("L2", "", "eva", "")).unwrap().otpauth_url.unwrap();
        assert!(url.expose().starts_with("otpauth://hotp/LinOTP:eva?"), "{}", url.expose());
    }

    issuer_defaults_to_the_site_name(site) {
        site.state.set("site_name", "Example Ltd");
        for (policy, issuer) in [("tokenlabel=<u>", "Example%20Ltd"), ("tokenissuer=VPN", "VPN")] {
            site.policy(enrollment_policy(policy));
            let url = site.state.run(&init_request("L1", "", "eva", "")).unwrap().otpauth_url.unwrap();
            assert!(url.expose().starts_with(&format!("otpauth://hotp/{issuer}:eva?")), "{}", url.expose());
            assert!(url.expose().ends_with(&format!("issuer={issuer}")), "{}", url.expose());
        }
    }
}
