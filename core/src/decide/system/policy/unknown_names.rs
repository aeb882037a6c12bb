//! Finds the realms and resolvers that policies name and that do not exist.

use crate::decide::prelude::*;
use crate::decision::facts::API_KEY_RESOLVER_SPEC;
use crate::policy::NO_REALM;
use crate::policy::catalogue::authorization::SETREALM;
use crate::policy::condition::user::UserCondition;
use crate::policy::query::Column;
use crate::resolver::resolver_name::name_from_spec;
use crate::text::suggestion::did_you_mean;
use crate::user::ResolverName;

#[derive(PartialEq)]
enum Unknown {
    Realm(Column, String),
    Resolver(String),
    /// A name that starts with the space after a sign.
    Exclusion(String),
}

fn missing(configuration: &Configuration, policy: &Policy) -> Vec<Unknown> {
    let ignores_realm = policy.scope.is_some_and(|scope| scope.ignores_realm());
    let target = policy.explicit_value(&SETREALM).filter(|name| !name.trim().is_empty());
    let users = policy.user().ok();
    let realms = policy.realm().names().filter(|_| !ignores_realm).map(|name| (Column::Realm, name));
    // `setrealm` exists for domains that are no realm.
    let domains = users.filter(|_| target.is_none()).into_iter().flat_map(UserCondition::realms);
    let realms = realms.chain(domains.map(|name| (Column::User, name))).filter(|&(_, name)| {
        ![NO_REALM, ADMIN_REALM].contains(&name) && !configuration.realms.contains_key(&name.into())
    });
    let target = target.as_deref().filter(|name| configuration.find_realm(name).is_none());
    let realms = realms.chain(target.map(|name| (Column::Action, name)));
    let resolvers = users.into_iter().flat_map(UserCondition::resolvers).filter(|&name| {
        name != name_from_spec(API_KEY_RESOLVER_SPEC) && !configuration.resolvers.contains_key(&name.into())
    });
    let exclusions = users.into_iter().flat_map(UserCondition::detached_exclusions);
    (realms.map(|(column, name)| Unknown::Realm(column, name.into())))
        .chain(resolvers.map(|name| Unknown::Resolver(name.into())))
        .chain(exclusions.map(|name| Unknown::Exclusion(name.into())))
        .collect()
}

/// Describes the names of a policy that are unknown after a change, unless its earlier version had that fault.
pub(super) fn unknown_names(
    before: &Configuration,
    after: &Configuration,
    policy: &Policy,
) -> Vec<(Column, String)> {
    let old = before.policies.get(&policy.name).map(|stored| missing(before, stored)).unwrap_or_default();
    let describe = |unknown| match unknown {
        Unknown::Realm(column, name) => {
            let hint = match after.find_realm(&name) {
                Some(realm) => format!("; use the name {realm} instead of an alias"),
                None => did_you_mean(&name, after.realms.keys().map(RealmName::as_str)),
            };
            (column, format!("unknown realm '{name}'{hint}"))
        }
        Unknown::Resolver(name) => {
            let hint = did_you_mean(&name, after.resolvers.keys().map(ResolverName::as_str));
            (Column::User, format!("unknown resolver '{name}'{hint}"))
        }
        Unknown::Exclusion(name) => {
            (Column::User, format!("unknown user '{name}'; remove the space after the sign"))
        }
    };
    missing(after, policy).into_iter().filter(|name| !old.contains(name)).map(describe).collect()
}

/// Roles are left out, because they outlive their realms and resolvers.
pub(crate) fn check_policies(before: &Configuration, after: &Configuration) -> Result<(), Refusal> {
    for policy in after.policies.iter().filter(|policy| policy.role.is_none()) {
        if let Some((_, reason)) = unknown_names(before, after, policy).first() {
            return Err(Refusal::Invalid(text!(error_policy_name_would_name, name = policy.name, reason)));
        }
    }
    Ok(())
}
