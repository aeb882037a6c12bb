//! A password earns no trust for a person whose second factor belongs to another of their accounts.

use std::sync::Arc;

use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, SetActive};
use tessera_core::decision::facts::RemoteReply;

use super::forwarding::FORWARD;
use super::trust::{StolenToken, by_admin, issue, remove, signs_in, site_with_lab};
use super::*;

const SAME_ID: &str = "id-hans";
const LINKED_ID: &str = "77";

/// Hans has no token in `res1`. The realm `hq` has another resolver, with this user.
fn site_with_account(login: &str, id: &str) -> Site {
    let mut site = site_with_lab();
    remove(&mut site, "H1");
    site.state.add_realm("hq", &["other"]);
    site.state.add_user("other", login, id);
    if id == LINKED_ID {
        site.state.set("resolver_organization.res1", "acme");
        site.state.set("resolver_organization.other", "acme");
    }
    site
}

fn reassign(site: &mut Site) {
    by_admin(site, &Assign { serials: vec!["HQ1".to_owned()], user: UserParams::login("eva"), pin: None });
}

fn rename_to_hans(site: &mut Site) {
    Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry).login = "hans".to_owned();
}

fn password_opens_admin_ui(site: &mut Site) -> bool {
    StolenToken::enroll(site).signs_in(site)
}

#[test]
fn token_of_another_account_comes_first_even_after_a_reassignment_or_rename() {
    for id in [SAME_ID, LINKED_ID] {
        for (login, is_reassigned) in [("hans", false), ("hans", true), ("hannes", false), ("hannes", true)] {
            let mut site = site_with_account(login, id);
            site.enroll("HQ1", PIN, login, "hq");
            if is_reassigned {
                reassign(&mut site);
            }
            rename_to_hans(&mut site);
            assert!(!password_opens_admin_ui(&mut site), "{id} {login} {is_reassigned}");
        }
    }
}

#[test]
fn token_of_another_account_on_the_old_server_comes_first() {
    for (id, still_forwards) in [(SAME_ID, true), (SAME_ID, false), (LINKED_ID, true), (LINKED_ID, false)] {
        let mut site = site_with_account("hans", id);
        site.policy(policy_with_action(FORWARD).name("old").realm("hq"));
        if !still_forwards {
            site.mock_old_server(("hans", "hq"), "pin123456", RemoteReply::Accepted);
            site.check("hans@hq", "pin123456", true).state.delete(Key::Policy("old".into()));
        }
        assert!(!password_opens_admin_ui(&mut site), "{id} {still_forwards}");
    }
}

#[test]
fn outage_of_the_other_resolver_earns_no_exemption_or_trust() {
    for (id, is_reassigned) in [(SAME_ID, false), (SAME_ID, true), (LINKED_ID, false), (LINKED_ID, true)] {
        let mut site = site_with_account("hannes", id);
        site.policy(policy_with_action("passthru").name("everywhere")).enroll("HQ1", PIN, "hannes", "hq");
        if is_reassigned {
            reassign(&mut site);
        }
        rename_to_hans(&mut site);
        site.state.unavailable_resolvers.insert(TestState::spec("other"));
        site.check("hans", PASSWORD, false);
        let stolen = StolenToken::enroll(&mut site);
        site.state.unavailable_resolvers.clear();
        assert!(!stolen.signs_in(&mut site), "{id} {is_reassigned}");
    }
}

#[test]
fn unblocking_in_an_outage_leaves_another_person_with_the_same_id_blocked() {
    let set_active = |site: &mut Site, login, active| {
        let selection = Selection { user: UserParams::login(login), ..Selection::default() };
        by_admin(site, &SetActive { selection, active });
    };
    let mut site = site_with_account("otto", SAME_ID);
    site.state.add_realm("hq", &["res1", "other"]);
    site.policy(policy_with_action(FORWARD).name("old").realm("hq"));
    site.mock_old_server(("otto", "hq"), "x", RemoteReply::Accepted);
    site.check("otto@hq", "x", true);
    set_active(&mut site, "otto@hq", false);
    site.state.add_realm("hq", &["res1"]);
    set_active(&mut site, "hans@hq", false);
    site.state.unavailable_resolvers.insert(TestState::spec("other"));
    set_active(&mut site, "hans@hq", true);
    site.state.unavailable_resolvers.clear();
    site.state.add_realm("hq", &["res1", "other"]);
    site.check("otto@hq", "x", false);
}

