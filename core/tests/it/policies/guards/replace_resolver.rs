//! Replacing a resolver carries everything over, and lifts no restriction.

use std::sync::Arc;

use tessera_core::decide::admins::roles::{ListRoles, RoleParams, SetRole};
use tessera_core::decide::users::resolver::{DelResolver, ReplaceResolver, ResolverReplacement};
use tessera_core::policy::role::Holder;
use tessera_core::record::GroupV1;

use super::applications::application;
use super::blocks::set_blocked;
use super::replaced_resolvers::{assert_only_anna_needs_a_token, delete, move_tokens, old_site, switch};
use super::trust::by_admin;
use super::*;
use crate::policies::site::{HOTP_CODES, TestPolicy, pin_and_otp, request};

const ALLOW: TestPolicy<'_> =
    policy_with_action("authorize").name("Z").scope("authorization").realm("office");
const DENY: TestPolicy<'_> =
    policy_with_action("authorize=false").name("Z").scope("authorization").realm("office");

fn replace_request(dry_run: bool, force: bool) -> ReplaceResolver {
    ReplaceResolver { from: "old".to_owned(), to: "new".to_owned(), dry_run, force }
}

fn replace(site: &mut Site) -> ResolverReplacement {
    by_admin(site, &replace_request(false, false))
}

/// Sets a user's group, and `memberOf`.
fn join(site: &mut Site, resolver: &str, login: &str, group: &str) {
    let mut users = site.state.directory.iter_mut();
    let user =
        users.find(|user| user.resolver == TestState::spec(resolver) && user.entry.login == login).unwrap();
    user.set_groups(&[group]);
    let entry = Arc::make_mut(&mut user.entry);
    entry.multi_valued.insert("memberOf".to_owned(), vec![group.to_owned()]);
}

/// Anna is a temp in the old directory, and so is the given user in the new one.
fn site_with_temp(new_member: Option<&str>) -> Site {
    let mut site = old_site(false);
    join(&mut site, "old", "anna", "temps");
    if let Some(login) = new_member {
        join(&mut site, "new", login, "temps");
    }
    site
}

fn is_admitted(site: &mut Site, user: &str, pass: &str) -> bool {
    site.state.run(&request(user, pass)).is_ok_and(|verdict| verdict.accepted())
}

#[test]
fn tokens_realms_and_blocks_move_at_once_and_only_once() {
    let mut site = old_site(false);
    for resolver in ["old", "new"] {
        site.state.add_user(resolver, "cem", &format!("{resolver}-3"));
    }
    site.state.add_user("old", "dan", "74");
    site.enroll("D1", PIN, "dan", "office");
    set_blocked(&mut site, "cem@office", true);

    let preview = site.as_admin("superadmin").state.decide(&replace_request(true, false));
    assert!(preview.txn.writes.is_empty());
    let done = replace(&mut site);
    assert_eq!(preview.reply, Ok(ResolverReplacement { dry_run: true, ..done.clone() }));
    assert_eq!((done.tokens, done.tokens_left, done.realms), (1, 1, vec!["office".into(), "wifi".into()]));
    assert_eq!(
        done.unmatched_users,
        [tessera_proto::UnmatchedUser { login: "dan".to_owned(), has_tokens: true }]
    );

    let again = replace(&mut site);
    assert_eq!((again.tokens, again.tokens_left, again.realms.len()), (0, 1, 0));
    delete(&mut site, "old");
    assert_only_anna_needs_a_token(&mut site);
    site.check("anna@office", &pin_and_otp(0), true).check("cem@office", "x", false);
}

#[test]
fn restrictions_apply_to_the_same_people_afterwards() {
    for policy in [
        ALLOW.user("*, !group:old/temps"),
        DENY.user("group:old/temps"),
        DENY.user("anna.old:"),
        DENY.user("old:#memberOf == temps"),
        DENY.user("#memberOf == temps"),
    ] {
        let mut site = site_with_temp(Some("anna"));
        site.policy(policy);
        replace(&mut site);
        delete(&mut site, "old");
        site.check("anna@office", &pin_and_otp(0), false).check("ben@office", "x", true);
    }
}

