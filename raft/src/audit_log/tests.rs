use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use tessera_core::record::AuditGapV1;
use tessera_core::state::txn::Revision;

use super::*;

mod damage;
mod upgrade;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

fn chain(contents: impl IntoIterator<Item = Vec<u8>>) -> Vec<ChainedRow> {
    let mut previous = [0; 32];
    let chain_next = |(number, bytes): (u64, Vec<u8>)| {
        previous = next_chain_hash(&previous, number, &bytes);
        ChainedRow { number, bytes, hash: previous }
    };
    (1..).zip(contents).map(chain_next).collect()
}

/// Returns a valid chain of `count` rows.
fn rows(count: u64) -> Vec<ChainedRow> {
    chain((1..=count).map(|number| format!("row {number}").into_bytes()))
}

fn audit_log_with_rows(count: u64) -> (tempfile::TempDir, AuditLog) {
    let dir = tempfile::tempdir().unwrap();
    let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
    audit_log.append(rows(count)).unwrap();
    audit_log.flush().unwrap();
    (dir, audit_log)
}

/// The expected hash was computed with `(head -c 39 /dev/zero; printf '\001row 1') | openssl dgst -sha256`.
#[test]
fn first_hash_matches_openssl() {
    let expected = "ba9309d51cd521d53a810a9374b9860d75d607c9956fa412edb7d4b8bdd0b95c";
    let hash: String = rows(1)[0].hash.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hash, expected);
}

#[test]
fn rows_survive_reopening_and_are_appended_once() {
    let (dir, audit_log) = audit_log_with_rows(20);
    audit_log.append(rows(25)).unwrap();
    drop(audit_log);
    let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
    let reader = audit_log.reader();
    assert_eq!(reader.range(1, u64::MAX, 100).unwrap(), rows(25));
    assert_eq!(reader.range(3, 9, 2).unwrap(), rows(4)[2..]);
    assert_eq!(reader.tail().unwrap(), AuditLogHead { number: 25, hash: rows(25)[24].hash });
    assert_eq!(reader.verify(1, 99, 99).unwrap().last, head_at(25));
    assert_eq!(reader.first_gap(25).unwrap(), None);
    assert_eq!(reader.first_gap(30).unwrap(), Some(26..=30));
    assert_eq!(reader.status(), AuditLogStatus { contiguous_up_to: 25, ..AuditLogStatus::default() });
}

#[test]
fn chain_mismatch_is_reported_and_not_stored() {
    let (_dir, audit_log) = audit_log_with_rows(5);
    let mut other = rows(6);
    other[4].bytes = b"changed".to_vec();
    audit_log.append(vec![other[4].clone()]).unwrap();
    let mut wrong_hash = other[5].clone();
    wrong_hash.hash[0] ^= 1;
    audit_log.append(vec![wrong_hash]).unwrap();
    audit_log.flush().unwrap();
    let reader = audit_log.reader();
    assert_eq!(reader.range(1, 9, 9).unwrap(), rows(5));
    let status = reader.status();
    assert_eq!((status.chain_mismatches, status.failures), (2, 0));
}

#[test]
fn gaps_are_filled_only_with_valid_rows() {
    let (_dir, audit_log) = audit_log_with_rows(0);
    let all = rows(30);
    audit_log.append(all[..10].to_vec()).unwrap();
    audit_log.append(all[15..20].to_vec()).unwrap();
    audit_log.flush().unwrap();
    let reader = audit_log.reader();
    assert_eq!(reader.first_gap(30).unwrap(), Some(11..=15));
    assert_eq!(reader.verify(1, 99, 99).unwrap().last, head_at(10));

    let error = audit_log.insert_verified(all[12..15].to_vec()).unwrap_err();
    assert!(matches!(error, AuditLogError::Unverifiable(13)), "{error}");

    // A forged row with a recomputed hash still chains correctly to the previous row, but the next row no longer chains
    // to it.
    let mut forged = all[10..15].to_vec();
    forged[4].bytes = b"forged".to_vec();
    forged[4].hash = next_chain_hash(&forged[3].hash, 15, &forged[4].bytes);
    let error = audit_log.insert_verified(forged).unwrap_err();
    assert!(matches!(error, AuditLogError::ChainMismatch(15)), "{error}");
    assert_eq!(reader.first_gap(30).unwrap(), Some(11..=15), "no row of a rejected batch may be stored");

    audit_log.insert_verified(all[10..15].to_vec()).unwrap();
    assert_eq!(reader.first_gap(30).unwrap(), Some(21..=30));
    audit_log.insert_verified(all[20..].to_vec()).unwrap();
    assert_eq!(reader.first_gap(30).unwrap(), None);
    assert_eq!(reader.verify(1, 99, 99).unwrap().last, head_at(30));
}

