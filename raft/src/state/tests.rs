//! Properties of [`State::apply`]: determinism, preconditions, at-most-once, indexes and their revisions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use proptest::prelude::*;
use tessera_core::audit::{AuditLogRow, AuditRowV1};
use tessera_core::record::{
    ChallengeV1, Pin, RealmV1, SettingV1, SettingValue, TokenHead, TokenType, TokenV1, UsageV1,
};
use tessera_core::secret::{KeyId, PinHash, Sealed};
use tessera_core::user::Owner;

use super::outcome_cache::MAX_OUTCOMES;
use super::*;

fn token(owner: Option<u8>, realm: u8) -> Record {
    Record::Token(Arc::new(TokenV1 {
        token_type: TokenType::Hmac,
        seed: None,
        pin: Pin::Unset,
        user_pin: None,
        owner: owner.map(|n| Owner { resolver: "r.file".into(), user_id: n.to_string().into() }),
        realms: vec![format!("realm{realm}").into()],
        description: "".into(),
        digits: 6,
        count_window: 10,
        sync_window: 1000,
        fail_count_max: 10,
        active: true,
        created_at: UnixMillis(0),
        info: BTreeMap::new(),
    }))
}

fn usage(next_counter: u64) -> Record {
    Record::Usage(Arc::new(UsageV1 { next_counter, ..UsageV1::default() }))
}

fn challenge(serial: u8, expires_at: u64) -> Record {
    Record::Challenge(Arc::new(ChallengeV1 {
        serial: format!("T{serial}").into(),
        message: "".into(),
        data: "".into(),
        created_at: UnixMillis(0),
        expires_at: UnixMillis(expires_at),
        open: true,
        confirmed: None,
        received_count: 0,
        received: false,
        valid: false,
    }))
}

fn any_write() -> impl Strategy<Value = (Key, Option<Record>)> {
    let key = |prefix: &str, n: u8| format!("{prefix}{n}");
    prop_oneof![
        (0..4u8, proptest::option::of(0..3u8), 0..3u8)
            .prop_map(move |(n, owner, realm)| (Key::Token(key("T", n).into()), Some(token(owner, realm)))),
        (0..4u8).prop_map(move |n| (Key::Token(key("T", n).into()), None)),
        (0..4u8, 0..9u64).prop_map(move |(n, c)| (Key::Usage(key("T", n).into()), Some(usage(c)))),
        (0..3u8, 0..4u8, 0..50u64)
            .prop_map(move |(n, t, at)| (Key::Challenge(key("7.", n).into()), Some(challenge(t, at)))),
        (0..3u8).prop_map(move |n| (Key::Challenge(key("7.", n).into()), None)),
        (0..3u8).prop_map(move |n| {
            (Key::Realm(key("realm", n).into()), Some(Record::Realm(Arc::new(RealmV1::default()))))
        }),
        (0..2u8, 0..3u8).prop_map(move |(n, v)| {
            let value = SettingValue::Plain(v.to_string().into());
            let setting = SettingV1 { value, kind: "".into(), description: "".into() };
            (Key::Setting(key("s", n).into()), Some(Record::Setting(Arc::new(setting))))
        }),
    ]
}

/// A generated transaction whose reads may come from a stale state.
#[derive(Clone, Debug)]
pub(crate) struct Decision {
    session: u64,
    sequence: u64,
    /// How stale the transaction's reads are, measured in commands applied since the reads.
    staleness: usize,
    reads: Vec<Key>,
    indexes: Vec<IndexKey>,
    writes: Vec<(Key, Option<Record>)>,
}

