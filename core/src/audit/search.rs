//! Audit log queries: column filters, sorting and pagination.
//!
//! All row types share the same columns, so a single index covers them. A reporting row stores its event in
//! [`Column::Action`], its status in [`Column::TokenType`] and its count in [`Column::Info`].

mod pattern;

use std::ops::{Deref, Range};

use crate::audit::GenericAuditLogRow;
use crate::time::UnixMillis;

pub use self::pattern::{Condition, Pattern};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Column {
    Number,
    Date,
    /// Request path without the leading slash.
    Action,
    /// Reason codes and changed fields.
    ActionDetail,
    /// `1` or `0`.
    Success,
    Serial,
    TokenType,
    User,
    Realm,
    Administrator,
    Info,
    Server,
    Client,
    /// Always [`LOG_LEVEL`].
    LogLevel,
    /// Always [`CLEARANCE_LEVEL`].
    ClearanceLevel,
    /// See [`super::account`].
    Account,
}

/// The log level of every row; kept for clients that expect it.
pub const LOG_LEVEL: &str = "INFO";
pub const CLEARANCE_LEVEL: u32 = 0;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RowKind {
    #[default]
    Audit,
    Report,
    Seal,
}

impl RowKind {
    #[must_use]
    pub const fn from_row<Text>(row: &GenericAuditLogRow<Text>) -> Self {
        match row {
            GenericAuditLogRow::Audit(_) => Self::Audit,
            GenericAuditLogRow::Report(_) => Self::Report,
            GenericAuditLogRow::Seal(_) => Self::Seal,
        }
    }
}

/// The text columns that vary between rows, in the order returned by [`text_columns`].
pub const TEXT_COLUMNS: [Column; 12] = [
    Column::Action,
    Column::ActionDetail,
    Column::Success,
    Column::Serial,
    Column::TokenType,
    Column::User,
    Column::Realm,
    Column::Administrator,
    Column::Info,
    Column::Server,
    Column::Client,
    Column::Account,
];

