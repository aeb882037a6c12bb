//! No step of replacing a resolver lets a token's owner log in without it, or takes the exemption from anyone else.

use std::sync::Arc;

use tessera_core::decide::users::realm::{DelRealm, SetRealm};
use tessera_core::decide::users::resolver::{DelResolver, MigrateResolver, SetResolver};
use tessera_core::settings::organizations::organization_key;

use super::departures::same_as;
use super::trust::{by_admin, remove};
use super::*;
use crate::policies::site::pin_and_otp;

/// Anna has a token in `office`. Each of her IDs is also that of Ben, who has none, if they differ. The realm `vpn` reads
/// the old directory through another resolver, and `tenant` has an unrelated Anna.
pub(super) fn old_site(keeps_ids: bool) -> Site {
    let mut site = site();
    for (realm, resolver) in
        [("office", "new"), ("office", "old"), ("wifi", "old"), ("vpn", "part"), ("tenant", "other")]
    {
        site.state.add_realm(realm, &[resolver]);
    }
    let new_ids = if keeps_ids { ["71", "72"] } else { ["72", "71"] };
    for (resolver, ids) in
        [("old", ["71", "72"]), ("part", ["71", "72"]), ("new", new_ids), ("other", ["9", "71"])]
    {
        site.state.add_user(resolver, "anna", ids[0]);
        site.state.add_user(resolver, "ben", ids[1]);
    }
    site.policy(policy_with_action("passOnNoToken"));
    site.enroll("A1", PIN, "anna", "office");
    site
}

pub(super) fn switch(site: &mut Site, realm: &str, names: &str) {
    let resolvers =
        Some(names.split(' ').map(|name| TestState::spec(name).to_string()).collect::<Vec<_>>().join(","));
    by_admin(site, &SetRealm { realm: Some(realm.to_owned()), resolvers });
}

pub(super) fn move_tokens(site: &mut Site, from: &str, to: &str) -> Vec<String> {
    by_admin(site, &MigrateResolver { from: Some(from.to_owned()), to: Some(to.to_owned()) }).unmatched_users
}

pub(super) fn delete(site: &mut Site, resolver: &str) {
    assert!(by_admin(site, &DelResolver { resolver: Some(resolver.to_owned()) }));
}

pub(super) fn rename_anna(site: &mut Site, resolvers: &[&str]) {
    for user in site.state.directory.iter_mut().filter(|user| user.entry.login == "anna") {
        if resolvers.iter().any(|name| user.resolver == TestState::spec(name)) {
            Arc::make_mut(&mut user.entry).login = "anne".to_owned();
        }
    }
}

#[track_caller]
pub(super) fn assert_only_anna_needs_a_token(site: &mut Site) {
    for realm in ["office", "wifi", "vpn"] {
        for (login, is_exempt) in [("anna", false), ("anne", false), ("ben", true)] {
            site.check(&format!("{login}@{realm}"), "x", is_exempt);
        }
    }
    site.check("anna@tenant", "x", true).check("ben@tenant", "x", true);
}

#[test]
fn the_steps_are_safe_in_any_order() {
    let orders = (0..256_usize).map(|number| [0, 2, 4, 6].map(|shift| (number >> shift) % 4));
    for order in orders.filter(|order| (0..4).all(|step| order.contains(&step))) {
        for (keeps_ids, has_realm) in [(false, false), (false, true), (true, false), (true, true)] {
            let mut site = old_site(keeps_ids);
            site.state.change_token("A1", |token| token.realms.retain(|_| has_realm));
            for step in order {
                match step {
                    0 => assert!(move_tokens(&mut site, "old", "new").is_empty()),
                    1 => switch(&mut site, "office", "new"),
                    2 => switch(&mut site, "wifi", "new"),
                    _ => rename_anna(&mut site, &["old", "part", "new"]),
                }
                assert_only_anna_needs_a_token(&mut site);
            }
            delete(&mut site, "old");
            assert_only_anna_needs_a_token(&mut site);
            // These IDs are reusable, so the rename has to be confirmed.
            by_admin(&mut site, &same_as("anne@office", "anna"));
            site.check("anne@office", &pin_and_otp(0), true).check("anne@wifi", &pin_and_otp(1), !has_realm);
        }
    }
}

#[test]
fn a_moved_user_may_be_renamed_in_one_directory() {
    for keeps_ids in [false, true] {
        for directory in [&["old", "part"][..], &["new"]] {
            let mut site = old_site(keeps_ids);
            move_tokens(&mut site, "old", "new");
            rename_anna(&mut site, directory);
            move_tokens(&mut site, "old", "new");
            assert_only_anna_needs_a_token(&mut site);
        }
    }
}

#[test]
fn tokens_are_followed_through_several_moves() {
    let mut site = old_site(false);
    site.state.add_realm("later", &["third"]);
    site.state.add_user("third", "anna", "5");
    move_tokens(&mut site, "old", "new");
    move_tokens(&mut site, "new", "third");
    delete(&mut site, "new");
    assert_only_anna_needs_a_token(&mut site);
}

#[test]
fn a_user_with_another_login_is_reported_and_recognized_by_id_or_email() {
    for keeps_ids in [false, true] {
        let mut site = old_site(keeps_ids);
        for user in site.state.directory.iter_mut().filter(|user| user.entry.login == "anna" && !keeps_ids) {
            Arc::make_mut(&mut user.entry).attributes.insert("email".to_owned(), "a@example.com".to_owned());
        }
        rename_anna(&mut site, &["new"]);
        assert_eq!(move_tokens(&mut site, "old", "new"), ["anna"]);
        switch(&mut site, "office", "new");
        assert_only_anna_needs_a_token(&mut site);
        site.check("anne@office", &pin_and_otp(0), false);
    }
}

