//! The action `policy_priority`, which ranks the policies that have it before their conditions are compared.

use super::{Lookup, Match, Precedence};
use crate::policy::action_syntax::RawValue;
use crate::policy::combination::{Combination, list_separator};
use crate::policy::value::ActionValue as _;

impl Match<'_> {
    /// Returns a key by which the lowest wins, or `None` if the policy has no priority for this action.
    fn priority(&self, action: &str) -> Option<(i64, bool)> {
        let priority = self.policy.priority.filter(|_| self.policy.supplies(action))?;
        let prohibits = self.policy.prohibits(action);
        // A prohibition for certain clients overrides nothing as long as no client is given.
        (!prohibits || !self.is_conditional()).then_some((priority, !prohibits))
    }
}

/// Removes and returns the matches that lose to another policy's priority.
pub(super) fn take_outranked<'s>(matches: &mut Vec<Match<'s>>, lookup: &Lookup<'_>) -> Vec<Match<'s>> {
    let action = lookup.action.unwrap_or_default();
    let best = matches.iter().filter_map(|found| found.priority(action)).min();
    if best.is_none()
        || lookup.precedence == Precedence::Lazy
        || list_separator(lookup.scope, action).is_some()
        || Combination::of(lookup.scope, action) == Combination::Additive
    {
        return Vec::new();
    }
    matches.extract_if(.., |found| found.priority(action) > best).collect()
}

/// Returns the separator if the action is a list and the most specific match has a priority. The lists of all matches
/// with a priority then add up.
pub(super) fn adding_separator(matches: &[Match<'_>], lookup: &Lookup<'_>) -> Option<&'static str> {
    let winner = matches.iter().rev().max_by_key(|found| (found.user, found.realm, found.client))?;
    winner.policy.priority.and_then(|_| list_separator(lookup.scope, lookup.action?))
}

/// Returns the combined list of the selected policies, if their lists add up.
pub(super) fn added_list(selected: &[Match<'_>], lookup: &Lookup<'_>) -> Option<RawValue> {
    let separator = adding_separator(selected, lookup)?;
    let list = |found: &Match<'_>| Box::<str>::read(found.policy.raw_value(lookup.action?)?);
    let lists: Vec<Box<str>> = selected.iter().filter_map(list).collect();
    (!lists.is_empty()).then(|| RawValue::Text(lists.join(separator).into()))
}
