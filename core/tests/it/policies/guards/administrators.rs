//! Administrators are checked against their own tokens, and end-user policies do not apply.

use tessera_core::record::TokenType;

use super::*;
use crate::policies::site::{HOTP_CODES, pin_and_otp, request};

/// Creates a site where hans is an administrator and has token `H1` in `realm`.
fn site_with_token_in_realm(realm: &str) -> Site {
    let mut site = site();
    site.state.add_realm(ADMIN_REALM, &["res1"]);
    site.state.change_token("H1", |token| token.realms = vec![realm.into()]);
    site
}

fn requires_second_factor(step: &SecondFactorResult) -> bool {
    matches!(step, SecondFactorResult::Needed { .. })
}

#[test]
fn user_with_the_same_name_does_not_waive_mfa() {
    let mut site = site_with_token_in_realm(ADMIN_REALM);
    site.state.add_user("res2", "hans", "another-hans");
    site.state.add_realm(ADMIN_REALM, &["res1", "res2"]);
    assert!(requires_second_factor(&site.admin_sign_in("res1", "")));
    assert_eq!(site.admin_sign_in("res2", &pin_and_otp(0)), SecondFactorResult::NoToken);
    assert!(matches!(site.admin_sign_in("res1", &pin_and_otp(0)), SecondFactorResult::Accepted(_)));
}

#[test]
fn outage_between_steps_does_not_waive_mfa() {
    let mut site = site_with_token_in_realm(ADMIN_REALM);
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    assert_eq!(site.admin_sign_in("res1", ""), SecondFactorResult::Unavailable);
}

#[test]
fn outage_of_another_resolver_does_not_lock_out_administrators() {
    let mut site = site_with_token_in_realm(ADMIN_REALM);
    site.state.add_realm(ADMIN_REALM, &["res1", "res2"]);
    site.state.unavailable_resolvers.insert(TestState::spec("res2"));
    assert!(matches!(site.admin_sign_in("res1", &pin_and_otp(0)), SecondFactorResult::Accepted(_)));
    site.state.delete(Key::Token("H1".into()));
    assert_eq!(site.admin_sign_in("res1", ""), SecondFactorResult::NoToken);
}

#[test]
fn policies_for_users_do_not_apply() {
    for realm in [ADMIN_REALM, "r1"] {
        let mut site = site_with_token_in_realm(ADMIN_REALM);
        site.state.change_token("H1", |token| token.realms.extend((realm == "r1").then(|| realm.into())));
        site.policy(policy_with_action("passthru, passOnNoToken").realm("r12, linotp_admins"))
            .policy(policy_with_action("otppin=ignore_pin, auth_cache=1h").name("pins"));
        site.policy(
            policy_with_action("setrealm=r12, tokentype=totp, authorize")
                .name("moved")
                .scope("authorization")
                .user("*"),
        );
        for wrong in [PASSWORD, HOTP_CODES[0]] {
            assert_eq!(site.admin_sign_in("res1", wrong), SecondFactorResult::Rejected, "{realm}");
        }
        let results = [(); 2].map(|()| site.admin_sign_in("res1", &pin_and_otp(0)));
        assert!(
            matches!(results, [SecondFactorResult::Accepted(_), SecondFactorResult::Rejected]),
            "{realm}"
        );
    }
}

#[test]
fn policies_naming_the_admin_realm_apply() {
    let mut site = site_with_token_in_realm(ADMIN_REALM);
    site.policy(policy_with_action("otppin=only_otp").realm(ADMIN_REALM));
    assert!(matches!(site.admin_sign_in("res1", HOTP_CODES[0]), SecondFactorResult::Accepted(_)));
    site.policy(
        policy_with_action("authorize")
            .name("only")
            .scope("authorization")
            .realm(ADMIN_REALM)
            .client("10.0.0.0/8"),
    );
    assert_eq!(site.admin_sign_in("res1", HOTP_CODES[1]), SecondFactorResult::Rejected);
    site.policy(policy_with_action("tokentype=fido2").name("only").scope("authorization").realm(ADMIN_REALM));
    assert_eq!(site.admin_sign_in("res1", HOTP_CODES[1]), SecondFactorResult::Rejected);
}

#[test]
fn no_policy_lets_a_password_replace_an_administrators_token() {
    for (realms, is_replaced) in [(&["r1"][..], true), (&["r1", ADMIN_REALM], false)] {
        let mut site = site_with_token_in_realm("r1");
        site.state
            .change_token("H1", |token| token.realms = realms.iter().map(|realm| (*realm).into()).collect());
        site.allow("enrollTOTP, verify, delete, fresh_factor=0");
        let session = site.sign_in(SessionKind::Portal, "hans");
        assert_eq!(site.enroll_in(&session, TokenType::Totp, Some("H1")).is_ok(), is_replaced);
    }
}

#[test]
fn admin_realm_gets_no_autoenrollment_or_bypass() {
    for has_token in [true, false] {
        let mut site = site_with_token_in_realm("r1");
        if !has_token {
            site.state.delete(Key::Token("H1".into()));
        }
        site.state.set("PassOnUserNoToken", "True");
        site.state.set("PassOnUserNotFound", "True");
        site.policy(policy_with_action("autoenrollment=totp").scope("enrollment").realm("*, linotp_admins"));
        site.assert_no_challenge(&request("hans@linotp_admins", PASSWORD))
            .assert_no_challenge(&request("nobody@linotp_admins", ""));
    }
}