fn segment_path(dir: &Path, segment: u64) -> PathBuf {
    dir.join(format!("history/segments/{segment:010x}"))
}

fn reopen(dir: &Path) -> AuditLog {
    AuditLog::open(&dir.join("history")).unwrap()
}

fn all_rows(audit_log: &AuditLog) -> Vec<ChainedRow> {
    audit_log.reader().range(1, u64::MAX, usize::MAX).unwrap()
}

/// Does at once what the writer does step by step.
fn tidy(audit_log: &AuditLog) {
    let work = |store: &mut RowStore| {
        while store.tidy()? {}
        Ok(())
    };
    audit_log.write(work).unwrap();
}

/// The bytes were computed with Python's `struct`, `zlib.crc32` and `hashlib`, with LZ4 blocks of literals only.
#[test]
fn stored_format_stays_readable() {
    let manifest =
        "7e01120007e77e9e2300000001ba9309d51cd521d53a810a9374b9860d75d607c9956fa412edb7d4b8bdd0b95c0100";
    let table_and_row_2 = "7e011100ecbe008a040000000102023b7e0110008ff334e62f0000000202292bf01a44ad262c2d2d09673787f1dc8b63\
        06f22e16535473d0ef4309a59e99a77ed0e500000005726f772032";
    let appended_row_3 = "7e011000bcfff2682f0000000303292bf01a4009dca93f25ac6c728f968aaf84886665c6a7ab193c4a0b58992e3920af\
        f3f000000005726f772033";
    let unhex = |text: &str| -> Vec<u8> {
        (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
    };
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir_all(dir.path().join("history/segments")).unwrap();
    fs::write(dir.path().join("history/segments/manifest"), unhex(manifest)).unwrap();
    fs::write(segment_path(dir.path(), 0), [unhex(table_and_row_2), unhex(appended_row_3)].concat()).unwrap();
    let audit_log = reopen(dir.path());
    assert_eq!((audit_log.reader().anchor(), all_rows(&audit_log)), (head_at(1), rows(3).split_off(1)));
    assert!(!audit_log.reader.segments.is_damaged(0));
}

#[test]
fn applied_rows_are_readable_at_once_and_stored_on_a_flush() {
    let (dir, audit_log) = audit_log_with_rows(5);
    let (reader, all) = (audit_log.reader(), rows(10));
    audit_log.append_applied(all[5..8].to_vec()).unwrap();
    assert_eq!((all_rows(&audit_log), reader.status().contiguous_up_to), (rows(8), 8));
    // A row that does not continue the chain gets the full check, and so do replayed ones.
    audit_log.append_applied(vec![ChainedRow { hash: [1; 32], ..all[8].clone() }]).unwrap();
    audit_log.append_applied(all.clone()).unwrap();
    audit_log.drain().unwrap();
    assert_eq!((reader.status().chain_mismatches, reader.status().contiguous_up_to), (1, 10));
    assert_eq!(reader.segments.last_row(), 5);
    audit_log.flush().unwrap();
    let stored = Segments::open(&dir.path().join("history")).unwrap();
    assert_eq!(stored.range(1, 99, 99).unwrap(), all);
}

#[test]
fn enough_applied_rows_are_stored_without_a_flush() {
    let (_dir, audit_log) = audit_log_with_rows(0);
    let all = chain([vec![1], vec![2; SYNC_BYTES]]);
    all.iter().for_each(|row| audit_log.append_applied(vec![row.clone()]).unwrap());
    let segments = &audit_log.reader.segments;
    wait_for("the rows are stored", || segments.last_row() == 2);
    assert!(segments.bytes() < SYNC_BYTES as u64 / 10, "the rows are compressed");
    assert_eq!(segments.range(1, 2, 2).unwrap(), all);
}

#[test]
fn open_waits_for_directory_lock() {
    let (dir, audit_log) = audit_log_with_rows(3);
    let path = dir.path().join("history");
    let lock_thread = std::thread::spawn(move || {
        std::thread::park_timeout(Duration::from_millis(200));
        drop(audit_log);
    });
    let reopened = AuditLog::open(&path).unwrap();
    assert_eq!(reopened.reader().range(1, 9, 9).unwrap(), rows(3));
    lock_thread.join().unwrap();
}

#[test]
fn packed_rows_are_readable_individually() {
    let (_dir, audit_log) = audit_log_with_rows(200);
    let (reader, all) = (audit_log.reader(), rows(200));
    for row in &all {
        assert_eq!(reader.range(row.number, row.number, 1).unwrap(), std::slice::from_ref(row));
        assert_eq!(reader.hash(row.number).unwrap(), Some(row.hash));
    }
    assert_eq!(reader.range(201, u64::MAX, 9).unwrap(), []);
    assert_eq!(reader.range(62, 100, 5).unwrap(), all[61..66]);
}

fn head_at(number: u64) -> AuditLogHead {
    AuditLogHead { number, hash: rows(number).last().unwrap().hash }
}

fn wait_for(description: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + TEST_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "{description}");
        std::thread::park_timeout(Duration::from_millis(5));
    }
}

