//! Used OTPs belong to the key, whatever its spelling, serial or route.

use std::ops::ControlFlow;

use serde_json::json;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::migration::outcome::Outcome as Migrated;
use tessera_core::decide::tokens::import::{ImportBatch, ImportOutcome};
use tessera_core::decide::tokens::lifecycle::{Assign, Unassign};
use tessera_core::decide::tokens::set_properties::TokenProperty;
use tessera_core::decide::undo::purge::PurgeToken;
use tessera_core::import::google_authenticator;
use tessera_core::record::Key;
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::Outcome;
use tessera_core::time::UnixMillis;
use tessera_core::token::init::{Init, SeedSource};

use super::reach::{import, remove, set, undo};
use super::site::{Site, init_request, pin_and_otp, policy_with_action, request, with_option};
use crate::tokens::some_string;

/// The SHA-1 of 65 bytes 0xab.
const KEY: &str = "205e0d061b826e5f0fee08f144fbac415149c627";
const BASE32_KEY: &str = "EBPA2BQ3QJXF6D7OBDYUJ65MIFIUTRRH";
/// Computed with Python's `hmac` module.
const OTPS: [&str; 4] = ["089858", "949012", "597402", "478200"];

fn token(serial: &str, key: &str, user: &str) -> Init {
    Init {
        seed: SeedSource { provided: Some(key.into()), generate: false },
        ..init_request(serial, "", user, "")
    }
}

/// Returns a site where eva has used the first OTP of her token FOB.
fn used_fob() -> Site {
    let mut site = Site::new();
    site.init(&token("FOB", KEY, "eva")).unwrap();
    site.check("eva", OTPS[0], true);
    site
}

#[track_caller]
fn assert_continues_at(site: &mut Site, serial: &str, next: usize) {
    assert_eq!([next - 1, next].map(|counter| site.check_s(serial, OTPS[counter])), [Ok(false), Ok(true)]);
}

#[test]
fn no_spelling_of_a_key_resets_its_counter() {
    for key in [KEY.to_owned(), KEY.to_uppercase(), format!("{KEY}0000"), "ab".repeat(65)] {
        let mut site = used_fob();
        assert_eq!(import(&mut site, &format!("FOB,{key},hotp,6\n")), [ImportOutcome::Unchanged]);
        site.init(&Init { counter: Some(0), ..token("FOB", &key, "eva") }).unwrap();
        assert_continues_at(&mut site, "FOB", 1);

        let mut site = Site::new();
        site.migrate(json!({ "seed": KEY }));
        site.check("eva", &format!("1234{}", OTPS[0]), true);
        assert_eq!(site.migrate(json!({ "seed": key })), Migrated::Unchanged);
        site.check("eva", &format!("1234{}", OTPS[0]), false);
    }
}

#[test]
fn the_qr_code_of_a_reused_key_starts_at_the_stored_counter() {
    let mut site = used_fob();
    let url = site.state.run(&token("FOB", KEY, "eva")).unwrap().otpauth_url.unwrap();
    assert!(url.expose().split(['?', '&']).any(|parameter| parameter == "counter=1"));
    assert_continues_at(&mut site, "FOB", 1);
}

#[test]
fn a_counter_outlives_its_token_and_the_cluster_key() {
    let mut site = used_fob();
    site.state.run(&PurgeToken { serial: "FOB".to_owned() }).unwrap();
    site.rotate_cluster_key(vec![Key::ClusterSecret("used-otps".into())]);
    site.state.now = site.state.now.plus_seconds(400 * 86_400);
    site.init(&token("FOB", KEY, "")).unwrap();
    site.init(&token("OWNED", KEY, "eva")).unwrap();
    import(&mut site, &format!("IMPORTED,{KEY}\n"));
    site.migrate(json!({ "seed": KEY, "owner": null, "pin": { "plain": "" } }));
    for serial in ["FOB", "OWNED", "IMPORTED", "M1"] {
        assert_continues_at(&mut site, serial, 1);
    }
    site.state.now = site.state.now.plus_seconds(86_400);
    import(&mut site, &format!("LATE,{KEY}\n"));
    assert_eq!(site.check_s("LATE", OTPS[0]), Ok(true));
}

