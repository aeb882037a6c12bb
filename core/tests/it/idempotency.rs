//! Retries of a check with the same `Idempotency-Key`.

use tessera_core::decide::login::idempotency::REPLY_TTL_SECONDS;
use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;

use crate::state::TestState;
use crate::tokens::{OTPS, alice_with_token, check, check_request, serial_request, some_string};

fn check_with_idempotency_key(key: &str, submitted: &str) -> Check {
    Check { idempotency_key: Some(key.to_owned()), ..check_request("alice", submitted) }
}

#[track_caller]
fn is_accepted(state: &mut TestState, request: &Check) -> bool {
    state.run(request).unwrap().accepted()
}

#[test]
fn retry_gets_the_same_reply_and_consumes_no_otp() {
    let mut state = alice_with_token();
    let request = check_with_idempotency_key("k1", &format!("pin{}", OTPS[0]));
    assert!(is_accepted(&mut state, &request));
    assert_eq!(state.usage("A").next_counter, 1);
    assert!(is_accepted(&mut state, &request));
    assert_eq!(state.usage("A").next_counter, 1);
    let row = state.last_audit();
    assert!(row.success);
    assert_eq!(&*row.info, "application linotp; repeated request; returned the original reply");
    // With no key or a different key, the request is a replay.
    assert!(!check(&mut state, "alice", &format!("pin{}", OTPS[0])));
    assert!(!is_accepted(&mut state, &check_with_idempotency_key("k2", &format!("pin{}", OTPS[0]))));
    assert!(is_accepted(&mut state, &check_with_idempotency_key("k3", &format!("pin{}", OTPS[1]))));
}

#[test]
fn a_repeated_failure_counts_once() {
    let mut state = alice_with_token();
    let request = check_with_idempotency_key("k1", "pin000000");
    assert!(!is_accepted(&mut state, &request));
    assert_eq!(state.usage("A").fail_count, 1);
    assert!(!is_accepted(&mut state, &request));
    assert_eq!(state.usage("A").fail_count, 1);
    assert!(!state.last_audit().success);
}

#[test]
fn stored_reply_requires_the_same_request_and_client() {
    let mut state = alice_with_token();
    let submitted = format!("pin{}", OTPS[0]);
    assert!(is_accepted(&mut state, &check_with_idempotency_key("k1", &submitted)));
    let reuse_error = Err(Refusal::IdempotencyKeyReused(REPLY_TTL_SECONDS));
    let others = [
        check_request("alice", "pin000000"),
        check_request("bob", &submitted),
        check_request("alice@corp", &submitted),
        Check { auth_info: true, ..check_request("alice", &submitted) },
        Check { serial: Some("A".to_owned()), ..check_request("alice", &submitted) },
    ];
    for request in others {
        let before = state.usage("A");
        let answer = state.run(&Check { idempotency_key: Some("k1".to_owned()), ..request });
        assert_eq!(answer.map(|verdict| verdict.accepted()), reuse_error);
        assert_eq!(*state.usage("A"), *before);
    }
    let by_serial =
        CheckSerial(Check { idempotency_key: some_string("k1"), ..serial_request("A", &submitted).0 });
    let answer = state.run(&by_serial);
    assert_eq!(answer.map(|verdict| verdict.accepted()), reuse_error);

    state.caller.client = "192.0.2.8".to_owned();
    assert!(
        !is_accepted(&mut state, &check_with_idempotency_key("k1", &submitted)),
        "another client must not get the stored reply"
    );
}

#[test]
fn stored_reply_expires() {
    let mut state = alice_with_token();
    let request = check_with_idempotency_key("k1", &format!("pin{}", OTPS[0]));
    assert!(is_accepted(&mut state, &request));
    state.now.0 += u64::from(REPLY_TTL_SECONDS) * 1000 - 1;
    assert!(is_accepted(&mut state, &request));
    state.now.0 += 1;
    assert!(!is_accepted(&mut state, &request));
}

#[test]
fn errors_are_not_stored() {
    let mut state = alice_with_token();
    let request = |pass: Option<&str>| {
        CheckSerial(Check {
            idempotency_key: Some("k1".to_owned()),
            serial: Some("A".to_owned()),
            pass: pass.map(SecretText::from),
            ..Check::default()
        })
    };
    assert!(state.run(&request(None)).is_err());
    let submitted = format!("pin{}", OTPS[0]);
    assert!(state.run(&request(Some(&submitted))).unwrap().accepted());
}
