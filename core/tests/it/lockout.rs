//! Token lockout: when locks expire, and how many guesses an attacker gets.

use proptest::prelude::*;
use proptest::sample::select;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::Reset;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::usage::lockout::{LOCK_SECONDS_MAX, TRIES_AFTER_LOCK};
use tessera_core::time::UnixMillis;
use tessera_core::token::init::Init;

use crate::policies::site::policy_with_action;
use crate::state::TestState;
use crate::tokens::{
    ALICE_SUCCESS, OTPS, SEED, alice_with_token, assert_login_result, check, check_serial, enroll, init,
    seedless_init, some_string, state_with_token,
};

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
const LOCKED_MESSAGE: &str = "Failcounter exceeded";
const WRONG_OTP: &str = "wrong otp value";

/// Sets up Alice's token `A`, whose first lockout lasts 15 minutes.
fn state() -> TestState {
    let mut state = alice_with_token();
    state.set("DefaultLockEnds", "15m");
    state
}

fn valid_pass(number: usize) -> String {
    format!("pin{}", OTPS[number])
}

fn wait(state: &mut TestState, seconds: u64) {
    state.now = state.now.plus_seconds(seconds);
}

/// Sends wrong OTPs, asserting that the token is not yet locked.
#[track_caller]
fn submit_wrong_guesses(state: &mut TestState, times: u32) {
    for _ in 0..times {
        assert_login_result(state, "alice", "pin000000", false, WRONG_OTP);
    }
}

fn policy(state: &mut TestState, name: &str, action: &str, user: &str, realm: &str) {
    state.run(&policy_with_action(action).name(name).user(user).realm(realm).request()).unwrap();
}

fn token_row(state: &mut TestState, serial: &str) -> TokenRow {
    let request = ShowTokens { serial: Some(serial.to_owned()), ..ShowTokens::default() };
    state.run(&request).unwrap().rows.remove(0)
}

/// Returns the remaining lock time from the token list, or `None` if the token is unlocked or locked until reset.
fn remaining_lock_seconds(state: &mut TestState, serial: &str) -> Option<u64> {
    let now = state.now;
    token_row(state, serial).locked_until.map(|UnixMillis(end)| (end - now.0) / 1000)
}

#[test]
fn login_succeeds_after_the_lock_expires() {
    let mut state = state();
    submit_wrong_guesses(&mut state, 10);
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
    assert_eq!(state.usage("A").next_counter, 0, "a rejected OTP is not consumed");
    wait(&mut state, 15 * MINUTE - 1);
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
    wait(&mut state, 1);
    assert_login_result(&mut state, "alice", &valid_pass(0), true, ALICE_SUCCESS);
    let usage = state.usage("A");
    assert_eq!((usage.fail_count, usage.info.len()), (0, 0), "a success clears the lock state");
}

/// Lockouts last 15, 30, 60, … minutes, up to one day.
#[test]
fn lock_duration_doubles_up_to_a_day() {
    let mut state = state();
    submit_wrong_guesses(&mut state, 10);
    for minutes in [15, 30, 60, 120, 240, 480, 960, 1440, 1440, 1440] {
        assert_eq!(remaining_lock_seconds(&mut state, "A"), Some(minutes * MINUTE));
        wait(&mut state, minutes * MINUTE);
        assert_eq!(remaining_lock_seconds(&mut state, "A"), None);
        submit_wrong_guesses(&mut state, TRIES_AFTER_LOCK);
    }
    wait(&mut state, DAY);
    assert_login_result(&mut state, "alice", &valid_pass(3), true, ALICE_SUCCESS);
    submit_wrong_guesses(&mut state, 10);
    assert_eq!(remaining_lock_seconds(&mut state, "A"), Some(15 * MINUTE), "the success reset the backoff");
}