#[test]
fn trimmed_rows_leave_the_disk_and_the_rest_verifies_from_the_anchor() {
    let (dir, audit_log) = audit_log_with_rows(300);
    let all = rows(300);
    audit_log.trim(head_at(150)).unwrap();
    let reader = audit_log.reader();
    assert_eq!(reader.anchor(), head_at(150));
    assert_eq!(all_rows(&audit_log), all[150..]);
    assert_eq!(reader.first_gap(300).unwrap(), None);
    assert_eq!(reader.verify(1, 300, 5000).unwrap(), VerifyResult { last: head_at(300), error: None });
    wait_for("the old rows are deleted", || reader.segments.range(1, 150, 1).unwrap().is_empty());
    assert!(!segment_path(dir.path(), 0).exists() && !segment_path(dir.path(), 1).exists());
    let boundary = fs::read(segment_path(dir.path(), 2)).unwrap();
    let has = |number: usize| boundary.windows(32).any(|window| window == all[number - 1].hash);
    assert!(!has(150) && has(151));
    // Simulate log replay: removed rows stay removed, and the rest are skipped as duplicates.
    audit_log.append(all).unwrap();
    audit_log.append(rows(301)[300..].to_vec()).unwrap();
    // Trimming the audit log to an earlier position than before has no effect.
    audit_log.trim(head_at(50)).unwrap();
    drop((audit_log, reader));
    let audit_log = reopen(dir.path());
    let reader = audit_log.reader();
    assert_eq!((reader.anchor(), reader.tail().unwrap()), (head_at(150), head_at(301)));
    assert_eq!(all_rows(&audit_log), rows(301)[150..]);
    assert_eq!(reader.status(), AuditLogStatus { contiguous_up_to: 301, ..AuditLogStatus::default() });
}

#[test]
fn trim_that_a_crash_interrupted_is_finished() {
    let (dir, audit_log) = audit_log_with_rows(200);
    drop(audit_log);
    Segments::open(&dir.path().join("history")).unwrap().set_anchor(head_at(150)).unwrap();
    fs::write(dir.path().join("history/segments/new"), b"half a segment").unwrap();
    let audit_log = reopen(dir.path());
    assert_eq!(all_rows(&audit_log), rows(200)[150..]);
    wait_for("the old rows are deleted", || audit_log.reader.segments.range(1, 150, 1).unwrap().is_empty());
    assert_eq!(audit_log.reader().status().chain_mismatches, 0);
}