/// Returns a row's timestamp and its values for [`TEXT_COLUMNS`], as `str` or as unvalidated bytes.
#[must_use]
pub fn text_columns<'a, T: ?Sized>(
    row: &'a GenericAuditLogRow<impl Deref<Target = T>>,
    count: &'a mut String,
) -> (UnixMillis, [&'a T; 12])
where
    str: AsRef<T>,
{
    match row {
        GenericAuditLogRow::Audit(row) => {
            let success = if row.success { "1" } else { "0" };
            let texts = [
                &*row.action,
                &*row.action_detail,
                success.as_ref(),
                &*row.serial,
                &*row.token_type,
                &*row.user,
                &*row.realm,
                &*row.administrator,
                &*row.info,
                &*row.server,
                &*row.client,
                &*row.account,
            ];
            (row.at, texts)
        }
        GenericAuditLogRow::Report(row) => {
            *count = row.count.to_string();
            let texts = [&*row.event, "", "", "", &*row.status, "", &*row.realm, "", count, "", "", ""];
            (row.at, texts.map(AsRef::as_ref))
        }
        GenericAuditLogRow::Seal(row) => (row.at, ["".as_ref(); 12]),
    }
}

/// A boolean combination of conditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Filter {
    Is(Condition),
    Not(Box<Self>),
    All(Vec<Self>),
    Any(Vec<Self>),
}

impl Default for Filter {
    /// Matches every row.
    fn default() -> Self {
        Self::All(Vec::new())
    }
}

impl Filter {
    /// Matches rows whose `column` matches any of the patterns.
    #[must_use]
    pub fn matching(column: Column, any_of: Vec<Pattern>) -> Self {
        Self::Is(Condition { column, any_of })
    }

    #[must_use]
    pub fn success(success: bool) -> Self {
        Self::matching(Column::Success, vec![Pattern::exactly(if success { "1" } else { "0" })])
    }

    #[must_use]
    pub fn negate(filter: Self) -> Self {
        Self::Not(Box::new(filter))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    pub kind: RowKind,
    pub conditions: Vec<Condition>,
    /// If true, the conditions are combined with OR instead of AND.
    pub match_any: bool,
    /// An additional filter that rows must match.
    pub filter: Filter,
    /// The time range to search. Always applies, in addition to the conditions.
    pub time_range: Range<UnixMillis>,
    /// The column to sort by. [`Column::Date`] sorts by row number, because timestamps never decrease.
    pub sort: Column,
    pub descending: bool,
    pub skip: u64,
    /// Maximum number of rows to return.
    pub take: u64,
}

impl Default for Query {
    /// Selects the whole audit log, oldest row first.
    fn default() -> Self {
        Self {
            kind: RowKind::Audit,
            conditions: Vec::new(),
            match_any: false,
            filter: Filter::default(),
            time_range: UnixMillis(0)..UnixMillis(u64::MAX),
            sort: Column::Number,
            descending: false,
            skip: 0,
            take: u64::MAX,
        }
    }
}

impl Query {
    /// Returns true if the sort order is equivalent to sorting by row number.
    #[must_use]
    pub const fn sorts_by_number(&self) -> bool {
        matches!(self.sort, Column::Number | Column::Date | Column::LogLevel | Column::ClearanceLevel)
    }
}

/// Matches dates against a condition and caches the last result. For example, a pattern that only constrains the day is
/// evaluated only once for consecutive rows from the same day.
#[derive(Clone, Debug)]
pub struct DateMatcher<'a> {
    condition: &'a Condition,
    /// Cache granularity in milliseconds.
    unit: u64,
    last: Option<(u64, bool)>,
}

impl<'a> DateMatcher<'a> {
    /// Creates a matcher for a condition on [`Column::Date`].
    #[must_use]
    pub fn new(condition: &'a Condition) -> Self {
        let unit = |pattern: &Pattern| match pattern.prefix_len() {
            Some(0..=10) => 86_400_000,
            Some(11..=13) => 3_600_000,
            Some(14..=16) => 60_000,
            Some(17..=19) => 1000,
            Some(_) | None => 1,
        };
        let unit = condition.any_of.iter().map(unit).min().unwrap_or(1);
        Self { condition, unit, last: None }
    }

    pub fn matches(&mut self, at: UnixMillis) -> bool {
        let part = at.0 / self.unit;
        match self.last {
            Some((known, answer)) if known == part => answer,
            _ => {
                let answer = self.condition.matches(&timestamp(at));
                self.last = Some((part, answer));
                answer
            }
        }
    }
}

/// Formats a timestamp for the audit log: `2026-11-21T20:33:12.620+00:00`.
#[must_use]
pub fn timestamp(at: UnixMillis) -> String {
    at.format("%FT%T%.3f+00:00")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_formatted_dates() {
        // The expected date comes from `date -u -d @1795293192 +%FT%T`.
        let at = UnixMillis(1_795_293_192_620);
        assert_eq!(timestamp(at), "2026-11-21T20:33:12.620+00:00");
        for (pattern, expected) in [
            ("2026-11-21%", true),
            ("2026-11-2%", true),
            ("2026-11-22%", false),
            ("2026-11-21T20%", true),
            ("2026-11-21T20:34%", false),
            ("2026-11-21T20:33:12%", true),
            ("2026-11-21T20:33:12.6%", true),
            ("2026-11-21T20:33:12.7%", false),
            ("%:12.620%", true),
            ("2026-11-21", false),
        ] {
            let condition =
                Condition { column: Column::Date, any_of: vec![Pattern::from_like_pattern(pattern)] };
            let mut test = DateMatcher::new(&condition);
            assert_eq!((test.matches(at), test.matches(at)), (expected, expected), "{pattern}");
        }
        let condition =
            Condition { column: Column::Date, any_of: vec![Pattern::from_like_pattern("%T20:33:12.620%")] };
        let mut test = DateMatcher::new(&condition);
        assert_eq!([at, UnixMillis(at.0 + 1), at].map(|at| test.matches(at)), [true, false, true]);
    }
}