#[test]
fn guess_while_locked_does_not_extend_the_lock() {
    let mut state = state();
    submit_wrong_guesses(&mut state, 10);
    assert!(state.last_audit().info.contains("token A is locked until 2026-11-21 20:45:00 UTC"));
    for _ in 0..14 {
        wait(&mut state, MINUTE);
        assert_login_result(&mut state, "alice", "pin000000", false, LOCKED_MESSAGE);
    }
    assert_eq!(remaining_lock_seconds(&mut state, "A"), Some(MINUTE));
    wait(&mut state, MINUTE);
    assert_login_result(&mut state, "alice", &valid_pass(0), true, ALICE_SUCCESS);
}

#[test]
fn lock_without_a_duration_lasts_until_reset() {
    let mut state = alice_with_token();
    policy(&mut state, "p", "lock_ends=0", "*", "*");
    submit_wrong_guesses(&mut state, 10);
    wait(&mut state, 1000 * DAY);
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
    let usage = state.usage("A");
    assert_eq!((usage.fail_count, usage.info.len()), (11, 0), "no lock state is stored");
    assert_eq!(token_row(&mut state, "A").locked_until, None);
    state.run(&Reset { selection: Selection::serial("A") }).unwrap();
    assert_login_result(&mut state, "alice", &valid_pass(0), true, ALICE_SUCCESS);
}

/// A new lock duration also applies to tokens that are already locked, starting at the next login.
#[test]
fn permanent_lock_gets_an_expiry_at_the_next_login() {
    let mut state = alice_with_token();
    policy(&mut state, "p", "lock_ends=0", "*", "*");
    submit_wrong_guesses(&mut state, 10);
    policy(&mut state, "p", "lock_ends=15m", "*", "*");
    wait(&mut state, DAY);
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
    assert_eq!(remaining_lock_seconds(&mut state, "A"), Some(15 * MINUTE));
    wait(&mut state, 15 * MINUTE);
    assert_login_result(&mut state, "alice", &valid_pass(0), true, ALICE_SUCCESS);
}

#[test]
fn lock_duration_is_set_per_realm_and_user() {
    for (action, user, realm, expected) in [
        ("lock_ends=1h", "*", "corp", Some(HOUR)),
        ("lock_ends=90", "alice", "*", Some(90)),
        ("lock_ends=P2D", "*", "*", Some(2 * DAY)),
        ("lock_ends", "*", "*", Some(15 * MINUTE)),
        ("lock_ends=0", "*", "*", None),
        ("lock_ends=-1", "*", "*", None),
        ("!lock_ends", "*", "*", None),
        ("lock_ends=1h", "bob", "*", Some(5 * MINUTE)),
        ("lock_ends=1h", "*", "lab", Some(5 * MINUTE)),
    ] {
        let mut state = alice_with_token();
        state.set("DefaultLockEnds", "5m");
        policy(&mut state, "p", action, user, realm);
        submit_wrong_guesses(&mut state, 10);
        assert_eq!(remaining_lock_seconds(&mut state, "A"), expected, "{action} for {user} in {realm}");
    }
}

/// The one-day cap does not shorten a lock configured for two days.
#[test]
fn first_lockout_may_exceed_the_maximum_duration() {
    let mut state = alice_with_token();
    state.set("DefaultLockEnds", "2d");
    submit_wrong_guesses(&mut state, 10);
    for _ in 0..3 {
        assert!(remaining_lock_seconds(&mut state, "A") == Some(2 * DAY) && 2 * DAY > LOCK_SECONDS_MAX);
        wait(&mut state, 2 * DAY);
        submit_wrong_guesses(&mut state, TRIES_AFTER_LOCK);
    }
}

#[test]
fn check_by_serial_uses_the_owner_or_realm_policy() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("N", SEED, "pin", ""));
    state.change_token("N", |token| token.realms = vec!["lab".into()]);
    policy(&mut state, "corp", "lock_ends=1h", "alice", "corp");
    policy(&mut state, "lab", "lock_ends=2h", "*", "lab");
    for serial in ["A", "N"] {
        for _ in 0..10 {
            assert_eq!(check_serial(&mut state, serial, "pin000000"), Ok(false));
        }
    }
    assert_eq!(
        (remaining_lock_seconds(&mut state, "A"), remaining_lock_seconds(&mut state, "N")),
        (Some(HOUR), Some(2 * HOUR))
    );
    // While the resolver is down, the owner's policy is unknown and might require a permanent lock.
    state.run(&Reset { selection: Selection::serial("A") }).unwrap();
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    for _ in 0..10 {
        assert_eq!(check_serial(&mut state, "A", "pin000000"), Ok(false));
    }
    assert_eq!((state.usage("A").fail_count, state.usage("A").info.len()), (10, 0));
    state.unavailable_resolvers.clear();
    assert_eq!(check_serial(&mut state, "A", "pin000000"), Ok(false));
    assert_eq!(remaining_lock_seconds(&mut state, "A"), Some(HOUR), "the next attempt repeats the lookup");
}

