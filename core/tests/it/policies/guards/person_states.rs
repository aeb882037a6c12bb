//! The state that `why` shows agrees with what logins do, and the audit log says how each got in.

use tessera_core::audit::login_method::LoginMethod;
use tessera_core::decide::diagnosis::Diagnose;
use tessera_core::decide::person::PersonState;
use tessera_core::decide::person::accounts::Match;
use tessera_core::decide::tokens::lifecycle::Assign;
use tessera_core::record::TokenType;

use super::applications::application;
use super::blocks::set_blocked;
use super::browser_user::two_realms;
use super::replaced_resolvers::{old_site, switch};
use super::trust::{by_admin, remove};
use super::*;
use crate::policies::site::pin_and_otp;

type Change = fn(&mut Site);

pub(super) fn state_of(site: &mut Site, user: &str) -> PersonState {
    by_admin(site, &Diagnose { user: UserParams::login(user), ..Diagnose::default() }).person.unwrap().state()
}

fn grant_grace(site: &mut Site, realm: &str) {
    let end = site.state.now.plus_seconds(3600);
    application(site, "vpn", |vpn| (vpn.realm, vpn.grace_until) = (realm.into(), Some(end)));
}

#[test]
fn the_state_decides_about_exemptions_and_grace() {
    let reassign = |site: &mut Site| {
        by_admin(site, &Assign { serials: vec!["H1".to_owned()], user: UserParams::login("eva"), pin: None });
    };
    let cases: [(&str, Change, _); 6] = [
        ("eva", |_| (), PersonState::New),
        ("hans", |site| remove(site, "H1"), PersonState::Reset),
        ("hans", |_| (), PersonState::Enrolled),
        ("hans", reassign, PersonState::Enrolled),
        ("eva", |site| drop(set_blocked(site, "eva@r12", true)), PersonState::Blocked),
        (
            "eva",
            |site| site.state.unavailable_resolvers.extend([TestState::spec("res2")]),
            PersonState::Unknown,
        ),
    ];
    for (login, change, state) in cases {
        let (mut site, user, password) = (site(), format!("{login}@r12"), format!("pw-{login}"));
        change(site.policy(policy_with_action("passthru")));
        assert_eq!(state_of(&mut site, &user), state);
        site.check(&user, &password, matches!(state, PersonState::New | PersonState::Reset));
        grant_grace(&mut site, "r12");
        site.check(login, &password, state == PersonState::New);
    }
}

#[test]
fn linked_accounts_are_shown_with_their_reason() {
    let mut site = old_site(false);
    switch(&mut site, "office", "new");
    for (user, matched) in [("anna@vpn", Match::SameId), ("anna@office", Match::Organization)] {
        let person = by_admin(&mut site, &Diagnose { user: UserParams::login(user), ..Diagnose::default() })
            .person
            .unwrap();
        assert_eq!(person.accounts, [(site.state.token("A1").owner.clone().unwrap(), matched)]);
        assert_eq!((person.state(), person.resolver), (PersonState::Enrolled, Some("old".into())));
    }
}

#[test]
fn an_accepted_login_names_its_method() {
    let mut site = two_realms();
    let method = |site: &mut Site| site.state.last_audit().login_method();
    let hotp = Some(LoginMethod::Token(TokenType::Hmac));
    site.policy(policy_with_action("auth_cache=1h"));
    assert_eq!(method(site.check("hans", "wrong", false)), None);
    for _ in 0..2 {
        assert_eq!(method(site.check("hans", &pin_and_otp(0), true)), hotp);
    }
    for (action, expected) in [("passthru", LoginMethod::Password), ("passOnNoToken", LoginMethod::None)] {
        assert_eq!(
            method(site.policy(policy_with_action(action)).check("eva", "pw-eva", true)),
            Some(expected)
        );
    }
    let mut key = site.issue_device("r1", TokenType::Fido2, "hans").unwrap();
    let methods_since = |site: &Site, first: usize| -> Vec<_> {
        site.state.audit[first..].iter().filter_map(|row| row.login_method()).collect()
    };
    let first = site.state.audit.len();
    site.state.caller.action = "oidc/authorize".to_owned();
    assert!(site.opens_by_password("r1", &mut key));
    site.state.caller.action = "userservice/login".to_owned();
    assert!(site.portal_by_password("r1", &mut key).is_some());
    assert_eq!(methods_since(&site, first), [LoginMethod::Token(TokenType::Fido2); 2]);
    site.state.caller.action = "validate/check".to_owned();
    grant_grace(&mut site, "r1");
    assert_eq!(method(site.check("eva", "pw-eva", true)), Some(LoginMethod::Password));
}
