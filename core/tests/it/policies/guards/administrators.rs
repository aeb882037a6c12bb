//! Administrators are checked against their own tokens, and end-user policies do not apply.

use tessera_core::decide::admin_sign_in::recheck::{AdminStatus, RevalidateAdmin};
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::system::policy::SetPolicy;
use tessera_core::decision::facts::AdminSession;
use tessera_core::record::{InfoValue, TokenType};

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
    assert!(matches!(site.admin_sign_in("res1", &pin_and_otp(0)), SecondFactorResult::Accepted(..)));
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
    assert!(matches!(site.admin_sign_in("res1", &pin_and_otp(0)), SecondFactorResult::Accepted(..)));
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
            matches!(results, [SecondFactorResult::Accepted(..), SecondFactorResult::Rejected]),
            "{realm}"
        );
    }
}

#[test]
fn policies_naming_the_admin_realm_apply() {
    let mut site = site_with_token_in_realm(ADMIN_REALM);
    site.policy(policy_with_action("otppin=only_otp").realm(ADMIN_REALM));
    assert!(matches!(site.admin_sign_in("res1", HOTP_CODES[0]), SecondFactorResult::Accepted(..)));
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

/// Returns the check of a session that hans has opened with `H1`.
fn session_of_hans(site: &mut Site) -> RevalidateAdmin {
    let SecondFactorResult::Accepted(_, serial) = site.admin_sign_in("res1", &pin_and_otp(0)) else {
        panic!()
    };
    let (resolver, started_at) = (TestState::spec("res1"), site.state.now);
    let owner = site.state.token("H1").owner.clone().unwrap();
    RevalidateAdmin {
        administrator: Administrator {
            login: "hans".to_owned(),
            lowercase_login: None,
            realm: ADMIN_REALM.to_owned(),
            resolver,
        },
        session: AdminSession { id: "one".to_owned(), owner, started_at, token: Some(serial) },
        credential: String::new(),
    }
}

#[test]
fn a_session_lasts_only_while_its_sign_in_would_be_granted() {
    let rule = |action| policy_with_action(action).name("rule").scope("authorization").realm(ADMIN_REALM);
    for (policy, holds) in [
        (rule("authorize=false").user("hans"), false),
        (rule("authorize").client("10.0.0.0/8"), false),
        (rule("tokentype=fido2"), false),
        (rule("serial=^X"), false),
        (rule("authorize").client("127.0.0.1"), true),
        (rule("authorize=false").user("eva"), true),
        (rule("authorize=false").realm("*"), true),
        (rule("tokentype=hmac"), true),
    ] {
        let mut site = site_with_token_in_realm(ADMIN_REALM);
        let check = session_of_hans(&mut site);
        site.state.caller.administrator = Some(check.administrator.clone());
        site.state.caller.session = Some(check.session.clone());
        let saved = site.set(policy);
        assert_eq!(saved.is_ok(), holds, "{saved:?}");
        assert!(saved.err().is_none_or(|refusal| refusal.to_string().contains("lock themselves out")));
        site.state.run(&SetPolicy { enforce: true, ..policy.request() }).unwrap();
        (site.state.caller.administrator, site.state.caller.session) = (None, None);
        assert_eq!(
            matches!(site.state.run(&check), Ok(AdminStatus::Active(_))),
            holds,
            "{:?}",
            policy.request()
        );
    }
}

#[test]
fn sessions_end_when_their_token_expires() {
    let mut site = site_with_token_in_realm(ADMIN_REALM);
    site.state.change_token("H1", |token| token.realms.push("r1".into()));
    let check = session_of_hans(&mut site);
    site.allow("mfa_login");
    let mut portal = site.sign_in(SessionKind::Portal, "hans");
    assert!(site.step(&mut portal, VerifyStep::Answer(HOTP_CODES[1].into()), Some("H1"), None).accepted);
    for (end, holds) in [("01/01/60 00:00", true), ("01/01/20 00:00", false)] {
        let end = InfoValue::Text(end.into());
        site.state.change_token("H1", |token| _ = token.info.insert("validity_period_end".into(), end));
        assert_eq!(matches!(site.state.run(&check), Ok(AdminStatus::Active(_))), holds);
        assert_eq!(site.run_action(&portal, ShowAccount).is_ok(), holds);
    }
}