/// An invalid policy must not abort the request that locks the token. Otherwise, the lock would never take effect.
#[test]
fn invalid_policy_does_not_allow_unlimited_guesses() {
    let mut state = state();
    policy_with_action("lock_ends=soon").name("p").realm("*").store(&mut state);
    submit_wrong_guesses(&mut state, 10);
    assert!(state.last_audit().info.contains("policy p: the value of lock_ends is soon"));
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
}

#[test]
fn reset_and_new_seed_clear_the_backoff() {
    let again = |state: &mut TestState| {
        submit_wrong_guesses(state, 10);
        assert_eq!(remaining_lock_seconds(state, "A"), Some(15 * MINUTE));
        wait(state, 15 * MINUTE);
        submit_wrong_guesses(state, TRIES_AFTER_LOCK);
        assert_eq!(remaining_lock_seconds(state, "A"), Some(30 * MINUTE));
    };
    let mut state = state();
    again(&mut state);
    state.run(&Reset { selection: Selection::serial("A") }).unwrap();
    again(&mut state);
    enroll(&mut state, &init("A", SEED, "pin", "alice"));
    again(&mut state);
}

#[test]
fn token_list_shows_the_lock_but_hides_internal_fields() {
    let mut state = state();
    submit_wrong_guesses(&mut state, 10);
    let row = token_row(&mut state, "A");
    assert_eq!((row.fail_count, row.fail_count_max), (10, 10));
    let text = row.info.text();
    assert!(text.contains("count_auth") && !text.contains("lock"), "{text}");
    assert_eq!(row.locked_until, Some(state.now.plus_seconds(15 * MINUTE)));
    wait(&mut state, 15 * MINUTE);
    let row = token_row(&mut state, "A");
    assert_eq!(
        (row.fail_count, row.locked_until),
        (10 - TRIES_AFTER_LOCK, None),
        "it may fail {TRIES_AFTER_LOCK} times"
    );
    enroll(&mut state, &init("B", SEED, "pin", "bob"));
    state.change_usage("B", |usage| usage.fail_count = 8);
    let request = ShowTokens { sort_by: Some("FailCount".to_owned()), ..ShowTokens::default() };
    let serials: Vec<String> =
        state.run(&request).unwrap().rows.iter().map(|row| row.serial.to_string()).collect();
    assert_eq!(serials, ["A", "B"], "sorted by the effective fail count");
}

#[test]
fn changing_the_failure_limit_updates_the_lock() {
    let set = |state: &mut TestState, limit: u32| {
        let changes = vec![TokenProperty::MaxFailCount(limit)];
        state.run(&SetProperties { selection: Selection::serial("A"), changes }).unwrap();
    };
    let mut state = state();
    submit_wrong_guesses(&mut state, 10);
    set(&mut state, 12);
    submit_wrong_guesses(&mut state, 2);
    assert_eq!(
        remaining_lock_seconds(&mut state, "A"),
        Some(30 * MINUTE),
        "expected a new lock, not the remainder of the first"
    );
    set(&mut state, 0);
    wait(&mut state, DAY);
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
    assert_eq!(token_row(&mut state, "A").locked_until, None, "a limit of zero locks permanently");
    set(&mut state, 1);
    assert_login_result(&mut state, "alice", "pin000000", false, WRONG_OTP);
    assert_login_result(&mut state, "alice", &valid_pass(0), false, LOCKED_MESSAGE);
}

