//! An exemption that names a realm never waives that realm's own token, however the realm has changed since.

use tessera_core::decide::tokens::lifecycle::{Assign, Remove};
use tessera_core::decide::users::realm::DelRealm;

use super::replaced_resolvers::{delete, move_tokens, old_site, rename_anna, switch};
use super::trust::by_admin;
use super::*;
use crate::policies::site::pin_and_otp;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Swap,
    Recreate,
    Rename,
    Move,
    Reassign,
    SwapOtherRealm,
}

use Step::{Move, Reassign, Recreate, Rename, Swap, SwapOtherRealm};

fn recreate(site: &mut Site, resolver: &str) {
    assert!(by_admin(site, &DelRealm { realm: Some("office".to_owned()) }));
    switch(site, "office", resolver);
}

/// Returns true if the reply reports a change.
fn reset(site: &mut Site, user: &str) -> bool {
    by_admin(site, &Remove { user: UserParams::login(user), ..Remove::default() }).user_change.is_some()
}

fn apply(site: &mut Site, step: Step) {
    match step {
        Swap => switch(site, "office", "new"),
        Recreate => recreate(site, "new"),
        Rename => rename_anna(site, &["old", "new"]),
        Move => assert!(move_tokens(site, "old", "new").is_empty()),
        Reassign => {
            let serials = vec!["A1".to_owned()];
            by_admin(site, &Assign { serials, user: UserParams::login("hans"), ..Assign::default() });
        }
        SwapOtherRealm => switch(site, "wifi", "new"),
    }
}

/// The old resolver is in the organization `corp`, and the new one in `organization`.
fn named_site(organization: Option<&str>, keeps_ids: bool, has_realm: bool) -> Site {
    let mut site = old_site(keeps_ids);
    switch(&mut site, "vpn", "old");
    delete(&mut site, "part");
    site.state.set("resolver_organization.old", "corp");
    if let Some(name) = organization {
        site.state.set("resolver_organization.new", name);
    }
    site.state.change_token("A1", |token| token.realms.retain(|_| has_realm));
    site.policy(policy_with_action("passOnNoToken").name("named").realm("office"));
    site
}

fn orders(steps: &[Step]) -> Vec<Vec<Step>> {
    let Some((&first, rest)) = steps.split_first() else { return vec![Vec::new()] };
    let insert_everywhere =
        |order: Vec<Step>| (0..=order.len()).map(move |at| [&order[..at], &[first], &order[at..]].concat());
    orders(rest).into_iter().flat_map(insert_everywhere).collect()
}

fn exempt_users(site: &mut Site) -> Vec<&'static str> {
    let is_exempt = |login: &&str| site.verdict(&format!("{login}@office"), "x").accepted();
    ["anna", "anne", "ben"].into_iter().filter(is_exempt).collect()
}

fn assert_safe_in_any_order(organization: Option<&str>, steps: &[Step]) {
    let mut failures = std::collections::BTreeSet::new();
    for order in [Swap, Recreate].into_iter().flat_map(|change| orders(&[steps, &[change]].concat())) {
        for (keeps_ids, has_realm) in [(false, false), (false, true), (true, false), (true, true)] {
            let mut site = named_site(organization, keeps_ids, has_realm);
            for (index, &step) in order.iter().enumerate() {
                apply(&mut site, step);
                let done = &order[..=index];
                let case = format!("{done:?}, same IDs: {keeps_ids}, token has a realm: {has_realm}");
                let exempt = exempt_users(&mut site);
                failures.extend((exempt != ["ben"]).then(|| format!("{case}: {exempt:?}")));
                // Only an organization protects a renamed owner in an outage.
                if organization == Some("corp") || !done.contains(&Rename) {
                    site.state.unavailable_resolvers.insert(TestState::spec("old"));
                    let exempts_owner = exempt_users(&mut site).iter().any(|login| *login != "ben");
                    failures.extend(exempts_owner.then(|| format!("{case}: outage")));
                    site.state.unavailable_resolvers.clear();
                }
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn without_a_shared_organization() {
    assert_safe_in_any_order(None, &[Rename, Move, Reassign]);
    assert_safe_in_any_order(None, &[Move, SwapOtherRealm]);
}

#[test]
fn with_a_shared_organization() {
    assert_safe_in_any_order(Some("corp"), &[Rename, Move, Reassign]);
    assert_safe_in_any_order(Some("corp"), &[Move, SwapOtherRealm]);
}

#[test]
fn with_a_mistyped_organization() {
    assert_safe_in_any_order(Some("crop"), &[Rename, SwapOtherRealm]);
}

#[test]
fn an_organization_outlasts_a_second_deletion() {
    let mut site = named_site(Some("corp"), false, true);
    for step in [Recreate, Recreate, Rename] {
        apply(&mut site, step);
        assert_eq!(exempt_users(&mut site), ["ben"]);
    }
    site.state.unavailable_resolvers.insert(TestState::spec("old"));
    site.check("anne@office", "x", false);
}

#[test]
fn a_disabled_token_that_was_reassigned_counts_until_a_reset() {
    for has_realm in [true, false] {
        let mut site = named_site(None, false, has_realm);
        site.state.change_token("A1", |token| token.active = false);
        recreate(&mut site, "old");
        apply(&mut site, Reassign);
        assert_eq!(exempt_users(&mut site), ["ben"]);
        assert!(reset(&mut site, "anna@office"));
        assert_eq!(exempt_users(&mut site), ["anna", "ben"]);
    }
}

#[test]
fn a_reset_finds_a_renamed_former_owner_once_the_old_directory_confirms_it() {
    for order in [Swap, Recreate].into_iter().flat_map(|change| orders(&[change, Reassign, Rename])) {
        for (organization, keeps_ids) in [(None, false), (None, true), (Some("corp"), false)] {
            let mut site = named_site(organization, keeps_ids, true);
            for &step in &order {
                apply(&mut site, step);
            }
            site.state.unavailable_resolvers.insert(TestState::spec("old"));
            assert!(!reset(&mut site, "ben@office"));
            site.state.unavailable_resolvers.clear();
            assert!(!reset(&mut site, "ben@office"));
            assert_eq!(exempt_users(&mut site), ["ben"], "{order:?}");
            assert!(reset(&mut site, "anne@office"), "{order:?}");
            assert_eq!(exempt_users(&mut site), ["anne", "ben"], "{order:?}");
        }
    }
}

#[test]
fn a_moved_token_without_a_realm_works_in_the_recreated_realm_and_gains_no_other() {
    let mut site = named_site(None, false, false);
    switch(&mut site, "pilot", "new");
    apply(&mut site, Recreate);
    apply(&mut site, Move);
    site.check("anna@pilot", &pin_and_otp(0), false).check("anna@office", &pin_and_otp(0), true);
}

#[test]
fn a_token_of_another_realm_leaves_the_exemption() {
    for (keeps_ids, change) in [(false, Swap), (false, Recreate), (true, Swap), (true, Recreate)] {
        let mut site = named_site(Some("corp"), keeps_ids, true);
        site.state.change_token("A1", |token| token.realms = vec!["wifi".into()]);
        for step in [change, Reassign] {
            apply(&mut site, step);
            assert_eq!(exempt_users(&mut site), ["anna", "ben"]);
        }
    }
}
