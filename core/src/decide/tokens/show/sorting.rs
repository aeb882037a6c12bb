//! Sorts the token list.
//!
//! A list may have a million tokens while a page shows fifty. Each token therefore gets a numeric sort key that settles
//! almost every comparison, and only the requested page is fully sorted.

use std::cmp::Ordering;
use std::ops::{Deref, Range};

use super::{Candidate, LazyUsage};
use crate::decide::prelude::*;
use crate::decide::tokens::state::TokenState;
use crate::decide::usage::lockout::effective_fail_count;
use crate::named_enum;
use crate::record::{RawStr, TokenHead};
use crate::resolver::resolver_name::resolver_id;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum SortBy {
        Description = "TokenDesc",
        Id = "TokenId",
        Type = "TokenType",
        Serial = "TokenSerialnumber",
        ResolverId = "IdResolver",
        ResolverSpec = "IdResClass",
        UserId = "Userid",
        FailCount = "FailCount",
        Count = "Count",
        Active = "Isactive",
        Created = "CreationDate",
        LastMatch = "LastAuthMatch",
        LastSuccess = "LastAuthSuccess",
        /// Sorts tokens that need attention first, followed by the most recently used tokens.
        State = "State",
    }
}

impl SortBy {
    pub(super) fn parse(text: Option<&str>) -> Result<Self, Refusal> {
        let Some(name) = text.filter(|text| !text.is_empty()) else { return Ok(Self::Description) };
        Self::named(name)
            .ok_or_else(|| Refusal::invalid("sortby", format!("tokens cannot be sorted by '{name}'")))
    }

    /// Returns a token's numeric sort key and a string for breaking ties. When sorting by a text column, the numeric
    /// key encodes the first bytes of the text.
    ///
    /// `sort_page` fills in keys that depend on other tokens or on resolvers.
    #[expect(clippy::wildcard_enum_match_arm, reason = "few states need attention")]
    pub(super) fn sort_key<'a>(
        self,
        token: &TokenHead<'a>,
        usage: LazyUsage<'_>,
        state: &dyn Deref<Target = TokenState>,
        now: UnixMillis,
    ) -> (u64, Option<RawStr<'a>>) {
        let at = |instant: Option<UnixMillis>| instant.map_or(0, |at| at.0);
        let text = match self {
            Self::Description => token.description,
            Self::Type => token.token_type.stored_name().into(),
            Self::UserId => match token.owner {
                Some(owner) => owner.user_id,
                None => return (0, None),
            },
            Self::Active => return (token.active.into(), None),
            Self::Created => return (token.created_at.0, None),
            Self::FailCount => return (effective_fail_count(token.fail_count_max, usage, now).into(), None),
            Self::Count => return (usage.next_counter, None),
            Self::LastMatch => return (at(usage.last_match_at), None),
            Self::LastSuccess => return (at(usage.last_success_at), None),
            Self::State => {
                let since = u64::MAX - at(usage.last_success_at);
                let priority: u64 = match **state {
                    TokenState::Locked => 0,
                    TokenState::Expiring | TokenState::Expired => 1,
                    other => 2 + u64::from(other == TokenState::Unassigned),
                };
                return (priority << 62 | since >> 2, None);
            }
            Self::Id | Self::Serial | Self::ResolverId | Self::ResolverSpec => return (0, None),
        };
        (prefix_key(text), Some(text))
    }
}

/// Partially sorts the candidates so that `range` holds the requested page. The input must be ordered by serial.
pub(super) fn sort_page(
    configuration: &Configuration,
    candidates: &mut [Candidate<'_>],
    (by, descending): (SortBy, bool),
    range: Range<usize>,
) {
    if by == SortBy::Serial {
        (0..).zip(candidates.iter_mut()).for_each(|(position, candidate)| candidate.rank = position);
    } else if matches!(by, SortBy::ResolverId | SortBy::ResolverSpec) {
        let ranks = resolver_ranks(configuration, candidates, by);
        for candidate in candidates.iter_mut() {
            let owner = candidate.owner.as_ref();
            candidate.rank = owner.and_then(|owner| ranks.get(&owner.resolver)).copied().unwrap_or(0);
        }
    }
    let compare = |a: &Candidate<'_>, b: &Candidate<'_>| {
        let order = a.rank.cmp(&b.rank).then_with(|| a.text.cmp(&b.text)).then(a.created.cmp(&b.created));
        if descending { order.reverse() } else { order }
    };
    sort_range(candidates, range, &compare);
}

/// Partially sorts a slice, so that `range` holds the same elements as after a full sort.
fn sort_range<T>(items: &mut [T], range: Range<usize>, compare: &dyn Fn(&T, &T) -> Ordering) {
    let Range { start, end } = range;
    if start >= end || end > items.len() {
        return;
    }
    if end < items.len() {
        items.select_nth_unstable_by(end, compare);
    }
    let Some(head) = items.get_mut(..end) else { return };
    if start > 0 {
        head.select_nth_unstable_by(start, compare);
    }
    if let Some(page) = head.get_mut(start..) {
        page.sort_unstable_by(compare);
    }
}

/// Packs the first eight bytes of a string into an order-preserving integer.
fn prefix_key(text: RawStr<'_>) -> u64 {
    let mut bytes = [0; 8];
    for (to, from) in bytes.iter_mut().zip(text.as_bytes()) {
        *to = *from;
    }
    u64::from_be_bytes(bytes)
}

/// Ranks the resolvers by spec or ID. Rank 0 is for unassigned tokens and for deleted resolvers, which have no ID.
fn resolver_ranks<'a>(
    configuration: &Configuration,
    found: &[Candidate<'a>],
    by: SortBy,
) -> BTreeMap<RawStr<'a>, u64> {
    let specs: BTreeSet<RawStr<'_>> =
        found.iter().filter_map(|candidate| candidate.owner).map(|owner| owner.resolver).collect();
    let name = |spec: RawStr<'_>| {
        let spec = spec.as_str();
        if by == SortBy::ResolverId {
            configuration.sources.get(&ResolverSpec::from(spec)).map(resolver_id).unwrap_or_default()
        } else {
            spec.to_owned()
        }
    };
    let names: BTreeSet<String> = specs.iter().map(|spec| name(*spec)).collect();
    let rank_by_name: BTreeMap<String, u64> =
        names.into_iter().filter(|name| !name.is_empty()).zip(1..).collect();
    let position = |spec| rank_by_name.get(&name(spec)).copied().unwrap_or(0);
    specs.into_iter().map(|spec| (spec, position(spec))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sort_range_matches_a_full_sort() {
        // This yields a permutation of `0..101`, because 101 is prime.
        let shuffled: Vec<u32> = (0..101).map(|number| number * 37 % 101).collect();
        for (start, end) in [(0, 10), (10, 20), (95, 101), (0, 101), (100, 101), (40, 41)] {
            let mut all = shuffled.clone();
            sort_range(&mut all, start..end, &Ord::cmp);
            let expected: Vec<u32> = (0..101).skip(start).take(end - start).collect();
            assert_eq!(all[start..end], expected, "{start}..{end}");
        }
        sort_range(&mut Vec::<u32>::new(), 0..0, &Ord::cmp);
    }

    #[test]
    fn prefix_keys_preserve_order() {
        let texts = ["", "A", "AB", "Abcdefgh", "Abcdefghi", "B", "a", "\u{e4}"];
        for pair in texts.windows(2) {
            assert!(prefix_key(pair[0].into()) <= prefix_key(pair[1].into()), "{pair:?}");
        }
        assert!(prefix_key("A".into()) < prefix_key("AB".into()));
    }
}
