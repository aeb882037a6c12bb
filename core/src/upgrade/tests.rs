use std::sync::Arc;

use super::batch::Batch;
use super::progress::{Complete, RaiseLevel};
use super::*;
use crate::context::Request;
use crate::decide::cluster::bootstrap::Bootstrap;
use crate::decide::fixtures::{add_policy, add_token};
use crate::decide::test_state::TestState;
use crate::decision::{Refusal, Stop};
use crate::record::{
    AbsenceV1, FORMAT_LEVEL, InfoValue, PREVIOUS_LEVEL, Record, ResolverHistoryV1, TokenType,
};
use crate::state::level_of;
use crate::state::txn::Dependency;

/// Returns the number of records written.
fn run(state: &mut TestState, find: Find, convert: Convert) -> usize {
    state.run(&Batch::new(convert, find(state))).unwrap().0
}

#[test]
fn a_cluster_serves_only_after_the_last_conversion() {
    let mut state = TestState::new();
    assert!(!is_pending(&state));
    state.run(&Bootstrap::default()).unwrap();
    assert!(!is_pending(&state) && AFTER_RISE.iter().all(|conversion| conversion.is_done(&state)));
    assert_eq!(level_of(&state), FORMAT_LEVEL);

    state.delete(Key::Upgrades);
    for conversion in BEFORE_SERVING {
        assert!(is_pending(&state) && !conversion.is_done(&state), "{}", conversion.name);
        assert!(!has_been_converted(&state));
        state.run(&Complete(conversion.name)).unwrap();
    }
    assert!(!is_pending(&state));
}

/// Returns a converted cluster of 0.4.0.
fn half_upgraded() -> TestState {
    let mut state = TestState::new();
    state.run(&Bootstrap { level: Some(PREVIOUS_LEVEL), ..Bootstrap::default() }).unwrap();
    run(&mut state, defaults::find, defaults::convert);
    state
}

#[test]
fn a_setting_that_an_old_node_deletes_is_converted_again() {
    let (mut state, key) = (half_upgraded(), Key::Setting("audit.retention_rows".into()));
    for _ in 0..2 {
        assert!(!is_pending(&state));
        state.delete(key.clone());
        assert!(is_pending(&state) && has_been_converted(&state));
        assert_eq!(run(&mut state, defaults::find, defaults::convert), 1);
    }
    state.run(&RaiseLevel(FORMAT_LEVEL)).unwrap();
    state.delete(key);
    assert!(!is_pending(&state));
}

struct Store(&'static str, Option<&'static str>);

impl Request for Store {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        match self.1 {
            Some(value) => crate::decide::stored::settings::set_plaintext_setting(cx, self.0, value),
            None => cx.view.delete(Key::Setting(self.0.into())),
        }
        Ok(())
    }
}

#[test]
fn a_setting_is_not_unset_while_old_nodes_have_another_default() {
    for (name, value, waits) in [
        ("audit.retention_rows", None, true),
        ("totp.timeWindow", Some(""), true),
        ("audit.retention_rows", Some("5000000"), false),
        ("DefaultOtpLen", None, false),
    ] {
        let mut state = half_upgraded();
        let reply = state.run(&Store(name, value));
        assert_eq!(matches!(reply, Err(Refusal::UpgradePending(_))), waits, "{name} {value:?}");
        state.run(&RaiseLevel(FORMAT_LEVEL)).unwrap();
        assert_eq!(state.run(&Store(name, value)), Ok(()));
    }
}

#[test]
fn the_level_never_falls() {
    let mut state = TestState::new();
    state.delete(Key::FormatLevel);
    for (asked, expected) in [(7, 7), (3, 7), (8, 8), (7, 8)] {
        state.run(&RaiseLevel(asked)).unwrap();
        assert_eq!(level_of(&state), expected);
    }
}

struct UseNewKey {
    writes: bool,
}

