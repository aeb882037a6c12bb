use super::*;
use crate::decide::admins::session::{AdminLogin, signing_key};
use crate::decide::cluster::bootstrap::Bootstrap;
use crate::decide::fixtures::add_admins;
use crate::decide::login::validate::{Check, CheckSerial};
use crate::decide::system::settings::SetConfig;
use crate::decide::test_state::TestState;
use crate::secret::SecretText;
use crate::state::txn::{Dependency, Outcome};
use crate::token::init::Init;

/// RFC 4226 appendix D: the seed and its first OTPs.
const SEED: &str = "3132333435363738393031323334353637383930";
const OTPS: [&str; 4] = ["755224", "287082", "359152", "969429"];

/// Returns a cluster with an administrator and a PIN-protected token. Key 1 is active; the node also holds key 2.
fn cluster() -> TestState {
    let mut state = TestState::with_users();
    state.run(&Bootstrap::default()).unwrap();
    state.run(&SetConfig::Bulk([("AutoResync".to_owned(), "True".to_owned())].into())).unwrap();
    add_admins(&mut state);
    enroll(&mut state, "T1");
    state.keyring.add(KeyId(2), &[9; 32]);
    state
}

fn enroll(state: &mut TestState, serial: &str) {
    state.run(&enrollment(serial)).unwrap();
}

fn enrollment(serial: &str) -> Init {
    let mut init = Init { serial: Some(serial.to_owned()), pin: Some("1234".into()), ..Init::default() };
    init.seed.provided = Some(SEED.into());
    init
}

fn login(pass: &str) -> CheckSerial {
    let (serial, pass) = (Some("T1".to_owned()), Some(SecretText::from(pass)));
    CheckSerial(Check { serial, pass, ..Check::default() })
}

fn check(state: &mut TestState, pass: &str) -> bool {
    state.run(&login(pass)).unwrap().accepted()
}

/// Syncs the keyring, as a node does when the replicated key-check secret changes.
fn refresh(state: &mut TestState) {
    let mut keyring = std::mem::replace(&mut state.keyring, Keyring::new(KeyId(99), &[0; 32]));
    sync_keyring(state, &mut keyring).unwrap();
    state.keyring = keyring;
}

fn reseal_all(state: &mut TestState) -> ResealCounts {
    let (current, _) = current_key(state).unwrap();
    let keys = stale_records(state, None, current, usize::MAX);
    state.run(&Reseal { keys }).unwrap()
}

/// Simulates a restart after the old key was removed from the key file.
fn forget_key_1(state: &mut TestState) {
    state.keyring = Keyring::new(KeyId(2), &[9; 32]);
    refresh(state);
}

#[test]
fn old_key_is_not_needed_after_rotation() {
    let mut state = cluster();
    assert!(check(&mut state, &format!("1234{}", OTPS[0])));
    let jwt_key = signing_key(&state, &state.keyring).unwrap().unwrap();
    let before = ClusterKeyUsage::scan(&state);
    assert_eq!(before.required_keys().collect::<Vec<_>>(), [KeyId(1)]);
    assert_eq!(before.pin_counts_by_key, BTreeMap::from([(KeyId(1), 1)]));

    assert_eq!(state.run(&SwitchKey { to: KeyId(2) }), Ok(KeyId(1)));
    refresh(&mut state);
    assert_eq!(current_key(&state).unwrap().0, KeyId(2));
    assert_eq!(ClusterKeyUsage::scan(&state).required_keys().collect::<Vec<_>>(), [KeyId(1), KeyId(2)]);
    assert!(check(&mut state, &format!("1234{}", OTPS[1])), "must work before re-encryption");

    let done = reseal_all(&mut state);
    // Five secrets are re-encrypted: the seed, the administrator's password, the session signing key, the audit log
    // signing key and one change in the configuration history.
    assert_eq!(done, ResealCounts { done: 5, unreadable: 0 });
    let after = ClusterKeyUsage::scan(&state);
    assert_eq!(after.required_keys().collect::<Vec<_>>(), [KeyId(2)]);
    assert_eq!(after.pin_keys, [KeyId(1)]);

    forget_key_1(&mut state);
    assert!(check(&mut state, &format!("1234{}", OTPS[2])));
    assert!(!check(&mut state, &format!("1235{}", OTPS[3])), "a wrong PIN");
    assert_eq!(signing_key(&state, &state.keyring).unwrap().unwrap(), jwt_key);
    let password = SecretText::from("toor");
    assert!(state.run(&AdminLogin { login: "root".to_owned(), password }).unwrap().is_some());
    enroll(&mut state, "T2");
    assert_eq!(ClusterKeyUsage::scan(&state).required_keys().collect::<Vec<_>>(), [KeyId(2)]);
}

