//! Policy evaluation: determines which policies and values apply to a request.

mod admission;
mod explain;
mod priority;

use std::net::IpAddr;

use tessera_texts::text;

pub use self::admission::Authorization;
use super::action_syntax::RawValue;
use super::catalogue::Action;
use super::catalogue::admin::INIT_ETNG;
use super::catalogue::authentication::OTPPIN;
use super::combination::{is_admission, is_restriction};
use super::condition::Specificity;
use super::condition::client::RequestClient;
use super::condition::user::{UserCoverage, WhenUnknown};
pub use super::identity::{Directory, Identity};
use super::scope::Scope;
use super::set::{ColumnError, Policy, PolicySet};
use super::value::{ActionValue, OtpPinMode};
use crate::algo::radius::nas_identifier::NasKey;
use crate::decision::{Refusal, Stop};
use crate::named_enum;
use crate::record::BoundAccount;
use crate::time::time_zone::WallTime;
use crate::user::PolicyName;

/// The request attributes that policies are matched against. Fields that are `None` are ignored.
#[derive(Clone, Copy, Debug, Default)]
pub struct Subject<'a> {
    pub user: Option<Identity<'a>>,
    /// The realm, in lower case.
    pub realm: Option<&'a str>,
    pub client: Option<IpAddr>,
    /// Whether the client could be anywhere. A policy for some networks then applies only if it is a restriction.
    /// Administrators' permissions still follow `client`, because their calls have a `client` parameter of their own.
    pub is_client_unreadable: bool,
    /// The NAS-Identifier of a RADIUS login. Client conditions are ignored only if both this field and `client` are
    /// `None`.
    pub nas: Option<NasKey>,
    pub time: Option<WallTime>,
}

impl Subject<'_> {
    fn request_client(&self) -> Option<RequestClient> {
        (self.client.is_some() || self.nas.is_some())
            .then_some(RequestClient { address: self.client, nas: self.nas })
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyValue<T> {
    pub value: T,
    pub policy: PolicyName,
    /// The first policy of equal precedence that sets a different value.
    pub contradicted_by: Option<PolicyName>,
}

/// A matching policy and the specificity of each column. Columns that were not compared are `None`.
#[derive(Clone, Copy, Debug)]
pub struct Match<'s> {
    pub policy: &'s Policy,
    pub user: Option<Specificity>,
    pub realm: Option<Specificity>,
    pub client: Option<Specificity>,
}

/// How to select among matching policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precedence {
    /// Keep the most specific matches by user, then by realm, then by client.
    Strict,
    /// Keep all matches.
    Lazy,
}

named_enum! {
    /// A policy column that determines whether the policy applies.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Column {
        /// The policy does not enable the action.
        Action = "action",
        User = "user",
        Realm = "realm",
        Client = "client",
        Time = "time",
        /// The action `policy_priority`.
        Priority = "priority",
    }
}

/// Whether a policy applies to a query and, if not, why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applicability {
    Applies,
    /// The policy matches, but another is more specific in this column. [`Column::Action`] means that an equally
    /// specific prohibition wins.
    Overridden(Column),
    /// This column does not match.
    Mismatch(Column),
    /// The time condition does not match, and it contains a time window that can never match.
    NeverMatches(String),
    Inactive,
    /// A column cannot be parsed; the request fails.
    Unparsable(String),
}

#[derive(Clone, Copy, Debug)]
pub struct Lookup<'a> {
    pub scope: Scope,
    /// Restricts the lookup to policies that contain this action or `*`.
    pub action: Option<&'a str>,
    /// Skips policies that set the action to false. Used for permissions and presence checks. If a prohibition wins,
    /// no policy is selected.
    pub skip_false_actions: bool,
    /// Which of the matching policies are returned.
    pub precedence: Precedence,
    /// If true, also checks the conditions (realm or client) that this scope normally ignores.
    pub check_all_conditions: bool,
}

impl<'a> Lookup<'a> {
    /// Returns the action if policies can prohibit it.
    fn admission(&self) -> Option<&'a str> {
        self.action.filter(|action| is_admission(self.scope, action))
    }

    /// Selects the most specific policies that contain `action`, regardless of its value.
    #[must_use]
    pub const fn strict(scope: Scope, action: &'a str) -> Self {
        Self {
            scope,
            action: Some(action),
            skip_false_actions: false,
            precedence: Precedence::Strict,
            check_all_conditions: false,
        }
    }

    /// Like [`Self::strict`], whatever their actions.
    pub(crate) const fn whole_scope(scope: Scope) -> Self {
        Self { action: None, ..Self::strict(scope, "") }
    }
}

