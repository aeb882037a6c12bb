//! Tokens that accept the OTPs of another token.

use tessera_core::algo::ocra::{Input, Suite, code};
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::validate::Check;
use tessera_core::decision::Refusal;
use tessera_core::record::{Key, TokenType};
use tessera_core::token::Attribute;
use tessera_core::token::init::{Init, OcraParams, SeedSource};

use super::{enroll_err, init_for, login};
use crate::state::TestState;
use crate::tokens::{OTPS, SEED, answer_request, check, check_request, enroll, init, run, state_with_token};

fn forward_token_request(target: &str) -> Init {
    Init { seed: SeedSource::default(), forward_serial: Some(target.to_owned()), ..init_for("forward", "") }
}

/// Alice's token `A` forwards to bob's token `B`.
fn state() -> TestState {
    let mut state = state_with_token(&Init { otplen: Some(6), ..init("B", SEED, "bob-pin", "bob") });
    let enrolled = enroll(&mut state, &forward_token_request("B"));
    assert_eq!((enrolled.seed_text, enrolled.otpauth_url), (None, None));
    assert_eq!(state.token("A").token_type, TokenType::Forward);
    state
}

fn otp(number: usize) -> String {
    format!("pin{}", OTPS[number])
}

#[test]
fn otp_is_consumed_on_both_tokens() {
    let mut state = state();
    login(&mut state, &otp(2), true);
    assert_eq!((state.usage("A").next_counter, state.usage("B").next_counter), (3, 3));
    login(&mut state, &otp(2), false);
    assert!(!check(&mut state, "bob", &format!("bob-pin{}", OTPS[2])), "also consumed on the target");
    assert!(check(&mut state, "bob", &format!("bob-pin{}", OTPS[3])));
    login(&mut state, &otp(3), false);
    login(&mut state, &otp(4), true);
}

#[test]
fn forward_token_has_its_own_pin() {
    let mut state = state();
    for wrong in [format!("bob-pin{}", OTPS[0]), OTPS[0].to_owned(), format!("nip{}", OTPS[0])] {
        login(&mut state, &wrong, false);
        assert_eq!(state.usage("B").next_counter, 0);
    }
}

/// A locked target does not block the forward token, but failures count against both.
#[test]
fn failures_are_forwarded_and_cleared() {
    let mut state = state();
    state.change_usage("B", |usage| usage.fail_count = 20);
    login(&mut state, "pin000000", false);
    assert_eq!((state.usage("A").fail_count, state.usage("B").fail_count), (1, 21));
    login(&mut state, &otp(0), true);
    assert_eq!((state.usage("A").fail_count, state.usage("B").fail_count), (0, 0));
}

/// If one login checks both tokens, updating the target must not overwrite the change made via the forward token.
#[test]
fn target_counter_is_kept_when_both_tokens_are_checked() {
    let mut state = state_with_token(&init("B", SEED, "other", "alice"));
    enroll(&mut state, &forward_token_request("B"));
    state.change_usage("B", |usage| usage.fail_count = 3);
    login(&mut state, &otp(0), true);
    assert_eq!((state.usage("B").next_counter, state.usage("B").fail_count), (1, 0));
    login(&mut state, &format!("other{}", OTPS[0]), false);
    login(&mut state, &format!("other{}", OTPS[1]), true);
    login(&mut state, &otp(1), false);
}

#[test]
fn target_must_exist_and_not_be_a_forward_token() {
    let mut state = state();
    assert_eq!(enroll_err(&forward_token_request("")), Refusal::MissingParameter("forward.serial"));
    assert!(matches!(enroll_err(&forward_token_request("B")), Refusal::InvalidParameter { .. }));
    for target in ["A", "b"] {
        let request = Init { serial: Some("C".to_owned()), ..forward_token_request(target) };
        assert!(matches!(state.run(&request), Err(Refusal::InvalidParameter { .. })), "{target}");
    }
    state.delete(Key::Token("B".into()));
    login(&mut state, &otp(0), false);
    assert!(state.last_audit().info.contains("token A: the target token does not exist"));
}

/// LinOTP resets the target's counter to 0 in this case; Tessera does not.
#[test]
fn target_challenge_is_issued_and_answered() {
    const SUITE: &str = "OCRA-1:HOTP-SHA256-8:C-QN08";
    let ocra = OcraParams { suite: Some(SUITE.to_owned()), ..OcraParams::default() };
    let mut state = state_with_token(&Init {
        token_type: Some("ocra2".to_owned()),
        ocra,
        description: Some("blue".to_owned()),
        ..init("B", "3132333435363738393031323334353637383930", "bob-pin", "bob")
    });
    enroll(&mut state, &forward_token_request("B"));
    for counter in 0..2 {
        let options = [("data".to_owned(), "12345678".to_owned())].into();
        let verdict = run(&mut state, &Check { options, ..check_request("alice", "pin") });
        let Some(ChallengeReply::One(issued)) = verdict.challenge else { panic!("no challenge") };
        assert_eq!((issued.serial.as_str(), issued.token_type), ("A", "forward"));
        for (name, value) in [
            ("challenge", "12345678"),
            ("linotp_forward_tokenserial", "B"),
            ("linotp_forward_tokentype", "ocra2"),
            ("linotp_forward_tokendescription", "blue"),
        ] {
            assert!(
                issued.attributes.contains(&(name.to_owned(), Attribute::Text(value.to_owned()))),
                "{name}"
            );
        }
        let input = Input { counter, question: "12345678", ..Input::default() };
        let right = code(&Suite::parse(SUITE).unwrap(), b"12345678901234567890", &input).unwrap();
        let answer = |pass: &str| answer_request("alice", pass, issued.transaction_id.as_str());
        assert!(!run(&mut state, &answer("00000000")).accepted());
        assert_eq!((state.usage("A").fail_count, state.usage("B").fail_count), (1, 1));
        assert!(run(&mut state, &answer(right.as_str())).accepted());
        assert!(!run(&mut state, &answer(right.as_str())).accepted());
        assert_eq!(state.usage("B").next_counter, counter + 1);
        state.change_usage("A", |usage| usage.fail_count = 0);
        state.change_usage("B", |usage| usage.fail_count = 0);
    }
}
