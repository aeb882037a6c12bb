//! Every endpoint answers a retry under an `Idempotency-Key` like the request whose reply was lost.

use tessera_core::decide::login::ambiguous_encoding::EitherReading;
use tessera_core::decide::login::transaction::{CheckTransaction, TransactionVerdict};
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::login::validate::CheckSaml;

use super::*;
use crate::policies::site::{HOTP_CODES, pin_and_otp, request};

fn with_key(check: Check, key: &str) -> Check {
    Check { idempotency_key: Some(key.to_owned()), ..check }
}

fn by_plugin(check: Check) -> PrivacyideaCheck {
    PrivacyideaCheck { credential: Credential::UserOrSerial(check), supports_offline: false }
}

#[test]
fn a_plugin_s_retry_names_the_same_user_and_token() {
    let mut site = site();
    let login = request("hans", &pin_and_otp(0));
    for _ in 0..2 {
        let reply = site.state.run(&by_plugin(with_key(login.clone(), "a"))).unwrap();
        assert!(reply.verdict.accepted());
        assert_eq!(
            (reply.user.unwrap().login, reply.token.unwrap().serial),
            ("hans".to_owned(), "H1".into())
        );
    }
    assert!(!site.state.run(&by_plugin(with_key(login.clone(), "b"))).unwrap().verdict.accepted());
    let other = by_plugin(with_key(request("hans", &pin_and_otp(1)), "a"));
    assert!(matches!(site.state.run(&other), Err(Refusal::IdempotencyKeyReused(_))));
    // A reply is good at one endpoint only.
    assert!(matches!(site.state.run(&with_key(login, "a")), Err(Refusal::IdempotencyKeyReused(_))));
}

#[test]
fn a_retry_finds_the_reply_to_either_reading_of_its_password() {
    let mut site = site();
    let misread = by_plugin(with_key(request("hans", &format!("%31234{}", HOTP_CODES[0])), "a"));
    let login = EitherReading { request: misread, alternative: Some(pin_and_otp(0).as_str().into()) };
    for _ in 0..2 {
        assert!(site.state.run(&login).unwrap().verdict.accepted());
    }
}

#[test]
fn a_retry_of_samlcheck_has_the_attributes() {
    let mut site = site();
    site.state.set("allowSamlAttributes", "True");
    let login = CheckSaml(with_key(request("hans", &pin_and_otp(0)), "a"));
    let first = site.state.run(&login).unwrap();
    assert_eq!(first.attributes["username"].as_deref(), Some("hans"));
    assert_eq!(site.state.run(&login).unwrap(), first);
}

#[test]
fn an_answered_challenge_can_be_retried_but_not_replayed() {
    let mut site = site();
    site.policy(policy_with_action("challenge_response=hmac"));
    let transaction_id = Some(transaction(&site.state.run(&request("hans", PIN)).unwrap()));
    let replay =
        CheckTransaction(Check { transaction_id, pass: Some(HOTP_CODES[0].into()), ..Check::default() });
    let answer = CheckTransaction(Check { idempotency_key: Some("a".to_owned()), ..replay.0.clone() });
    let first = site.state.run(&answer).unwrap();
    assert!(matches!(&first, TransactionVerdict::Checked { verdict, .. } if verdict.accepted()));
    assert_eq!(site.state.run(&answer).unwrap(), first);
    assert!(
        !matches!(site.state.run(&replay).unwrap(), TransactionVerdict::Checked { verdict, .. } if verdict.accepted())
    );
}