#[test]
fn second_rotation_keeps_both_old_pin_keys() {
    let mut state = cluster();
    state.run(&SwitchKey { to: KeyId(2) }).unwrap();
    refresh(&mut state);
    enroll(&mut state, "T2");
    reseal_all(&mut state);
    state.keyring = Keyring::new(KeyId(2), &[9; 32]);
    state.keyring.add(KeyId(3), &[11; 32]);
    refresh(&mut state);
    state.run(&SwitchKey { to: KeyId(3) }).unwrap();
    refresh(&mut state);
    reseal_all(&mut state);
    let found = ClusterKeyUsage::scan(&state);
    assert_eq!(found.required_keys().collect::<Vec<_>>(), [KeyId(3)]);
    assert_eq!(found.pin_keys, [KeyId(1), KeyId(2)]);
    state.keyring = Keyring::new(KeyId(3), &[11; 32]);
    refresh(&mut state);
    assert!(check(&mut state, &format!("1234{}", OTPS[0])));
}

/// Nothing is encrypted with the old key after the key switch commits, so the old key can safely be removed.
#[test]
fn secret_write_conflicts_with_key_switch() {
    let mut state = cluster();
    let stale_txn = state.decide(&enrollment("LATE")).txn;
    state.run(&SwitchKey { to: KeyId(2) }).unwrap();
    let conflict = state.apply(stale_txn);
    assert!(
        matches!(&conflict, Outcome::Conflict(Dependency::Record(key), _) if *key == key_check_record_key().into()),
        "{conflict:?}"
    );
}

/// A login writes no encrypted data, so a key switch must not delay it.
#[test]
fn login_does_not_conflict_with_key_switch() {
    let mut state = cluster();
    let login = state.decide(&login("1234755224"));
    assert!(login.reply.unwrap().accepted());
    state.run(&SwitchKey { to: KeyId(2) }).unwrap();
    assert!(matches!(state.apply(login.txn), Outcome::Committed(_)));
}

#[test]
fn reseal_batch_conflicts_with_token_change() {
    let mut state = cluster();
    state.run(&SwitchKey { to: KeyId(2) }).unwrap();
    refresh(&mut state);
    let keys = stale_records(&state, None, KeyId(2), 10);
    let batch = state.decide(&Reseal { keys }).txn;
    state.change_token("T1", |token| token.description = "changed meanwhile".into());
    assert!(matches!(state.apply(batch), Outcome::Conflict(..)));
    reseal_all(&mut state);
    assert_eq!(&*state.token("T1").description, "changed meanwhile");
    assert_eq!(ClusterKeyUsage::scan(&state).required_keys().collect::<Vec<_>>(), [KeyId(2)]);
}

#[test]
fn switch_rejects_unknown_key_and_ignores_current_key() {
    let mut state = cluster();
    let missing = state.run(&SwitchKey { to: KeyId(7) }).unwrap_err();
    assert_eq!(missing.to_string(), "this node does not have key 7");
    assert!(!state.last_audit().success);
    assert_eq!(state.run(&SwitchKey { to: KeyId(1) }), Ok(KeyId(1)));
    assert_eq!(current_key(&state).unwrap().0, KeyId(1));
    state.run(&SwitchKey { to: KeyId(2) }).unwrap();
    assert_eq!(&*state.last_audit().action_detail, "key 1 -> 2");
    let mut old_keyring = Keyring::new(KeyId(1), &[7; 32]);
    assert_eq!(sync_keyring(&state, &mut old_keyring), Err(SealError::UnknownKey(KeyId(2))));
    let sealed = old_keyring.seal(Purpose::Seed, "T1", b"x", [1; 12]);
    assert_eq!(sealed, Err(SealError::UnknownKey(KeyId(2))), "must not fall back to the old key");
}

#[test]
fn batches_run_in_order_and_skip_corrupt_secrets() {
    let mut state = cluster();
    for serial in ["T2", "T3"] {
        enroll(&mut state, serial);
    }
    state.run(&SwitchKey { to: KeyId(2) }).unwrap();
    refresh(&mut state);
    state.change_token("T2", |token| {
        token.seed.as_mut().unwrap().ciphertext[0] ^= 1;
    });
    let (mut after, mut resealed, mut batches) = (None, ResealCounts::default(), 0);
    loop {
        let keys = stale_records(&state, after.as_ref(), KeyId(2), 1);
        let Some(last) = keys.last().cloned() else { break };
        let batch = state.run(&Reseal { keys }).unwrap();
        resealed = ResealCounts {
            done: resealed.done + batch.done,
            unreadable: resealed.unreadable + batch.unreadable,
        };
        batches += 1;
        after = Some(last);
    }
    // Six records are re-encrypted: two tokens, the administrator, the two signing keys and one configuration change.
    // The corrupt token is skipped.
    assert_eq!((resealed, batches), (ResealCounts { done: 6, unreadable: 1 }, 7));
    assert_eq!(ClusterKeyUsage::scan(&state).sealed.get(&KeyId(1)), Some(&1));
}
