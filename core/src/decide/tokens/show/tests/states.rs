//! Filtering, counting and sorting by state.

use super::super::ShowTokens;
use crate::decide::fixtures::add_token;
use crate::decide::test_state::TestState;
use crate::decide::tokens::state::{StateCounts, TokenState};
use crate::record::InfoValue;

fn state() -> TestState {
    let mut state = TestState::with_users();
    for (serial, owner) in [
        ("READY", true),
        ("UNUSED", true),
        ("LOCKED", true),
        ("DISABLED", true),
        ("ENDED", true),
        ("LATER", true),
        ("STOCK", false),
    ] {
        add_token(&mut state, serial, owner.then_some(("staff", "u1")), &["corp"]);
    }
    state.change_usage("READY", |usage| usage.next_counter = 1);
    state.change_usage("LATER", |usage| usage.next_counter = 9);
    state.change_usage("LOCKED", |usage| usage.fail_count = 10);
    state.change_token("DISABLED", |token| token.active = false);
    for (serial, end) in [("ENDED", "01/01/20 00:00"), ("LATER", "01/01/60 00:00")] {
        state.change_token(serial, |token| {
            token.info.insert("hashlib".into(), InfoValue::Text("sha1".into()));
            token.info.insert("count_auth_max".into(), InfoValue::Integer(5));
            token.info.insert("validity_period_end".into(), InfoValue::Text(end.into()));
        });
    }
    state
}

fn show(states: Option<Vec<TokenState>>) -> (Vec<String>, StateCounts) {
    let request = ShowTokens { states, sort_by: Some("State".to_owned()), ..ShowTokens::default() };
    let page = state().run(&request).unwrap();
    (page.rows.iter().map(|row| row.serial.to_string()).collect(), page.counts)
}

#[test]
fn each_token_is_counted_in_exactly_one_state() {
    let (all, counts) = show(Some(Vec::new()));
    assert_eq!((all.len(), counts.get(None)), (7, 7));
    assert_eq!((all.first().unwrap().as_str(), all.last().unwrap().as_str()), ("LOCKED", "STOCK"));
    for (state, expected) in [
        (TokenState::Locked, &["LOCKED"][..]),
        (TokenState::Disabled, &["DISABLED"]),
        (TokenState::Expired, &["ENDED"]),
        (TokenState::Unassigned, &["STOCK"]),
        (TokenState::Unused, &["UNUSED"]),
        (TokenState::Ready, &["LATER", "READY"]),
    ] {
        let (mut listed, again) = show(Some(vec![state]));
        listed.sort_unstable();
        assert_eq!(
            (listed, counts.get(Some(state))),
            (expected.iter().map(ToString::to_string).collect(), expected.len() as u64)
        );
        assert_eq!(again, counts, "the counts do not depend on the state filter");
    }
    assert_eq!(show(None).1, StateCounts::default(), "counts are computed only on request");
}
