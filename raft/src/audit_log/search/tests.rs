//! Compares indexed search with a full scan. Segments are small in tests, so a few hundred rows fill several.

use std::{fs, ops::Range, path::Path};

use tessera_core::audit::search::{Pattern, RowKind, timestamp};
use tessera_core::audit::{AuditLogRow, AuditRowV1, ReportRowV1};

use super::*;
use crate::audit_log::index_store::IndexStore;
use crate::audit_log::row_store::RowStore;
use crate::audit_log::{AuditLog, AuditLogHead, ChainedRow, chain_row};
use crate::format::codec;

const ROWS: u64 = 500;
const START_MS: u64 = 1_795_293_000_000;

fn sample_audit_row(number: u64) -> AuditRowV1 {
    AuditRowV1 {
        at: UnixMillis(START_MS + number * 3_600_000),
        action: if number.is_multiple_of(3) { "admin/init" } else { "validate/check" }.into(),
        success: !number.is_multiple_of(5),
        user: format!("user{}", number % 40).into(),
        serial: format!("H{number}").into(),
        info: format!("info {}", number % 7).into(),
        ..AuditRowV1::default()
    }
}

fn row(number: u64) -> AuditLogRow {
    if number.is_multiple_of(50) {
        let at = sample_audit_row(number).at;
        AuditLogRow::Report(ReportRowV1 {
            at,
            status: "total".into(),
            count: number,
            ..ReportRowV1::default()
        })
    } else {
        AuditLogRow::Audit(sample_audit_row(number))
    }
}

fn rows(numbers: Range<u64>) -> Vec<ChainedRow> {
    let mut previous = [0; 32];
    let all = (1..numbers.end).map(|number| {
        previous = chain_row(&previous, number, &row(number)).unwrap();
        ChainedRow { number, bytes: codec::encode_plain(&row(number)).unwrap(), hash: previous }
    });
    all.skip_while(|row| row.number < numbers.start).collect()
}

fn open(dir: &Path) -> AuditLog {
    AuditLog::open(&dir.join("history")).unwrap()
}

fn populated_audit_log(dir: &Path) -> AuditLog {
    let audit_log = open(dir);
    audit_log.append(rows(1..ROWS + 1)).unwrap();
    audit_log.drain().unwrap();
    audit_log
}

fn like(column: Column, pattern: &str) -> Condition {
    Condition { column, any_of: vec![Pattern::from_like_pattern(pattern)] }
}

/// Returns the numbers of the matching audit rows, starting at `first`.
fn expected_rows(first: u64, predicate: impl Fn(u64, &AuditRowV1) -> bool) -> Vec<u64> {
    (first..=ROWS)
        .filter(|number| !number.is_multiple_of(50) && predicate(*number, &sample_audit_row(*number)))
        .collect()
}

/// Checks a set of searches against a full scan.
#[track_caller]
fn check(reader: &RowReader, first: u64) {
    type Predicate = fn(u64, &AuditRowV1) -> bool;
    let cases: [(Vec<Condition>, bool, Predicate); 8] = [
        (vec![], false, |_, _| true),
        (vec![like(Column::User, "USER7")], false, |number, _| number % 40 == 7),
        (vec![like(Column::User, "user1%"), like(Column::Action, "admin/%")], false, |_, row| {
            row.user.starts_with("user1") && row.action.starts_with("admin/")
        }),
        (vec![like(Column::User, "user1"), like(Column::Success, "0")], true, |_, row| {
            &*row.user == "user1" || !row.success
        }),
        (vec![like(Column::Number, "77")], false, |number, _| number == 77),
        (vec![like(Column::Number, "%77")], false, |number, _| number % 100 == 77),
        (vec![like(Column::Date, "2026-11-2_T1%")], false, |_, row| {
            let date = timestamp(row.at);
            date.starts_with("2026-11-2") && date.get(10..12) == Some("T1")
        }),
        (vec![like(Column::LogLevel, "WARN")], false, |_, _| false),
    ];
    for (conditions, any, predicate) in cases {
        let query = Query { conditions, match_any: any, ..Query::default() };
        let numbers = expected_rows(first, predicate);
        let total = u64::try_from(numbers.len()).unwrap();
        let found = reader.search(&query, ROWS).unwrap();
        assert_eq!(found, SearchResult { total, row_numbers: numbers.clone() }, "{:?}", query.conditions);
        let page = Query { descending: true, skip: 3, take: 5, ..query };
        let last = numbers.into_iter().rev().skip(3).take(5).collect();
        assert_eq!(reader.search(&page, ROWS).unwrap(), SearchResult { total, row_numbers: last });
    }
}

#[test]
fn search_matches_full_scan() {
    let dir = tempfile::tempdir().unwrap();
    let audit_log = populated_audit_log(dir.path());
    check(&audit_log.reader(), 1);
    // Simulate log replay.
    audit_log.append(rows(200..ROWS + 1)).unwrap();
    audit_log.drain().unwrap();
    check(&audit_log.reader(), 1);
    let reports = Query { kind: RowKind::Report, ..Query::default() };
    assert_eq!(
        audit_log.reader().search(&reports, 120).unwrap(),
        SearchResult { total: 2, row_numbers: vec![50, 100] }
    );
    let written = sample_audit_row(10).at..sample_audit_row(13).at;
    let found = audit_log.reader().search(&Query { time_range: written, ..Query::default() }, ROWS).unwrap();
    assert_eq!(found.row_numbers, [10, 11, 12]);
}

