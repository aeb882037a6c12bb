//! Indexed search over the history.

use std::{cmp::Ordering, ops::RangeInclusive};

use tessera_core::{
    audit::search::{CLEARANCE_LEVEL, Column, Condition, DateTest, Filter, LOG_LEVEL, Query},
    time::UnixMillis,
};

use super::{
    HistoryError, HistoryReader,
    index::{Segment, kind_number, segment_of},
};

/// Maximum number of rows, up to the end of the requested page, that can be sorted by a text column.
pub const SORTED_MAX: u64 = 100_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchResult {
    /// Total number of matching rows.
    pub total: u64,
    /// Row numbers of the requested page, in sort order.
    pub numbers: Vec<u64>,
}

/// A condition compiled for one segment.
enum Test<'a> {
    /// The match result per distinct value, and the dictionary ID per row.
    Texts(Vec<bool>, &'a [u16]),
    Number(&'a Condition, Option<u64>),
    Date(DateTest<'a>),
    Always(bool),
}

impl<'a> Test<'a> {
    fn new(condition: &'a Condition, segment: &'a Segment) -> Self {
        if let Some(texts) = segment.texts(condition.column) {
            return Self::Texts(texts.select(condition), texts.rows());
        }
        match condition.column {
            Column::Number => {
                let exact = match condition.any_of.as_slice() {
                    [one] => one.exact().and_then(|text| text.parse().ok()),
                    _ => None,
                };
                Self::Number(condition, exact)
            }
            Column::Date => Self::Date(DateTest::new(condition)),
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
            | Column::Client => Self::Always(false),
        }
    }

    fn holds(&mut self, place: usize, number: u64, at: u64) -> bool {
        match self {
            Self::Texts(matching, rows) => {
                let text = rows.get(place).map_or(usize::MAX, |text| usize::from(*text));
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
enum Sieve<'a> {
    Is(Test<'a>),
    Not(Box<Self>),
    All(Vec<Self>),
    Any(Vec<Self>),
}

impl<'a> Sieve<'a> {
    fn new(filter: &'a Filter, segment: &'a Segment) -> Self {
        let each = |filters: &'a [Filter]| filters.iter().map(|filter| Self::new(filter, segment)).collect();
        match filter {
            Filter::Is(condition) => Self::Is(Test::new(condition, segment)),
            Filter::Not(filter) => Self::Not(Box::new(Self::new(filter, segment))),
            Filter::All(filters) => Self::All(each(filters)),
            Filter::Any(filters) => Self::Any(each(filters)),
        }
    }

    fn holds(&mut self, place: usize, number: u64, at: u64) -> bool {
        match self {
            Self::Is(test) => test.holds(place, number, at),
            Self::Not(sieve) => !sieve.holds(place, number, at),
            Self::All(sieves) => sieves.iter_mut().all(|sieve| sieve.holds(place, number, at)),
            Self::Any(sieves) => sieves.iter_mut().any(|sieve| sieve.holds(place, number, at)),
        }
    }
}

/// Returns the offsets of the matching rows within the segment.
fn select(segment: &Segment, query: &Query, numbers: &RangeInclusive<u64>) -> Vec<u16> {
    let mut tests: Vec<Test<'_>> =
        query.conditions.iter().map(|condition| Test::new(condition, segment)).collect();
    let mut sieve = Sieve::new(&query.filter, segment);
    let kind = kind_number(query.kind);
    let (from, until) = (query.written.start.0, query.written.end.0);
    let rows = (segment.first..).zip(segment.times.iter().zip(&segment.kinds)).enumerate();
    let mut places = Vec::new();
    for (place, (number, (at, its_kind))) in rows {
        let outside = *its_kind != kind || *at < from || *at >= until || !numbers.contains(&number);
        if outside {
            continue;
        }
        let mut holds = |test: &mut Test<'_>| test.holds(place, number, *at);
        let matches = if query.any && !tests.is_empty() {
            tests.iter_mut().any(&mut holds)
        } else {
            tests.iter_mut().all(&mut holds)
        };
        if matches && sieve.holds(place, number, *at) {
            places.extend(u16::try_from(place));
        }
    }
    places
}

impl HistoryReader {
    /// Searches the rows up to `head`, which must all be stored.
    pub fn search(&self, query: &Query, head: u64) -> Result<SearchResult, HistoryError> {
        self.index.catch_up(self)?;
        let numbers = self.anchor().number.saturating_add(1)..=head.min(self.status().complete);
        if numbers.is_empty() {
            return Ok(SearchResult::default());
        }
        let segments = segment_of(*numbers.start())..=segment_of(*numbers.end());
        if !query.is_by_number() {
            return self.sorted(query, segments, &numbers);
        }
        let mut found = Vec::new();
        let mut total = 0;
        for segment in segments {
            let (first, places) = self
                .index
                .look(segment, self, |segment| (segment.first, select(segment, query, &numbers)))?;
            total += u64::try_from(places.len()).unwrap_or(u64::MAX);
            found.push((first, places));
        }
        let all = found
            .iter()
            .flat_map(|(first, places)| places.iter().map(move |place| *first + u64::from(*place)));
        let numbers = if query.descending {
            let all = found
                .iter()
                .rev()
                .flat_map(|(first, places)| places.iter().rev().map(move |place| *first + u64::from(*place)));
            page(all, query)
        } else {
            page(all, query)
        };
        Ok(SearchResult { total, numbers })
    }

    /// Searches with a text sort key, keeping only the top `skip + take` rows.
    fn sorted(
        &self,
        query: &Query,
        segments: RangeInclusive<u64>,
        numbers: &RangeInclusive<u64>,
    ) -> Result<SearchResult, HistoryError> {
        let wanted = query.skip.saturating_add(query.take);
        let mut total = 0;
        let mut best: Vec<(Box<str>, u64)> = Vec::new();
        for segment in segments {
            let (count, mut rows) = self.index.look(segment, self, |segment| {
                let places = select(segment, query, numbers);
                let count = u64::try_from(places.len()).unwrap_or(u64::MAX);
                (count, first_of(segment, query, &places, wanted))
            })?;
            total += count;
            best.append(&mut rows);
            if total.min(wanted) > SORTED_MAX {
                return Err(HistoryError::TooManyToSort);
            }
            keep_first(&mut best, query, wanted);
        }
        best.sort_unstable_by(|one, other| order(query, one, other));
        Ok(SearchResult { total, numbers: page(best.into_iter().map(|(_, number)| number), query) })
    }
}

/// Returns the segment's top `limit` rows with their sort keys.
fn first_of(segment: &Segment, query: &Query, places: &[u16], wanted: u64) -> Vec<(Box<str>, u64)> {
    let Some(texts) = segment.texts(query.sort) else { return Vec::new() };
    let values: Vec<&str> = texts.values().collect();
    let text = |place: &u16| {
        let value = texts.rows().get(usize::from(*place)).and_then(|value| values.get(usize::from(*value)));
        (value.copied().unwrap_or_default(), segment.first + u64::from(*place))
    };
    let mut rows: Vec<(&str, u64)> = places.iter().map(text).collect();
    keep_first(&mut rows, query, wanted);
    rows.into_iter().map(|(text, number)| (text.into(), number)).collect()
}

fn keep_first<T: Ord>(rows: &mut Vec<(T, u64)>, query: &Query, wanted: u64) {
    let wanted = usize::try_from(wanted).unwrap_or(usize::MAX);
    if rows.len() > wanted {
        rows.select_nth_unstable_by(wanted, |one, other| order(query, one, other));
        rows.truncate(wanted);
    }
}

fn order<T: Ord>(query: &Query, one: &(T, u64), other: &(T, u64)) -> Ordering {
    if query.descending { other.cmp(one) } else { one.cmp(other) }
}

fn page(numbers: impl Iterator<Item = u64>, query: &Query) -> Vec<u64> {
    let number = |count| usize::try_from(count).unwrap_or(usize::MAX);
    numbers.skip(number(query.skip)).take(number(query.take)).collect()
}

#[cfg(test)]
mod tests;
