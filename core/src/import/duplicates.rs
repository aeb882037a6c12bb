//! Removes rows that repeat a serial.

use std::collections::{BTreeMap, BTreeSet};

use super::{ImportError, ImportProblem, ParsedTokens, Row, SerialCollision};

pub(super) fn remove(parsed: &mut ParsedTokens) {
    if parsed.last_slot_wins {
        drop_overwritten_slots(parsed);
    } else {
        drop_duplicate_serials(parsed);
    }
    parsed.distinct_rows = parsed.rows.len();
}

/// Keeps the last row for each slot. Marks keys that share a serial but have different public IDs.
fn drop_overwritten_slots(parsed: &mut ParsedTokens) {
    let slot = |row: &Row| {
        let public_id = row.identity.as_ref().map(|identity| identity.public_id.clone());
        (row.serial().to_owned(), public_id)
    };
    let last: BTreeMap<_, usize> = parsed.rows.iter().map(|row| (slot(row), row.line_number)).collect();
    let (mut rows, overwritten): (Vec<Row>, Vec<Row>) = std::mem::take(&mut parsed.rows)
        .into_iter()
        .partition(|row| last.get(&slot(row)).is_none_or(|line_number| *line_number == row.line_number));
    let mut keys: BTreeMap<String, usize> = BTreeMap::new();
    for (serial, _) in last.into_keys() {
        *keys.entry(serial).or_default() += 1;
    }
    let mut seen: BTreeSet<String> = BTreeSet::new();
    for row in &mut rows {
        let serial = row.serial().to_owned();
        if let Some(identity) = &mut row.identity
            && keys.get(&serial).is_some_and(|count| *count > 1)
        {
            identity.collision =
                if seen.insert(serial) { SerialCollision::First } else { SerialCollision::Subsequent };
        }
    }
    parsed.rows = rows;
    for row in overwritten {
        // An all-zero ID (`c` in modhex) means that no ID was programmed.
        let lacks_public_id = row
            .identity
            .as_ref()
            .is_none_or(|identity| identity.public_id.bytes().all(|digit| digit == b'c'));
        parsed.skip(
            row.line_number,
            if lacks_public_id {
                "a later line has the same serial, and there is no public ID to tell the keys apart".into()
            } else {
                ImportProblem::SlotOverwritten
            },
        );
    }
    parsed.skipped.sort_by_key(|skipped| skipped.line_number);
}

/// Keeps the first token for each serial. Works in place, because there may be a million rows.
fn drop_duplicate_serials(parsed: &mut ParsedTokens) {
    let mut by_serial: Vec<(usize, &Row)> = parsed.rows.iter().enumerate().collect();
    by_serial.sort_by_key(|(_, row)| row.serial());
    let mut duplicates: BTreeMap<usize, ImportError> = BTreeMap::new();
    for same in by_serial.chunk_by(|(_, one), (_, other)| one.serial() == other.serial()) {
        let [(_, first), others @ ..] = same else { continue };
        for (index, row) in others {
            let problem =
                format!("the serial {} already appears on line {}", row.serial(), first.line_number);
            duplicates.insert(*index, ImportError::new(row.line_number, problem));
        }
    }
    let mut index = 0;
    parsed.rows.retain(|_| {
        index += 1;
        !duplicates.contains_key(&(index - 1))
    });
    for error in duplicates.into_values() {
        parsed.record_error(error);
    }
}
