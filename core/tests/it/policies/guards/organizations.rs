//! The resolvers' organizations decide whether users with the same login are one person.

use std::sync::Arc;

use tessera_core::decide::system::doctor::CheckConfiguration;
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::decide::users::realm::DelRealm;
use tessera_core::decide::users::resolver::{MigrateResolver, SetResolver};

use super::replaced_resolvers::{
    assert_only_anna_needs_a_token, delete, move_tokens, old_site, rename_anna, switch,
};
use super::trust::{by_admin, remove};
use super::*;
use crate::policies::site::pin_and_otp;

fn declare(site: &mut Site) {
    for (resolver, name) in [("old", "Corp"), ("part", "corp"), ("new", " corp "), ("other", "acme")] {
        site.state.set(&format!("resolver_organization.{resolver}"), name);
    }
}

fn pilot_site() -> Site {
    let mut site = old_site(false);
    declare(&mut site);
    switch(&mut site, "pilot", "new");
    site
}

#[test]
fn a_pilot_realm_exempts_no_owner_and_accepts_no_linked_token() {
    let mut site = pilot_site();
    site.check("anna@pilot", "x", false).check("anna@pilot", &pin_and_otp(0), false).check(
        "ben@pilot",
        "x",
        true,
    );
    rename_anna(&mut site, &["old", "part", "new"]);
    site.check("anne@pilot", "x", false);
    assert_only_anna_needs_a_token(&mut site);
    remove(&mut site, "A1");
    site.check("anne@pilot", "x", true);
}

#[test]
fn a_rebuilt_directory_exempts_no_owner() {
    let mut site = pilot_site();
    for user in &mut site.state.directory {
        Arc::make_mut(&mut user.entry).user_id = format!("1{}", user.entry.user_id).as_str().into();
    }
    assert_only_anna_needs_a_token(&mut site);
}

#[test]
fn an_owner_may_enroll_and_be_renamed_after_the_last_move() {
    let mut site = pilot_site();
    remove(&mut site, "A1");
    move_tokens(&mut site, "old", "new");
    site.enroll("A2", PIN, "anna", "office");
    rename_anna(&mut site, &["old", "part", "new"]);
    for realm in ["office", "wifi", "vpn"] {
        switch(&mut site, realm, "new");
    }
    delete(&mut site, "part");
    assert_only_anna_needs_a_token(&mut site);
}

#[test]
fn another_organization_gets_its_exemptions_back() {
    for (realm, steps) in [("mistake", ["old", "other"]), ("office", ["old other", "other"])] {
        let mut site = old_site(false);
        for names in steps {
            switch(&mut site, realm, names);
        }
        site.state.set("resolver_organization.other", "acme");
        site.check("anna@tenant", "x", false);
        declare(&mut site);
        site.check("anna@tenant", "x", true).check("anna@wifi", "x", false);
        switch(&mut site, "office", "other");
        switch(&mut site, "wifi", "new");
        delete(&mut site, "old");
        site.check("anna@tenant", "x", true).check("anna@wifi", "x", false);
    }
}

#[test]
fn a_mistyped_organization_does_not_undo_a_move() {
    let mut site = pilot_site();
    move_tokens(&mut site, "old", "new");
    site.state.set("resolver_organization.new", "crop");
    assert_only_anna_needs_a_token(&mut site);
}

#[test]
fn a_mistyped_organization_does_not_waive_a_token_in_its_own_realm() {
    for (has_realm, is_recreated) in [(true, false), (false, false), (true, true), (false, true)] {
        let mut site = pilot_site();
        site.state.change_token("A1", |token| token.realms.retain(|_| has_realm));
        site.state.set("resolver_organization.new", "crop");
        if is_recreated {
            assert!(by_admin(&mut site, &DelRealm { realm: Some("office".to_owned()) }));
        }
        switch(&mut site, "office", "new");
        site.check("anna@office", "x", false).check("ben@office", "x", true).check("anna@tenant", "x", true);
        site.state.unavailable_resolvers.insert(TestState::spec("old"));
        site.check("anna@office", "x", false);
        site.state.unavailable_resolvers.clear();
        rename_anna(&mut site, &["old", "part", "new"]);
        site.check("anne@office", "x", false).check("anne@pilot", "x", true);
        site.state.change_token("A1", |token| token.realms = vec!["wifi".into()]);
        site.check("anne@office", "x", true);
    }
}

#[test]
fn a_possible_typo_causes_a_warning() {
    let mut site = old_site(false);
    for (resolver, name, expected) in [
        ("old", "corp", None),
        ("new", "crop", Some("other organizations: corp")),
        ("new", "Crop", None),
        ("part", "corp", None),
        ("part", "crop", Some("other organizations: corp")),
        ("nwe", "corp", Some("does not exist")),
    ] {
        let entry = (format!("resolver_organization.{resolver}"), name.to_owned());
        let warnings = by_admin(&mut site, &SetConfig::Bulk([entry].into())).warnings.concat();
        assert!(
            expected.map_or(warnings.is_empty(), |text| warnings.ends_with(text)),
            "{resolver}: {warnings}"
        );
    }
}