impl Request for UseNewKey {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let key = Key::Absence("alice".into());
        cx.view.read(&key);
        if self.writes {
            let absence =
                AbsenceV1 { resolvers: [TestState::spec("staff")].into(), expires_at: cx.facts.now };
            cx.view.put(key, Record::Absence(Arc::new(absence)));
        }
        Ok(())
    }
}

#[test]
fn a_new_key_stays_out_of_the_log_until_the_level_rises() {
    for (level, writes) in
        [PREVIOUS_LEVEL, FORMAT_LEVEL].into_iter().flat_map(|level| [(level, false), (level, true)])
    {
        let (mut state, is_current) = (TestState::new(), level == FORMAT_LEVEL);
        state.set_format_level(level);
        let decision = state.decide(&UseNewKey { writes });
        assert_eq!(matches!(decision.reply, Err(Refusal::UpgradePending(_))), writes && !is_current);
        assert_eq!(decision.txn.writes.len(), usize::from(writes && is_current));
        let reads = |key| {
            decision.txn.expects.iter().any(|read| read.dependency == Dependency::Record(Key::clone(key)))
        };
        assert_eq!(
            [reads(&Key::Absence("alice".into())), reads(&Key::FormatLevel)],
            [is_current, !is_current]
        );
    }
}

#[test]
fn passwords_in_urls_are_sealed_once() {
    let mut state = TestState::with_users();
    add_policy(&mut state, "out", "authentication", "forward_server=https://me:geheim@otp.example/", "corp");
    add_policy(&mut state, "pin", "authentication", "otppin=1", "corp");
    add_token(&mut state, "HERE", None, &["corp"]);
    add_token(&mut state, "REMOTE", None, &["corp"]);
    state.change_token("REMOTE", |token| {
        token.token_type = TokenType::Remote;
        token.info.insert("remote.server".into(), InfoValue::Text("https://me:geheim@otp.example".into()));
    });
    let has_plaintext = |state: &TestState| {
        let policy = state.record(&Key::Policy("out".into())).unwrap().record;
        [format!("{policy:?}"), format!("{:?}", state.token("REMOTE"))].map(|text| text.contains("geheim"))
    };
    assert_eq!(has_plaintext(&state), [true, true]);
    assert_eq!(run(&mut state, url_passwords::find, url_passwords::convert), 2);
    assert_eq!(has_plaintext(&state), [false, false]);
    assert_eq!(run(&mut state, url_passwords::find, url_passwords::convert), 0);
}

#[test]
fn a_replacement_that_only_the_history_shows_becomes_a_link() {
    let mut state = TestState::with_users();
    let relocations = [(TestState::spec("staff"), state.now)].into();
    let history = ResolverHistoryV1 { relocations, ..ResolverHistoryV1::default() };
    state.put(Key::ResolverHistory, Record::ResolverHistory(Arc::new(history)));
    assert_eq!([(); 2].map(|()| run(&mut state, resolver_links::find, resolver_links::convert)), [1, 0]);
    let links = Record::ResolverLinks(Arc::new([("staff".into(), "staff".into())].into()));
    assert_eq!(state.record(&Key::ResolverLinks).unwrap().record, links);
}

#[test]
fn a_resolver_that_is_down_is_asked_once_and_stops_no_conversion() {
    let mut state = TestState::with_users();
    for (serial, id) in [("A", "u1"), ("B", "u2")] {
        add_token(&mut state, serial, Some(("staff", id)), &["corp"]);
        state.delete(Key::TokenTrust(serial.into()));
    }
    let batch = |serial: &str| Batch::new(owner_logins::convert, vec![Key::Token(serial.into())]);
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    let (written, unavailable) = state.run(&batch("A")).unwrap();
    assert_eq!((written, &unavailable), (1, &[TestState::spec("staff")].into()));
    state.unavailable_resolvers.clear();
    state.run(&Batch { unavailable, ..batch("B") }).unwrap();
    assert_eq!(owner_logins::find(&state), []);
    assert_eq!(crate::decide::tokens::ownership::owner_logins::tokens_without_login(&state).len(), 2);
}