pub(crate) fn any_decision() -> impl Strategy<Value = Decision> {
    let index = prop_oneof![
        Just(IndexKey::Configuration),
        (0..3u8).prop_map(|n| IndexKey::TokensOfOwner(Owner {
            resolver: "r.file".into(),
            user_id: n.to_string().into()
        })),
        (0..3u8).prop_map(|n| IndexKey::TokensInRealm(format!("realm{n}").into())),
        (0..4u8).prop_map(|n| IndexKey::ChallengesOfToken(format!("T{n}").into())),
    ];
    (
        1..3u64,
        1..40u64,
        0..4usize,
        proptest::collection::vec(any_write().prop_map(|(key, _)| key), 0..3),
        proptest::collection::vec(index, 0..2),
        proptest::collection::vec(any_write(), 0..4),
    )
        .prop_map(|(session, sequence, stale, reads, indexes, writes)| {
            let writes: BTreeMap<_, _> = writes.into_iter().collect();
            Decision {
                session,
                sequence,
                staleness: stale,
                reads,
                indexes,
                writes: writes.into_iter().collect(),
            }
        })
}

fn state_with_sessions() -> State {
    let mut state = State::default();
    for node in 1..3u8 {
        let command = Command::OpenSession { node: node.into(), incarnation: [node; 16] };
        assert_eq!(state.apply(UnixMillis(0), command, &mut Vec::new()), CommandReply::Session(node.into()));
    }
    state
}

fn propose(decision: &Decision, state: &State, at: u64) -> Command {
    let mut expects: Vec<Expectation> = decision
        .reads
        .iter()
        .map(|key| Dependency::Record(key.clone()))
        .chain(decision.indexes.iter().cloned().map(Dependency::Index))
        .map(|dependency| Expectation { revision: state.revision_of(&dependency), dependency })
        .collect();
    expects.dedup();
    let row = AuditRowV1 { at: UnixMillis(at), action: "test".into(), ..AuditRowV1::default() };
    Command::Txn {
        id: TxnId { session: decision.session, sequence: decision.sequence },
        acked_below: 0,
        txn: Txn {
            now: UnixMillis(at),
            expects,
            writes: decision.writes.clone(),
            audit_rows: vec![AuditLogRow::Audit(row)],
        },
    }
}

/// Applies the decisions in order. Returns every state version, the commands with their replies, and the audit log rows.
pub(crate) fn run(decisions: &[Decision]) -> (Vec<State>, Vec<(Command, CommandReply)>, Vec<ChainedRow>) {
    let mut versions = vec![state_with_sessions()];
    let mut log = Vec::new();
    let mut rows = Vec::new();
    for (at, decision) in decisions.iter().enumerate() {
        let seen = &versions[versions.len() - 1 - decision.staleness.min(versions.len() - 1)];
        let at = u64::try_from(at).unwrap();
        let command = propose(decision, seen, at);
        let mut next = versions[versions.len() - 1].clone();
        let reply = next.apply(UnixMillis(at), command.clone(), &mut rows);
        versions.push(next);
        log.push((command, reply));
    }
    (versions, log, rows)
}

fn all_records(state: &State) -> Vec<(Key, Slot)> {
    state.records().map(|record| record.decode()).collect()
}

