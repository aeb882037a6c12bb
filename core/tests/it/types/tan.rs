//! `tan`: recovery codes.

use tessera_core::token::init::EnrollmentDetail;

use crate::state::TestState;
use crate::tokens::{check, check_request, run, seedless_init};

#[track_caller]
fn codes(state: &mut TestState) -> Vec<String> {
    match state.run(&seedless_init("tan", "N1", "pin", "alice")).unwrap().detail.as_slice() {
        [("codes", EnrollmentDetail::Json(text))] => serde_json::from_str(text).unwrap(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_code_is_valid_once_in_any_order() {
    let mut state = TestState::with_users();
    let codes = codes(&mut state);
    assert_eq!(codes.len(), 10);
    assert!(codes.iter().all(|code| code.len() == 8 && code.bytes().all(|byte| byte.is_ascii_digit())));
    assert!(!check(&mut state, "alice", &codes[3]), "without the PIN");
    for number in [3, 0, 9, 1, 2, 4, 5, 6, 7, 8] {
        let login = format!("pin{}", codes[number]);
        let mut request = check_request("alice", &login);
        request.idempotency_key = Some(number.to_string());
        let verdict = run(&mut state, &request);
        assert_eq!(run(&mut state, &request), verdict, "a retry gets the same reply");
        assert!(verdict.accepted(), "{number}");
        let expected = match number {
            6 => Some("2 recovery codes left; generate new ones"),
            7 => Some("one recovery code left; generate new ones"),
            8 => Some("that was your last recovery code; generate new ones"),
            _ => None,
        };
        assert_eq!(verdict.warning.as_deref(), expected);
        assert!(!check(&mut state, "alice", &login), "{number} again");
    }
}

#[test]
fn new_codes_replace_old_ones_and_are_not_stored_in_plaintext() {
    let mut state = TestState::with_users();
    let old = codes(&mut state);
    assert!(check(&mut state, "alice", &format!("pin{}", old[0])));
    let new = codes(&mut state);
    assert!(!check(&mut state, "alice", &format!("pin{}", old[1])));
    assert!(check(&mut state, "alice", &format!("pin{} {}", &new[0][..4], &new[0][4..])), "typed in groups");
    let stored = format!("{:?}", state.token("N1"));
    assert!(new.iter().all(|code| !stored.contains(code)));
}
