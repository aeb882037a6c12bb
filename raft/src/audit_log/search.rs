//! Indexed search over the audit log.

use std::cmp::Ordering;
use std::ops::RangeInclusive;

use tessera_core::audit::search::{
    CLEARANCE_LEVEL, Column, Condition, DateMatcher, Filter, LOG_LEVEL, Query,
};
use tessera_core::time::UnixMillis;

use super::search_index::{Segment, kind_code};
use super::segments::segment_of;
use super::{AuditLogError, RowReader};

/// Limit on page offset plus page size when sorting by a text column.
pub const MAX_SORTED_ROWS: u64 = 100_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchResult {
    /// Total number of matching rows.
    pub total: u64,
    /// Row numbers of the requested page, in sort order.
    pub row_numbers: Vec<u64>,
}

/// A condition compiled for one segment.
enum CompiledCondition<'a> {
    /// Holds the match result for each dictionary value, and the dictionary ID of each row.
    Text(Vec<bool>, &'a [u16]),
    Number(&'a Condition, Option<u64>),
    Date(DateMatcher<'a>),
    Always(bool),
}

impl<'a> CompiledCondition<'a> {
    fn new(condition: &'a Condition, segment: &'a Segment) -> Self {
        if let Some(texts) = segment.text_column(condition.column) {
            return Self::Text(texts.select(condition), texts.rows());
        }
        match condition.column {
            Column::Number => {
                let exact = match condition.any_of.as_slice() {
                    [one] => one.exact().and_then(|text| text.parse().ok()),
                    _ => None,
                };
                Self::Number(condition, exact)
            }
            Column::Date => Self::Date(DateMatcher::new(condition)),
            Column::LogLevel => Self::Always(condition.matches(LOG_LEVEL)),
            Column::ClearanceLevel => Self::Always(condition.matches(&CLEARANCE_LEVEL.to_string())),
            // Text columns are handled above.
            Column::Action
            | Column::ActionDetail
            | Column::Success
            | Column::Serial
            | Column::TokenType
            | Column::User
            | Column::Realm
            | Column::Administrator
            | Column::Info
            | Column::Server
            | Column::Client
            | Column::Account => Self::Always(false),
        }
    }

    fn matches(&mut self, offset: usize, number: u64, at: u64) -> bool {
        match self {
            Self::Text(matching, rows) => {
                let text = rows.get(offset).map_or(usize::MAX, |text| usize::from(*text));
                matching.get(text).copied().unwrap_or(false)
            }
            Self::Number(_, Some(exact)) => *exact == number,
            Self::Number(condition, None) => condition.matches(&number.to_string()),
            Self::Date(test) => test.matches(UnixMillis(at)),
            Self::Always(answer) => *answer,
        }
    }
}

/// A filter compiled for one segment.
enum CompiledFilter<'a> {
    Single(CompiledCondition<'a>),
    Not(Box<Self>),
    All(Vec<Self>),
    Any(Vec<Self>),
}

impl<'a> CompiledFilter<'a> {
    fn new(filter: &'a Filter, segment: &'a Segment) -> Self {
        let compile =
            |filters: &'a [Filter]| filters.iter().map(|filter| Self::new(filter, segment)).collect();
        match filter {
            Filter::Is(condition) => Self::Single(CompiledCondition::new(condition, segment)),
            Filter::Not(filter) => Self::Not(Box::new(Self::new(filter, segment))),
            Filter::All(filters) => Self::All(compile(filters)),
            Filter::Any(filters) => Self::Any(compile(filters)),
        }
    }

    fn matches(&mut self, offset: usize, number: u64, at: u64) -> bool {
        match self {
            Self::Single(test) => test.matches(offset, number, at),
            Self::Not(filter) => !filter.matches(offset, number, at),
            Self::All(filters) => filters.iter_mut().all(|filter| filter.matches(offset, number, at)),
            Self::Any(filters) => filters.iter_mut().any(|filter| filter.matches(offset, number, at)),
        }
    }
}

/// Returns the offsets of the matching rows within the segment.
fn select(segment: &Segment, query: &Query, numbers: &RangeInclusive<u64>) -> Vec<u16> {
    let mut matchers: Vec<CompiledCondition<'_>> =
        query.conditions.iter().map(|condition| CompiledCondition::new(condition, segment)).collect();
    let mut filter = CompiledFilter::new(&query.filter, segment);
    let kind = kind_code(query.kind);
    let (from, until) = (query.time_range.start.0, query.time_range.end.0);
    let rows = (segment.first..).zip(segment.times.iter().zip(&segment.kinds)).enumerate();
    let mut offsets = Vec::new();
    for (offset, (number, (at, row_kind))) in rows {
        let excluded = *row_kind != kind || *at < from || *at >= until || !numbers.contains(&number);
        if excluded {
            continue;
        }
        let mut is_match = |test: &mut CompiledCondition<'_>| test.matches(offset, number, *at);
        let matches = if query.match_any && !matchers.is_empty() {
            matchers.iter_mut().any(&mut is_match)
        } else {
            matchers.iter_mut().all(&mut is_match)
        };
        if matches && filter.matches(offset, number, *at) {
            offsets.extend(u16::try_from(offset));
        }
    }
    offsets
}

impl RowReader {
    /// Searches the rows up to `head`, which must all be stored.
    pub fn search(&self, query: &Query, head: u64) -> Result<SearchResult, AuditLogError> {
        self.index.catch_up(self)?;
        let numbers = self.anchor().number.saturating_add(1)..=head.min(self.status().contiguous_up_to);
        if numbers.is_empty() {
            return Ok(SearchResult::default());
        }
        let segments = segment_of(*numbers.start())..=segment_of(*numbers.end());
        if !query.sorts_by_number() {
            return self.search_sorted(query, segments, &numbers);
        }
        let mut found = Vec::new();
        let mut total = 0;
        for segment in segments {
            let (first, offsets) = self
                .index
                .with_segment(segment, self, |segment| (segment.first, select(segment, query, &numbers)))?;
            total += offsets.len() as u64;
            found.push((first, offsets));
        }
        let all = found
            .iter()
            .flat_map(|(first, offsets)| offsets.iter().map(move |offset| *first + u64::from(*offset)));
        let numbers = if query.descending { page(all.rev(), query) } else { page(all, query) };
        Ok(SearchResult { total, row_numbers: numbers })
    }

    /// Searches with a text sort key, keeping only the top `skip + take` rows.
    fn search_sorted(
        &self,
        query: &Query,
        segments: RangeInclusive<u64>,
        numbers: &RangeInclusive<u64>,
    ) -> Result<SearchResult, AuditLogError> {
        let limit = query.skip.saturating_add(query.take);
        let mut total = 0;
        let mut best: Vec<(Box<str>, u64)> = Vec::new();
        for segment in segments {
            let (count, mut rows) = self.index.with_segment(segment, self, |segment| {
                let offsets = select(segment, query, numbers);
                (offsets.len() as u64, top_rows(segment, query, &offsets, limit))
            })?;
            total += count;
            best.append(&mut rows);
            if total.min(limit) > MAX_SORTED_ROWS {
                return Err(AuditLogError::TooManyToSort);
            }
            keep_top(&mut best, query, limit);
        }
        best.sort_unstable_by(|one, other| compare_rows(query, one, other));
        Ok(SearchResult { total, row_numbers: page(best.into_iter().map(|(_, number)| number), query) })
    }
}

/// Returns the segment's top `limit` rows with their sort keys.
fn top_rows(segment: &Segment, query: &Query, offsets: &[u16], limit: u64) -> Vec<(Box<str>, u64)> {
    let Some(texts) = segment.text_column(query.sort) else { return Vec::new() };
    let values: Vec<&str> = texts.values().collect();
    let text = |offset: &u16| {
        let value = texts.rows().get(usize::from(*offset)).and_then(|value| values.get(usize::from(*value)));
        (value.copied().unwrap_or_default(), segment.first + u64::from(*offset))
    };
    let mut rows: Vec<(&str, u64)> = offsets.iter().map(text).collect();
    keep_top(&mut rows, query, limit);
    rows.into_iter().map(|(text, number)| (text.into(), number)).collect()
}

fn keep_top<T: Ord>(rows: &mut Vec<(T, u64)>, query: &Query, limit: u64) {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    if rows.len() > limit {
        rows.select_nth_unstable_by(limit, |one, other| compare_rows(query, one, other));
        rows.truncate(limit);
    }
}

fn compare_rows<T: Ord>(query: &Query, left: &(T, u64), right: &(T, u64)) -> Ordering {
    if query.descending { right.cmp(left) } else { left.cmp(right) }
}

fn page(numbers: impl Iterator<Item = u64>, query: &Query) -> Vec<u64> {
    let number = |count| usize::try_from(count).unwrap_or(usize::MAX);
    numbers.skip(number(query.skip)).take(number(query.take)).collect()
}

#[cfg(test)]
mod tests;