#[test]
fn empty_audit_log_resumes_chain_at_anchor() {
    let (_dir, audit_log) = audit_log_with_rows(0);
    let all = rows(30);
    audit_log.trim(head_at(20)).unwrap();
    assert_eq!(audit_log.reader().tail().unwrap(), head_at(20));
    assert_eq!(audit_log.reader().first_gap(30).unwrap(), Some(21..=30));
    let error = audit_log.insert_verified(all[24..].to_vec()).unwrap_err();
    assert!(matches!(error, AuditLogError::Unverifiable(25)), "{error}");
    audit_log.insert_verified(all[18..].to_vec()).unwrap();
    assert_eq!(audit_log.reader().range(1, 99, 99).unwrap(), all[20..]);
    assert_eq!(audit_log.reader().verify(1, 99, 99).unwrap().last, head_at(30));
    // Trim all rows.
    audit_log.trim(head_at(30)).unwrap();
    assert_eq!(audit_log.reader().range(1, 99, 99).unwrap(), []);
    audit_log.append(rows(31)[30..].to_vec()).unwrap();
    audit_log.flush().unwrap();
    assert_eq!(audit_log.reader().verify(1, 99, 99).unwrap().last, head_at(31));
}

#[test]
fn mismatched_anchor_removes_nothing() {
    let (_dir, audit_log) = audit_log_with_rows(9);
    let wrong = AuditLogHead { number: 5, hash: [1; 32] };
    for _ in 0..2 {
        let error = audit_log.trim(wrong).unwrap_err();
        assert!(matches!(error, AuditLogError::ChainMismatch(5)), "{error}");
    }
    let reader = audit_log.reader();
    assert_eq!(reader.range(1, 9, 9).unwrap(), rows(9));
    assert_eq!(reader.status().chain_mismatches, 1);
}

#[test]
fn verification_reports_first_bad_row() {
    type Change = fn(&mut Vec<ChainedRow>);
    let cases: [(Change, _); 4] = [
        (|rows| rows[69].bytes[0] ^= 1, ChainError::Modified(70)),
        (
            |rows| {
                (rows[69], rows[70]) = (
                    ChainedRow { number: 70, ..rows[70].clone() },
                    ChainedRow { number: 71, ..rows[69].clone() },
                );
            },
            ChainError::Modified(70),
        ),
        (|rows| drop(rows.remove(69)), ChainError::Missing(70)),
        (|rows| rows.truncate(99), ChainError::Missing(100)),
    ];
    for (change, expected) in cases {
        let (dir, mut stored) = (tempfile::tempdir().unwrap(), rows(100));
        change(&mut stored);
        Segments::open(&dir.path().join("history")).unwrap().append(&stored).unwrap();
        let reader = reopen(dir.path()).reader();
        assert_eq!(reader.verify(1, 100, 5000).unwrap().error, Some(expected));
        // Verify incrementally.
        assert_eq!(reader.verify(1, 100, 30).unwrap(), VerifyResult { last: head_at(30), error: None });
        assert_eq!(reader.verify(31, 69, 5000).unwrap(), VerifyResult { last: head_at(69), error: None });
    }
}

/// Makes reading and writing fail until the returned function is called.
fn break_storage(dir: &Path) -> impl FnOnce() + use<> {
    let (segments, moved) = (dir.join("history/segments"), dir.join("moved"));
    fs::rename(&segments, &moved).unwrap();
    fs::write(&segments, b"").unwrap();
    move || {
        fs::remove_file(&segments).unwrap();
        fs::rename(moved, segments).unwrap();
    }
}

#[test]
fn rows_that_could_not_be_written_are_stored_once_the_disk_works() {
    let (dir, audit_log) = audit_log_with_rows(10);
    let (reader, all) = (audit_log.reader(), rows(30));
    let mend = break_storage(dir.path());
    audit_log.append_applied(all[10..20].to_vec()).unwrap();
    assert!(audit_log.flush().is_err());
    assert_eq!(reader.problem(), Some(AuditProblem::Unwritable));
    // These cannot even be checked, because the first is a replay.
    audit_log.append_applied(all[4..].to_vec()).unwrap();
    assert!(audit_log.flush().is_err());
    mend();
    wait_for("the writer recovers", || reader.problem().is_none());
    assert_eq!((reader.segments.range(1, 99, 99).unwrap(), reader.status().contiguous_up_to), (all, 30));
}

