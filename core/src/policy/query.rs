//! The only way to ask which value applies to a request.

use std::net::IpAddr;
use std::sync::Arc;

use super::catalogue::Action;
use super::condition::Class;
use super::condition::time::misread;
use super::items::Written;
use super::scope::Scope;
use super::set::{Fault, Policy, PolicySet};
use super::value::ActionValue;
use crate::decision::{Refusal, Stop};
use crate::user::{PolicyName, UserEntry};
use crate::zone::Moment;

/// The user stores, as far as conditions need them.
pub trait Directory {
    /// The user with this login in the named resolver; `None` if the resolver does not exist, does not have the login,
    /// or does not answer.
    ///
    /// # Errors
    /// To ask the user store.
    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop>;
}

/// Whom user conditions are compared with.
#[derive(Clone, Copy, Debug, Default)]
pub struct Identity<'a> {
    /// The login, as the user store has it.
    pub login: &'a str,
    /// The login in lower case, if its user store ignores the case of logins.
    pub folded: Option<&'a str>,
    /// The realm, in lower case.
    pub realm: Option<&'a str>,
    /// Name of the resolver it was found in.
    pub resolver: Option<&'a str>,
    /// What that resolver says about it.
    pub entry: Option<&'a UserEntry>,
}

/// A condition that may literally be a user.
#[derive(Clone, Debug)]
pub(super) struct Name {
    written: Box<str>,
    /// In lower case, for users of stores that ignore case.
    folded: Box<str>,
}

impl Name {
    pub(super) fn new(text: &str) -> Self {
        Self { written: text.into(), folded: text.to_lowercase().into() }
    }
}

impl Identity<'_> {
    /// Whether a condition is literally this user: `login`, `login@realm` or `login.resolver:`.
    pub(super) fn is_named_by(&self, name: &Name) -> bool {
        !self.login.is_empty()
            && (self.has_name(self.login, &name.written)
                || self.folded.is_some_and(|login| self.has_name(login, &name.folded)))
    }

    fn has_name(&self, login: &str, text: &str) -> bool {
        let Some(rest) = text.strip_prefix(login) else { return false };
        let in_realm = |realm: &str| rest.strip_prefix('@') == Some(realm);
        let in_resolver =
            |name: &str| rest.strip_prefix('.').and_then(|rest| rest.strip_suffix(':')) == Some(name);
        rest.is_empty() || self.realm.is_some_and(in_realm) || self.resolver.is_some_and(in_resolver)
    }

    /// Whether the login exists in a resolver, even if the user was found through another one.
    pub(super) fn in_resolver(&self, name: &str, directory: &mut dyn Directory) -> Result<bool, Stop> {
        if self.resolver == Some(name) && self.entry.is_some() {
            return Ok(true);
        }
        Ok(!self.login.is_empty() && directory.find(name, self.login)?.is_some())
    }

    /// Tests the user's record in a resolver, or in the user's own one, which requires a realm.
    pub(super) fn with_entry(
        &self,
        resolver: Option<&str>,
        directory: &mut dyn Directory,
        test: impl Fn(&UserEntry) -> bool,
    ) -> Result<bool, Stop> {
        let own = resolver.is_none_or(|name| self.resolver == Some(name));
        if own && let Some(entry) = self.entry {
            return Ok((resolver.is_some() || self.realm.is_some()) && test(entry));
        }
        let Some(name) = resolver.or(self.resolver.filter(|_| self.realm.is_some())) else {
            return Ok(false);
        };
        if self.login.is_empty() {
            return Ok(false);
        }
        Ok(directory.find(name, self.login)?.is_some_and(|entry| test(&entry)))
    }
}

/// What a request is about. Parts that are `None` are not compared.
#[derive(Clone, Copy, Debug, Default)]
pub struct Subject<'a> {
    /// The user.
    pub user: Option<Identity<'a>>,
    /// The realm, in lower case.
    pub realm: Option<&'a str>,
    /// The client's address.
    pub client: Option<IpAddr>,
    /// The time.
    pub moment: Option<Moment>,
}

