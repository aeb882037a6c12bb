//! Administrators are checked against their own tokens, and no policy for users applies.

use super::*;
use crate::policies::site::{O, answer, request};

/// Hans is an administrator whose token `H1` is in this realm.
fn with_token_in(realm: &str) -> Site {
    let mut site = site();
    site.state.add_realm(ADMINS, &["res1"]);
    site.state.change_token("H1", |token| token.realms = vec![realm.into()]);
    site.policy(p("mfa_login").named("admins").realm(ADMINS));
    site
}

fn whole(counter: usize) -> String {
    format!("{PIN}{}", O[counter])
}

fn is_needed(step: &SecondStep) -> bool {
    matches!(step, SecondStep::Needed { .. })
}

#[test]
fn a_namesake_in_the_realm_waives_nothing() {
    let mut site = with_token_in(ADMINS);
    site.state.add_user("res2", "hans", "another-hans");
    site.state.add_realm(ADMINS, &["res1", "res2"]);
    assert!(is_needed(&site.administer("res1", "")) && is_needed(&site.administer("res2", "")));
    assert_eq!(site.administer("res2", &whole(0)), SecondStep::Wrong);
    assert_eq!(site.administer("res1", &whole(0)), SecondStep::Right);
}

#[test]
fn an_outage_between_the_steps_waives_nothing() {
    let mut site = with_token_in(ADMINS);
    site.state.unavailable.insert(TestState::spec("res1"));
    assert_eq!(site.administer("res1", ""), SecondStep::Wrong);
}

#[test]
fn the_outage_of_another_resolver_locks_no_administrator_out() {
    let mut site = with_token_in(ADMINS);
    site.state.add_realm(ADMINS, &["res1", "res2"]);
    site.state.unavailable.insert(TestState::spec("res2"));
    assert_eq!(site.administer("res1", &whole(0)), SecondStep::Right);
    site.state.delete(Key::Token("H1".into()));
    assert_eq!(site.administer("res1", ""), SecondStep::NotNeeded);
}

#[test]
fn policies_for_users_do_not_apply() {
    for realm in [ADMINS, "r1"] {
        let mut site = with_token_in(realm);
        site.policy(p("passthru, passOnNoToken").realm("r12, linotp_admins"))
            .policy(p("otppin=ignore_pin, auth_cache=1h").named("pins"));
        site.policy(
            p("setrealm=r12, tokentype=totp, authorize").named("moved").scope("authorization").user("*"),
        );
        for wrong in [PASSWORD, O[0]] {
            assert_eq!(site.administer("res1", wrong), SecondStep::Wrong, "{realm}");
        }
        assert_eq!(
            [(); 2].map(|()| site.administer("res1", &whole(0))),
            [SecondStep::Right, SecondStep::Wrong],
            "{realm}"
        );
    }
}

#[test]
fn policies_that_name_their_realm_do_apply() {
    let mut site = with_token_in(ADMINS);
    site.policy(p("otppin=only_otp").realm(ADMINS));
    assert_eq!(site.administer("res1", O[0]), SecondStep::Right);
    site.policy(p("authorize").named("only").scope("authorization").realm(ADMINS).client("10.0.0.0/8"));
    assert_eq!(site.administer("res1", O[1]), SecondStep::Wrong);
    site.policy(p("tokentype=fido2").named("only").scope("authorization").realm(ADMINS));
    assert_eq!(site.administer("res1", O[1]), SecondStep::Wrong);
}

#[test]
fn an_upgraded_cluster_keeps_its_rule_for_the_pin() {
    let mut site = with_token_in(ADMINS);
    site.policy(p("otppin=password")).state.set(security::ADMIN_TOKEN_PIN, "False");
    assert_eq!(site.administer("res1", &format!("{PASSWORD}{}", O[0])), SecondStep::Right);
}

#[test]
fn no_login_gives_their_realm_a_token_or_a_yes() {
    for has_token in [true, false] {
        let mut site = with_token_in("r1");
        if !has_token {
            site.state.delete(Key::Token("H1".into()));
        }
        site.state.set("PassOnUserNoToken", "True");
        site.state.set("PassOnUserNotFound", "True");
        site.policy(p("autoenrollment=totp").scope("enrollment").realm("*, linotp_admins"));
        site.no_challenge(&request("hans@linotp_admins", PASSWORD))
            .no_challenge(&request("nobody@linotp_admins", ""));
    }
}

#[test]
fn a_token_that_another_realm_handed_out_is_not_their_second_factor() {
    let mut site = with_token_in("r1");
    site.policy(p("autoenrollment=totp").scope("enrollment").realm("r12")).wait(1);
    let begun = site.verdict("hans@r12", PASSWORD);
    let seed = begun.challenges()[0].seed().unwrap();
    let code = site.code(seed);
    assert!(site.state.run(&answer("hans@r12", &code, &transaction(&begun))).unwrap().accepted);
    let code = site.code(seed);
    assert_eq!(site.administer("res1", &format!("{PASSWORD}{code}")), SecondStep::Wrong);
    assert_eq!(site.administer("res1", &whole(0)), SecondStep::Right);
}
