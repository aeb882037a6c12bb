//! Token writes are authorized wherever they take effect, and never widen a token's reach as a side effect.

use serde_json::json;
use tessera_core::context::Request;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::copy_pin_or_owner::{CopyParams, CopyPin};
use tessera_core::decide::tokens::future_otps::GetOtps;
use tessera_core::decide::tokens::import::{ImportBatch, ImportOutcome};
use tessera_core::decide::tokens::lifecycle::{Remove, Reset, SetActive, Unassign};
use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decide::tokens::replace_by_link::ReplaceByLink;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::decide::users::realm::DelRealm;
use tessera_core::decide::users::resolver::MigrateResolver;
use tessera_core::decision::Refusal;
use tessera_core::import::format::Format;
use tessera_core::token::init::Init;

use super::cases;
use super::site::{HOTP_CODES, Site, init_request, pin_and_otp, policy_with_action};
use crate::tokens::{RFC_SEED, read_updates, some_string};

fn limit_to(site: &mut Site, realms: &str) {
    site.policy(policy_with_action("*").name("desk").scope("admin").realm(realms));
    site.policy(policy_with_action("show").name("viewer").scope("admin"));
}

fn set_realms(realms: &str) -> SetTokenRealms {
    SetTokenRealms { serial: some_string("H1"), realms: some_string(realms) }
}

pub(super) fn set(serial: &str, change: TokenProperty) -> SetProperties {
    SetProperties { selection: Selection::serial(serial), changes: vec![change] }
}

fn set_active(serial: &str, active: bool) -> SetActive {
    SetActive { selection: Selection::serial(serial), active }
}

pub(super) fn remove(serial: &str) -> Remove {
    Remove { serials: vec![serial.to_owned()], ..Remove::default() }
}

fn lost(serial: &str) -> LostToken {
    LostToken { serial: some_string(serial), ..LostToken::default() }
}

/// Undoes the last change to a token, and returns false if the token is skipped.
pub(super) fn undo(site: &mut Site, serial: &str) -> bool {
    let filter = UndoFilter { serial: Some(serial.into()), ..UndoFilter::default() };
    site.state.run(&RestoreTokens { filter, ..RestoreTokens::default() }).unwrap().tokens[0].skipped.is_none()
}

pub(super) fn import(site: &mut Site, csv: &str) -> Vec<ImportOutcome> {
    let batch =
        ImportBatch { rows: read_updates(Format::OathCsv, csv), enable: true, ..ImportBatch::default() };
    site.state.run(&batch).unwrap().rows.into_iter().map(|row| row.outcome).collect()
}

/// Gives max in r2 the token F, which forwards to H1.
fn add_forward_token(site: &mut Site) {
    let token = init_request("F", "1234", "max", "r2");
    site.init(&Init { token_type: some_string("forward"), forward_serial: some_string("H1"), ..token })
        .unwrap();
}

fn share_with_r2(site: &mut Site) {
    site.enroll("E1", "9", "eva", "r1");
    site.state.run(&set_realms("r1,r2")).unwrap();
    site.state.run(&set("H1", TokenProperty::CountAuthSuccess(1))).unwrap();
    site.state.run(&set_active("H1", false)).unwrap();
}

#[track_caller]
fn assert_needs_r2(prepare: fn(&mut Site), request: &impl Request) {
    let mut site = Site::new();
    site.state.set("linotpGetotp.active", "True");
    site.state.set("selfservice.url", "https://otp.example.org");
    prepare(&mut site);
    limit_to(&mut site, "r1");
    let refusal = site.state.run(request).err();
    assert!(
        matches!(&refusal, Some(Refusal::NotAllowed(text)) if text.to_string().contains("realm r2")),
        "{refusal:?}"
    );
    limit_to(&mut site, "r1, r2");
    assert_eq!(site.state.run(request).err(), None);
}

#[test]
fn changing_who_logs_in_needs_the_permission_in_every_realm_of_the_token() {
    assert_needs_r2(share_with_r2, &lost("H1"));
    assert_needs_r2(share_with_r2, &ReplaceByLink { serial: "H1".into(), also: Vec::new() });
    assert_needs_r2(share_with_r2, &set_active("H1", true));
    assert_needs_r2(share_with_r2, &set("H1", TokenProperty::Pin("0".into())));
    assert_needs_r2(share_with_r2, &set("H1", TokenProperty::CountAuthSuccess(0)));
    assert_needs_r2(share_with_r2, &CopyPin(CopyParams { from: some_string("E1"), to: some_string("H1") }));
}

#[test]
fn changing_or_reading_a_device_needs_the_permission_on_every_route() {
    for prepare in [share_with_r2, add_forward_token] {
        assert_needs_r2(prepare, &init_request("H1", "0", "hans", "r1"));
        assert_needs_r2(prepare, &set("H1", TokenProperty::Phone("+1".to_owned())));
        assert_needs_r2(prepare, &set("H1", TokenProperty::CounterWindow(100_000)));
        assert_needs_r2(prepare, &remove("H1"));
        assert_needs_r2(prepare, &Unassign { serial: some_string("H1"), pin: None });
        assert_needs_r2(prepare, &GetOtps { serial: some_string("H1"), count: Some(1) });
    }
}