/// A value, and where it comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyValue<T> {
    /// The value.
    pub value: T,
    /// The policy it is taken from.
    pub policy: PolicyName,
    /// The first policy of the same precedence with a different value.
    pub contradicted_by: Option<PolicyName>,
}

/// A policy that matches, and how closely.
#[derive(Clone, Copy, Debug)]
pub struct Match<'s> {
    /// The policy.
    pub policy: &'s Policy,
    /// How the user matches, if users were compared.
    pub user: Option<Class>,
    /// How the realm matches, if realms were compared.
    pub realm: Option<Class>,
    /// How the client matches, if clients were compared.
    pub client: Option<Class>,
}

/// How closely a policy matches in one column.
type ClassOf = fn(&Match<'_>) -> Option<Class>;

/// Which of the matching policies count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precedence {
    /// The closest by user; of those the closest by realm; of those the closest by client.
    Strict,
    /// All of them.
    Lazy,
}

/// A column of a policy that decides whether it applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Column {
    /// The action is switched off.
    Action,
    /// The users.
    User,
    /// The realms.
    Realm,
    /// The client addresses.
    Client,
    /// The times.
    Time,
}

impl Column {
    /// Its name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Action => "action",
            Self::User => "user",
            Self::Realm => "realm",
            Self::Client => "client",
            Self::Time => "time",
        }
    }
}

/// The result of a look-up for one policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applicability {
    /// It counts.
    Counts,
    /// It matches, but another one is closer in this column.
    Hidden(Column),
    /// This column does not match.
    Differs(Column),
    /// The time does not match, and part of the column never will: it was stored by a version that did not check it.
    Never(String),
    /// It is not active.
    Inactive,
    /// A column cannot be parsed; the request fails.
    Broken(String),
}

/// What is looked up.
#[derive(Clone, Copy, Debug)]
pub struct Lookup<'a> {
    /// The scope.
    pub scope: Scope,
    /// Only policies with this action, or with `*`.
    pub action: Option<&'a str>,
    /// Ignores policies whose item is false: for permissions and presence checks.
    pub set_only: bool,
    /// Which of the matching policies are returned.
    pub selection: Precedence,
    /// Also compares the conditions that the scope ignores.
    pub complete: bool,
}

impl<'a> Lookup<'a> {
    /// The closest policies that have an action, whatever its value.
    #[must_use]
    pub const fn strict(scope: Scope, action: &'a str) -> Self {
        Self { scope, action: Some(action), set_only: false, selection: Precedence::Strict, complete: false }
    }
}

impl PolicySet {
    /// The policies that apply, ordered by name.
    ///
    /// # Errors
    /// To ask a user store; a refusal if a relevant policy cannot be parsed.
    pub fn select<'s>(
        &'s self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<Match<'s>>, Stop> {
        let mut matches = Vec::new();
        for policy in self.candidates(lookup.scope, lookup.action) {
            // With one policy for each of a thousand users, this skips all but one.
            if subject.user.is_some_and(|user| policy.rules_out(&user)) {
                continue;
            }
            if let Ok(found) = policy.matches(lookup, subject, directory)? {
                matches.push(found);
            }
        }
        if lookup.selection == Precedence::Strict && matches.len() > 1 {
            keep_closest(&mut matches, |found| found.user);
            keep_closest(&mut matches, |found| found.realm);
            keep_closest(&mut matches, |found| found.client);
        }
        Ok(matches)
    }

