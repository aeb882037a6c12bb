//! Tells administrators what the policies do with a request.

use std::sync::Arc;

use super::admission::winning_prohibition;
use super::priority::{added_list, adding_separator, take_outranked};
use super::{Applicability, Column, Directory, Lookup, Match, Precedence, Subject};
use crate::decision::Stop;
use crate::policy::action_syntax::RawValue;
use crate::policy::combination::{Combination, is_in_wildcard, precedes_sign_in};
use crate::policy::condition::time::never_matches_warning;
use crate::policy::scope::Scope;
use crate::policy::set::{Policy, PolicySet};

impl<'a> Lookup<'a> {
    /// Returns the lookup that a real request makes for this action.
    #[must_use]
    pub fn for_action(scope: Scope, action: &'a str) -> Self {
        let is_selfservice_flag =
            scope == Scope::Selfservice && Combination::of(scope, action) != Combination::Value;
        Self {
            skip_false_actions: is_selfservice_flag || is_in_wildcard(scope, action),
            precedence: if is_selfservice_flag { Precedence::Lazy } else { Precedence::Strict },
            ..Self::strict(scope, action)
        }
    }

    /// Removes the attributes that a real request does not have yet when it makes this lookup.
    fn known_part<'s>(&self, subject: &Subject<'s>) -> Subject<'s> {
        match self.action.is_some_and(|action| precedes_sign_in(self.scope, action)) {
            true => Subject { user: None, realm: None, ..*subject },
            false => *subject,
        }
    }
}

impl PolicySet {
    /// Returns the value that a request gets for an action, and the policy that supplies it.
    pub fn effective_value(
        &self,
        scope: Scope,
        action: &str,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Option<(&Policy, RawValue)>, Stop> {
        let lookup = Lookup::for_action(scope, action);
        let subject = lookup.known_part(subject);
        if let Some(found) = winning_prohibition(&self.matching(&lookup, &subject, directory)?, action) {
            return Ok(Some((found.policy, RawValue::Off)));
        }
        let selected = self.select(&lookup, &subject, directory)?;
        Ok(selected.iter().map(|found| found.policy).find(|policy| policy.supplies(action)).map(|policy| {
            let written = policy.raw_value(action);
            (policy, added_list(&selected, &lookup).or_else(|| written.cloned()).unwrap_or(RawValue::On))
        }))
    }

    /// Reports whether and why each policy with this action applies. Includes inactive policies and sorts by name.
    pub fn explain(
        &self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<(Arc<Policy>, Applicability)>, Stop> {
        let subject = lookup.known_part(subject);
        let mut results = Vec::new();
        for policy in self.iter().filter(|policy| policy.is_relevant_to(lookup)) {
            results.push((policy, policy.explain_match(lookup, &subject, directory)?));
        }
        let mut matches: Vec<Match<'_>> =
            results.iter().filter_map(|(_, result)| result.clone().ok()).collect();
        let outranked = take_outranked(&mut matches, lookup);
        let adds_up = adding_separator(&matches, lookup).is_some();
        let action = lookup.action.unwrap_or_default();
        let prohibition = winning_prohibition(&matches, action);
        // A prohibition for certain clients overrides nothing as long as no client is given.
        let others = matches.iter().filter(|found| !found.policy.prohibits(action));
        let best = prohibition
            .or_else(|| others.max_by_key(|found| (found.user, found.realm, found.client)).copied());
        let applicability = |found: Match<'_>| {
            if outranked.iter().any(|other| other.policy.name == found.policy.name) {
                return Applicability::Overridden(Column::Priority);
            }
            if adds_up && found.policy.priority.is_some() {
                return Applicability::Applies;
            }
            let is_prohibition = found.policy.prohibits(action);
            let is_prohibited = prohibition.is_some() && !is_prohibition;
            let competes = lookup.precedence == Precedence::Strict || is_prohibition || is_prohibited;
            let column = best.filter(|_| competes).and_then(|best| losing_column(&found, &best));
            column
                .or(is_prohibited.then_some(Column::Action))
                .map_or(Applicability::Applies, Applicability::Overridden)
        };
        Ok(results
            .into_iter()
            .map(|(policy, result)| (policy.clone(), result.map_or_else(|reason| reason, applicability)))
            .collect())
    }
}

/// Returns the column that makes `found` less specific than `best`.
fn losing_column(found: &Match<'_>, best: &Match<'_>) -> Option<Column> {
    let columns = [
        (Column::User, found.user.cmp(&best.user)),
        (Column::Realm, found.realm.cmp(&best.realm)),
        (Column::Client, found.client.cmp(&best.client)),
    ];
    let (column, order) = columns.into_iter().find(|(_, order)| order.is_ne())?;
    order.is_lt().then_some(column)
}

impl Policy {
    /// Returns true if the policy is in the scope and may contain the action.
    fn is_relevant_to(&self, lookup: &Lookup<'_>) -> bool {
        let has = |action: &str| {
            self.items.as_ref().map_or(true, |items| items.get(action).is_some() || items.has_wildcard())
        };
        self.scope == Some(lookup.scope) && lookup.action.is_none_or(has)
    }

    /// Returns the match, or the reason why there is none.
    fn explain_match(
        &self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Result<Match<'_>, Applicability>, Stop> {
        if !self.fields.active {
            return Ok(Err(Applicability::Inactive));
        }
        let grants_nothing =
            lookup.skip_false_actions && lookup.action.is_some_and(|action| !self.supplies(action));
        Ok(match self.matches(lookup, subject, directory) {
            Ok(Ok(_)) if grants_nothing => Err(Applicability::Mismatch(Column::Action)),
            Ok(Ok(found)) => Ok(found),
            Ok(Err(Column::Time)) => Err(never_matches_warning(&self.fields.time)
                .map_or(Applicability::Mismatch(Column::Time), Applicability::NeverMatches)),
            Ok(Err(column)) => Err(Applicability::Mismatch(column)),
            Err(Stop::Refuse(refusal)) => Err(Applicability::Unparsable(refusal.to_string())),
            Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
        })
    }
}
