use super::*;
use crate::decide::fixtures::{
    add_challenge, exists, owner_of, selection, state_with_four_tokens, token_exists,
};
use crate::decide::rights::token_selection::UnmatchedSelector;
use crate::decide::test_state::TestState;
use crate::record::{Key, Pin};
use crate::user::{RealmName, TransactionId};

/// H1 and H2 belong to alice, H3 belongs to bob and X1 is unassigned. All have three failures.
fn state() -> TestState {
    let mut state = state_with_four_tokens();
    for serial in ["H1", "H2", "H3", "X1"] {
        state.change_usage(serial, |usage| {
            usage.fail_count = 3;
            usage.next_counter = 7;
        });
    }
    state
}

fn remove(serials: &[&str], user: &str) -> Remove {
    let serials = serials.iter().map(|serial| (*serial).to_owned()).collect();
    Remove { serials, user: UserParams::login(user) }
}

fn count(tokens: u32) -> Result<ChangeCount, Refusal> {
    Ok(ChangeCount { tokens, missing: None, user_change: None })
}

fn no_match_for_serial(serial: &str) -> Result<ChangeCount, Refusal> {
    Ok(ChangeCount { tokens: 0, missing: Some(UnmatchedSelector::Serial(serial.into())), user_change: None })
}

fn no_match_for_user(user: &str) -> Result<ChangeCount, Refusal> {
    Ok(ChangeCount { tokens: 0, missing: Some(UnmatchedSelector::User(user.into())), user_change: None })
}

#[test]
fn remove_combines_serials_and_user() {
    let all = ["H1", "H2", "H3", "X1"];
    let unknown = || Err(Refusal::UnknownSerial("H9".into()));
    type Row<'a> = (&'a [&'a str], &'a str, Result<ChangeCount, Refusal>, &'a [&'a str]);
    let table: [Row<'_>; 9] = [
        (&[], "", Err(Refusal::MissingParameter("user or serial")), &all),
        (&["H1"], "", count(1), &["H2", "H3", "X1"]),
        (&["H1", "X1"], "", count(2), &["H2", "H3"]),
        (&["H1", "H9"], "", unknown(), &all),
        (&["H*"], "", Err(Refusal::UnknownSerial("H*".into())), &all),
        (&[], "alice", count(2), &["H3", "X1"]),
        (&["H1", "H3"], "alice", count(3), &["X1"]),
        (&[], "nobody", no_match_for_user("nobody"), &all),
        (&["H9"], "alice", unknown(), &all),
    ];
    for (serials, user, expected, left) in table {
        let mut state = state();
        let accepted = expected.as_ref().is_ok_and(|count| count.tokens > 0);
        assert_eq!(state.run(&remove(serials, user)), expected, "{serials:?} {user}");
        assert_eq!(state.last_audit().success, accepted, "{serials:?} {user}");
        for serial in all {
            assert_eq!(token_exists(&state, serial), left.contains(&serial), "{serials:?} {user}: {serial}");
        }
    }
}

#[test]
fn remove_deletes_usage_and_challenges() {
    let mut state = state();
    add_challenge(&mut state, "1", "H1");
    add_challenge(&mut state, "2.01", "H1");
    add_challenge(&mut state, "2.02", "H2");
    state.run(&remove(&["H1"], "")).unwrap();
    let challenge = |id: &str| Key::Challenge(TransactionId::from(id));
    assert!(!exists(&state, &Key::Usage(Serial::from("H1"))));
    assert!(!exists(&state, &challenge("1")) && !exists(&state, &challenge("2.01")));
    assert!(exists(&state, &challenge("2.02")));
    assert_eq!(&*state.last_audit().serial, "H1");
    assert_eq!(&*state.last_audit().token_type, "HMAC");
}

#[test]
fn enable_and_disable_count_the_selected_tokens() {
    let unknown = Err(Refusal::UnknownSerial("H9".into()));
    let table = [
        ("H1", "", count(1), count(1)),
        ("H*", "", count(3), count(3)),
        ("", "alice", count(2), count(2)),
        ("H1", "alice", count(2), count(2)),
        ("H9", "", no_match_for_serial("H9"), unknown.clone()),
        ("H9", "alice", no_match_for_serial("H9"), unknown),
        ("Z*", "", no_match_for_serial("Z*"), no_match_for_serial("Z*")),
        ("", "nobody", no_match_for_user("nobody"), no_match_for_user("nobody")),
        ("", "", count(0), count(0)),
    ];
    for (serial, user, disabled, enabled) in table {
        let mut state = state();
        let selection = selection(serial, user);
        let disable = SetActive { selection: selection.clone(), active: false };
        assert_eq!(state.run(&disable), disabled, "disable {serial} {user}");
        // Repeating the request gives the same count, because already disabled tokens are included.
        assert_eq!(state.run(&disable), disabled, "disable {serial} {user}");
        assert_eq!(state.run(&SetActive { selection, active: true }), enabled, "enable {serial} {user}");
    }
    let mut state = state();
    state.run(&SetActive { selection: selection("H1", ""), active: false }).unwrap();
    assert!(!state.token("H1").active && state.token("H2").active);
    state.run(&SetActive { selection: selection("H1", ""), active: true }).unwrap();
    assert!(state.token("H1").active);
}

fn assign(serials: &[&str], user: &str, realm: &str, pin: Option<&str>) -> Assign {
    Assign {
        serials: serials.iter().map(|serial| (*serial).to_owned()).collect(),
        user: UserParams { user: user.into(), realm: Some(realm.into()), res_conf: None },
        pin: pin.map(SecretText::from),
    }
}

