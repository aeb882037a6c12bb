//! Yubikeys in AES mode and in HOTP mode. The AES values are modhex; `openssl enc -d -aes-128-ecb -nopad` decrypts them
//! to the private identity, the counter and the rest of the block.

use tessera_core::decide::tokens::find_by_otp::SerialByOtp;
use tessera_core::decision::Refusal;
use tessera_core::record::{InfoValue, TokenType};
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource};

use super::{assert_locks_after_failures, enroll_err, init_for, login};
use crate::state::TestState;
use crate::tokens::{RFC_OTPS, RFC_SEED, enroll, init, resync_request, state_with_token};

const KEY: &str = "9163508031b20d2fbb1868954e041729";
const PREFIX: &str = "ecebeeejedecebeg";
const OTP_AT_COUNTER_256: &str = "fcniufvgvjturjgvinhebbbertjnihit";
const OTP_AT_COUNTER_257: &str = "tbkfkdhnfjbjnkcbtbcckklhvgkljifu";
const OTP_AT_COUNTER_258: &str = "ktvkekfgufndgbfvctgfrrkinergbtdj";
const OTP_AT_COUNTER_512: &str = "hutbgchjucnjnhlcnfijckbniegbglrt";
const OTP_AT_COUNTER_768: &str = "kehbefcrnlfejedfdulubuldfbhdlicc";
const CORRUPT_OTP: &str = "fcniufvgvjturjgvinhebbvvvvvvvvvv";

fn state(public_uid: Option<&str>) -> TestState {
    let mut state = TestState::with_users();
    let request = Init { public_uid: public_uid.map(str::to_owned), ..init_for("yubikey", KEY) };
    let enrolled = enroll(&mut state, &request);
    assert_eq!(enrolled.seed_text.unwrap().expose(), KEY);
    assert_eq!(state.token("A").token_type, TokenType::Yubikey);
    state
}

fn submitted_password(otp: &str) -> String {
    format!("pin{PREFIX}{otp}")
}

#[test]
fn replayed_and_older_otps_are_rejected() {
    let mut state = state(Some(PREFIX));
    assert_eq!(state.token("A").digits, 48);
    login(&mut state, &submitted_password(OTP_AT_COUNTER_257), true);
    assert_eq!(state.usage("A").next_counter, 258);
    for used in [OTP_AT_COUNTER_257, OTP_AT_COUNTER_256] {
        login(&mut state, &submitted_password(used), false);
    }
    login(&mut state, &submitted_password(OTP_AT_COUNTER_258).to_uppercase().replace("PIN", "pin"), true);
    login(&mut state, &submitted_password(OTP_AT_COUNTER_768), true);
    login(&mut state, &submitted_password(OTP_AT_COUNTER_512), false);
    assert_eq!(state.usage("A").next_counter, 769);
}

#[test]
fn invalid_otps_are_rejected() {
    let mut state = state(Some(PREFIX));
    let other_prefix = format!("pin{}{OTP_AT_COUNTER_256}", "c".repeat(16));
    let table = [
        submitted_password(CORRUPT_OTP),
        submitted_password(&OTP_AT_COUNTER_256[1..]),
        format!("{}c", submitted_password(OTP_AT_COUNTER_256)),
        format!("pin{OTP_AT_COUNTER_256}"),
        format!("{PREFIX}{OTP_AT_COUNTER_256}"),
        submitted_password(&OTP_AT_COUNTER_256.replace('f', "a")),
        submitted_password(&OTP_AT_COUNTER_256.replace('f', "ü")),
        other_prefix,
        "pin".to_owned(),
    ];
    for wrong in table {
        login(&mut state, &wrong, false);
        state.change_usage("A", |usage| usage.fail_count = 0);
        assert_eq!((state.usage("A").next_counter, state.usage("A").info.len()), (0, 0), "{wrong}");
    }
    assert_locks_after_failures(
        &mut state,
        &submitted_password(CORRUPT_OTP),
        &submitted_password(OTP_AT_COUNTER_256),
    );
}

#[test]
fn any_prefix_is_accepted_without_a_public_id() {
    let mut state = state(None);
    assert_eq!(state.token("A").digits, 48);
    login(&mut state, &format!("pin{}{OTP_AT_COUNTER_256}", "c".repeat(16)), true);
    login(&mut state, &submitted_password(OTP_AT_COUNTER_257), true);
}

/// An empty public id is valid, even if the token previously had one.
#[test]
fn otp_without_a_public_id_has_32_characters() {
    let mut state = state(Some(PREFIX));
    enroll(&mut state, &Init { public_uid: Some(String::new()), ..init_for("yubikey", KEY) });
    assert_eq!(state.token("A").digits, 32);
    let found =
        state.run(&SerialByOtp { otp: Some(OTP_AT_COUNTER_256.into()), ..SerialByOtp::default() }).unwrap();
    assert_eq!(found.unwrap().serial, "A".into());
    login(&mut state, &format!("pin{OTP_AT_COUNTER_256}"), true);
    login(&mut state, &format!("pin{OTP_AT_COUNTER_256}"), false);
}