#[test]
fn a_counter_survives_another_seed_an_undo_and_an_assignment() {
    let mut site = used_fob();
    site.init(&token("FOB", &"cd".repeat(20), "eva")).unwrap();
    site.init(&token("FOB", KEY, "eva")).unwrap();
    assert_continues_at(&mut site, "FOB", 1);
    site.state.run(&remove("FOB")).unwrap();
    site.init(&token("NEW", KEY, "")).unwrap();
    site.state
        .run(&Assign { serials: vec!["NEW".to_owned()], user: UserParams::login("eva"), pin: None })
        .unwrap();
    assert_continues_at(&mut site, "NEW", 2);
    site.state.run(&Unassign { serial: some_string("NEW"), pin: None }).unwrap();
    assert!(undo(&mut site, "FOB"));
    assert_continues_at(&mut site, "FOB", 3);
}

#[test]
fn every_type_with_a_counter_keeps_it() {
    let typed = |name, key| Init { token_type: some_string(name), ..token("A", key, "eva") };
    let motp = Init { device_pin: Some("6666".into()), ..typed("motp", "0123456789abcdef") };
    let yubikey = Init { otplen: Some(32), ..typed("yubikey", "9163508031b20d2fbb1868954e041729") };
    for (init, seconds, login) in [
        (typed("totp", KEY), 65, request("eva", OTPS[2])),
        (motp, 1_296_121_200, request("eva", "6ed4e4")),
        (yubikey, 65, request("eva", "fcniufvgvjturjgvinhebbbertjnihit")),
        (typed("ocra2", KEY), 65, with_option(request("eva", "44123118"), "challenge", "12345678")),
    ] {
        let mut site = Site::new();
        site.state.now = UnixMillis::from_seconds(seconds);
        for (serial, accepted) in [("A", true), ("B", false)] {
            site.init(&Init { serial: some_string(serial), ..init.clone() }).unwrap();
            assert_eq!(site.state.run(&login).unwrap().accepted(), accepted, "{:?}", init.token_type);
            site.state.run(&remove(serial)).unwrap();
        }
    }
}

#[test]
fn changing_the_time_step_and_back_revives_nothing() {
    let mut site = Site::new();
    site.state.now = UnixMillis::from_seconds(65);
    site.init(&Init { token_type: some_string("totp"), ..token("APP", KEY, "eva") }).unwrap();
    site.check("eva", OTPS[2], true);
    for step in [60, 30] {
        site.state.run(&set("APP", TokenProperty::TimeStep(step))).unwrap();
    }
    assert_continues_at(&mut site, "APP", 3);
}

#[test]
fn duplicates_of_one_user_advance_together_even_concurrently() {
    let mut site = used_fob();
    site.init(&token("COPY", KEY, "eva@r12")).unwrap();
    assert_continues_at(&mut site, "COPY", 1);
    assert_continues_at(&mut site, "FOB", 2);
    let racing = [site.state.decide(&request("eva@r12", OTPS[3])).txn, site.state.decide(&remove("FOB")).txn];
    site.check("eva", OTPS[3], true);
    for txn in racing {
        assert!(matches!(site.state.apply(txn), Outcome::Conflict(..)));
    }
}

#[test]
fn users_who_share_a_seed_count_separately() {
    let mut site = used_fob();
    site.init(&token("MAX", KEY, "max@r2")).unwrap();
    site.state.run(&remove("FOB")).unwrap();
    site.init(&token("HANS", KEY, "hans")).unwrap();
    site.check("max@r2", OTPS[0], true).check("hans", OTPS[0], true);
}

#[test]
fn a_reset_is_audited_and_needs_a_flag_or_a_test_key() {
    let mut site = used_fob();
    site.check("eva", OTPS[3], true).check("hans", &pin_and_otp(3), true);
    site.state.run(&remove("FOB")).unwrap();
    for init in
        [Init { reset_counter: true, ..token("FOB", KEY, "eva") }, init_request("H1", "1234", "hans", "")]
    {
        site.init(&init).unwrap();
        assert_eq!(&*site.state.last_audit().info, "counter reset from 4: used OTPs are valid again");
    }
    site.check("eva", OTPS[0], true).check("hans", &pin_and_otp(0), true);
    site.state.run(&remove("FOB")).unwrap();
    import(&mut site, &format!("FOB,{KEY}\n"));
    assert_continues_at(&mut site, "FOB", 1);
}

