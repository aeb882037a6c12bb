use std::cell::Cell;
use std::sync::mpsc::channel;

use tessera_core::audit::{AuditLogRow, AuditRowV1};
use tessera_core::record::{Key, Record, RevocationV1};
use tessera_core::state::txn::TxnId;

use super::*;
use crate::format::batch::{Batch, Command, encode_command};
use crate::format::type_config::{ClusterId, Member};
use crate::recovery::stopped_store::ReadError;
use crate::storage::identity_file::{IdentityError, NodeIdentity};
use crate::storage::wal::{EntryKind, EntryRecord, LogPosition, Wal, WalConfig};

const CLUSTER: ClusterId = ClusterId(7);
const LAST_ENTRY_AT: UnixMillis = UnixMillis(5000);

thread_local! {
    static STEPS_LEFT: Cell<u32> = const { Cell::new(u32::MAX) };
}

/// A recovery cleans nothing up, so this error leaves the same files as a kill.
pub(super) fn interrupt() -> io::Result<()> {
    STEPS_LEFT.set(STEPS_LEFT.get().checked_sub(1).ok_or(io::ErrorKind::Interrupted)?);
    Ok(())
}

fn txn(name: &str) -> Txn {
    let record = Record::Revocation(RevocationV1 { expires_at: UnixMillis(9000) });
    let audit_rows = vec![AuditLogRow::Audit(AuditRowV1 { action: name.into(), ..AuditRowV1::default() })];
    Txn { writes: vec![(Key::Revocation(name.into()), Some(record))], audit_rows, ..Txn::default() }
}

/// Creates a node whose only transaction is not known to be committed.
fn survivor(dir: &Path) -> RestoreTarget {
    let target = RestoreTarget {
        data_dir: dir.to_owned(),
        cluster_id: CLUSTER.to_string(),
        node_id: 1,
        advertised_member: Member::default(),
    };
    target.write_log_and_snapshot(CLUSTER, &State::default()).unwrap();
    NodeIdentity::create_for_first_node(dir, CLUSTER, 1).unwrap();
    let commands = [
        Command::OpenSession { node: 2, incarnation: [0; 16] },
        Command::Txn { id: TxnId { session: 1, sequence: 1 }, acked_below: 0, txn: txn("uncommitted") },
    ];
    let commands = commands.iter().map(|command| encode_command(command).unwrap()).collect();
    let body = Batch { time: LAST_ENTRY_AT, commands }.encode().unwrap().0;
    let entry =
        EntryRecord { position: LogPosition { term: 1, node: 2, index: 2 }, kind: EntryKind::Normal, body };
    let (wal, _) = Wal::open(WalConfig::new(dir, CLUSTER, 1)).unwrap();
    let (sender, done) = channel();
    wal.append(vec![entry], Box::new(move |result| sender.send(result).unwrap()));
    done.recv().unwrap().unwrap();
    target
}

fn load(dir: &Path) -> StoppedStore {
    LockedDir::open(dir).unwrap().load(None, 1).unwrap()
}

fn run(target: &RestoreTarget) -> Result<(), RestoreError> {
    LockedDir::open(&target.data_dir).unwrap().finish_recovery()?;
    let store = load(&target.data_dir);
    if store.is_recovered() { Ok(()) } else { store.recover(target, txn("recovery")).map(drop) }
}

/// Returns the number of records and of stored audit rows.
fn contents(dir: &Path) -> (usize, u64) {
    let store = load(dir);
    (store.state.len(), store.open_audit_log().unwrap().reader().status().contiguous_up_to)
}

#[test]
fn a_recovery_interrupted_at_any_step_loses_nothing_and_can_be_finished() {
    let mut refused_starts = 0;
    for steps in 0.. {
        let temp = tempfile::tempdir().unwrap();
        let (dir, target) = (temp.path(), survivor(temp.path()));
        let old_genesis = load(dir).identity.genesis();
        STEPS_LEFT.set(steps);
        let result = run(&target);
        STEPS_LEFT.set(u32::MAX);
        match NodeIdentity::open(dir, CLUSTER, 1) {
            Ok(identity) if identity.genesis() == old_genesis => assert_eq!(contents(dir), (1, 0), "{steps}"),
            Ok(_) => assert_eq!(contents(dir), (2, 2), "{steps}"),
            Err(IdentityError::UnfinishedRecovery(_)) => refused_starts += 1,
            Err(error) => panic!("{steps}: {error}"),
        }

        run(&target).unwrap();
        assert_eq!(contents(dir), (2, 2), "{steps}");
        assert_ne!(NodeIdentity::open(dir, CLUSTER, 1).unwrap().genesis(), old_genesis);
        let kept = KeptData { path: dir.join("before-recovery-1"), last_entry_at: LAST_ENTRY_AT };
        assert_eq!(load(&kept.path).state.len(), 1, "{steps}");
        assert_eq!(KeptData::find(dir), Some(kept));
        if result.is_ok() {
            break;
        }
    }
    assert_eq!(refused_starts, 20);
}

#[test]
fn a_log_without_its_snapshot_is_not_taken_for_the_whole_state() {
    let temp = tempfile::tempdir().unwrap();
    survivor(temp.path());
    fs::remove_dir_all(temp.path().join("snapshots")).unwrap();
    let result = LockedDir::open(temp.path()).unwrap().load(None, 1);
    assert!(matches!(result, Err(ReadError::Corrupt { .. })), "{result:?}");
}

#[test]
fn a_quarantined_node_is_not_used_as_the_survivor() {
    let temp = tempfile::tempdir().unwrap();
    survivor(temp.path());
    fs::write(temp.path().join("quarantined"), "").unwrap();
    assert!(matches!(LockedDir::open(temp.path()).unwrap().load(None, 1), Err(ReadError::Quarantined(_))));
}