/// Computes the expected index contents from the records.
fn expected_indexes(state: &State) -> BTreeMap<IndexKey, BTreeSet<Key>> {
    let mut all: BTreeMap<IndexKey, BTreeSet<Key>> = BTreeMap::new();
    for (key, slot) in all_records(state) {
        for index in slot.record.indexes(&key) {
            all.entry(index).or_default().insert(key.clone());
        }
    }
    all
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    #[test]
    fn replicas_that_apply_the_same_log_are_equal(decisions in proptest::collection::vec(any_decision(), 1..40)) {
        let (versions, log, rows) = run(&decisions);
        let mut replica = state_with_sessions();
        let mut replica_rows = Vec::new();
        for (at, (command, reply)) in log.into_iter().enumerate() {
            // Round-trip the command through its encoding, as replication does.
            let bytes = crate::format::batch::encode_command(&command).unwrap();
            let received = ParsedCommand::from_log(&bytes).unwrap();
            prop_assert_eq!(&received, &ParsedCommand::read(&bytes).unwrap());
            let again = replica.apply_parsed(UnixMillis(u64::try_from(at).unwrap()), received, &mut replica_rows);
            prop_assert_eq!(again, reply);
        }
        prop_assert_eq!(replica.digest(), versions[versions.len() - 1].digest());
        prop_assert_eq!(replica_rows, rows);
    }

    #[test]
    fn conflicting_transaction_changes_nothing(decisions in proptest::collection::vec(any_decision(), 1..40)) {
        let (versions, log, _) = run(&decisions);
        for (at, (command, reply)) in log.iter().enumerate() {
            let (before, after) = (&versions[at], &versions[at + 1]);
            let Command::Txn { txn, .. } = command else { continue };
            let is_stale = txn.expects.iter().any(|e| before.revision_of(&e.dependency) != e.revision);
            match reply {
                CommandReply::Txn(Outcome::Committed(revision)) => {
                    prop_assert!(!is_stale);
                    for (key, record) in &txn.writes {
                        prop_assert_eq!(after.record(key).map(|slot| slot.record), record.clone());
                        if record.is_some() {
                            prop_assert_eq!(after.record(key).unwrap().revision, *revision);
                        }
                    }
                    prop_assert_eq!(after.audit_head().number, before.audit_head().number + 1);
                }
                CommandReply::Txn(Outcome::Conflict(dependency, current)) => {
                    prop_assert!(is_stale);
                    prop_assert_eq!(before.revision_of(dependency), *current);
                    prop_assert_eq!(all_records(before), all_records(after));
                    prop_assert_eq!(before.audit_head(), after.audit_head());
                }
                CommandReply::Txn(Outcome::Duplicate(_)) => {
                    prop_assert_eq!(all_records(before), all_records(after));
                    prop_assert_eq!(before.audit_head(), after.audit_head());
                }
                CommandReply::Txn(Outcome::UnknownSession)
                | CommandReply::Session(_)
                | CommandReply::Done
                | CommandReply::Checkpoint(_) => {
                    prop_assert!(false, "unexpected reply {reply:?}");
                }
            }
        }
    }

    #[test]
    fn indexes_match_records(decisions in proptest::collection::vec(any_decision(), 1..40)) {
        let (versions, _, _) = run(&decisions);
        for pair in versions.windows(2) {
            let (before, after) = (&pair[0], &pair[1]);
            let (old, new) = (expected_indexes(before), expected_indexes(after));
            for index in old.keys().chain(new.keys()) {
                let (revision, members) = after.index(index);
                let expected: Vec<Key> = new.get(index).into_iter().flatten().cloned().collect();
                prop_assert_eq!(&members, &expected);
                prop_assert_eq!(after.index_len(index), expected.len());
                if old.get(index) != new.get(index) {
                    prop_assert_ne!(revision, before.index_revision(index), "stale revision for {:?}", index);
                } else if !index.tracks_content() {
                    prop_assert_eq!(revision, before.index_revision(index));
                }
            }
            let configured = |state: &State| -> Vec<_> {
                let members = new.get(&IndexKey::Configuration).into_iter().flatten();
                members.map(|key| state.record(key)).collect()
            };
            if configured(before) != configured(after) {
                let index = IndexKey::Configuration;
                prop_assert_ne!(after.index_revision(&index), before.index_revision(&index));
            }
            let expired = after.expired_keys(UnixMillis(25), 100);
            let expires = |slot: &Slot| slot.record.expires_at().is_some_and(|at| at.0 <= 25);
            let due = all_records(after).iter().filter(|(_, slot)| expires(slot)).count();
            prop_assert_eq!(expired.len(), due);
        }
    }
}

fn write(session: u64, sequence: u64, acked_below: u64, next: u64) -> Command {
    let writes = vec![(Key::Usage("T".into()), Some(usage(next)))];
    Command::Txn { id: TxnId { session, sequence }, acked_below, txn: Txn { writes, ..Txn::default() } }
}