#[test]
fn the_same_id_and_login_stay_one_person() {
    let mut site = pilot_site();
    site.state.set("resolver_organization.part", "sales");
    assert_only_anna_needs_a_token(&mut site);
}

#[test]
fn an_outage_suspends_only_that_organizations_exemptions() {
    let mut site = pilot_site();
    switch(&mut site, "vpn", "old");
    delete(&mut site, "part");
    rename_anna(&mut site, &["old", "new"]);
    site.state.unavailable_resolvers.insert(TestState::spec("old"));
    site.check("anne@pilot", "x", false).check("anna@tenant", "x", true);
    site.policy(policy_with_action("passOnNoToken").name("open").realm("pilot")).check(
        "ben@pilot",
        "x",
        true,
    );
}

#[test]
fn an_outage_of_a_resolver_that_no_realm_has_used_rejects_no_one() {
    let mut site = old_site(false);
    declare(&mut site);
    site.state.unavailable_resolvers.insert(TestState::spec("new"));
    assert_only_anna_needs_a_token(&mut site);
}

#[test]
fn an_outage_exempts_no_owner_whose_realms_were_deleted() {
    let mut site = pilot_site();
    for realm in ["office", "wifi", "vpn"] {
        assert!(by_admin(&mut site, &DelRealm { realm: Some(realm.to_owned()) }));
    }
    delete(&mut site, "part");
    rename_anna(&mut site, &["old", "new"]);
    site.state.unavailable_resolvers.insert(TestState::spec("old"));
    site.check("anne@pilot", "x", false).check("anna@tenant", "x", true);
}

#[test]
fn an_outage_after_a_move_matters_only_if_a_token_was_left_behind() {
    for is_complete in [true, false] {
        let mut site = pilot_site();
        if is_complete {
            move_tokens(&mut site, "old", "new");
        } else {
            remove(&mut site, "A1");
            move_tokens(&mut site, "old", "new");
            site.enroll("A2", PIN, "anna", "office");
        }
        for realm in ["office", "wifi", "vpn"] {
            switch(&mut site, realm, "new");
        }
        delete(&mut site, "part");
        rename_anna(&mut site, &["old", "new"]);
        site.state.unavailable_resolvers.insert(TestState::spec("old"));
        site.check("anne@office", "x", false).check("ben@office", "x", is_complete);
    }
}

#[test]
fn in_an_outage_an_administrator_needs_a_token_and_may_use_it() {
    let mut site = pilot_site();
    // No token may be recorded under his login, as after a rename.
    site.state.delete(Key::Token("H1".into()));
    site.state.add_user("new", "hans", "73");
    site.state.add_realm(ADMIN_REALM, &["new", "old"]);
    site.state.unavailable_resolvers.insert(TestState::spec("old"));
    assert_eq!(site.admin_sign_in("new", ""), SecondFactorResult::NoToken);
    site.as_admin("superadmin").enroll("H2", PIN, "hans", "pilot");
    site.state.change_token("H2", |token| token.realms.push(ADMIN_REALM.into()));
    assert!(matches!(site.admin_sign_in("new", &pin_and_otp(0)), SecondFactorResult::Accepted(..)));
}

#[test]
fn the_diagnosis_names_the_linked_resolver() {
    let mut site = pilot_site();
    site.as_admin("superadmin");
    assert_eq!(site.why("anna@pilot", "192.0.2.1").linked_resolver, Some("old".into()));
    assert_eq!(site.why("ben@pilot", "192.0.2.1").linked_resolver, None);
}

#[test]
fn a_renamed_resolver_keeps_its_organization() {
    let mut site = pilot_site();
    let request = SetResolver {
        name: Some("staff".to_owned()),
        kind: Some("passwdresolver".to_owned()),
        previous_name: Some("new".to_owned()),
        parameters: [("fileName".to_owned(), "/srv/users".to_owned())].into(),
        ..SetResolver::default()
    };
    by_admin(&mut site, &request);
    site.state.add_user("staff", "anna", "81");
    site.state.add_user("staff", "ben", "82");
    site.check("anna@pilot", "x", false).check("ben@pilot", "x", true);
}

#[test]
fn tokens_do_not_move_to_another_organization() {
    let mut site = pilot_site();
    let request = MigrateResolver { from: Some("old".to_owned()), to: Some("other".to_owned()) };
    assert!(
        site.as_admin("superadmin")
            .state
            .run(&request)
            .unwrap_err()
            .to_string()
            .contains("resolver_organization")
    );
}

#[test]
fn the_doctor_reports_namesakes_until_both_resolvers_have_an_organization() {
    let namesakes = |site: &mut Site| {
        let mut findings = by_admin(site, &CheckConfiguration);
        findings.retain(|finding| finding.code == "resolver_organization_unset");
        findings
    };
    let mut site = old_site(false);
    site.state.set("resolver_organization.old", "corp");
    let findings = namesakes(&mut site);
    let [finding] = &findings[..] else { panic!("{findings:?}") };
    let message = &finding.message.to_string();
    assert_eq!(finding.names, ["other"]);
    assert!(message.contains("without a token (1)") && message.contains("another ID in old."), "{message}");
    declare(&mut site);
    assert_eq!(namesakes(&mut site), []);
}