#[test]
fn applications_and_roles_follow() {
    let mut site = site_with_temp(Some("anna"));
    let (resolver, login) = ("old".to_owned(), "anna".to_owned());
    let role = RoleParams { name: Some("auditor".to_owned()), realms: None };
    by_admin(&mut site, &SetRole { holder: (&Holder::User { resolver, login }).into(), role });
    let temps = GroupV1 { resolver: "old".into(), id: "temps".into(), name: "temps".into() };
    application(&mut site, "vpn", |vpn| (vpn.realm, vpn.groups) = ("office".into(), vec![temps]));
    let key = site.state.caller.application_key.take();

    let done = replace(&mut site);
    assert_eq!((done.applications, done.roles.len()), (vec!["vpn".to_owned()], 1));
    let roles = by_admin(&mut site, &ListRoles);
    let directories: Vec<_> = roles.iter().filter_map(|role| role.holder.directory()).collect();
    assert_eq!(directories, ["new"]);
    delete(&mut site, "old");
    site.state.caller.application_key = key;
    site.check("anna", &["anna-password", HOTP_CODES[0]].concat(), true);
}

#[test]
fn other_members_in_the_new_directory_need_force() {
    let mut site = site_with_temp(Some("ben"));
    site.policy(DENY.user("group:old/temps"));
    let differences = by_admin(&mut site, &replace_request(true, false)).differences;
    assert_eq!(
        (differences[0].subject.as_str(), &differences[0].examples[..]),
        ("policy Z", &["anna", "ben"].map(str::to_owned)[..])
    );
    let refusal = site.as_admin("superadmin").state.run(&replace_request(false, false)).unwrap_err();
    assert!(refusal.to_string().contains("policy Z would apply differently"), "{refusal}");
    site.check("anna@office", &pin_and_otp(0), false);
    by_admin(&mut site, &replace_request(false, true));
    site.check("anna@office", &pin_and_otp(0), true).check("ben@office", "x", false);
}

#[test]
fn conditions_with_a_realm_and_policies_for_administrators_are_compared() {
    let rights = policy_with_action("show").scope("admin").realm("tenant");
    for (policy, expected) in [
        (DENY.user("*@office#memberOf == temps"), &["anna"][..]),
        (rights.user("superadmin, #memberOf == temps"), &["anna", "zoe"]),
    ] {
        let mut site = site_with_temp(None);
        site.state.add_user("new", "zoe", "99");
        join(&mut site, "new", "zoe", "temps");
        let differences = by_admin(site.policy(policy), &replace_request(true, false)).differences;
        assert_eq!(differences[0].examples, expected);
    }
}

#[test]
fn a_new_user_who_would_gain_a_role_is_named() {
    let mut site = site_with_temp(Some("anna"));
    let holder = Holder::Group { resolver: "old".to_owned(), group: "temps".to_owned(), id: None };
    let role = RoleParams { name: Some("auditor".to_owned()), realms: None };
    by_admin(&mut site, &SetRole { holder: (&holder).into(), role });
    site.state.add_user("new", "zoe", "99");
    assert_eq!(by_admin(&mut site, &replace_request(true, false)).objection, None);
    join(&mut site, "new", "zoe", "temps");
    assert_eq!(by_admin(&mut site, &replace_request(true, false)).differences[0].examples, ["zoe"]);
}

#[test]
fn a_group_without_a_counterpart_fails_closed() {
    for (policy, is_manual) in [ALLOW.user("*, !group:old/temps"), DENY.user("group:old/temps")]
        .into_iter()
        .flat_map(|policy| [(policy, false), (policy, true)])
    {
        let mut site = site_with_temp(None);
        site.policy(policy);
        if is_manual {
            move_tokens(&mut site, "old", "new");
            switch(&mut site, "office", "new");
            switch(&mut site, "wifi", "new");
        } else {
            assert!(site.as_admin("superadmin").state.run(&replace_request(false, false)).is_err());
            assert_eq!(
                by_admin(&mut site, &replace_request(false, true)).unmatched_groups,
                [tessera_proto::UnmatchedGroup { group: "temps".to_owned(), used_by: "policy Z".to_owned() }]
            );
        }
        assert!(
            !is_admitted(&mut site, "anna@office", &pin_and_otp(0))
                && is_admitted(&mut site, "ben@office", "x")
        );
        let deletion =
            site.as_admin("superadmin").state.run(&DelResolver { resolver: Some("old".to_owned()) });
        assert!(deletion.unwrap_err().to_string().contains("still name groups"));
        site.state.unavailable_resolvers.insert(TestState::spec("old"));
        assert!(!is_admitted(&mut site, "anna@office", &pin_and_otp(0)));
    }
}

#[test]
fn nothing_changes_while_a_directory_is_down() {
    for resolver in ["old", "new"] {
        let mut site = old_site(false);
        site.state.unavailable_resolvers.insert(TestState::spec(resolver));
        let refused = site.as_admin("superadmin").state.decide(&replace_request(false, true));
        assert!(refused.reply.is_err() && refused.txn.writes.is_empty());
    }
}
