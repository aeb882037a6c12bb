//! Manual and automatic resynchronization of event-based tokens.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;

use crate::state::TestState;
use crate::tokens::{
    ALICE_SUCCESS, OTPS, OTPS_FROM_COUNTER_35, RFC_SEED, SEED, alice_with_token, assert_login_result, check,
    enroll, init, state_with_token,
};

fn request(selection: Selection, first: &str, second: &str) -> Resync {
    Resync { selection, otp1: SecretText::from(first), otp2: SecretText::from(second), challenges: None }
}

#[track_caller]
fn resync(state: &mut TestState, first: &str, second: &str) -> bool {
    state.run(&request(Selection::serial("A"), first, second)).unwrap()
}

#[test]
fn two_consecutive_otps_advance_the_counter() {
    let mut state = alice_with_token();
    assert!(resync(&mut state, "719818", "204809"));
    assert_eq!(state.usage("A").next_counter, 40);
    assert!(!check(&mut state, "alice", "pin204809"), "used by the resynchronisation");
    assert!(check(&mut state, "alice", "pin957690"));
    assert_eq!(state.usage("A").next_counter, 41);
    assert!(!resync(&mut state, "719818", "204809"), "both OTPs are below the counter");
}

/// According to `oathtool`, the OTP is 101052 at both counter 1891 and counter 2576.
#[test]
fn resync_finds_an_otp_that_also_occurs_earlier() {
    for (first, second, next) in
        [("101052", "897678", 2578), ("339291", "101052", 2577), ("101052", "200195", 1893)]
    {
        let mut state = state_with_token(&init("A", RFC_SEED, "pin", "alice"));
        state.change_usage("A", |usage| usage.next_counter = 1800);
        assert!(resync(&mut state, first, second), "{first} {second}");
        assert_eq!(state.usage("A").next_counter, next);
        assert!(!resync(&mut state, first, second), "{first} {second} are used");
    }
}

#[test]
fn audit_row_names_the_token() {
    let mut state = alice_with_token();
    assert!(resync(&mut state, "719818", "204809"));
    let row = state.last_audit();
    assert_eq!((row.success, &*row.serial, &*row.token_type), (true, "A", "HMAC"));
    assert!(!resync(&mut state, "719818", "204809"));
    assert!(!state.last_audit().success);
}

#[test]
fn invalid_otp_pairs_are_rejected() {
    for (first, second) in [
        ("204809", "719818"),
        ("719818", "957690"),
        ("719818", "719818"),
        ("719818", "204808"),
        ("719818", ""),
        ("", "204809"),
        ("pin719818", "pin204809"),
    ] {
        let mut state = alice_with_token();
        assert!(!resync(&mut state, first, second), "{first} {second}");
        assert_eq!(state.usage("A").next_counter, 0);
    }
}

#[test]
fn search_is_limited_to_the_resync_window() {
    let mut state = alice_with_token();
    state.change_token("A", |token| token.sync_window = 38);
    assert!(!resync(&mut state, OTPS_FROM_COUNTER_35[3], OTPS_FROM_COUNTER_35[4]));
    state.change_token("A", |token| token.sync_window = 39);
    assert!(resync(&mut state, OTPS_FROM_COUNTER_35[3], OTPS_FROM_COUNTER_35[4]));
    let mut state = alice_with_token();
    assert!(resync(&mut state, OTPS[0], OTPS[1]));
    let mut state = alice_with_token();
    state.change_usage("A", |usage| usage.next_counter = 1);
    assert!(!resync(&mut state, OTPS[0], OTPS[1]));
}

#[test]
fn fail_counter_reset_setting_must_be_exactly_true() {
    for (setting, active, fail_count, expected) in [
        (Some("True"), true, 9, 0),
        (Some("true"), true, 9, 9),
        (Some("1"), true, 9, 9),
        (None, true, 9, 0),
        (Some("True"), false, 9, 9),
        (Some("True"), true, 10, 10),
    ] {
        let mut state = alice_with_token();
        if let Some(setting) = setting {
            state.set("DefaultResetFailCount", setting);
        }
        state.change_token("A", |token| token.active = active);
        state.change_usage("A", |usage| usage.fail_count = fail_count);
        assert!(resync(&mut state, "719818", "204809"));
        assert_eq!(state.usage("A").fail_count, expected, "{setting:?} {active} {fail_count}");
    }
}

