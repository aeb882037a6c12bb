//! Only new Entra ID resolvers leave guests out by default.

use std::sync::Arc;

use tessera_core::decide::users::resolver::GetResolver;
use tessera_core::record::{Key, Record, ResolverV1};

use super::*;

fn document(guests: Option<bool>) -> Value {
    let mut cloud = json!({
        "type": "entraresolver", "TENANT": "example.com", "CLIENT_ID": "app", "CLIENT_SECRET": "hush",
        "GRAPH_URL": "https://graph.example", "LOGIN_URL": "https://login.example",
    });
    if let Some(guests) = guests {
        cloud["INCLUDE_GUESTS"] = guests.into();
    }
    json!({ "resolvers": { "cloud": cloud } })
}

#[track_caller]
fn assert_guests(state: &mut TestState, expected: &str) {
    let view = state.run(&GetResolver { resolver: Some("cloud".to_owned()) }).unwrap().unwrap();
    assert_eq!(view.data["INCLUDE_GUESTS"], expected);
    assert_eq!(export(state)["resolvers"]["cloud"]["INCLUDE_GUESTS"], expected);
}

#[test]
fn a_new_resolver_leaves_guests_out_and_an_omission_changes_nothing() {
    let mut state = cluster();
    for (sent, expected) in [(None, "False"), (None, "False"), (Some(true), "True"), (None, "True")] {
        apply(&mut state, &document(sent)).unwrap();
        assert_guests(&mut state, expected);
    }
}

#[test]
fn a_resolver_stored_without_the_parameter_keeps_its_guests() {
    let mut state = cluster();
    apply(&mut state, &document(None)).unwrap();
    let key = Key::Resolver("cloud".into());
    let Record::Resolver(stored) = state.record(&key).unwrap().record else { panic!("no resolver") };
    let mut without = ResolverV1::clone(&stored);
    without.parameters.remove("INCLUDE_GUESTS");
    state.put(key, Record::Resolver(Arc::new(without)));

    for sent in [None, Some(true)] {
        assert_eq!(state.decide(&request(&document(sent))).txn.writes, []);
    }
    assert_guests(&mut state, "True");
    apply(&mut state, &document(Some(false))).unwrap();
    assert_guests(&mut state, "False");
    roll_back(&mut state, RollbackTarget::Undo(2)).unwrap();
    assert_guests(&mut state, "True");
}