#[test]
fn filter_combines_with_conditions() {
    let dir = tempfile::tempdir().unwrap();
    let audit_log = populated_audit_log(dir.path());
    let is = |column, pattern| Filter::Is(like(column, pattern));
    // The filter matches user1 and user2, and the conditions match user1 and user3, so only user1 remains.
    let filter = Filter::All(vec![
        Filter::Any(vec![is(Column::User, "user1"), is(Column::User, "user2")]),
        Filter::negate(is(Column::Info, "info 3")),
    ]);
    let conditions = vec![like(Column::User, "user1"), like(Column::User, "user3")];
    let query = Query { conditions, match_any: true, filter, ..Query::default() };
    let numbers = expected_rows(1, |_, row| &*row.user == "user1" && &*row.info != "info 3");
    assert_eq!(audit_log.reader().search(&query, ROWS).unwrap().row_numbers, numbers);
    let none = Query { filter: Filter::Any(Vec::new()), ..Query::default() };
    assert_eq!(audit_log.reader().search(&none, ROWS).unwrap(), SearchResult::default());
}

#[test]
fn sorts_by_text_column() {
    let dir = tempfile::tempdir().unwrap();
    let audit_log = populated_audit_log(dir.path());
    let mut all = expected_rows(1, |_, _| true);
    all.sort_by_key(|number| (sample_audit_row(*number).user, *number));
    for (skip, take) in [(0, 10), (120, 7), (0, u64::MAX), (1000, 5)] {
        let query = Query { sort: Column::User, skip, take, ..Query::default() };
        let page = |all: &mut dyn Iterator<Item = u64>| -> Vec<u64> {
            all.skip(usize::try_from(skip).unwrap()).take(usize::try_from(take).unwrap()).collect()
        };
        let found = audit_log.reader().search(&query, ROWS).unwrap();
        assert_eq!(found.row_numbers, page(&mut all.iter().copied()));
        let query = Query { descending: true, ..query };
        let found = audit_log.reader().search(&query, ROWS).unwrap();
        assert_eq!(found.row_numbers, page(&mut all.iter().rev().copied()));
    }
}

#[test]
fn index_respects_retention_and_is_purged_of_removed_rows() {
    let dir = tempfile::tempdir().unwrap();
    // No indexer thread runs, so the steps come in this order.
    let mut store = RowStore::open(&dir.path().join("history")).unwrap();
    store.accept(&rows(1..ROWS + 1), true).unwrap();
    let (reader, index) = (store.reader.clone(), store.reader.index.clone());
    check(&reader, 1);
    store.trim(AuditLogHead { number: 230, hash: reader.hash(230).unwrap().unwrap() }).unwrap();
    check(&reader, 231);
    index.maintain(&reader).unwrap();
    assert!(!index.store.contains(2).unwrap() && index.store.has_held(230).unwrap());

    let kept = index.store.get(4).unwrap();
    index.purge(&reader).unwrap();
    assert!(!kept.is_empty() && index.store.get(4).unwrap() == kept);
    index.maintain(&reader).unwrap();
    assert!(index.store.contains(3).unwrap() && !index.store.has_held(230).unwrap());
    index.clear();
    check(&reader, 231);
}

#[test]
fn index_takes_the_rows_that_it_is_fed_without_reading_them() {
    let dir = tempfile::tempdir().unwrap();
    let mut store = RowStore::open(&dir.path().join("history")).unwrap();
    store.accept(&rows(1..41), true).unwrap();
    let stored = store.sync().unwrap();
    fs::remove_dir_all(dir.path().join("history")).unwrap();
    store.reader.index.feed(&store.reader, &stored).unwrap();
    assert_eq!(store.reader.search(&Query::default(), 40).unwrap().total, 40);
}

#[test]
fn damaged_index_is_rebuilt_before_a_search_answers() {
    let dir = tempfile::tempdir().unwrap();
    let (audit_log, index) = (populated_audit_log(dir.path()), dir.path().join("history.index"));
    check(&audit_log.reader(), 1);
    let store = &audit_log.reader().index.store;
    store.put(1, 65, b"tessidx1 nothing of use").unwrap();
    store.put(2, 129, &store.get(5).unwrap()).unwrap();
    drop(audit_log);
    check(&open(dir.path()).reader(), 1);
    for file in ["sled/conf", "sled/db"] {
        fs::write(index.join(file), b"not what sled has written").unwrap();
        let audit_log = open(dir.path());
        check(&audit_log.reader(), 1);
        assert!(audit_log.reader().index.store.contains(0).unwrap(), "{file}");
    }
    fs::remove_dir_all(&index).unwrap();
    check(&open(dir.path()).reader(), 1);
}

#[test]
fn index_files_of_earlier_releases_move_into_sled() {
    let dir = tempfile::tempdir().unwrap();
    let (file, bytes) = (dir.path().join("00000000db"), b"segment".repeat(1000));
    fs::write(&file, &bytes).unwrap();
    assert_eq!(IndexStore::new(dir.path().to_owned()).get(0xdb).unwrap(), bytes);
    assert!(!file.exists());
}
