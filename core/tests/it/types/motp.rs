//! Mobile-OTP. Expected values come from
//! `printf '%s%s%s' SLOT SEED PIN | md5sum | cut -c1-6`.

use tessera_core::decide::tokens::lifecycle::SetPin;
use tessera_core::decision::Refusal;
use tessera_core::record::{InfoValue, TokenType};
use tessera_core::secret::{Purpose, SecretText};
use tessera_core::time::UnixMillis;
use tessera_core::token::init::{CardPins, Init, SeedSource};

use super::{assert_locks_after_failures, enroll_err, init_for, login};
use crate::state::TestState;
use crate::tokens::{enroll, state_with_token};

const SEED: &str = "0123456789abcdef";

fn motp() -> Init {
    Init { device_pin: Some(SecretText::from("6666")), ..init_for("motp", SEED) }
}

/// Returns a test state whose clock is set to mOTP time slot 129612120 plus `offset`.
fn state_at(offset: i64) -> TestState {
    let mut state = state_with_token(&motp());
    state.now = UnixMillis::from_seconds(129_612_120_u64.saturating_add_signed(offset) * 10 + 9);
    state
}

#[test]
fn otp_is_accepted_once_per_time_slot() {
    let mut state = state_at(0);
    login(&mut state, "pin6ed4e4", true);
    assert_eq!(state.usage("A").next_counter, 129_612_120, "the last slot used");
    login(&mut state, "pin6ed4e4", false);
    state.now = state.now.plus_seconds(100);
    login(&mut state, "pin502a59", true);
    login(&mut state, "pin6ed4e4", false);
    for wrong in ["pin502a58", "502a59", "pin502A59", "pin", ""] {
        login(&mut state, wrong, false);
    }
}

/// The window extends 20 time slots (twice the default count window of 10) from the current time. Each slot is 10
/// seconds long.
#[test]
fn window_reaches_twenty_slots_back_and_nineteen_ahead() {
    for (offset, accepted) in [(20, true), (21, false), (-19, true), (-20, false)] {
        login(&mut state_at(offset), "pin6ed4e4", accepted);
    }
}

#[test]
fn wrong_otps_lock_the_token() {
    assert_locks_after_failures(&mut state_at(0), "pin000000", "pin6ed4e4");
}

#[test]
fn device_pin_is_sealed_and_can_be_changed() {
    let mut state = state_at(124);
    let sealed = state.token("A").user_pin.clone().unwrap();
    assert_eq!(state.keyring.open(Purpose::UserPin, "A", &sealed).unwrap().as_slice(), b"6666");
    login(&mut state, "pin7abf75", false);
    let pin = |serial: &str| SetPin {
        serial: Some(serial.to_owned()),
        pins: CardPins { user: Some("77777777".into()), security_officer_pin: None },
    };
    state.run(&pin("A")).unwrap();
    assert!(state.last_audit().success);
    login(&mut state, "pin7abf75", true);
    assert_eq!(state.run(&pin("B")), Err(Refusal::UnknownSerial("B".to_owned())));
    enroll(&mut state, &Init { serial: Some("H".to_owned()), ..init_for("hmac", "3132") });
    let unsupported = Refusal::Unsupported { operation: "setPin", token_type: "hmac" };
    assert_eq!(state.run(&pin("H")), Err(unsupported));
}

#[test]
fn generated_seed_is_uppercase_and_takes_precedence() {
    let mut state = TestState::with_users();
    let both = SeedSource { provided: Some(SecretText::from(SEED)), generate: true };
    let enrolled = enroll(&mut state, &Init { seed: both, ..motp() });
    let seed = enrolled.seed_text.unwrap();
    let is_upper_hex = |c: char| c.is_ascii_digit() || ('A'..='F').contains(&c);
    assert!(seed.expose().len() == 16 && seed.expose().chars().all(is_upper_hex), "{}", seed.expose());
    assert_eq!(state.token("A").token_type, TokenType::Motp);
    assert_eq!(state.token("A").info.get("hashlib"), Some(&InfoValue::Text("sha1".into())));
}

/// The URI encodes the hex text itself, not the bytes it represents.
#[test]
fn uri_encodes_the_seed_as_text() {
    let mut state = TestState::with_users();
    let seed = SeedSource { provided: Some(SecretText::from("DEADBEEFDEADBEEF")), generate: false };
    let enrolled = enroll(&mut state, &Init { seed, ..motp() });
    assert_eq!(
        enrolled.otpauth_url.unwrap().expose(),
        "otpauth://motp/LinOTP:alice?secret=IRCUCRCCIVCUMRCFIFCEERKFIY&issuer=LinOTP"
    );
}

/// Aegis hashes the hex encoding of the URI's secret, so its SEED is `30313233343536373839616263646566`.
#[test]
fn first_otp_determines_the_seed_encoding() {
    let (plain, aegis) = (["pin6ed4e4", "pin502a59"], ["pin5d9560", "pinc98340"]);
    let mut state = state_at(0);
    for (own, other) in [(aegis, plain), (plain, aegis)] {
        enroll(&mut state, &Init { reset_counter: true, ..motp() });
        login(&mut state, own[0], true);
        for rejected in [own[0], other[0], other[1]] {
            login(&mut state, rejected, false);
        }
        login(&mut state, own[1], true);
    }
}

#[test]
fn tokens_from_earlier_versions_accept_only_the_plain_seed() {
    let mut state = state_at(0);
    state.change_usage("A", |usage| usage.info.clear());
    login(&mut state, "pin5d9560", false);
    login(&mut state, "pin6ed4e4", true);
}

#[test]
fn seed_and_device_pin_are_required() {
    let without = Init { seed: SeedSource::default(), ..motp() };
    assert_eq!(enroll_err(&without), Refusal::MissingParameter("otpkey"));
    for pin in [None, Some(SecretText::from(""))] {
        assert_eq!(enroll_err(&Init { device_pin: pin, ..motp() }), Refusal::MissingParameter("otppin"));
    }
    let text = SeedSource { provided: Some(SecretText::from("xyz")), generate: false };
    let message = "The provided token seed contains non-hexadecimal characters";
    assert_eq!(enroll_err(&Init { seed: text, ..motp() }).to_string(), message);
    assert!(matches!(enroll_err(&Init { otplen: Some(7), ..motp() }), Refusal::InvalidParameter { .. }));
}