#[test]
fn a_token_enrolled_after_the_move_counts_on_both_sides() {
    for realm in ["office", "wifi", "vpn"] {
        let mut site = old_site(false);
        remove(&mut site, "A1");
        move_tokens(&mut site, "old", "new");
        switch(&mut site, "office", "new");
        site.enroll("A2", PIN, "anna", realm);
        assert_only_anna_needs_a_token(&mut site);
    }
}

#[test]
fn an_outage_of_the_old_directory_affects_only_its_token_owners() {
    let mut site = old_site(false);
    site.state.add_user("new", "carl", "73");
    switch(&mut site, "wifi", "new");
    site.state.unavailable_resolvers.insert(TestState::spec("old"));
    site.check("anna@wifi", "x", false).check("carl@wifi", "x", true);
}

#[test]
fn deliberate_exemptions_still_apply() {
    let mut site = old_site(false);
    site.policy(policy_with_action("passOnNoToken").name("open").realm("wifi"));
    move_tokens(&mut site, "old", "new");
    site.check("anna@wifi", "x", true).check("anna@office", "x", false);
    remove(&mut site, "A1");
    site.check("anna@office", "x", true);
}

#[test]
fn a_realm_may_switch_in_two_steps_or_at_the_second_attempt() {
    for steps in [&["old new", "new"][..], &["new", "old", "new"]] {
        let mut site = old_site(false);
        for names in steps {
            switch(&mut site, "wifi", names);
        }
        assert_only_anna_needs_a_token(&mut site);
    }
}

#[test]
fn a_mistaken_swap_links_until_the_organizations_differ() {
    for (realm, steps) in [("wifi", ["other", "new"]), ("tenant", ["old", "other"])] {
        let mut site = old_site(false);
        for names in steps {
            switch(&mut site, realm, names);
        }
        site.check("anna@tenant", "x", false).check("ben@tenant", "x", true);
        for (resolver, organization) in [("old", "corp"), ("new", "corp"), ("other", "tenant")] {
            site.state.set(&organization_key(resolver), organization);
        }
        assert_only_anna_needs_a_token(&mut site);
    }
}

#[test]
fn sharing_a_realm_links_no_one() {
    for (realm, steps) in [
        ("tenant", &["other old", "other"][..]),
        ("shared", &["old other", "other"]),
        ("shared", &["old", "old other", "other"]),
        ("shared", &["old other", "new other"]),
    ] {
        let mut site = old_site(false);
        for names in steps {
            switch(&mut site, realm, names);
        }
        assert_only_anna_needs_a_token(&mut site);
    }
}

#[test]
fn pointing_a_resolver_at_another_directory_exempts_no_owner() {
    let mut site = old_site(false);
    let request = SetResolver {
        name: Some("staff".to_owned()),
        kind: Some("passwdresolver".to_owned()),
        previous_name: Some("old".to_owned()),
        parameters: [("fileName".to_owned(), "/srv/users".to_owned())].into(),
        ..SetResolver::default()
    };
    by_admin(&mut site, &request);
    site.state.add_user("staff", "anna", "81");
    site.state.add_user("staff", "ben", "82");
    site.check("anna@vpn", "x", false).check("anna@tenant", "x", true);
    by_admin(
        &mut site,
        &SetResolver { name: Some("remote".to_owned()), previous_name: Some("part".to_owned()), ..request },
    );
    site.state.add_user("remote", "anna", "81");
    site.check("anna@vpn", "x", false);
    site.check("anna@office", "x", false).check("anna@wifi", "x", false).check("ben@office", "x", true);
    remove(&mut site, "A1");
    site.check("anna@office", "x", true);
}

#[test]
fn the_realm_that_starts_to_switch_last_may_finish_first() {
    let mut site = old_site(false);
    for (realm, names) in [("office", "old new"), ("wifi", "old new"), ("wifi", "new")] {
        switch(&mut site, realm, names);
    }
    site.check("anna@wifi", "x", false).check("ben@wifi", "x", true);
}

#[test]
fn a_tenant_may_join_a_shared_realm_before_it_gets_its_own() {
    let mut site = old_site(false);
    for (realm, names) in [("all", "old"), ("all", "old new"), ("own", "new"), ("all", "new")] {
        switch(&mut site, realm, names);
    }
    site.check("anna@own", "x", true);
}

#[test]
fn a_token_left_in_a_realm_counts_without_a_link() {
    let mut site = old_site(false);
    remove(&mut site, "A1");
    switch(&mut site, "wifi", "new");
    site.enroll("A2", PIN, "anna", "wifi");
    switch(&mut site, "wifi", "old");
    site.check("anna@wifi", "x", false).check("anna@office", "x", false).check("ben@office", "x", true);
}

#[test]
fn a_realm_that_is_deleted_and_recreated_has_replaced_its_resolver() {
    for (realm, before, after) in
        [("office", "old", "new"), ("wifi", "old", "new"), ("all", "old other", "new other")]
    {
        let mut site = old_site(false);
        switch(&mut site, realm, before);
        assert!(by_admin(&mut site, &DelRealm { realm: Some(realm.to_owned()) }));
        switch(&mut site, realm, after);
        assert_only_anna_needs_a_token(&mut site);
    }
}

#[test]
fn an_outage_of_the_old_directory_exempts_no_forwarded_user() {
    let mut site = old_site(false);
    site.policy(
        policy_with_action("forward_server=https://otp.example/validate/check")
            .name("relay")
            .realm("office")
            .user("ben"),
    );
    switch(&mut site, "wifi", "new");
    site.check("ben@wifi", "x", false);
    site.state.unavailable_resolvers.insert(TestState::spec("old"));
    site.check("ben@wifi", "x", false);
}
