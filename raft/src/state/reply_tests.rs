//! The stored replies of logins, which leave the state by the replicated time once the format level allows it.

use std::sync::Arc;

use tessera_core::record::{ReplyV1, TypedKey as _, key};
use tessera_core::secret::{KeyId, PinHash};

use super::*;
use crate::format::type_config::{ClusterId, StoredMembership};
use crate::snapshot::{SnapshotDir, state_snapshot};

fn login_key(number: u8) -> Key {
    Key::Reply(format!("{number:032x}").into())
}

fn reply(key: Key, expiry_seconds: u64) -> (Key, Option<Record>) {
    let reply = ReplyV1 {
        request: PinHash { key: KeyId(1), salt: [1; 16], mac: [2; 32] },
        expires_at: UnixMillis::from_seconds(expiry_seconds),
        accepted: true,
        auth_info: None,
        root: None,
        challenges: Vec::new(),
        detail: None,
    };
    (key, Some(Record::Reply(Arc::new(reply))))
}

fn level(level: u32) -> (Key, Option<Record>) {
    (Key::FormatLevel, Some(key::FormatLevel::record(level)))
}

/// Applies the writes to the state and to a node that starts from its snapshot, which must then agree.
fn write(state: &mut State, seconds: u64, writes: &[(Key, Option<Record>)]) {
    let temp_dir = tempfile::tempdir().unwrap();
    let dir = SnapshotDir::open(temp_dir.path(), ClusterId(7)).unwrap();
    let file = state_snapshot::store(&dir, state, None, &StoredMembership::default()).unwrap();
    let (mut restarted, ..) = state_snapshot::load(&dir, &file, REPLY_QUEUE_LEVEL).unwrap();
    for state in [&mut *state, &mut restarted] {
        state.apply(UnixMillis::from_seconds(seconds), Command::Checkpoint, &mut Vec::new());
        state.apply_txn(Txn { writes: writes.to_vec(), ..Txn::default() });
    }
    assert_eq!(restarted.digest(), state.digest());
}

#[test]
fn replies_survive_the_upgrade_and_then_expire_without_a_transaction() {
    let (mut state, receipt) = (State::default(), Key::Reply("form 01".into()));
    let replies = [reply(login_key(1), 110), reply(login_key(2), 160), reply(receipt.clone(), 110)];
    write(&mut state, 100, &[level(7)]);
    write(&mut state, 100, &replies);
    write(&mut state, 120, &[]);
    // A node of the previous release still has the expired reply, and must agree about its revision.
    assert_eq!(state.record_revision(&login_key(1)), Revision(2));
    let before = state.record(&login_key(2)).unwrap();

    write(&mut state, 120, &[level(REPLY_QUEUE_LEVEL)]);
    assert_eq!((state.record(&login_key(1)), state.record(&login_key(2))), (None, Some(before)));
    assert_eq!(state.expired_keys(UnixMillis::from_seconds(200), 10), [receipt]);
    write(&mut state, 159, &[reply(login_key(3), 219), reply(login_key(4), 219)]);
    assert_eq!(state.len(), 5);
    write(&mut state, 160, &[(login_key(3), None)]);
    assert_eq!([2, 3, 4].map(|number| state.record_revision(&login_key(number)).0), [0, 0, 4]);
    write(&mut state, 161, &[]);
    assert_eq!(state.len(), 3);
}

#[test]
fn a_wrong_clock_keeps_no_reply_for_long() {
    let mut state = State::default();
    write(&mut state, 1000, &[level(REPLY_QUEUE_LEVEL), reply(login_key(1), 9000)]);
    write(&mut state, 1119, &[]);
    assert!(state.record(&login_key(1)).is_some());
    write(&mut state, 1120, &[reply(login_key(2), 1180)]);
    assert_eq!(state.record(&login_key(1)), None);
    state.set_time_back(UnixMillis(0));
    assert_eq!(state.record(&login_key(2)), None);
}