fn outcome(state: &mut State, command: Command) -> Outcome {
    let reply = state.apply(UnixMillis(0), command, &mut Vec::new());
    if let CommandReply::Txn(outcome) = reply { outcome } else { panic!("unexpected reply {reply:?}") }
}

#[test]
fn retried_transaction_is_applied_once() {
    let mut state = state_with_sessions();
    let first = outcome(&mut state, write(1, 1, 0, 5));
    assert_eq!(first, Outcome::Committed(Revision(1)));
    assert_eq!(outcome(&mut state, write(2, 1, 0, 6)), Outcome::Committed(Revision(2)));
    assert_eq!(outcome(&mut state, write(1, 1, 0, 5)), Outcome::Duplicate(Box::new(first)));
    assert_eq!(state.record(&Key::Usage("T".into())).unwrap().record, usage(6));
}

#[test]
fn retried_conflict_returns_cached_outcome() {
    let mut state = state_with_sessions();
    let expects =
        vec![Expectation { dependency: Dependency::Record(Key::Usage("T".into())), revision: Revision(7) }];
    let txn = Txn { expects, writes: vec![(Key::Usage("T".into()), Some(usage(1)))], ..Txn::default() };
    let command = Command::Txn { id: TxnId { session: 1, sequence: 1 }, acked_below: 0, txn };
    let conflict = outcome(&mut state, command.clone());
    assert!(matches!(conflict, Outcome::Conflict(_, Revision(0))));
    assert_eq!(outcome(&mut state, command), Outcome::Duplicate(Box::new(conflict)));
}

#[test]
fn acknowledged_outcomes_are_forgotten_and_never_applied_again() {
    let mut state = state_with_sessions();
    for sequence in 1..=10 {
        outcome(&mut state, write(1, sequence, sequence, sequence));
    }
    let (_, session) = state.sessions().next().unwrap();
    assert_eq!(session.outcomes.len(), 1);
    assert_eq!(outcome(&mut state, write(1, 3, 0, 99)), Outcome::UnknownSession);
    assert_eq!(state.record(&Key::Usage("T".into())).unwrap().record, usage(10));
}

#[test]
fn session_cache_is_bounded() {
    let mut state = state_with_sessions();
    let count = u64::try_from(MAX_OUTCOMES).unwrap() + 50;
    for sequence in 1..=count {
        outcome(&mut state, write(1, sequence, 0, 1));
    }
    let (_, session) = state.sessions().next().unwrap();
    assert_eq!(session.outcomes.len(), MAX_OUTCOMES);
    assert_eq!(outcome(&mut state, write(1, 50, 0, 99)), Outcome::UnknownSession);
    assert!(matches!(outcome(&mut state, write(1, 51, 0, 99)), Outcome::Duplicate(_)));
}

#[test]
fn idle_sessions_expire_by_replicated_time() {
    let mut state = state_with_sessions();
    state.apply(UnixMillis(1000), write(1, 1, 0, 1), &mut Vec::new());
    state.apply(UnixMillis(1001), Command::ExpireSessions { idle_since: UnixMillis(500) }, &mut Vec::new());
    assert_eq!(state.sessions().map(|(id, _)| *id).collect::<Vec<_>>(), [1]);
    assert_eq!(outcome(&mut state, write(2, 1, 0, 1)), Outcome::UnknownSession);
}

#[test]
fn time_goes_backwards_only_on_explicit_command() {
    let mut state = state_with_sessions();
    state.apply(UnixMillis(90_000), write(1, 1, 0, 1), &mut Vec::new());
    state.apply(UnixMillis(1000), write(1, 2, 0, 1), &mut Vec::new());
    assert_eq!(state.time(), UnixMillis(90_000));
    state.apply(UnixMillis(1001), Command::SetTimeBack { time: UnixMillis(1000) }, &mut Vec::new());
    assert_eq!(state.time(), UnixMillis(1000));
    let (_, session) = state.sessions().next().unwrap();
    assert_eq!(session.last_used, UnixMillis(1000), "session times must be rewound too");
    state.apply(UnixMillis(2000), Command::SetTimeBack { time: UnixMillis(3000) }, &mut Vec::new());
    assert_eq!(state.time(), UnixMillis(2000), "SetTimeBack must not advance the time");
}