#[test]
fn all_tokens_of_a_user_are_tried() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("B", SEED, "other", "alice"));
    enroll(&mut state, &init("C", RFC_SEED, "third", "alice"));
    let selection_for = |user: &str| Selection { user: UserParams::login(user), ..Selection::default() };
    assert_eq!(state.run(&request(selection_for("alice"), "719818", "204809")), Ok(true));
    assert_eq!(["A", "B", "C"].map(|serial| state.usage(serial).next_counter), [40, 40, 0]);
    assert_eq!(state.run(&request(selection_for("bob"), "719818", "204809")), Ok(false));
}

#[test]
fn unknown_serial_is_not_an_error() {
    let mut state = alice_with_token();
    assert_eq!(state.run(&request(Selection::serial("none"), "719818", "204809")), Ok(false));
    let none: Result<bool, Refusal> = state.run(&request(Selection::default(), "719818", "204809"));
    assert_eq!(none, Ok(false));
}

#[test]
fn maximum_counter_does_not_overflow() {
    for next_counter in [u64::MAX - 1, u64::MAX] {
        let mut state = alice_with_token();
        state.change_usage("A", |usage| usage.next_counter = next_counter);
        assert!(!resync(&mut state, "719818", "204809"));
        assert_eq!(state.usage("A").next_counter, next_counter);
    }
}

#[test]
fn two_consecutive_otps_beyond_the_window_trigger_a_resync() {
    let mut state = alice_with_token();
    assert_login_result(&mut state, "alice", "pin732866", false, "wrong otp value");
    assert_login_result(&mut state, "alice", "pin920079", false, "wrong otp value");
    assert_eq!(state.usage("A").auto_resync, None, "switched off");
    state.set("AutoResync", "True");
    assert_login_result(&mut state, "alice", "pin732866", false, "wrong otp value");
    assert_login_result(&mut state, "alice", "pin920079", true, ALICE_SUCCESS);
    assert_eq!((state.usage("A").next_counter, state.usage("A").auto_resync), (37, None));
    assert_login_result(&mut state, "alice", "pin920079", false, "wrong otp value");
}

#[test]
fn nonconsecutive_otps_do_not_resync() {
    let mut state = alice_with_token();
    state.set("AutoResync", "True");
    for submitted in ["pin732866", "pin328973"] {
        assert_login_result(&mut state, "alice", submitted, false, "wrong otp value");
    }
    assert_eq!((state.usage("A").next_counter, state.usage("A").auto_resync), (0, None));
}

#[test]
fn second_otp_must_arrive_in_time() {
    for (later, accepted) in [(239, true), (240, false)] {
        let mut state = alice_with_token();
        state.set("AutoResync", "yes");
        assert!(!check(&mut state, "alice", &format!("pin{}", OTPS_FROM_COUNTER_35[0])));
        state.now = state.now.plus_seconds(later);
        assert_eq!(
            check(&mut state, "alice", &format!("pin{}", OTPS_FROM_COUNTER_35[1])),
            accepted,
            "{later} s"
        );
    }
}

#[test]
fn wrong_pin_stores_no_resync_state() {
    let mut state = alice_with_token();
    state.set("AutoResync", "1");
    assert!(!check(&mut state, "alice", "x732866"));
    assert_eq!(state.usage("A").auto_resync, None);
    assert!(!check(&mut state, "alice", "pin920079"));
    assert_eq!(state.usage("A").auto_resync.map(|seen| seen.counter), Some(36));
}

#[test]
fn search_beyond_the_window_is_bounded() {
    let mut state = alice_with_token();
    state.set("AutoResync", "on");
    state.change_token("A", |token| token.sync_window = 25);
    assert!(!check(&mut state, "alice", "pin732866"));
    assert_eq!(state.usage("A").auto_resync, None, "35 = 0 + 10 + 25 is just outside");
    state.change_token("A", |token| token.sync_window = 26);
    assert!(!check(&mut state, "alice", "pin732866"));
    assert_eq!(state.usage("A").auto_resync.map(|seen| seen.counter), Some(35));
}

#[test]
fn maximum_counter_does_not_overflow_at_login() {
    let mut state = alice_with_token();
    state.set("AutoResync", "on");
    for next_counter in [u64::MAX - 3, u64::MAX] {
        state.change_usage("A", |usage| usage.next_counter = next_counter);
        assert!(!check(&mut state, "alice", "pin870581"));
    }
}