#[test]
fn a_second_import_recognizes_the_owners_seed_and_scratch_codes() {
    let import = |site: &mut Site, owners: &[&str], codes: &str| -> (Vec<_>, Vec<_>) {
        let file = format!("{BASE32_KEY}\n\" HOTP_COUNTER 0\n{codes}");
        let rows =
            owners.iter().flat_map(|owner| google_authenticator::parse(&file, owner).unwrap().rows).collect();
        let report = site.state.run(&ImportBatch { rows, enable: true, ..ImportBatch::default() }).unwrap();
        report.rows.into_iter().map(|row| (row.serial, row.outcome == ImportOutcome::Created)).unzip()
    };
    let (mut site, codes) = (Site::new(), "11111111\n22222222\n33333333\n44444444");
    let (serials, created) = import(&mut site, &["eva", "eva@R1"], codes);
    assert_eq!(created, [true, true, false, false]);
    site.check("eva", "11111111", true);
    assert_eq!(import(&mut site, &["eva@r1"], codes), (serials[..2].to_vec(), vec![false; 2]));
    site.check("eva", "11111111", false).check("eva", OTPS[0], true);

    site.state.run(&remove(&serials[1])).unwrap();
    import(&mut site, &["eva", "eva@r12"], "11111111\n22222222\n33333333");
    site.check("eva", "11111111", false).check("eva@r12", "22222222", true).check("eva", "22222222", false);
}

#[test]
fn aligning_covers_existing_duplicates_and_removed_tokens() {
    let mut site = used_fob();
    site.state.run(&remove("FOB")).unwrap();
    let mut archived = Vec::new();
    site.state.scan(&Key::UsedOtps("".into()), &mut |key, _| {
        archived.extend(matches!(key, Key::UsedOtps(_)).then(|| key.clone()));
        ControlFlow::Continue(())
    });
    assert!(!archived.is_empty());
    for key in archived {
        site.state.delete(key);
    }
    site.init(&token("A", KEY, "max@r2")).unwrap();
    site.init(&token("B", KEY, "max@r12")).unwrap();
    site.state.change_usage("B", |usage| usage.next_counter = 2);
    assert_eq!([(); 2].map(|()| site.convert("key-counters") > 0), [true, false]);
    site.state.now = site.state.now.plus_seconds(2 * 86_400);
    assert_eq!(site.convert("key-counters"), 0);
    assert_continues_at(&mut site, "A", 2);
    import(&mut site, &format!("FOB,{KEY}\n"));
    assert_continues_at(&mut site, "FOB", 1);
}

#[test]
fn autoassignment_of_a_duplicate_rejects_used_otps() {
    let mut site = used_fob();
    site.init(&Init { seed: token("", KEY, "").seed, ..init_request("COPY", "", "", "r1") }).unwrap();
    site.state.run(&remove("FOB")).unwrap();
    site.policy(policy_with_action("autoassignment").scope("enrollment"));
    site.check("eva", &format!("pw-eva{}", OTPS[0]), false);
    site.check("eva", &format!("pw-eva{}", OTPS[1]), true);
}

#[test]
fn a_setting_lets_unchanged_scripts_reset_counters_but_not_imports() {
    let mut site = used_fob();
    site.state.set("security.init_resets_counter", "True");
    site.init(&token("FOB", KEY, "eva")).unwrap();
    assert_eq!(&*site.state.last_audit().info, "counter reset from 1: used OTPs are valid again");
    site.check("eva", OTPS[0], true);
    site.state.run(&remove("FOB")).unwrap();
    import(&mut site, &format!("FOB,{KEY}\n"));
    assert_continues_at(&mut site, "FOB", 1);
}

#[test]
fn a_counter_follows_a_user_whose_id_changes() {
    for is_removed in [false, true] {
        let mut site = used_fob();
        if is_removed {
            site.state.run(&remove("FOB")).unwrap();
        }
        site.state.directory.retain(|user| user.entry.login != "eva");
        site.state.add_user("res1", "eva", "uid=eva,ou=moved");
        site.init(&token("NEW", KEY, "eva")).unwrap();
        assert_continues_at(&mut site, "NEW", 1);
        assert!(is_removed || site.state.usage("FOB").next_counter == 2, "eva may move back");
    }
}

#[test]
fn a_counter_survives_renaming_the_resolver_and_the_user() {
    let mut site = Site::new();
    site.state.add_user("res1", "anna", "1001");
    site.init(&token("FOB", KEY, "anna")).unwrap();
    site.check("anna", OTPS[0], true).state.run(&remove("FOB")).unwrap();
    site.rename_resolver("res1", "staff").state.directory.clear();
    site.state.add_user("staff", "anne", "1001");
    site.init(&token("NEW", KEY, "anne")).unwrap();
    assert_continues_at(&mut site, "NEW", 1);
}
