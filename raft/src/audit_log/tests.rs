use std::fs;
use std::time::Instant;

use tessera_core::record::AuditGapV1;
use tessera_core::state::txn::Revision;

use super::*;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns a valid chain of `count` rows.
fn rows(count: u64) -> Vec<ChainedRow> {
    let mut previous = [0; 32];
    (1..=count)
        .map(|number| {
            let bytes = format!("row {number}").into_bytes();
            previous = next_chain_hash(&previous, number, &bytes);
            ChainedRow { number, bytes, hash: previous }
        })
        .collect()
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

#[test]
fn long_rows_are_split_to_avoid_blob_files() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history");
    let audit_log = AuditLog::open(&path).unwrap();
    let mut previous = [0; 32];
    let long: Vec<ChainedRow> = (1..=64u64)
        .map(|number| {
            let length = 1 + 1024 * usize::try_from(number).unwrap();
            let bytes = vec![u8::try_from(number).unwrap(); length];
            previous = next_chain_hash(&previous, number, &bytes);
            ChainedRow { number, bytes, hash: previous }
        })
        .collect();
    audit_log.append(long.clone()).unwrap();
    drop(audit_log);
    let audit_log = AuditLog::open(&path).unwrap();
    assert_eq!(audit_log.reader().range(1, 64, 100).unwrap(), long);
    assert_eq!(fs::read_dir(path.join("blobs")).unwrap().count(), 0);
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
fn corrupt_row_fails_hash_check() {
    let (_dir, audit_log) = audit_log_with_rows(9);
    let reader = audit_log.reader();
    // All rows are in one block, whose last byte belongs to the last row.
    let mut value = reader.database().unwrap().rows.get(key(1, 0)).unwrap().unwrap().to_vec();
    *value.last_mut().unwrap() ^= 1;
    reader.database().unwrap().rows.insert(key(1, 0), value).unwrap();
    assert_eq!(reader.verify(1, 9, 9).unwrap().error, Some(ChainError::Modified(9)));
}

#[test]
fn packed_rows_are_readable_individually() {
    let (_dir, audit_log) = audit_log_with_rows(2000);
    let (reader, all) = (audit_log.reader(), rows(2000));
    assert!(reader.database().unwrap().rows.len() < 100, "{} keys", reader.database().unwrap().rows.len());
    for number in [1, 2, 70, 71, 999, 1000, 1001, 1999, 2000] {
        let at = usize::try_from(number).unwrap() - 1;
        assert_eq!(reader.range(number, number, 1).unwrap(), all[at..=at]);
        assert_eq!(reader.hash(number).unwrap(), Some(all[at].hash));
    }
    assert_eq!(reader.range(2001, u64::MAX, 9).unwrap(), []);
    assert_eq!(reader.range(990, 1010, 5).unwrap(), all[989..994]);
}

#[test]
fn corrupt_database_is_moved_aside() {
    let (dir, audit_log) = audit_log_with_rows(9);
    drop(audit_log);
    let path = dir.path().join("history");
    fs::write(path.join("conf"), b"not sled's configuration").unwrap();
    let audit_log = AuditLog::open(&path).unwrap();
    assert_eq!(audit_log.reader().first_gap(9).unwrap(), Some(1..=9));
    assert!(path.with_extension("damaged-1").join("conf").exists());
    audit_log.insert_verified(rows(9)).unwrap();
    assert_eq!(audit_log.reader().verify(1, 99, 99).unwrap().last, head_at(9));
}

/// sled writes a snapshot on every open. A full disk leaves that file empty, and a power failure truncates it.
#[test]
fn truncated_sled_snapshot_loses_no_rows() {
    let (dir, audit_log) = audit_log_with_rows(2000);
    drop(audit_log);
    let path = dir.path().join("history");
    for corrupt_file in ["snap.7FFFFFFFFFFFFFFF.generating", "snap.7FFFFFFFFFFFFFFF"] {
        fs::write(path.join(corrupt_file), b"").unwrap();
        let audit_log = AuditLog::open(&path).unwrap();
        assert!(!path.with_extension("damaged-1").exists(), "{corrupt_file}");
        let rows = audit_log.reader().range(1, u64::MAX, 3000).unwrap();
        assert_eq!(rows.len(), 2000, "{corrupt_file}");
        assert!(!path.join(corrupt_file).exists());
    }
}

fn size_on_disk(path: &Path) -> u64 {
    let metadata = fs::metadata(path).unwrap();
    if metadata.is_file() {
        return metadata.len();
    }
    fs::read_dir(path).unwrap().map(|entry| size_on_disk(&entry.unwrap().path())).sum()
}

#[test]
fn restart_reclaims_space_of_removed_rows() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history");
    let audit_log = AuditLog::open(&path).unwrap();
    let (mut all, mut hash) = (Vec::new(), ChainHash::default());
    for number in 1..=6000 {
        let bytes = Sha256::digest(hash).repeat(64);
        hash = next_chain_hash(&hash, number, &bytes);
        all.push(ChainedRow { number, bytes, hash });
    }
    for rows in all.chunks(1000) {
        audit_log.insert_verified(rows.to_vec()).unwrap();
    }
    let last = all[5499].clone();
    audit_log.trim(AuditLogHead { number: last.number, hash: last.hash }).unwrap();
    audit_log.flush().unwrap();
    drop(audit_log);
    let before = size_on_disk(&path);
    let audit_log = AuditLog::open(&path).unwrap();
    let left = audit_log.reader().range(1, u64::MAX, 6000).unwrap();
    assert_eq!(left, all[5500..]);
    assert_eq!(audit_log.reader().verify(1, 6000, 9000).unwrap().error, None);
    drop(audit_log);
    assert!(size_on_disk(&path) < before / 2, "{} of {before} bytes", size_on_disk(&path));
    assert!(!dir.path().join("history.new").exists() && !dir.path().join("history.old").exists());
    // Simulate a crash during the swap.
    fs::rename(&path, dir.path().join("history.old")).unwrap();
    fs::create_dir(dir.path().join("history.new")).unwrap();
    let audit_log = AuditLog::open(&path).unwrap();
    assert_eq!(audit_log.reader().range(1, u64::MAX, 6000).unwrap(), all[5500..]);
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
fn trimmed_audit_log_verifies_from_anchor() {
    let (dir, audit_log) = audit_log_with_rows(2000);
    let all = rows(2000);
    audit_log.trim(head_at(1234)).unwrap();
    let reader = audit_log.reader();
    assert_eq!(reader.anchor(), head_at(1234));
    assert_eq!(reader.range(1, u64::MAX, 3000).unwrap(), all[1234..]);
    assert_eq!(reader.first_gap(2000).unwrap(), None);
    assert_eq!(reader.verify(1, 2000, 5000).unwrap(), VerifyResult { last: head_at(2000), error: None });
    wait_for("the old rows are deleted", || {
        reader.database().unwrap().rows.iter().keys().all(|key| row_number(&key.unwrap()).unwrap() > 1234)
    });
    // Simulate log replay: removed rows stay removed, and the rest are skipped as duplicates.
    audit_log.append(all).unwrap();
    audit_log.append(rows(2001)[2000..].to_vec()).unwrap();
    // Trimming the audit log to an earlier position than before has no effect.
    audit_log.trim(head_at(50)).unwrap();
    drop((audit_log, reader));
    let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
    let reader = audit_log.reader();
    assert_eq!((reader.anchor(), reader.tail().unwrap()), (head_at(1234), head_at(2001)));
    assert_eq!(reader.range(1, u64::MAX, 3000).unwrap(), rows(2001)[1234..]);
    assert_eq!(reader.status(), AuditLogStatus { contiguous_up_to: 2001, ..AuditLogStatus::default() });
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
    let (_dir, audit_log) = audit_log_with_rows(2000);
    let reader = audit_log.reader();
    let verify_error = |reader: &RowReader| reader.verify(1, 2000, 5000).unwrap().error;
    assert_eq!(verify_error(&reader), None);
    let block_of = |number: u64| {
        let key =
            reader.database().unwrap().rows.range(..=key(number, u16::MAX)).next_back().unwrap().unwrap().0;
        (row_number(&key).unwrap(), key)
    };
    let (first, block) = block_of(1000);
    let good = reader.database().unwrap().rows.get(&block).unwrap().unwrap();

    // Modify the last byte of the block's first row.
    let mut value = good.to_vec();
    let length = "row ".len() + first.to_string().len();
    value[2 + 32 + 4 + length - 1] ^= 1;
    reader.database().unwrap().rows.insert(&block, value).unwrap();
    assert_eq!(verify_error(&reader), Some(ChainError::Modified(first)));
    assert_eq!(reader.verify(1, first - 1, 5000).unwrap().error, None);

    // Swap the first two rows of the block.
    let mut rows = reader.range(first, first + 1, 2).unwrap();
    rows.reverse();
    let mut value = good.to_vec();
    let mut at = 2;
    for row in [&rows[0], &rows[1]] {
        value[at..at + 32].copy_from_slice(&row.hash);
        value[at + 32 + 4..at + 32 + 4 + row.bytes.len()].copy_from_slice(&row.bytes);
        at += 32 + 4 + row.bytes.len();
    }
    reader.database().unwrap().rows.insert(&block, value).unwrap();
    assert_eq!(verify_error(&reader), Some(ChainError::Modified(first)));

    // Truncate the block.
    reader.database().unwrap().rows.insert(&block, &good[..good.len() - 1]).unwrap();
    assert_eq!(verify_error(&reader), Some(ChainError::Unreadable(first)));

    // Delete the block.
    reader.database().unwrap().rows.remove(&block).unwrap();
    assert_eq!(verify_error(&reader), Some(ChainError::Missing(first)));
    reader.database().unwrap().rows.insert(&block, good).unwrap();
    assert_eq!(verify_error(&reader), None);
    assert_eq!(reader.verify(1, 2001, 5000).unwrap().error, Some(ChainError::Missing(2001)));

    // Verify incrementally.
    let part = reader.verify(1, 2000, 700).unwrap();
    assert_eq!(part, VerifyResult { last: head_at(700), error: None });
    assert_eq!(reader.verify(701, 2000, 5000).unwrap(), VerifyResult { last: head_at(2000), error: None });
}

/// Makes syncing and reopening fail until the returned file is deleted.
fn break_storage(dir: &Path) -> std::path::PathBuf {
    let blobs = dir.join("history/blobs");
    fs::remove_dir(&blobs).unwrap();
    fs::write(&blobs, b"").unwrap();
    blobs
}

#[test]
fn rows_that_could_not_be_written_are_stored_once_the_disk_works() {
    let (dir, audit_log) = audit_log_with_rows(10);
    let (reader, all, synced) = (audit_log.reader(), rows(30), dir.path().join("synced"));
    fs::copy(dir.path().join("history/db"), &synced).unwrap();
    let obstacle = break_storage(dir.path());
    audit_log.append(all[10..20].to_vec()).unwrap();
    assert!(audit_log.flush().is_err());
    audit_log.append(all[20..].to_vec()).unwrap();
    assert!(matches!(audit_log.flush(), Err(AuditLogError::Unwritable(_))));
    // Whatever was not synced is gone.
    fs::rename(synced, dir.path().join("history/db")).unwrap();
    fs::remove_file(obstacle).unwrap();
    wait_for("the writer recovers", || audit_log.flush().is_ok());
    assert_eq!((reader.range(1, 99, 99).unwrap(), reader.status().contiguous_up_to), (all, 30));
}

#[test]
fn writer_gives_up_before_unwritten_rows_exhaust_memory() {
    let (dir, audit_log) = audit_log_with_rows(1);
    break_storage(dir.path());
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

    let obstacle = break_storage(dir.path());
    audit_log.append(rows(2)).unwrap();
    assert!(build().unwrap_err().is_transient());
    assert!(receiver.finish().unwrap_err().is_transient());
    assert_eq!(snapshots.list().unwrap(), []);
    fs::remove_file(obstacle).unwrap();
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

/// Returns the segment of sled's file that was written last.
fn newest_segment(file: &[u8]) -> &[u8] {
    const SEGMENT_BYTES: usize = 512 * 1024;
    // The header has a checksum, and then the masked position in sled's log. That of a free segment is zeroed.
    let position = |segment: &&[u8]| i64::from_le_bytes(segment[4..12].try_into().unwrap()) ^ i64::MAX;
    file.chunks(SEGMENT_BYTES).filter(|segment| position(segment) != i64::MAX).max_by_key(position).unwrap()
}

/// Returns a directory with a database in which `text` is corrupt, but which sled still opens.
fn database_with_corrupt_page(all: &[ChainedRow], text: &[u8]) -> tempfile::TempDir {
    for _ in 0..20 {
        let (dir, audit_log) = audit_log_with_rows(0);
        let path = dir.path().join("history");
        all.chunks(500).for_each(|rows| audit_log.insert_verified(rows.to_vec()).unwrap());
        drop(audit_log);
        // sled checks what was written since it was last opened, and its newest segment.
        drop(AuditLog::open(&path).unwrap());
        let mut bytes = fs::read(path.join("db")).unwrap();
        // Its cleaner sometimes moves an old page there.
        if newest_segment(&bytes).windows(text.len()).any(|window| window == text) {
            continue;
        }
        let copies: Vec<_> = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(text)).collect();
        copies.into_iter().for_each(|at| bytes[at] ^= 1);
        fs::write(path.join("db"), bytes).unwrap();
        return dir;
    }
    panic!("the text is always in the newest segment");
}

#[tokio::test(flavor = "multi_thread")]
async fn corrupt_page_is_noticed_and_costs_only_its_own_rows() {
    let all = rows(20_000);
    let dir = database_with_corrupt_page(&all, b"row 5000");
    let path = dir.path().join("history");

    let audit_log = Arc::new(AuditLog::open(&path).unwrap());
    let reader = audit_log.reader();
    let error = reader.verify(1, 20_000, usize::MAX).unwrap().error;
    assert!(matches!(error, Some(ChainError::Unreadable(3500..=5000))), "{error:?}");
    tokio::spawn(audit_log.clone().scrub_periodically());
    wait_for("the database is rewritten", || {
        path.with_extension("damaged-1").exists() && reader.problem().is_none()
    });
    let missing = reader.first_gap(20_000).unwrap().unwrap();
    assert!(missing.contains(&5000) && missing.end() - missing.start() < 2000, "{missing:?}");
    audit_log.insert_verified(all.into_iter().filter(|row| missing.contains(&row.number)).collect()).unwrap();
    wait_for("all rows are back", || reader.status().contiguous_up_to == 20_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_disappear_are_reported_as_missing() {
    let (_dir, audit_log) = audit_log_with_rows(2000);
    let reader = audit_log.reader();
    reader.database().unwrap().rows.remove(key(1, 0)).unwrap();
    tokio::spawn(Arc::new(audit_log).scrub_periodically());
    wait_for("the rows are missed", || reader.first_gap(2000).unwrap().is_some());
    assert_eq!(reader.status().chain_mismatches, 1);
}
