//! Tokens whose PIN is the credential.

use tessera_core::decide::login::validate::Check;
use tessera_core::token::init::{Init, SeedSource};

use super::{assert_locks_after_failures, init_for, login};
use crate::state::TestState;
use crate::tokens::{SEED, check_request, enroll, init, run, set_pin_policy, state_with_token};

fn spass() -> Init {
    Init { seed: SeedSource::default(), ..init_for("spass", "") }
}

#[test]
fn pin_only_login_can_be_repeated() {
    let mut state = TestState::with_users();
    let enrolled = enroll(&mut state, &spass());
    assert_eq!(enrolled.seed_text.unwrap().expose().len(), 40, "an unused seed is generated");
    for _ in 0..2 {
        login(&mut state, "pin", true);
    }
    for wrong in ["", "pi", "pin1", "pin123456", "Pin"] {
        login(&mut state, wrong, false);
        assert_eq!(&*state.last_audit().action_detail, "wrong otp pin -1");
    }
    assert_locks_after_failures(&mut state, "nip", "pin");
}

#[test]
fn auth_info_has_only_the_pin_length() {
    let mut state = state_with_token(&spass());
    let verdict = run(&mut state, &Check { auth_info: true, ..check_request("alice", "pin") });
    assert_eq!(verdict.auth_info, Some(vec![("pin_length".to_owned(), 3)]));
}

#[test]
fn single_use_spass_works_once() {
    let mut state = state_with_token(&Init { single_use: true, ..spass() });
    login(&mut state, "pin", true);
    login(&mut state, "pin", false);
}

/// The PIN is required even in modes where other types ignore it. With `otppin=password`, the resolver password
/// replaces it.
#[test]
fn pin_is_checked_in_every_mode() {
    let mut state = state_with_token(&spass());
    set_pin_policy(&mut state, "otppin=ignore_pin");
    login(&mut state, "anything", false);
    login(&mut state, "pin", true);
    set_pin_policy(&mut state, "otppin=password, challenge_response=*");
    login(&mut state, "pin", false);
    login(&mut state, "alice-password", true);
}

/// A successful login with one token resets the fail counters of the user's other tokens.
#[test]
fn spass_works_alongside_other_tokens() {
    let mut state = state_with_token(&spass());
    enroll(&mut state, &init("B", SEED, "pin", "alice"));
    login(&mut state, "pin870580", false);
    assert_eq!((state.usage("A").fail_count, state.usage("B").fail_count), (0, 1), "A's PIN does not match");
    login(&mut state, "pin", true);
    assert_eq!(state.usage("B").fail_count, 0);
    login(&mut state, "pin870581", true);
}