/// Applies prohibitions and the lookup's precedence.
fn winners<'s>(mut matches: Vec<Match<'s>>, lookup: &Lookup<'_>) -> Vec<Match<'s>> {
    if let Some(action) = lookup.admission() {
        if let Some(prohibition) = admission::winning_prohibition(&matches, action) {
            return if lookup.skip_false_actions { Vec::new() } else { vec![prohibition] };
        }
        matches.retain(|found| !found.policy.prohibits(action));
    }
    if lookup.precedence == Precedence::Strict && matches.len() > 1 {
        if priority::adding_separator(&matches, lookup).is_some() {
            matches.retain(|found| found.policy.priority.is_some());
            return matches;
        }
        keep_most_specific(&mut matches, |found| found.user);
        keep_most_specific(&mut matches, |found| found.realm);
        keep_most_specific(&mut matches, |found| found.client);
    }
    matches
}

impl PolicySet {
    /// Returns the applicable policies, sorted by name. May suspend evaluation to query a resolver. Fails if a
    /// relevant policy cannot be parsed.
    pub fn select<'s>(
        &'s self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<Match<'s>>, Stop> {
        Ok(winners(self.matching(lookup, subject, directory)?, lookup))
    }

    /// Returns the policies whose conditions match, including prohibitions, regardless of specificity.
    fn matching<'s>(
        &'s self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<Match<'s>>, Stop> {
        let mut matches = Vec::new();
        for policy in self.candidates(lookup.scope, lookup.action) {
            // This cheap prefilter saves time when there are many per-user policies.
            if subject.user.is_some_and(|user| policy.rules_out(&user)) {
                continue;
            }
            if let Ok(found) = policy.matches(lookup, subject, directory)? {
                matches.push(found);
            }
        }
        priority::take_outranked(&mut matches, lookup);
        Ok(matches)
    }