#[test]
fn a_loss_revokes_every_route_to_the_device() {
    for (serial, by_link) in [("H1", false), ("H1", true), ("F", false), ("COPY", true)] {
        let mut site = Site::new();
        site.state.set("selfservice.url", "https://otp.example.org");
        add_forward_token(&mut site);
        for (serial, user) in [("COPY", "hans"), ("REMOVED", "hans"), ("OTHER", "eva")] {
            site.enroll(serial, "1234", user, "r12");
        }
        site.state.run(&remove("REMOVED")).unwrap();
        if by_link {
            site.state.run(&ReplaceByLink { serial: serial.into(), also: Vec::new() }).unwrap();
        } else {
            site.state.run(&lost(serial)).unwrap();
        }
        assert!(!undo(&mut site, "REMOVED"));
        for user in ["hans", "hans@r12", "max@r2", "eva@r12"] {
            site.check(user, &pin_and_otp(0), user == "eva@r12");
        }
        site.state.run(&set_active("F", true)).unwrap();
        site.check("max@r2", &pin_and_otp(0), false);
        // The device has turned up.
        site.state.run(&set_active("H1", true)).unwrap();
        site.check("max@r2", &pin_and_otp(0), true);
    }
}

cases! {
    one_realm_is_enough_to_describe_unlock_and_disable_but_not_to_undo(site) {
        site.state.run(&set_realms("r1,r2")).unwrap();
        site.check("hans", "1234000000", false);
        limit_to(&mut site, "r1");
        site.state.run(&set("H1", TokenProperty::Description("blue".to_owned()))).unwrap();
        site.state.run(&Reset { selection: Selection::serial("H1") }).unwrap();
        site.state.run(&set_active("H1", false)).unwrap();
        assert!(!undo(&mut site, "H1"));
        limit_to(&mut site, "r1, r2");
        assert!(undo(&mut site, "H1"));
    }

    selecting_by_user_does_not_reach_a_token_of_all_realms(site) {
        site.state.run(&set_realms("")).unwrap();
        limit_to(&mut site, "r1");
        let selection = Selection { user: UserParams::login("hans"), ..Selection::default() };
        let refusal = site.state.run(&SetProperties { selection, ..set("", TokenProperty::Pin("0".into())) });
        assert!(refusal.unwrap_err().to_string().contains("all realms (*)"));
    }

    an_import_skips_only_the_row_that_reaches_another_realm(site) {
        add_forward_token(&mut site);
        limit_to(&mut site, "r1");
        let outcomes = import(&mut site, &format!("H1,{}\nNEW,{RFC_SEED}\n", "ab".repeat(20)));
        assert!(matches!(outcomes[..], [ImportOutcome::Failed(_), ImportOutcome::Created]), "{outcomes:?}");
    }

    a_token_of_a_deleted_realm_works_nowhere_until_it_gets_a_realm(site) {
        site.state.set("selfservice.url", "https://otp.example.org");
        site.state.run(&set_realms("r12")).unwrap();
        site.state.run(&DelRealm { realm: some_string("r12") }).unwrap();
        site.state.add_realm("r12", &["res1"]);
        site.state.run(&set_active("H1", true)).unwrap_err();
        site.state.run(&lost("H1")).unwrap_err();
        site.state.run(&ReplaceByLink { serial: "H1".into(), also: Vec::new() }).unwrap_err();
        assert!(!undo(&mut site, "H1"));
        site.check("hans", &pin_and_otp(0), false).check("hans@r12", &pin_and_otp(0), false);
        assert_eq!(site.check_s("H1", &pin_and_otp(0)), Ok(false));
        tessera_core::user::RealmName::parse(site.state.token("H1").realms[0].as_str()).unwrap_err();
        site.state.run(&set_realms("r12")).unwrap();
        site.state.run(&set_active("H1", true)).unwrap();
        site.check("hans", &pin_and_otp(0), false).check("hans@r12", &pin_and_otp(0), true);
    }

    an_omitted_or_misspelled_realm_does_not_mean_all_realms(site) {
        site.state.run(&set_realms("typo")).unwrap_err();
        assert_eq!(import(&mut site, &format!("H1,{}\n", "ab".repeat(20))), [ImportOutcome::Replaced]);
        site.enroll("H1", "", "", "");
        site.check("hans@r12", HOTP_CODES[0], false).check("hans", HOTP_CODES[0], true);
        site.migrate(json!({}));
        site.migrate(json!({ "realms": [] }));
        site.check("eva@r12", &pin_and_otp(0), false).check("eva", &pin_and_otp(0), true);
    }

    moving_to_another_resolver_adds_no_realm(site) {
        site.state.run(&set_realms("")).unwrap();
        site.add_user("res2", "hans", &[]);
        site.state.run(&MigrateResolver { from: some_string("res1"), to: some_string("res2") }).unwrap();
        site.check("hans@r2", &pin_and_otp(0), false).check("hans@r12", &pin_and_otp(0), true);
    }
}

#[test]
fn overwriting_a_replacement_reopens_no_exemption() {
    let mut site = Site::new();
    site.policy(policy_with_action("passthru").realm("r12"));
    site.check("hans@r12", "pw-hans", true);
    site.state.run(&lost("H1")).unwrap();
    site.state.run(&SetTokenRealms { serial: some_string("lostH1"), ..set_realms("r1,r12") }).unwrap();
    site.state.run(&lost("H1")).unwrap();
    site.check("hans@r12", "pw-hans", false);
}

#[test]
fn removal_can_be_undone_after_the_resolver_was_renamed() {
    let mut site = Site::new();
    site.state.run(&remove("H1")).unwrap();
    assert!(undo(site.rename_resolver("res1", "staff"), "H1"));
    site.check("hans", &pin_and_otp(0), true);
}
