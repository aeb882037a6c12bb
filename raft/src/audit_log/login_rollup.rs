//! Hourly login counts.
//!
//! Every node stores the whole cluster's audit log and derives the counts from its own search index, so a login causes
//! no additional write or conflict. The indexer rolls up each full segment once. A query adds up those roll-ups and
//! counts only the rows of the active segment.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use parking_lot::Mutex;
use tessera_core::audit::action::ActionClass;
use tessera_core::audit::detail::Detail;
use tessera_core::audit::login_outcome::{LoginOutcome, LoginResult};
use tessera_core::audit::search::{Column, RowKind};
use tessera_core::time::UnixMillis;

use super::search_index::{Segment, kind_code};
use super::segments::{row_range, segment_of};
use super::{AuditLogError, RowReader};

const HOUR_MS: u64 = 3_600_000;
/// Roll-ups of segments older than this are dropped from memory.
const RETAINED_MS: u64 = 32 * 24 * HOUR_MS;
/// Maximum number of realms per segment, because clients can send any realm name. Logins in the least frequent realms
/// are counted without a realm.
const REALMS_MAX: usize = if cfg!(test) { 4 } else { 1024 };

/// A number of logins that have the same hour, realms and outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HourlyLogins {
    /// The start of the hour.
    pub hour: UnixMillis,
    /// The realm column of the audit rows. A login by serial lists all of the token's realms, separated by spaces.
    pub realms: Arc<str>,
    pub outcome: LoginOutcome,
    pub count: u64,
}

#[derive(Debug)]
struct Rollup {
    /// The rows that were counted. The range changes when rows are appended or removed.
    rows: RangeInclusive<u64>,
    /// 0 if all rows of the segment are lost.
    newest_row_at: u64,
    logins: Vec<HourlyLogins>,
}

/// Roll-ups by segment number.
#[derive(Debug, Default)]
pub(super) struct RollupCache(Mutex<BTreeMap<u64, Arc<Rollup>>>);

impl RollupCache {
    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }
}

impl RowReader {
    /// Returns the counts for the hours that start at or after `since`, in no particular order. An hour that spans
    /// several segments has separate entries for each.
    pub fn hourly_logins(&self, since: UnixMillis) -> Result<Vec<HourlyLogins>, AuditLogError> {
        let head = self.status().contiguous_up_to;
        self.index.catch_up(self)?;
        let rows = self.anchor().number.saturating_add(1)..=head;
        let mut logins = Vec::new();
        if rows.is_empty() {
            return Ok(logins);
        }
        for number in (segment_of(*rows.start())..=segment_of(head)).rev() {
            let rollup = self.rollup(number, &rows)?;
            if (1..since.0).contains(&rollup.newest_row_at) {
                break;
            }
            logins.extend(rollup.logins.iter().filter(|entry| entry.hour >= since).cloned());
        }
        Ok(logins)
    }

    /// Rolls up the recent full segments and drops the roll-ups of older ones.
    pub(super) fn maintain_rollups(&self) -> Result<(), AuditLogError> {
        let rows = self.anchor().number.saturating_add(1)..=u64::MAX;
        let (mut oldest, mut newest_row_at) = (segment_of(*rows.start()), 0);
        for number in (oldest..self.index.active_segment()).rev() {
            let at = self.rollup(number, &rows)?.newest_row_at;
            newest_row_at = at.max(newest_row_at);
            if at > 0 && newest_row_at - at > RETAINED_MS {
                oldest = number;
                break;
            }
        }
        self.rollups.0.lock().retain(|number, _| *number >= oldest);
        Ok(())
    }