    /// The value of an action; `None` if no policy sets it, not even with `*`.
    ///
    /// # Errors
    /// As [`Self::select`], and a refusal if the value is not of the action's type.
    pub fn value<T: ActionValue>(
        &self,
        action: &Action<T>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Option<PolicyValue<T>>, Stop> {
        self.named_value(action.scope, action.name, subject, directory)
    }

    /// As [`Self::value`], for a name built at run time: a sub-key, or one of a family.
    ///
    /// # Errors
    /// As [`Self::value`].
    pub fn named_value<T: ActionValue>(
        &self,
        scope: Scope,
        name: &str,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Option<PolicyValue<T>>, Stop> {
        let lookup = Lookup::strict(scope, name);
        let mut first: Option<PolicyValue<T>> = None;
        for found in self.select(&lookup, subject, directory)? {
            let Some(written) = found.policy.items.as_ref().ok().and_then(|items| items.get(name)) else {
                continue;
            };
            let value = T::read(written).ok_or_else(|| unreadable::<T>(found.policy, name, written))?;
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

    /// The values of all policies that apply, those of the closest ones first.
    ///
    /// # Errors
    /// As [`Self::value`].
    pub fn all_values<T: ActionValue>(
        &self,
        action: &Action<T>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<T>, Stop> {
        let mut values = Vec::new();
        for selection in [Precedence::Strict, Precedence::Lazy] {
            for found in self.select(
                &Lookup { selection, ..Lookup::strict(action.scope, action.name) },
                subject,
                directory,
            )? {
                let Some(written) = found.policy.items().ok().and_then(|items| items.get(action.name)) else {
                    continue;
                };
                let value =
                    T::read(written).ok_or_else(|| unreadable::<T>(found.policy, action.name, written))?;
                if !values.contains(&value) {
                    values.push(value);
                }
            }
        }
        Ok(values)
    }

    /// Whether a permission is granted, or an action whose presence counts is set.
    ///
    /// # Errors
    /// As [`Self::select`].
    pub fn is_set(
        &self,
        scope: Scope,
        action: &str,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<bool, Stop> {
        let lookup = Lookup { set_only: true, ..Lookup::strict(scope, action) };
        Ok(!self.select(&lookup, subject, directory)?.is_empty())
    }

    /// The result for each policy of the scope that has the action, inactive ones included, ordered by name.
    ///
    /// # Errors
    /// To ask a user store.
    pub fn explain(
        &self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Vec<(Arc<Policy>, Applicability)>, Stop> {
        let mut explained = Vec::new();
        let mut matches = Vec::new();
        for policy in self.iter().filter(|policy| policy.concerns(lookup)) {
            let verdict = if policy.fields.active {
                match policy.matches(lookup, subject, directory) {
                    Ok(Ok(found)) => {
                        matches.push(found);
                        Applicability::Counts
                    }
                    Ok(Err(Column::Time)) => match misread(&policy.fields.time) {
                        Some(problem) => Applicability::Never(problem),
                        None => Applicability::Differs(Column::Time),
                    },
                    Ok(Err(column)) => Applicability::Differs(column),
                    Err(Stop::Refuse(refusal)) => Applicability::Broken(refusal.to_string()),
                    Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
                }
            } else {
                Applicability::Inactive
            };
            explained.push((policy.clone(), verdict));
        }
        let stages: [(Column, ClassOf); 3] = [
            (Column::User, |found| found.user),
            (Column::Realm, |found| found.realm),
            (Column::Client, |found| found.client),
        ];
        for (column, class) in stages {
            let before: Vec<PolicyName> = matches.iter().map(|found| found.policy.name.clone()).collect();
            keep_closest(&mut matches, class);
            for name in before {
                let hidden = !matches.iter().any(|found| found.policy.name == name);
                if let Some((_, verdict)) =
                    explained.iter_mut().find(|(policy, _)| hidden && policy.name == name)
                {
                    *verdict = Applicability::Hidden(column);
                }
            }
        }
        Ok(explained)
    }

    /// Whether any active policy sets an action, for anybody.
    #[must_use]
    pub fn mentions(&self, scope: Scope, action: &str) -> bool {
        self.candidates(scope, Some(action)).iter().any(|policy| policy.sets(action).unwrap_or(true))
    }

    /// As [`Self::mentions`], for a policy that names this realm instead of applying to all.
    #[must_use]
    pub fn mentions_realm(&self, action: &Action<bool>, realm: &str) -> bool {
        self.candidates(action.scope, Some(action.name)).iter().any(|policy| {
            policy.sets(action.name).unwrap_or(true) && policy.realm.class(realm) == Some(Class::Exact)
        })
    }
}

fn keep_closest<'s>(matches: &mut Vec<Match<'s>>, class: impl Fn(&Match<'s>) -> Option<Class>) {
    let best = matches.iter().map(&class).max().flatten();
    matches.retain(|found| class(found) == best);
}

fn unreadable<T: ActionValue>(policy: &Policy, action: &str, written: &Written) -> Stop {
    let kind = T::KIND.name();
    let shown = match written {
        Written::On => "nothing",
        Written::Off => "false",
        Written::Text(text) => text,
    };
    Refusal::Other(format!(
        "policy {}: the value of {action} is {shown}, but {kind} is expected",
        policy.name
    ))
    .into()
}

fn broken(policy: &Policy, fault: &Fault) -> Stop {
    Refusal::Other(format!("policy {} cannot be applied: {fault}", policy.name)).into()
}

impl Policy {
    /// Whether the policy grants a right to those it applies to. One that cannot be parsed grants nothing.
    #[must_use]
    pub fn grants(&self, action: &str) -> bool {
        self.sets(action).unwrap_or(false)
    }

    /// Whether the policy has an action by name or `*`, and its item is not false.
    fn sets(&self, action: &str) -> Result<bool, &Fault> {
        let items = self.items.as_ref()?;
        Ok(match items.get(action) {
            Some(written) => bool::read(written).unwrap_or(false),
            None => items.has_star(),
        })
    }

    /// Whether the policy is sound and names only other users.
    fn rules_out(&self, who: &Identity<'_>) -> bool {
        self.is_sound && self.user.as_ref().is_ok_and(|users| users.rules_out(who))
    }

    /// Whether the policy is in the scope and has the action, or might have it.
    fn concerns(&self, lookup: &Lookup<'_>) -> bool {
        let has = |action: &str| {
            self.items.as_ref().map_or(true, |items| items.get(action).is_some() || items.has_star())
        };
        self.scope == Some(lookup.scope) && lookup.action.is_none_or(has)
    }

    fn matches(
        &self,
        lookup: &Lookup<'_>,
        subject: &Subject<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Result<Match<'_>, Column>, Stop> {
        if let Err(fault) = &self.items {
            return Err(broken(self, fault));
        }
        if lookup.set_only
            && let Some(action) = lookup.action
            && !self.sets(action).unwrap_or(false)
        {
            return Ok(Err(Column::Action));
        }
        let ignored = lookup.scope.ignores();
        let realm = match subject.realm.filter(|_| lookup.complete || !ignored.realm) {
            None => None,
            Some(realm) => match self.realm.class(realm) {
                None => return Ok(Err(Column::Realm)),
                class => class,
            },
        };
        let client = match subject.client.filter(|_| lookup.complete || !ignored.client) {
            None => None,
            Some(client) => match self.client.as_ref().map_err(|fault| broken(self, fault))?.class(client) {
                None => return Ok(Err(Column::Client)),
                class => class,
            },
        };
        if let Some(moment) = subject.moment
            && !self.time.as_ref().map_err(|fault| broken(self, fault))?.holds(moment)
        {
            return Ok(Err(Column::Time));
        }
        // Users last: only their conditions may have to ask the outside world.
        let user = match &subject.user {
            None => None,
            Some(who) => {
                match self.user.as_ref().map_err(|fault| broken(self, fault))?.class(who, directory)? {
                    None => return Ok(Err(Column::User)),
                    class => class,
                }
            }
        };
        Ok(Ok(Match { policy: self, user, realm, client }))
    }
}

#[cfg(test)]
mod tests;
