//! Logins with time-based tokens.
//!
//! The clock is set to 1111111109, at the end of step 37037036. Expected OTPs come from RFC 6238 where it lists them,
//! otherwise from `oathtool --totp -d 8 -N @<time> 3132…3930`.

use tessera_core::audit::reason::FailureReason;
use tessera_core::record::{AutoResync, InfoValue, TokenType};
use tessera_core::time::UnixMillis;
use tessera_core::token::init::Init;

use crate::state::TestState;
use crate::tokens::{
    RFC_SEED, check, enroll, init, resync_request, set_info, set_pin_policy, state_with_token,
};

const STEP: u64 = 37_037_036;

/// Returns the OTP at this offset from the current step.
fn otp(distance: i32) -> &'static str {
    match distance {
        -11 => "04787670",
        -10 => "39338819",
        -1 => "89731029",
        0 => "07081804",
        1 => "14050471",
        2 => "44266759",
        4 => "98466594",
        9 => "39655883",
        10 => "12272560",
        11 => "78536305",
        20 => "07638063",
        21 => "22580710",
        22 => "01494068",
        23 => "70407348",
        24 => "26753982",
        25 => "60300613",
        other => panic!("no OTP at distance {other}"),
    }
}

fn init_totp() -> Init {
    Init { token_type: Some("TOTP".to_owned()), otplen: Some(8), ..init("T", RFC_SEED, "", "alice") }
}

fn state() -> TestState {
    let mut state = TestState::with_users();
    state.now = UnixMillis::from_seconds(1_111_111_109);
    enroll(&mut state, &init_totp());
    state
}

#[track_caller]
fn assert_result_at_distance(state: &mut TestState, distance: i32, accepted: bool) {
    assert_eq!(check(state, "alice", otp(distance)), accepted, "distance {distance}");
}

#[test]
fn device_clock_drift_is_tracked() {
    let mut state = state();
    for (distance, shift) in [(0, 0), (1, 30), (2, 60)] {
        assert_result_at_distance(&mut state, distance, true);
        assert_eq!(state.usage("T").time_shift, shift);
        assert_result_at_distance(&mut state, distance, false);
    }
    for older in [0, 1, 2] {
        assert_result_at_distance(&mut state, older, false);
    }
    assert_eq!(state.usage("T").next_counter, STEP + 3);
}

#[test]
fn the_first_window_reaches_ten_steps_back_and_nine_ahead() {
    for (distance, accepted) in [(-11, false), (-10, true), (9, true), (10, false)] {
        assert_result_at_distance(&mut state(), distance, accepted);
    }
}

/// Returns a token whose last login was this many steps ago, with this drift.
fn used_token(steps_ago: u64, drift: i64) -> TestState {
    let mut state = state();
    state.change_usage("T", |usage| (usage.next_counter, usage.time_shift) = (STEP - steps_ago + 1, drift));
    state
}

#[test]
fn after_a_login_the_window_is_one_step_around_the_drift() {
    for (drift, accepted, rejected) in [(0, &[-1, 0, 1][..], &[-10, 2, 9][..]), (300, &[9, 10, 11], &[0, 4])]
    {
        for distance in accepted {
            assert_result_at_distance(&mut used_token(100, drift), *distance, true);
        }
        for distance in rejected {
            let mut state = used_token(100, drift);
            assert_result_at_distance(&mut state, *distance, false);
            assert_eq!(state.last_audit().failure_reason(), Some(FailureReason::OtpOutsideWindow));
        }
    }
}

#[test]
fn the_window_is_wide_again_after_a_month() {
    for (days, accepted) in [(29, false), (31, true)] {
        assert_result_at_distance(&mut used_token(days * 2880, 0), 9, accepted);
    }
}

#[test]
fn a_corrected_clock_costs_one_otp() {
    let mut state = used_token(100, 120);
    assert_result_at_distance(&mut state, 0, false);
    assert_result_at_distance(&mut state, 0, false);
    state.now = state.now.plus_seconds(30);
    assert_result_at_distance(&mut state, 1, true);
    assert_eq!((state.usage("T").time_shift, state.usage("T").auto_resync), (0, None));
}

#[test]
fn a_slow_typist_moves_the_window_by_half_a_step() {
    let mut state = used_token(100, 0);
    assert_result_at_distance(&mut state, -1, true);
    assert_eq!(state.usage("T").time_shift, -15);
    assert_result_at_distance(&mut state, 1, true);
}

#[test]
fn almost_correct_otps_are_rejected() {
    for submitted in ["07081805", "0708180", "070818044", "", "7081804 ", "x07081804"] {
        assert!(!check(&mut state(), "alice", submitted), "{submitted}");
    }
}