#[test]
fn token_of_another_person_does_not_matter() {
    for (login, id) in [("otto", SAME_ID), ("otto", LINKED_ID), ("hans", "unlinked")] {
        for is_reassigned in [false, true] {
            let mut site = site_with_account(login, id);
            site.enroll("HQ1", PIN, login, "hq");
            if is_reassigned {
                reassign(&mut site);
            }
            assert!(password_opens_admin_ui(&mut site), "{login} {id} {is_reassigned}");
        }
    }
}

#[test]
fn help_desk_needs_authority_over_the_realm_of_a_linked_token() {
    for (realms, is_trusted) in [("lab", false), ("lab, hq", true), ("*", true)] {
        let mut site = site_with_account("hans", LINKED_ID);
        site.enroll("HQ1", PIN, "hans", "hq");
        site.as_admin("superadmin").policy(policy_with_action("*").name("desk").scope("admin").realm(realms));
        issue(&mut site, "LAB123", "lab");
        assert_eq!(signs_in(&mut site, PIN, "LAB123"), is_trusted, "{realms}");
    }
}

#[test]
fn linked_token_does_not_reduce_the_authority_that_a_help_desk_needs() {
    for (realms, is_trusted) in [("lab, hq", false), ("lab, hq, r1", true)] {
        let mut site = site_with_account("hans", LINKED_ID);
        site.enroll("HQ1", PIN, "hans", "hq");
        site.policy(policy_with_action(FORWARD).name("old").realm("r1"));
        site.as_admin("superadmin").policy(policy_with_action("*").name("desk").scope("admin").realm(realms));
        issue(&mut site, "LAB123", "lab");
        assert_eq!(signs_in(&mut site, PIN, "LAB123"), is_trusted, "{realms}");
    }
}

#[test]
fn help_desk_replaces_a_token_on_the_old_server_only_for_the_account_that_its_realm_forwarded() {
    for (resolver, is_trusted) in [("res1", true), ("other", false)] {
        let mut site = site_with_account("hans", LINKED_ID);
        site.state.add_realm("branch", &[resolver]);
        site.policy(policy_with_action(FORWARD).name("old").realm("branch"));
        site.mock_old_server(("hans", "branch"), "pin123456", RemoteReply::Accepted);
        site.check("hans@branch", "pin123456", true).state.add_realm("branch", &["res1"]);
        site.policy(policy_with_action(FORWARD).name("old").realm("r1"));
        site.as_admin("superadmin")
            .policy(policy_with_action("*").name("desk").scope("admin").realm("branch"));
        issue(&mut site, "PHONE1", "branch");
        assert_eq!(signs_in(&mut site, PIN, "PHONE1"), is_trusted, "{resolver}");
    }
}

#[test]
fn linked_account_does_not_promote_a_reserve_token() {
    let mut site = site_with_account("hans", LINKED_ID);
    site.enroll("HQ1", PIN, "hans", "hq");
    reassign(&mut site);
    site.state.add_realm("hq", &["res1"]);
    site.policy(policy_with_action(FORWARD).name("old").realm("r1"));
    site.as_admin("superadmin").policy(policy_with_action("*").name("desk").scope("admin").realm("hq, r1"));
    issue(&mut site, "SPARE1", "hq");
    issue(&mut site, "PHONE1", "r1");
    assert_eq!(["SPARE1", "PHONE1"].map(|otp| signs_in(&mut site, PIN, otp)), [false, true]);
}

#[test]
fn renamed_former_owner_is_not_exempt_in_another_resolver_until_reset() {
    let mut site = site_with_account("hannes", SAME_ID);
    site.policy(policy_with_action("passthru")).enroll("HQ1", PIN, "hannes", "hq");
    reassign(&mut site);
    rename_to_hans(&mut site);
    site.check("hans", PASSWORD, false);
    by_admin(&mut site, &Remove { user: UserParams::login("hans@hq"), ..Remove::default() });
    site.check("hans", PASSWORD, true);
}