    /// Returns the roll-up of the part of `rows` that lies in segment `number`. The rows must already be indexed.
    fn rollup(&self, number: u64, rows: &RangeInclusive<u64>) -> Result<Arc<Rollup>, AuditLogError> {
        let (first, last) = row_range(number).into_inner();
        let rows = first.max(*rows.start())..=last.min(*rows.end());
        if let Some(cached) = self.rollups.0.lock().get(&number).filter(|cached| cached.rows == rows) {
            return Ok(cached.clone());
        }
        let rollup = Arc::new(self.index.with_segment_uncached(number, self, |segment| Rollup {
            newest_row_at: segment.times.iter().copied().max().unwrap_or_default(),
            logins: count_logins(segment, &rows).unwrap_or_default(),
            rows,
        })?);
        self.rollups.0.lock().insert(number, rollup.clone());
        Ok(rollup)
    }
}

/// Converts each distinct value of a column once. Returns a function that looks up the result by row offset.
pub(super) fn decode_column<T: Copy>(
    segment: &Segment,
    column: Column,
    decode: fn(&str) -> T,
) -> Option<impl Fn(usize) -> Option<T>> {
    let column = segment.text_column(column)?;
    let values: Vec<T> = column.values().map(decode).collect();
    Some(move |offset: usize| values.get(usize::from(*column.rows().get(offset)?)).copied())
}

/// Returns `None` if the segment's columns are incomplete.
fn count_logins(segment: &Segment, rows: &RangeInclusive<u64>) -> Option<Vec<HourlyLogins>> {
    let class = decode_column(segment, Column::Action, ActionClass::of)?;
    let is_success = decode_column(segment, Column::Success, |success| success == "1")?;
    let detail = decode_column(segment, Column::ActionDetail, Detail::parse)?;
    let realms = segment.text_column(Column::Realm)?;
    let mut by_realm: Vec<_> = realms.values().map(|name| (name, BTreeMap::<_, u64>::new())).collect();
    let numbered_rows = (segment.first..).zip(segment.times.iter().zip(&segment.kinds));
    for (offset, (number, (at, kind))) in numbered_rows.enumerate() {
        if *kind != kind_code(RowKind::Audit) || !rows.contains(&number) {
            continue;
        }
        let Some(class) = class(offset)?.filter(|class| ActionClass::LOGINS.contains(class)) else {
            continue;
        };
        let result = LoginResult::new(class, is_success(offset)?, detail(offset)?);
        let Some(outcome) = result.and_then(LoginResult::outcome) else { continue };
        let (_, counts) = by_realm.get_mut(usize::from(*realms.rows().get(offset)?))?;
        *counts.entry((UnixMillis(at - at % HOUR_MS), outcome)).or_default() += 1;
    }
    by_realm.sort_by_cached_key(|(_, counts)| Reverse(counts.values().sum::<u64>()));
    let mut without_realm = BTreeMap::new();
    for (key, count) in by_realm.drain(REALMS_MAX.min(by_realm.len())..).flat_map(|(_, counts)| counts) {
        *without_realm.entry(key).or_default() += count;
    }
    by_realm.push(("", without_realm));
    let mut logins = Vec::new();
    for (name, counts) in by_realm {
        let realms = Arc::<str>::from(name);
        for ((hour, outcome), count) in counts {
            logins.push(HourlyLogins { hour, realms: realms.clone(), outcome, count });
        }
    }
    Some(logins)
}

#[cfg(test)]
mod tests {
    use tessera_core::audit::reason::FailureReason;
    use tessera_core::audit::{AuditLogRow, AuditRowV1};
    use tessera_core::record::AuditGapV1;
    use tessera_core::state::txn::Revision;

    use super::*;
    use crate::audit_log::{AuditLog, AuditLogHead, ChainedRow, Gaps, chain_row};
    use crate::format::codec;

