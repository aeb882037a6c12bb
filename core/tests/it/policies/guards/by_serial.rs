//! A login by serial follows its owner's policies, and nobody else's.

use super::*;
use crate::policies::site::{HOTP_CODES, pin_and_otp};

#[test]
fn an_exemption_from_the_pin_applies_only_to_the_tokens_of_its_user() {
    let mut site = site();
    site.enroll("E1", PIN, "eva", "");
    site.enroll("FREE", PIN, "", "r1");
    site.policy(policy_with_action("otppin=only_otp").user("eva"));
    for (serial, is_exempt) in [("H1", false), ("FREE", false), ("E1", true)] {
        assert_eq!(site.check_s(serial, HOTP_CODES[0]), Ok(is_exempt), "{serial}");
        assert_eq!(site.check_s(serial, &pin_and_otp(1)), Ok(!is_exempt), "{serial}");
    }
}

#[test]
fn the_pin_keeps_working_where_a_policy_for_all_users_asks_for_it() {
    let mut site = site();
    site.policy(policy_with_action("otppin=token_pin").name("all"));
    site.policy(policy_with_action("otppin=password").name("own").user("hans"));
    assert_eq!(site.check_s("H1", &pin_and_otp(0)), Ok(true));
}

#[test]
fn a_challenge_needs_a_policy_for_the_owner() {
    for (user, is_challenged) in [("eva", false), ("hans", true)] {
        let mut site = site();
        site.policy(policy_with_action("challenge_response=hmac").user(user));
        let verdict = site.state.run(&crate::tokens::serial_request("H1", PIN)).unwrap();
        assert_eq!(verdict.challenge.is_some(), is_challenged, "{user}");
    }
}
