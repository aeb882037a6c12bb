use super::KeyPhase::{Active, Pending, Retired};
use super::*;
use crate::decide::fixtures::as_root;
use crate::decide::test_state::TestState;

const START: UnixMillis = UnixMillis::from_seconds(1_800_000_000);
const DAY: u64 = 24 * 60 * 60;

fn new_keys(mark: u8) -> Vec<NewKey> {
    let key = |algorithm| NewKey { algorithm, public_key: [mark].into(), private_key: vec![mark; 8].into() };
    SigningAlgorithm::ALL.map(key).into()
}

/// Returns the mark and phase of each pair of keys.
fn phases(state: &TestState) -> Vec<(u8, KeyPhase)> {
    let keys = SigningKeys::of(state);
    let [rsa, ecdsa] = SigningAlgorithm::ALL.map(|algorithm| {
        let matching = keys.all().iter().filter(|key| key.algorithm == algorithm);
        matching.map(|key| (key.public_key[0], keys.phase(key, state.now))).collect::<Vec<_>>()
    });
    assert_eq!(rsa, ecdsa);
    rsa
}

fn maintain(state: &mut TestState, seconds: u64, mark: u8) -> Vec<(u8, KeyPhase)> {
    state.now = START.plus_seconds(seconds);
    state.run(&MaintainSigningKeys(new_keys(mark))).unwrap();
    phases(state)
}

#[test]
fn keys_are_published_a_day_early_sign_for_90_days_and_stay_for_31() {
    let mut state = as_root();
    assert_eq!(maintain(&mut state, 0, 1), [(1, Active)]);
    assert_eq!(maintain(&mut state, 89 * DAY - 1, 9), [(1, Active)]);
    assert_eq!(maintain(&mut state, 89 * DAY, 2), [(1, Active), (2, Pending)]);
    assert_eq!(maintain(&mut state, 90 * DAY - 1, 9), [(1, Active), (2, Pending)]);
    assert_eq!(maintain(&mut state, 90 * DAY, 9), [(1, Retired), (2, Active)]);
    assert_eq!(maintain(&mut state, 121 * DAY - 1, 9), [(1, Retired), (2, Active)]);
    assert_eq!(maintain(&mut state, 121 * DAY, 9), [(2, Active)]);
    assert_eq!(state.audit.len(), 3);
}

#[test]
fn an_overdue_key_signs_until_its_successor_is_known() {
    let mut state = as_root();
    maintain(&mut state, 0, 1);
    assert_eq!(maintain(&mut state, 999 * DAY, 2), [(1, Active), (2, Pending)]);
}

#[test]
fn a_key_from_the_future_signs_and_is_replaced() {
    let mut state = as_root();
    maintain(&mut state, 999 * DAY, 1);
    assert_eq!(maintain(&mut state, 0, 2), [(1, Active), (2, Pending)]);
    assert_eq!(maintain(&mut state, DAY, 9), [(1, Retired), (2, Active)]);
}

#[test]
fn rotation_is_repeatable_and_can_withdraw_every_key() {
    let mut state = as_root();
    let mut rotate = |mark, is_immediate| {
        state.run(&RotateSigningKeys { new_keys: new_keys(mark), is_immediate }).unwrap();
        assert!(state.last_audit().success);
        phases(&state)
    };
    assert_eq!(rotate(1, false), [(1, Active)]);
    assert_eq!(rotate(2, false), [(1, Active), (2, Pending)]);
    assert_eq!(rotate(9, false), [(1, Active), (2, Pending)]);
    assert_eq!(rotate(3, true), [(3, Active)]);
}