/// The target of a forward token is locked according to the policy for the target's owner, no matter who caused the
/// failures.
#[test]
fn forward_target_uses_its_owners_lockout_policy() {
    let mut state = state_with_token(&init("B", SEED, "bob-pin", "bob"));
    enroll(
        &mut state,
        &Init { forward_serial: some_string("B"), ..seedless_init("forward", "A", "pin", "alice") },
    );
    policy(&mut state, "a", "lock_ends=1h", "alice", "corp");
    policy(&mut state, "b", "lock_ends=2h", "bob", "corp");
    submit_wrong_guesses(&mut state, 10);
    assert_eq!(
        (remaining_lock_seconds(&mut state, "A"), remaining_lock_seconds(&mut state, "B")),
        (Some(HOUR), Some(2 * HOUR))
    );
    wait(&mut state, HOUR);
    assert_login_result(&mut state, "alice", &valid_pass(0), true, ALICE_SUCCESS);
    assert_eq!(remaining_lock_seconds(&mut state, "B"), None, "a success clears the target's failures");
    assert!(check(&mut state, "bob", &format!("bob-pin{}", OTPS[1])));
}

#[test]
fn a_login_by_serial_looks_its_owner_up_once() {
    let mut state = alice_with_token();
    policy(&mut state, "p", "lock_ends=1h", "alice", "*");
    for failure in 1..=12 {
        state.questions.clear();
        assert_eq!(check_serial(&mut state, "A", "pin000000"), Ok(false));
        assert_eq!(state.questions.len(), 1, "at failure {failure}");
    }
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Guess,
    Wait(u64),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        3 => Just(Event::Guess),
        1 => select(vec![1, MINUTE, 5 * MINUTE, 15 * MINUTE, HOUR, 7 * HOUR, DAY]).prop_map(Event::Wait),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    /// If the first lock lasts 15 minutes, an attacker gets 10 initial guesses, plus 3 more each time a lock expires,
    /// which happens six times on the first day.
    #[test]
    fn guesses_are_bounded_and_locks_expire(
        events in proptest::collection::vec(event(), 1..150),
    ) {
        let mut state = state();
        let mut guess_times: Vec<u64> = Vec::new();
        for event in events {
            match event {
                Event::Wait(seconds) => wait(&mut state, seconds),
                Event::Guess => {
                    let locked = token_row(&mut state, "A").locked_until.is_some();
                    prop_assert!(!check(&mut state, "alice", "pin000000"));
                    let refused = &*state.last_audit().action_detail == LOCKED_MESSAGE;
                    prop_assert_eq!(refused, locked, "lists and logins agree");
                    if !refused {
                        guess_times.push(state.now.seconds());
                    }
                }
            }
            let now = state.now.seconds();
            let today = guess_times.iter().filter(|at| **at + DAY > now).count();
            prop_assert!(today <= 28, "{today} guesses within a day");
        }
        let row = token_row(&mut state, "A");
        if let Some(end) = row.locked_until {
            prop_assert!(end <= state.now.plus_seconds(LOCK_SECONDS_MAX));
            prop_assert!(!check(&mut state, "alice", &valid_pass(0)));
            state.now = end;
        }
        prop_assert!(check(&mut state, "alice", &valid_pass(0)));
        prop_assert_eq!(state.usage("A").info.len(), 0);
    }
}

/// The worst case described in docs/reference/tokens.md: one guess every minute for a year.
#[test]
fn attacker_gets_28_guesses_on_day_one_then_three_per_day() {
    let mut state = state();
    let begin = state.now.seconds();
    let mut days = vec![0; 365];
    while state.now.seconds() < begin + 365 * DAY {
        if let Some(seconds) = remaining_lock_seconds(&mut state, "A") {
            wait(&mut state, seconds);
            continue;
        }
        let day = usize::try_from((state.now.seconds() - begin) / DAY).unwrap();
        days[day] += 1;
        assert!(!check(&mut state, "alice", "pin000000"));
        wait(&mut state, MINUTE);
    }
    assert_eq!(days[0], 28);
    assert!(days[1..].iter().all(|guesses| *guesses <= 3), "{days:?}");
}
