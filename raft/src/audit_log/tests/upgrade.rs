//! The database of releases up to 0.4.0. The tests in `cli/tests/system` open data that those releases have written.

use super::super::conversion::Mirror;
use super::super::database::key;
use super::super::old_database::OldDatabase;
use super::*;
use crate::storage::disk::DiskSpace;

fn open_old(dir: &Path) -> OldDatabase {
    OldDatabase::open(&dir.join("history")).unwrap()
}

fn old_audit_log(rows: &[ChainedRow]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    open_old(dir.path()).insert(rows).unwrap();
    dir
}

/// Returns the rows that 0.4.0 would find.
fn old_rows(dir: &Path) -> Vec<ChainedRow> {
    let (database, mut rows, mut next) = (open_old(dir), Vec::new(), 0);
    while let block @ [first, ..] = database.block_from(next).unwrap().as_slice() {
        next = first.number + 1;
        rows.extend_from_slice(block);
    }
    let anchor = database.anchor().unwrap().number;
    rows.retain(|row| row.number > anchor);
    rows
}

#[test]
fn node_can_go_back_and_forth_until_the_old_database_is_deleted() {
    // Every 50th row takes several parts.
    let all = chain((0..400).map(|position| vec![7; if position % 50 == 0 { 7000 } else { 5 }]));
    let head = |number: usize| AuditLogHead { number: all[number - 1].number, hash: all[number - 1].hash };
    let dir = old_audit_log(&[&all[..150], &all[160..200]].concat());
    open_old(dir.path()).trim(head(20)).unwrap();

    let audit_log = reopen(dir.path());
    assert_eq!(
        (audit_log.reader().anchor(), audit_log.reader().first_gap(200).unwrap()),
        (head(20), Some(151..=160))
    );
    audit_log.insert_verified(all[150..160].to_vec()).unwrap();
    audit_log.append_applied(all[200..300].to_vec()).unwrap();
    audit_log.trim(head(70)).unwrap();
    tidy(&audit_log);
    drop(audit_log);
    assert_eq!(old_rows(dir.path()), all[70..300]);

    let database = open_old(dir.path());
    assert!(database.block_from(0).unwrap()[0].number > 50, "removed rows are deleted there too");
    database.insert(&all[300..]).unwrap();
    database.trim(head(140)).unwrap();
    drop(database);
    let audit_log = reopen(dir.path());
    assert_eq!(
        audit_log.reader().verify(1, 400, 999).unwrap(),
        VerifyResult { last: head(400), error: None }
    );

    audit_log.delete_old_database().unwrap();
    drop(audit_log);
    let left = files::list(&dir.path().join("history")).unwrap();
    assert!(left.iter().all(|(name, _)| name == "segments" || name == "lock"), "{left:?}");
    assert_eq!(all_rows(&reopen(dir.path())), all[140..]);
}

#[test]
fn interrupted_steps_are_finished_at_the_next_start() {
    type Crash = fn(&Path);
    let cases: [Crash; 4] = [
        // During the conversion, in the middle of a write.
        |history| {
            Segments::open(history).unwrap().append(&rows(150)).unwrap();
            let path = history.join("segments/0000000002");
            fs::write(&path, &fs::read(&path).unwrap()[..600]).unwrap();
        },
        // While the old database was deleted.
        |history| {
            drop(AuditLog::open(history).unwrap());
            fs::remove_file(history.join("db")).unwrap();
        },
        // While 0.4.0 compacted it.
        |history| {
            fs::rename(history, history.with_extension("old")).unwrap();
            fs::create_dir(history.with_extension("new")).unwrap();
        },
        // While sled wrote a snapshot.
        |history| {
            for name in ["snap.7FFFFFFFFFFFFFFF.generating", "snap.7FFFFFFFFFFFFFFF"] {
                fs::write(history.join(name), b"").unwrap();
            }
        },
    ];
    for crash in cases {
        let dir = old_audit_log(&rows(300));
        let history = dir.path().join("history");
        crash(&history);
        assert_eq!(all_rows(&reopen(dir.path())), rows(300));
        assert!(["old", "new", "damaged-1"].iter().all(|name| !history.with_extension(name).exists()));
        assert_eq!(history.join("conf").exists(), history.join("db").exists());
    }
}

#[test]
fn readable_rows_of_a_corrupt_database_are_converted() {
    let dir = old_audit_log(&rows(300));
    let database = open_old(dir.path());
    let lost = database.block_from(100).unwrap();
    database.0.parts.insert(key(lost[0].number, 0), &[0, 1, 2]).unwrap();
    database.0.sync().unwrap();
    drop(database);
    let mut left = rows(300);
    left.retain(|row| !lost.contains(row));
    assert_eq!(all_rows(&reopen(dir.path())), left);
    assert!(dir.path().join("history.damaged-1/db").exists());
    assert_eq!(old_rows(dir.path()), left);
}

#[test]
fn database_that_breaks_after_the_conversion_is_made_anew() {
    let dir = old_audit_log(&rows(100));
    drop(reopen(dir.path()));
    fs::write(dir.path().join("history/conf"), b"not sled's configuration").unwrap();
    assert_eq!(all_rows(&reopen(dir.path())), rows(100));
    assert_eq!(old_rows(dir.path()), rows(100));
}

#[test]
fn conversion_of_a_long_log_leaves_a_tenth_of_the_disk_free() {
    let dir = old_audit_log(&rows(300));
    let history = dir.path().join("history");
    let database = open_old(dir.path());
    database.0.meta.insert("complete", &(RETAINED_ROWS_MIN + 1).to_be_bytes()).unwrap();
    database.0.sync().unwrap();
    drop(database);
    files::SPACE.set(Some(DiskSpace { free_bytes: 9 << 30, total: 100 << 30 }));
    assert!(matches!(AuditLog::open(&history), Err(AuditLogError::DiskFull)));
    assert!(!history.join("segments").exists(), "0.4.0 would never free that space");
    assert_eq!(old_rows(dir.path()), rows(300));
    files::SPACE.set(Some(DiskSpace { free_bytes: 11 << 30, total: 100 << 30 }));
    assert_eq!(all_rows(&reopen(dir.path())), rows(300));
}

#[test]
fn database_that_breaks_under_load_is_left_alone_until_the_next_start() {
    let dir = old_audit_log(&rows(100));
    let history = dir.path().join("history");
    let segments = Segments::open(&history).unwrap();
    let mut mirror = Mirror::convert(&history, &segments).unwrap().unwrap();
    mirror.write::<()>(|_| Err(AuditLogError::CorruptRow(1))).unwrap();
    mirror.write(|database| database.insert(&rows(150))).unwrap();
    segments.append(&rows(150)[100..]).unwrap();
    drop((mirror, segments));
    assert_eq!(old_rows(dir.path()), rows(100));
    drop(reopen(dir.path()));
    assert_eq!(old_rows(dir.path()), rows(150));
}