#[test]
fn writer_gives_up_before_unwritten_rows_exhaust_memory() {
    let (dir, audit_log) = audit_log_with_rows(1);
    let _mend = break_storage(dir.path());
    audit_log.append(rows(20_000)).unwrap();
    wait_for("the writer exits", || !audit_log.is_running());
    assert!(matches!(audit_log.flush(), Err(AuditLogError::Closed)));
}

#[test]
fn no_snapshot_is_built_or_received_while_rows_are_not_durable() {
    use crate::snapshot::SnapshotDir;
    let (dir, audit_log) = audit_log_with_rows(1);
    let audit_log = Arc::new(audit_log);
    let snapshots =
        SnapshotDir::open(&dir.path().join("snapshots"), crate::format::ids::ClusterId(7)).unwrap();
    let snapshots = snapshots.waiting_for(&audit_log);
    let build =
        || crate::snapshot::state_snapshot::store(&snapshots, &Default::default(), None, &Default::default());
    let (file, mut receiver) = (build().unwrap().path, snapshots.receive().unwrap());
    receiver.push(&fs::read(&file).unwrap()).unwrap();
    fs::remove_file(file).unwrap();

    let mend = break_storage(dir.path());
    audit_log.append(rows(2)).unwrap();
    assert!(build().unwrap_err().is_transient());
    assert!(receiver.finish().unwrap_err().is_transient());
    assert_eq!(snapshots.list().unwrap(), []);
    mend();
    wait_for("a snapshot is built", || build().is_ok());
}

/// Returns the record that rows 11 to 20 are lost.
fn recorded_gap() -> Gaps {
    let (previous_hash, next_digest) = (head_at(10).hash, rows(21)[20].digest());
    let gap = AuditGapV1 { first: 11, last: 20, previous_hash, next_digest, ..AuditGapV1::default() };
    Gaps { revision: Revision(1), list: Arc::new(vec![gap]) }
}

#[test]
fn recorded_gap_hides_no_change_next_to_it() {
    type Change = fn(&mut Vec<ChainedRow>);
    let cases: [(Change, _); 6] = [
        (|_| {}, None),
        (|rows| rows.push(ChainedRow { number: 15, bytes: b"planted".to_vec(), hash: [0; 32] }), None),
        (|rows| drop(rows.remove(9)), Some(ChainError::Missing(10))),
        (|rows| drop(rows.remove(10)), Some(ChainError::Missing(21))),
        (|rows| rows[10].bytes.push(0), Some(ChainError::Modified(21))),
        (
            |rows| {
                rows[9] =
                    ChainedRow { number: 10, bytes: vec![1], hash: next_chain_hash(&rows[8].hash, 10, &[1]) }
            },
            Some(ChainError::GapMismatch(10)),
        ),
    ];
    for (change, expected) in cases {
        let (_dir, audit_log) = audit_log_with_rows(0);
        let mut stored = [&rows(10), &rows(30)[20..]].concat();
        change(&mut stored);
        audit_log.append(stored).unwrap();
        audit_log.drain().unwrap();
        audit_log.set_gaps(recorded_gap());
        assert_eq!(audit_log.reader().verify(1, 30, 99).unwrap().error, expected);
        assert_eq!(audit_log.reader().range(11, 20, 99).unwrap(), []);
    }
}

#[test]
fn only_the_pinned_row_can_be_fetched_after_a_gap() {
    let (_dir, audit_log) = audit_log_with_rows(10);
    audit_log.set_gaps(recorded_gap());
    assert_eq!(audit_log.reader().first_gap(30).unwrap(), Some(21..=30));
    let mut forged = rows(30).split_off(20);
    forged[0].bytes.push(0);
    assert!(matches!(audit_log.insert_verified(forged), Err(AuditLogError::ChainMismatch(21))));
    audit_log.insert_verified(rows(30).split_off(20)).unwrap();
    assert_eq!(audit_log.reader().status().contiguous_up_to, 30);
}