#[test]
fn next_time_step_needs_the_next_otp() {
    let mut state = state();
    assert_result_at_distance(&mut state, 0, true);
    state.now = state.now.plus_seconds(30);
    assert_result_at_distance(&mut state, 0, false);
    assert_result_at_distance(&mut state, 1, true);
    assert_eq!(state.usage("T").time_shift, 0);
}

#[test]
fn window_accounts_for_clock_drift() {
    let mut state = state();
    assert_result_at_distance(&mut state, 9, true);
    assert_result_at_distance(&mut state, 20, false);
    state.change_usage("T", |usage| usage.time_shift = 570);
    assert_result_at_distance(&mut state, 20, true);
}

/// As in LinOTP, `timeWindow` can be set and is shown, but has no effect.
#[test]
fn time_window_has_no_effect() {
    let mut state = TestState::with_users();
    state.now = UnixMillis::from_seconds(1_111_111_109);
    enroll(&mut state, &Init { time_window: Some(30), ..init_totp() });
    assert_eq!(state.token("T").info.get("timeWindow"), Some(&InfoValue::Integer(30)));
    assert_result_at_distance(&mut state, 9, true);
}

#[test]
fn supports_60_second_steps() {
    let mut state = TestState::with_users();
    state.now = UnixMillis::from_seconds(1_111_111_109);
    enroll(&mut state, &Init { time_step: Some(60), ..init_totp() });
    assert!(!check(&mut state, "alice", "07081804"), "the OTP for a 30 s step");
    assert!(check(&mut state, "alice", "19360094"));
    assert_eq!(state.usage("T").next_counter, 1_111_111_109 / 60 + 1);
    assert!(check(&mut state, "alice", "68593113"));
    assert_eq!(state.usage("T").time_shift, 60);
}

#[test]
fn time_step_accepts_any_numeric_representation() {
    for value in [InfoValue::Text("30".into()), InfoValue::Json("30.0".into()), InfoValue::Integer(30)] {
        let mut state = state();
        set_info(&mut state, "T", "timeStep", value);
        assert_result_at_distance(&mut state, 0, true);
    }
    for value in [InfoValue::Integer(0), InfoValue::Integer(-30), InfoValue::Text("half a minute".into())] {
        let mut state = state();
        set_info(&mut state, "T", "timeStep", value);
        assert_result_at_distance(&mut state, 0, false);
        assert!(state.last_audit().info.contains("timeStep"));
    }
}

/// The clock drift and counter are stored only after the password has been verified.
#[test]
fn valid_otp_with_a_wrong_password_changes_nothing() {
    let mut state = state();
    set_pin_policy(&mut state, "otppin=password, challenge_response=*");
    let before = state.usage("T");
    assert!(!check(&mut state, "alice", &format!("wrong{}", otp(1))));
    let after = state.usage("T");
    assert_eq!((after.next_counter, after.time_shift), (before.next_counter, before.time_shift));
    assert!(check(&mut state, "alice", &format!("alice-password{}", otp(1))));
}

#[test]
fn otps_outside_the_window_trigger_a_resync() {
    let resync_state = |state: &TestState| state.usage("T").auto_resync;
    let resync_at = |distance| Some(AutoResync { counter: STEP + distance, due_at: None });
    let mut state = state();
    assert_result_at_distance(&mut state, 20, false);
    assert_eq!(resync_state(&state), None, "switched off");
    state.set("AutoResync", "True");
    assert_result_at_distance(&mut state, 20, false);
    assert_eq!(resync_state(&state), resync_at(20));
    assert_result_at_distance(&mut state, 20, false);
    assert_result_at_distance(&mut state, 11, false);
    assert_eq!(resync_state(&state), resync_at(20), "repeated and earlier OTPs are ignored");
    assert_result_at_distance(&mut state, 24, false);
    assert_eq!(resync_state(&state), resync_at(24), "more than three steps apart");
    state.now = state.now.plus_seconds(3600);
    state.change_usage("T", |usage| usage.time_shift = -3600);
    assert_result_at_distance(&mut state, 25, true);
    assert_eq!(resync_state(&state), None);
    assert_eq!(state.usage("T").next_counter, STEP + 26);
    assert_eq!(state.usage("T").time_shift, 25 * 30 - 3600);
}

#[test]
fn otps_three_steps_apart_still_resync() {
    let mut state = state();
    state.set("AutoResync", "True");
    assert_result_at_distance(&mut state, 20, false);
    assert_result_at_distance(&mut state, 23, true);
}

#[test]
fn already_used_time_steps_do_not_trigger_resync() {
    let mut state = state();
    state.set("AutoResync", "True");
    state.change_usage("T", |usage| usage.next_counter = STEP + 22);
    for distance in [20, 21] {
        assert_result_at_distance(&mut state, distance, false);
        assert_eq!(state.usage("T").auto_resync, None, "distance {distance}");
    }
    assert_result_at_distance(&mut state, 9, false);
    assert_eq!(state.usage("T").auto_resync, None, "found in the window but used");
}