#[test]
fn assignment_replaces_owner_and_realms_and_clears_failures() {
    let mut state = state();
    state.add_realm("second", &["staff"]);
    state.change_token("X1", |token| token.realms = vec![RealmName::from("lab")]);
    assert_eq!(state.run(&assign(&["X1", "H3"], "alice", "", None)), Ok(2));
    for serial in ["X1", "H3"] {
        let token = state.token(serial);
        assert_eq!(token.owner, Some(owner_of("staff", "u1")));
        assert_eq!(token.realms, [RealmName::from("corp")]);
        assert_eq!(token.pin, Pin::Unset);
        assert_eq!((state.usage(serial).fail_count, state.usage(serial).next_counter), (0, 7));
    }
    let row = state.last_audit();
    assert_eq!((&*row.user, &*row.realm, &*row.serial, row.success), ("alice", "corp", "X1 H3", true));
}

#[test]
fn assignment_sets_the_pin_only_if_one_is_sent() {
    let mut state = state();
    state.run(&assign(&["X1"], "alice", "", Some("1234"))).unwrap();
    let Pin::Hashed(hash) = state.token("X1").pin.clone() else { panic!("no PIN") };
    assert!(state.keyring.verify_pin(&hash, "1234").unwrap());
    state.run(&assign(&["X1"], "bob", "", None)).unwrap();
    assert_eq!(state.token("X1").pin, Pin::Hashed(hash));
}

#[test]
fn assignment_with_unknown_token_or_user_changes_nothing() {
    let mut state = state();
    let unknown = Refusal::UnknownOwner { login: "nobody".into(), realm: "corp".into() };
    assert_eq!(state.run(&assign(&["X1"], "nobody", "", None)), Err(unknown));
    assert_eq!(
        state.run(&assign(&["X1", "H9"], "alice", "", None)),
        Err(Refusal::UnknownSerial("H9".into()))
    );
    assert_eq!(state.token("X1").owner, None);
    assert_eq!(state.usage("X1").fail_count, 3);
    assert_eq!(state.run(&assign(&[], "alice", "", None)), Ok(0));
}

#[test]
fn assignment_without_user_clears_owner_and_realms() {
    let mut state = state();
    assert_eq!(state.run(&assign(&["H1"], "", "", None)), Ok(1));
    assert_eq!(state.token("H1").owner, None);
    assert!(state.token("H1").realms.is_empty());
    assert_eq!(state.usage("H1").fail_count, 0);
}

#[test]
fn unassignment_keeps_realms_and_pin() {
    let mut state = state();
    state.run(&assign(&["H1"], "alice", "", Some("1234"))).unwrap();
    state.change_usage("H1", |usage| usage.fail_count = 2);
    let pin = state.token("H1").pin.clone();
    let unassign = |serial: &str| Unassign { serial: Some(serial.into()), pin: None };
    assert_eq!(state.run(&unassign("H1")), Ok(()));
    let token = state.token("H1");
    assert_eq!((&token.owner, &token.pin), (&None, &pin));
    assert_eq!(token.realms, [RealmName::from("corp")]);
    assert_eq!(state.usage("H1").fail_count, 0);
    assert_eq!(state.run(&unassign("H9")), Err(Refusal::UnknownSerial("H9".into())));
    assert_eq!(state.run(&unassign("")), Err(Refusal::MissingParameter("serial")));
    assert_eq!(state.run(&Unassign::default()), Err(Refusal::MissingParameter("serial")));
}

#[test]
fn reset_clears_failures_only() {
    let mut state = state();
    let reset = |serial, user| Reset { selection: selection(serial, user) };
    assert_eq!(state.run(&reset("", "alice")), count(2));
    assert_eq!((state.usage("H1").fail_count, state.usage("H1").next_counter), (0, 7));
    assert_eq!(state.usage("H3").fail_count, 3);
    assert_eq!(state.run(&reset("H*", "")), count(3));
    assert_eq!(state.usage("H3").fail_count, 0);
    assert_eq!(state.run(&reset("H9", "")), no_match_for_serial("H9"));
    assert_eq!(state.run(&reset("", "")), count(0));
}

#[test]
fn device_pin_is_rejected_for_unsupported_token_types() {
    let mut state = state();
    let set = |serial: Option<&str>, pin: Option<&str>| SetPin {
        serial: serial.map(Into::into),
        pins: pin
            .map(|pin| CardPins { user: Some(pin.into()), security_officer_pin: None })
            .unwrap_or_default(),
    };
    let table = [
        (set(None, Some("1")), Refusal::MissingParameter("serial")),
        (set(Some("H1"), None), Refusal::MissingParameter("userpin")),
        (set(Some("H9"), Some("1")), Refusal::UnknownSerial("H9".into())),
        (set(Some("H1"), Some("1")), Refusal::Unsupported { operation: "setPin", token_type: "hmac" }),
    ];
    for (request, refusal) in table {
        assert_eq!(state.run(&request), Err(refusal));
    }
}

/// Searching the audit log by user must find changes to that user's tokens.
#[test]
fn audit_rows_include_owner_and_realm() {
    let one = |serial: &str| Selection::serial(serial);
    let mut state = state();
    state.run(&SetActive { selection: one("H1"), active: false }).unwrap();
    let named =
        |state: &TestState| (state.last_audit().user.to_string(), state.last_audit().realm.to_string());
    assert_eq!(named(&state), ("alice".to_owned(), "corp".to_owned()));
    state.run(&SetActive { selection: one("H*"), active: false }).unwrap();
    assert_eq!(named(&state).0, "", "they belong to two users");
    state.run(&Unassign { serial: Some("H3".to_owned()), pin: None }).unwrap();
    assert_eq!(named(&state).0, "bob");
    state.run(&remove(&["H1", "H2"], "")).unwrap();
    assert_eq!(named(&state).0, "alice");
}