/// Unlike Tessera, LinOTP stores the private ID before it has checked the PIN.
#[test]
fn private_id_is_stored_only_after_a_successful_login() {
    let mut state = state(None);
    login(&mut state, &format!("nip{PREFIX}{OTP_AT_COUNTER_256}"), false);
    assert_eq!(state.usage("A").info.get("yubikey.tokenid"), None);
    login(&mut state, &submitted_password(OTP_AT_COUNTER_256), true);
    let known = Some(InfoValue::Text("adb0ee7dd24a".into()));
    assert_eq!(state.usage("A").info.get("yubikey.tokenid"), known.as_ref());
    state.change_usage("A", |usage| {
        usage.info.insert("yubikey.tokenid".into(), InfoValue::Text("adb0ee7dd24b".into()));
    });
    login(&mut state, &submitted_password(OTP_AT_COUNTER_257), false);
    // Re-enrolling clears the private id, because the key may have changed.
    enroll(&mut state, &init_for("yubikey", KEY));
    assert_eq!(state.usage("A").info.get("yubikey.tokenid"), None);
    login(&mut state, &submitted_password(OTP_AT_COUNTER_257), true);
}

#[test]
fn resync_needs_consecutive_otps_not_below_the_counter() {
    for (next, first, second, expected) in [
        (0, OTP_AT_COUNTER_256, OTP_AT_COUNTER_257, true),
        (256, OTP_AT_COUNTER_256, OTP_AT_COUNTER_257, true),
        (257, OTP_AT_COUNTER_256, OTP_AT_COUNTER_257, false),
        (0, OTP_AT_COUNTER_257, OTP_AT_COUNTER_256, false),
        (0, OTP_AT_COUNTER_256, OTP_AT_COUNTER_258, false),
        (0, OTP_AT_COUNTER_256, OTP_AT_COUNTER_256, false),
        (0, OTP_AT_COUNTER_256, CORRUPT_OTP, false),
    ] {
        let mut state = state(None);
        state.change_usage("A", |usage| usage.next_counter = next);
        let request = resync_request("A", &format!("{PREFIX}{first}"), &format!("{PREFIX}{second}"));
        assert_eq!(state.run(&request), Ok(expected), "{next} {first} {second}");
        assert_eq!(state.usage("A").next_counter, if expected { 258 } else { next });
    }
}

#[test]
fn key_and_public_id_are_validated() {
    let seed = |given: Option<&str>, generate| SeedSource { provided: given.map(SecretText::from), generate };
    let with_seed = |seed| Init { seed, ..init_for("yubikey", KEY) };
    assert_eq!(enroll_err(&with_seed(seed(None, false))), Refusal::MissingParameter("otpkey"));
    assert_eq!(enroll_err(&with_seed(seed(Some(KEY), true))), Refusal::SeedAndGenkey);
    for key in ["00", &KEY[1..], &format!("{KEY}00")] {
        assert!(
            matches!(enroll_err(&with_seed(seed(Some(key), false))), Refusal::InvalidParameter { .. }),
            "{key}"
        );
    }
    let long = "c".repeat(33);
    for uid in ["abc", long.as_str(), "ecebeeejedecebe\u{fc}"] {
        let request = Init { public_uid: Some(uid.to_owned()), ..init_for("yubikey", KEY) };
        assert!(matches!(enroll_err(&request), Refusal::InvalidParameter { .. }), "{uid}");
    }
    for chars in [31, 65] {
        let request = Init { otplen: Some(chars), ..init_for("yubikey", KEY) };
        assert!(matches!(enroll_err(&request), Refusal::InvalidParameter { .. }), "{chars}");
    }
    let mut state = TestState::with_users();
    let enrolled = enroll(&mut state, &with_seed(seed(None, true)));
    assert_eq!(enrolled.seed_text.unwrap().expose().len(), 32);
    let short_id =
        Init { public_uid: Some("CCCCCC".to_owned()), otplen: Some(64), ..init_for("yubikey", KEY) };
    enroll(&mut state, &short_id);
    assert_eq!(state.token("A").digits, 38, "the public id determines the length");
}

/// A slot in OATH-HOTP mode is an `hmac` token with a serial of its own.
#[test]
fn slot_in_hotp_mode_is_an_event_based_token() {
    let mut state = state_with_token(&init("UBOM01382015_2", RFC_SEED, "pin", "alice"));
    login(&mut state, &format!("pin{}", RFC_OTPS[0]), true);
    login(&mut state, &format!("pin{}", RFC_OTPS[0]), false);
}