fn resync(state: &mut TestState, first: &str, second: &str) -> bool {
    state.run(&resync_request("T", first, second)).unwrap()
}

#[test]
fn manual_resync_moves_the_clock_to_the_middle_of_the_step() {
    let mut state = state();
    state.change_usage("T", |usage| usage.fail_count = 5);
    assert!(resync(&mut state, otp(20), otp(21)));
    let usage = state.usage("T");
    assert_eq!(usage.next_counter, STEP + 22);
    assert_eq!(usage.time_shift, i64::try_from((STEP + 21) * 30 + 15).unwrap() - 1_111_111_109);
    assert_eq!(usage.fail_count, 5, "untouched for this type");
    assert_result_at_distance(&mut state, 21, false);
    assert_result_at_distance(&mut state, 22, true);
}

#[test]
fn manual_resync_needs_two_unused_consecutive_otps_in_the_window() {
    for (first, second) in [(20, 22), (21, 20), (20, 20)] {
        assert!(!resync(&mut state(), otp(first), otp(second)), "{first}, {second}");
    }
    assert!(!resync(&mut state(), "", ""));
    assert!(!resync(&mut state(), otp(20), "22580711"), "one digit off");
    let mut used = state();
    used.change_usage("T", |usage| usage.next_counter = STEP + 21);
    assert!(!resync(&mut used, otp(20), otp(21)));
    used.change_usage("T", |usage| usage.next_counter = STEP + 20);
    assert!(resync(&mut used, otp(20), otp(21)));
    for (sync_window, in_sync) in [(21, false), (22, true)] {
        let mut state = state();
        state.change_token("T", |token| token.sync_window = sync_window);
        assert_eq!(resync(&mut state, otp(20), otp(21)), in_sync, "sync window {sync_window}");
    }
}

/// With six digits, the OTP is 215397 at both step 37038830 and step 37038876.
#[test]
fn manual_resync_finds_an_otp_that_also_occurs_earlier() {
    for first_unused in [0, 37_038_840] {
        for (first, second, third) in [("561105", "215397", "837789"), ("215397", "837789", "904823")] {
            let mut state = state_with_token(&Init { otplen: Some(6), ..init_totp() });
            state.now = UnixMillis::from_seconds(37_038_850 * 30);
            state.change_usage("T", |usage| usage.next_counter = first_unused);
            assert!(resync(&mut state, first, second), "{first} {second} from step {first_unused}");
            assert!(!resync(&mut state, first, second), "{first} {second} are used");
            assert!(check(&mut state, "alice", third));
        }
    }
}

#[test]
fn changing_the_time_step_rescales_the_counter() {
    let state = state();
    let rules = TokenType::Totp.rules();
    for (from, to, counter, expected) in
        [(30, 60, 101, 50), (60, 30, 50, 100), (30, 30, 7, 7), (60, 30, u64::MAX, u64::MAX)]
    {
        let mut token = (*state.token("T")).clone();
        token.info.insert("timeStep".into(), InfoValue::Integer(from));
        let mut usage = (*state.usage("T")).clone();
        usage.next_counter = counter;
        rules.change_time_step(&mut token, &mut usage, to).unwrap();
        assert_eq!(usage.next_counter, expected, "{from} to {to}");
        assert_eq!(token.info.get("timeStep"), Some(&InfoValue::Integer(i64::try_from(to).unwrap())));
    }
    for impossible in [0, 1, 29, 31, 45, 90] {
        let mut token = (*state.token("T")).clone();
        let mut usage = (*state.usage("T")).clone();
        assert!(rules.change_time_step(&mut token, &mut usage, impossible).is_err(), "{impossible}");
        assert_eq!((&token, &usage), (&*state.token("T"), &*state.usage("T")));
    }
    let (mut token, mut usage) = ((*state.token("T")).clone(), (*state.usage("T")).clone());
    TokenType::Hmac.rules().change_time_step(&mut token, &mut usage, 60).unwrap();
    assert_eq!(usage, *state.usage("T"), "other types only store the value");
}

#[test]
fn extreme_clocks_and_counters_do_not_panic() {
    for (seconds, shift, next) in [
        (0, 0, 0),
        (0, i64::MIN, u64::MAX),
        (u64::MAX / 1000, i64::MAX, u64::MAX - 1),
        (1_111_111_109, i64::MIN, 0),
        (1_111_111_109, i64::MAX, 0),
    ] {
        let mut state = state();
        state.set("AutoResync", "True");
        state.now = UnixMillis::from_seconds(seconds);
        state.change_usage("T", |usage| (usage.time_shift, usage.next_counter) = (shift, next));
        assert_result_at_distance(&mut state, 0, false);
        assert!(!resync(&mut state, otp(0), otp(1)));
    }
}
