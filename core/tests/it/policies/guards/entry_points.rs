//! Every entry point checks the owner, the realm and the address.

use tessera_core::decide::login::transaction::{CheckStatus, CheckTransaction, TransactionVerdict};
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::login::validate::CheckSerial;

use super::*;
use crate::policies::site::{HOTP_CODES, TestPolicy, pin_and_otp, request};

const INSIDE: &str = "10.1.2.3";
const OUTSIDE: &str = "203.0.113.9";

const fn authorization(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).name("Z").scope("authorization")
}

fn with_serial(user: &str, serial: &str) -> Check {
    Check { serial: Some(serial.to_owned()), ..request(user, &pin_and_otp(0)) }
}

#[test]
fn check_s_with_a_user_requires_that_users_token_in_that_realm() {
    let mut site = site();
    site.enroll("STOCK", PIN, "", "r1");
    for (user, serial, accepted) in [
        ("hans", "STOCK", false),
        ("nobody", "STOCK", false),
        ("hans@r12", "H1", false),
        ("hans", "H1", true),
    ] {
        let verdict = site.state.run(&CheckSerial(with_serial(user, serial))).unwrap();
        assert_eq!(verdict.accepted(), accepted, "{user} {serial}");
    }
}

#[test]
fn naming_only_the_token_does_not_evade_the_owners_restrictions() {
    for (policy, accepted) in [
        (authorization("authorize").user("eva"), false),
        (authorization("authorize").client(INSIDE), false),
        (authorization("tokentype=totp").user("hans"), false),
        (authorization("authorize").user("hans"), true),
    ] {
        let mut sites = [site(), site()];
        assert_eq!(sites[0].policy(policy).check_s("H1", &pin_and_otp(0)), Ok(accepted), "{policy:?}");
        let verdict = sites[1].policy(policy).state.run(&with_serial("", "H1")).unwrap();
        assert_eq!(verdict.accepted(), accepted, "{policy:?}");
    }
}

#[test]
fn naming_only_the_transaction_does_not_evade_a_token_restriction() {
    for (action, accepted) in [("tokentype=totp", false), ("tokentype=hmac", true)] {
        let mut site = site();
        site.policy(authorization(action)).policy(policy_with_action("challenge_response=hmac"));
        let transaction_id = Some(site.challenge(&request("hans", PIN)));
        let poll = CheckStatus {
            transaction_id: transaction_id.clone(),
            pass: Some(PIN.into()),
            ..CheckStatus::default()
        };
        let answer =
            CheckTransaction(Check { transaction_id, pass: Some(HOTP_CODES[0].into()), ..Check::default() });
        let Ok(TransactionVerdict::Checked { verdict, .. }) = site.state.run(&answer) else {
            panic!("not checked")
        };
        let is_reported = site.state.run(&poll).unwrap().challenges.iter().any(|status| status.valid);
        assert_eq!([verdict.accepted(), is_reported], [accepted; 2], "{action}");
    }
}

#[test]
fn administrators_are_restricted_to_their_addresses() {
    let mut site = site();
    site.state.add_realm(ADMIN_REALM, &["res1"]);
    site.state.change_token("H1", |token| token.realms = vec![ADMIN_REALM.into()]);
    site.policy(authorization("authorize").realm(ADMIN_REALM).client("10.0.0.0/8"));
    assert_eq!(site.with_client(OUTSIDE).admin_sign_in("res1", ""), SecondFactorResult::Rejected);
    assert!(matches!(site.with_client(INSIDE).admin_sign_in("res1", ""), SecondFactorResult::Needed { .. }));
}

#[test]
fn naming_a_realm_that_lacks_the_user_does_not_make_the_user_unknown() {
    let mut site = site();
    site.state.set("PassOnUserNotFound", "True");
    site.check("r2\\hans", "x", false).check("hans@r2", "x", false).check("r2\\nobody", "x", true);
}