    /// Returns an action's value, or `None` if no applicable policy sets one. Fails if the value has the wrong type.
    pub fn value<T: ActionValue>(
        &self,
        action: &Action<T>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Option<PolicyValue<T>>, Stop> {
        self.named_value(action.scope, action.name, subject, directory)
    }

    /// Like [`Self::value`], for a name built at run time, such as a sub-key or a per-token-type action.
    pub fn named_value<T: ActionValue>(
        &self,
        scope: Scope,
        name: &str,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Option<PolicyValue<T>>, Stop> {
        let lookup = Lookup::strict(scope, name);
        let mut first: Option<PolicyValue<T>> = None;
        let selected = self.select(&lookup, subject, directory)?;
        let added = priority::added_list(&selected, &lookup);
        for found in selected {
            let Some(raw) = found.policy.raw_value(name) else {
                continue;
            };
            let raw = added.as_ref().unwrap_or(raw);
            let value = T::read(raw).ok_or_else(|| wrong_type_error::<T>(found.policy, name, raw))?;
            match &mut first {
                None => {
                    let policy = found.policy.name.clone();
                    first = Some(PolicyValue { value, policy, contradicted_by: None });
                }
                Some(first) if first.value != value && first.contradicted_by.is_none() => {
                    first.contradicted_by = Some(found.policy.name.clone());
                }
                Some(_) => {}
            }
        }
        Ok(first)
    }

    /// Returns the distinct values of all applicable policies, most specific first.
    pub fn all_values<T: ActionValue>(
        &self,
        action: &Action<T>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<T>, Stop> {
        let strict = Lookup::strict(action.scope, action.name);
        let lazy = Lookup { precedence: Precedence::Lazy, ..strict };
        let all = self.matching(&lazy, subject, directory)?;
        let mut ranked = all.clone();
        priority::take_outranked(&mut ranked, &strict);
        let (mut values, mut seen) = (Vec::new(), Vec::new());
        for found in winners(ranked, &strict).into_iter().chain(winners(all, &lazy)) {
            let Some(raw) = found.policy.raw_value(action.name) else {
                continue;
            };
            // The second list repeats the first, and some values are costly to parse.
            if seen.contains(&raw) {
                continue;
            }
            seen.push(raw);
            let value = T::read(raw).ok_or_else(|| wrong_type_error::<T>(found.policy, action.name, raw))?;
            if !values.contains(&value) {
                values.push(value);
            }
        }
        Ok(values)
    }

    /// Returns true if a permission is granted or a flag action is set.
    pub fn is_set(
        &self,
        scope: Scope,
        action: &str,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<bool, Stop> {
        let lookup = Lookup { skip_false_actions: true, ..Lookup::strict(scope, action) };
        Ok(!self.select(&lookup, subject, directory)?.is_empty())
    }

    /// Returns true if any active policy sets the action, for any user.
    #[must_use]
    pub fn mentions(&self, scope: Scope, action: &str) -> bool {
        self.candidates(scope, Some(action)).iter().any(|policy| policy.sets_action(action).unwrap_or(true))
    }

    /// Returns true if a policy that may set the action applies to some users only.
    pub(crate) fn names_users(&self, scope: Scope, action: &str) -> bool {
        let is_for_all = |policy: &Policy| {
            policy.user.as_ref().is_ok_and(|users| users.coverage() == UserCoverage::AllUsers)
        };
        self.candidates(scope, Some(action)).iter().any(|policy| !is_for_all(policy))
    }

    /// Like [`Self::mentions`], but only for policies that list `realm` explicitly.
    #[must_use]
    pub fn mentions_realm(&self, action: &Action<bool>, realm: &str) -> bool {
        self.candidates(action.scope, Some(action.name)).iter().any(|policy| {
            policy.sets_action(action.name).unwrap_or(true)
                && policy.realm.specificity(realm) == Some(Specificity::Exact)
        })
    }
}

fn keep_most_specific<'s>(matches: &mut Vec<Match<'s>>, rank: impl Fn(&Match<'s>) -> Option<Specificity>) {
    let best = matches.iter().map(&rank).max().flatten();
    matches.retain(|found| rank(found) == best);
}

fn wrong_type_error<T: ActionValue>(policy: &Policy, action: &str, raw: &RawValue) -> Stop {
    let kind = T::KIND.name();
    let displayed = match raw {
        RawValue::On => "nothing",
        RawValue::Off => "false",
        RawValue::Text(text) => text,
    };
    Refusal::Conflict(text!(error_policy_name_value_action, name = policy.name, action, displayed, kind))
        .into()
}

fn invalid_policy_error(policy: &Policy, error: &ColumnError) -> Stop {
    Refusal::Conflict(text!(error_policy_name_cannot_applied, name = policy.name, error)).into()
}

impl Policy {
    /// Returns true if the policy grants this right. A policy that cannot be parsed grants nothing.
    #[must_use]
    pub fn grants(&self, action: &str) -> bool {
        self.sets_action(action).unwrap_or(false)
    }

    /// Returns true if the policy enables the action, by name or through `*`.
    fn sets_action(&self, action: &str) -> Result<bool, &ColumnError> {
        let items = self.items.as_ref()?;
        Ok(match items.get(action) {
            Some(raw) => bool::read(raw).unwrap_or(false),
            // If `*` included the alias, `*, !initHMAC` would still allow HOTP tokens.
            None => items.has_wildcard() && action != INIT_ETNG,
        })
    }

    /// Returns true if the policy is valid and a cheap check shows that it cannot match the user.
    fn rules_out(&self, identity: &Identity<'_>) -> bool {
        self.is_valid
            && self.account.is_none()
            && self.user.as_ref().is_ok_and(|users| users.rules_out(identity))
    }

    /// Returns true if the policy sets an action to false, and that is a prohibition.
    pub(crate) fn prohibits(&self, action: &str) -> bool {
        self.raw_value(action).is_some_and(RawValue::is_false)
            && self.scope.is_some_and(|scope| is_admission(scope, action))
    }

    /// Returns true if the policy has no bearing on a lookup that skips false actions.
    fn is_skipped_as_false(&self, action: Option<&str>) -> bool {
        match action {
            Some(action) => !self.grants(action) && !self.prohibits(action),
            None => self
                .items
                .as_ref()
                .is_ok_and(|items| !items.is_empty() && items.iter().all(|(_, value)| value.is_false())),
        }
    }

    /// Makes sure that an outage never admits a user.
    fn when_unknown(&self, lookup: &Lookup<'_>) -> WhenUnknown {
        match lookup.admission() {
            None if self.role.is_some() => WhenUnknown::Exclude,
            None => WhenUnknown::Ignore,
            Some(action) if self.prohibits(action) => WhenUnknown::Include,
            Some(_) => WhenUnknown::Exclude,
        }
    }

    /// Returns true if this is a role policy whose holder is in a different resolver than the user. A resolver
    /// condition also matches users of the same name in other resolvers, and those users must not inherit the role.
    fn is_role_in_other_resolver(&self, identity: &Identity<'_>) -> bool {
        self.role
            .as_ref()
            .zip(identity.resolver)
            .is_some_and(|(role, resolver)| role.holder.resolver() != resolver)
    }

    fn is_bound_to(&self, identity: &Identity<'_>, directory: &mut dyn Directory) -> Result<bool, Stop> {
        let (Some(role), Some(BoundAccount::DirectoryUser(id))) = (&self.role, &self.account) else {
            return Ok(false);
        };
        identity.with_entry(Some(role.holder.resolver()), directory, |entry| role.holder.is_user(id, entry))
    }

    fn match_client(
        &self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        client: RequestClient,
    ) -> Result<Option<Specificity>, Stop> {
        let condition = self.client.as_ref().map_err(|error| invalid_policy_error(self, error))?;
        if !subject.is_client_unreadable || lookup.scope.applies_to_administrators() {
            return Ok(condition.specificity(client));
        }
        let anywhere = condition.specificity(RequestClient { address: None, ..client });
        let restricts = lookup.action.is_some_and(|action| self.restricts(lookup.scope, action));
        Ok(anywhere.filter(|_| condition.accepts_any() || restricts))
    }

    /// Returns true if the policy's value of an action can only make a login harder.
    fn restricts(&self, scope: Scope, action: &str) -> bool {
        let Some(raw) = self.raw_value(action) else { return false };
        let is_waiver = match action == OTPPIN.name {
            true => matches!(OtpPinMode::read(raw), Some(OtpPinMode::OnlyOtp | OtpPinMode::IgnorePin)),
            false => raw.is_false(),
        };
        self.prohibits(action) || (is_restriction(scope, action) && !is_waiver)
    }

    fn matches(
        &self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Result<Match<'_>, Column>, Stop> {
        if let Err(error) = &self.items {
            return Err(invalid_policy_error(self, error));
        }
        if lookup.skip_false_actions && self.is_skipped_as_false(lookup.action) {
            return Ok(Err(Column::Action));
        }
        let checks_realm = lookup.check_all_conditions || !lookup.scope.ignores_realm();
        let checks_client = lookup.check_all_conditions || lookup.scope != Scope::Admin;
        let realm = match subject.realm.filter(|_| checks_realm) {
            None => None,
            Some(realm) => match self.realm.specificity(realm) {
                None => return Ok(Err(Column::Realm)),
                class => class,
            },
        };
        let client = match subject.request_client().filter(|_| checks_client) {
            None => None,
            Some(client) => match self.match_client(lookup, subject, client)? {
                None => return Ok(Err(Column::Client)),
                class => class,
            },
        };
        if let Some(wall_time) = subject.time
            && !self.time.as_ref().map_err(|error| invalid_policy_error(self, error))?.matches(wall_time)
        {
            return Ok(Err(Column::Time));
        }
        // Check users last, because only user conditions may require a resolver query.
        let user = match &subject.user {
            None => None,
            Some(identity) if self.is_role_in_other_resolver(identity) => return Ok(Err(Column::User)),
            Some(identity) if self.account.is_some() => match self.is_bound_to(identity, directory)? {
                true => Some(Specificity::Exact),
                false => return Ok(Err(Column::User)),
            },
            Some(identity) => {
                match self.user.as_ref().map_err(|error| invalid_policy_error(self, error))?.evaluate(
                    identity,
                    directory,
                    self.when_unknown(lookup),
                )? {
                    None => return Ok(Err(Column::User)),
                    // All roles have the same precedence, so that their permissions are combined.
                    Some(_) if self.role.is_some() => Some(Specificity::Exact),
                    class => class,
                }
            }
        };
        Ok(Ok(Match { policy: self, user, realm, client }))
    }
}

#[cfg(test)]
mod tests;
