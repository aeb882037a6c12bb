//! A password earns no exemption for a person whose second factor belongs to another of their accounts.

use std::sync::Arc;

use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, SetActive};
use tessera_core::decision::facts::RemoteReply;

use super::forwarding::FORWARD;
use super::trust::{by_admin, remove, signs_in, site_with_lab};
use super::*;
use crate::policies::site::HOTP_CODES;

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

#[test]
fn outage_of_the_other_resolver_earns_no_exemption() {
    for (id, is_reassigned) in [(SAME_ID, false), (SAME_ID, true), (LINKED_ID, false), (LINKED_ID, true)] {
        let mut site = site_with_account("hannes", id);
        site.policy(policy_with_action("passthru").name("everywhere")).enroll("HQ1", PIN, "hannes", "hq");
        if is_reassigned {
            reassign(&mut site);
        }
        rename_to_hans(&mut site);
        site.state.unavailable_resolvers.insert(TestState::spec("other"));
        site.check("hans", PASSWORD, false);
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
fn renamed_former_owner_is_not_exempt_in_another_resolver_until_reset() {
    let mut site = site_with_account("hannes", SAME_ID);
    site.policy(policy_with_action("passthru")).enroll("HQ1", PIN, "hannes", "hq");
    reassign(&mut site);
    rename_to_hans(&mut site);
    site.check("hans", PASSWORD, false);
    by_admin(&mut site, &Remove { user: UserParams::login("hans@hq"), ..Remove::default() });
    site.check("hans", PASSWORD, true);
}

#[test]
fn only_a_certain_accounts_token_opens_the_administration() {
    for (id, opens) in [(SAME_ID, true), (LINKED_ID, false)] {
        let mut site = site_with_account("hans", id);
        site.enroll("HQ1", PIN, "hans", "hq");
        assert!(!signs_in(&mut site, PIN, HOTP_CODES[0]), "{id}");
        site.state.change_token("HQ1", |token| token.realms.push(ADMIN_REALM.into()));
        assert_eq!(signs_in(&mut site, PIN, HOTP_CODES[0]), opens, "{id}");
    }
}