#[test]
fn open_session_is_idempotent() {
    let mut state = state_with_sessions();
    let retry = Command::OpenSession { node: 1, incarnation: [1; 16] };
    assert_eq!(state.apply(UnixMillis(0), retry, &mut Vec::new()), CommandReply::Session(1));
    let other = Command::OpenSession { node: 1, incarnation: [9; 16] };
    assert_eq!(state.apply(UnixMillis(0), other, &mut Vec::new()), CommandReply::Session(3));
}

#[test]
fn creation_number_is_stable_until_deletion() {
    let mut state = state_with_sessions();
    let key = Key::Usage("T".into());
    outcome(&mut state, write(1, 1, 0, 1));
    let created = state.record(&key).unwrap().created;
    outcome(&mut state, write(1, 2, 0, 2));
    assert_eq!(state.record(&key).unwrap().created, created);
    let writes = vec![(key.clone(), None)];
    let txn = Txn { writes, ..Txn::default() };
    outcome(&mut state, Command::Txn { id: TxnId { session: 1, sequence: 3 }, acked_below: 0, txn });
    outcome(&mut state, write(1, 4, 0, 1));
    assert_ne!(state.record(&key).unwrap().created, created);
}

/// Token listings use a separate partial decoder.
#[test]
fn token_listing_matches_decoded_records() {
    let sealed = |n: u8| Sealed { key: KeyId(300), nonce: [n; 12], ciphertext: vec![n; 300].into() };
    let hash = PinHash { key: KeyId(1), salt: [251; 16], mac: [255; 32] };
    let mut state = state_with_sessions();
    let foreign = Pin::Foreign(tessera_core::record::ForeignPin { salt: [251; 16], hash: sealed(9) });
    for (number, pin) in
        [Pin::Unset, Pin::Hashed(hash), Pin::Reversible(sealed(9)), foreign].into_iter().enumerate()
    {
        let Record::Token(plain) = token((number > 0).then_some(7), 0) else {
            panic!("expected a token record")
        };
        let token = TokenV1 {
            seed: (number != 1).then(|| sealed(1)),
            pin,
            user_pin: (number == 2).then(|| sealed(2)),
            realms: (0..number).map(|realm| format!("realm{realm}").into()).collect(),
            description: "Schl\u{fc}ssel".into(),
            sync_window: 70_000,
            active: number != 1,
            created_at: UnixMillis(1_795_293_000_000),
            ..TokenV1::clone(&plain)
        };
        let slot = |record| Slot { revision: Revision(300), created: 70_000, record };
        let serial = format!("T{number}");
        state.restore_record(&Key::Token(serial.as_str().into()), &slot(Record::Token(Arc::new(token))));
        if number > 0 {
            state.restore_record(&Key::Usage(serial.into()), &slot(usage(1 << (20 * number))));
        }
    }
    let mut seen = 0;
    state.tokens("T0", &mut |serial, created, head, usage| {
        let slot = state.record(&Key::Token(serial.into())).unwrap();
        let Record::Token(token) = &slot.record else { panic!("no token {serial}") };
        assert_eq!((created, head), (slot.created, TokenHead::from(&**token)));
        // T0 has no usage record. The usage record of T1 is left unread to check that the iterator skips it.
        if serial != "T1" {
            assert_eq!(usage(), UsageV1::clone(&state.usage(&serial.into())));
        }
        seen += 1;
        ControlFlow::Continue(())
    });
    assert_eq!(seen, 4);
}