    /// Appends rows at a rate of 100 per hour. Every five rows hold two accepted logins and one rejected login.
    fn append(audit_log: &AuditLog, count: u64, realm: fn(u64) -> String) {
        let AuditLogHead { number: last, mut hash } = audit_log.reader().tail().unwrap();
        let rows = (last..last + count).map(|position| {
            let (action, success, detail) = match position % 5 {
                0 => ("validate/check", true, ""),
                1 => ("validate/radius", true, ""),
                2 => ("validate/check", false, "wrong otp value"),
                3 => ("validate/check", false, "challenge created"),
                _ => ("validate/check_status", true, ""),
            };
            let row = AuditLogRow::Audit(AuditRowV1 {
                at: UnixMillis(position * 36_000),
                action: action.into(),
                success,
                action_detail: detail.into(),
                realm: realm(position).into(),
                ..AuditRowV1::default()
            });
            hash = chain_row(&hash, position + 1, &row).unwrap();
            ChainedRow { number: position + 1, bytes: codec::encode_plain(&row).unwrap(), hash }
        });
        audit_log.append(rows.collect()).unwrap();
        audit_log.drain().unwrap();
    }

    /// Returns the accepted and rejected logins of the first three hours.
    fn counts(audit_log: &AuditLog, since: u64) -> [[u64; 2]; 3] {
        let mut hours = [[0; 2]; 3];
        let outcomes = [LoginOutcome::Accepted, LoginOutcome::Rejected(Some(FailureReason::WrongOtp))];
        for entry in audit_log.reader().hourly_logins(UnixMillis(since)).unwrap() {
            let column = outcomes.iter().position(|outcome| *outcome == entry.outcome).unwrap();
            hours[usize::try_from(entry.hour.0 / HOUR_MS).unwrap()][column] += entry.count;
        }
        audit_log.reader().maintain_rollups().unwrap();
        hours
    }

    #[test]
    fn counts_follow_appends_restarts_and_retention() {
        let dir = tempfile::tempdir().unwrap();
        let open = || AuditLog::open(&dir.path().join("history")).unwrap();
        let audit_log = open();
        assert_eq!(counts(&audit_log, 0), [[0, 0]; 3]);
        append(&audit_log, 150, |_| "corp".to_owned());
        assert_eq!(counts(&audit_log, 0), [[40, 20], [20, 10], [0, 0]]);
        append(&audit_log, 150, |_| "corp".to_owned());
        assert_eq!(counts(&audit_log, 0), [[40, 20]; 3]);
        assert_eq!(counts(&audit_log, 2 * HOUR_MS), [[0, 0], [0, 0], [40, 20]]);

        drop(audit_log);
        let audit_log = open();
        assert_eq!(counts(&audit_log, 0), [[40, 20]; 3]);
        audit_log
            .trim(AuditLogHead { number: 75, hash: audit_log.reader().hash(75).unwrap().unwrap() })
            .unwrap();
        assert_eq!(counts(&audit_log, 0), [[10, 5], [40, 20], [40, 20]]);
    }

    #[test]
    fn counts_pass_over_a_gap_of_several_segments() {
        let dir = tempfile::tempdir().unwrap();
        let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
        append(&audit_log, 300, |_| "corp".to_owned());
        assert_eq!(counts(&audit_log, 0), [[40, 20]; 3]);
        let gap = AuditGapV1 { first: 111, last: 275, ..AuditGapV1::default() };
        audit_log.set_gaps(Gaps { revision: Revision(1), list: Arc::new(vec![gap]) });
        assert_eq!(counts(&audit_log, HOUR_MS), [[0, 0], [4, 2], [10, 5]]);
    }

    #[test]
    fn invented_realms_are_counted_without_growing_the_rollup() {
        let dir = tempfile::tempdir().unwrap();
        let audit_log = AuditLog::open(&dir.path().join("history")).unwrap();
        append(&audit_log, 60, |row| if row < 50 { format!("invented{row}") } else { "corp".to_owned() });
        assert_eq!(counts(&audit_log, 0)[0], [24, 12]);
        let logins = audit_log.reader().hourly_logins(UnixMillis(0)).unwrap();
        assert!(logins.len() <= 2 * (REALMS_MAX + 1));
        let in_corp = logins.iter().filter(|entry| &*entry.realms == "corp");
        assert_eq!(in_corp.map(|entry| entry.count).sum::<u64>(), 6);
    }
}
