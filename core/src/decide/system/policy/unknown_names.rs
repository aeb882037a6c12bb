//! Finds the realms and resolvers that policies name and that do not exist.

use crate::configuration::Configuration;
use crate::decision::Refusal;
use crate::decision::facts::API_KEY_RESOLVER_SPEC;
use crate::policy::condition::user::UserCondition;
use crate::policy::query::Column;
use crate::policy::{NO_REALM, Policy};
use crate::resolver::resolver_name::{ADMIN_REALM, name_from_spec};
use crate::text::suggestion::did_you_mean;
use crate::user::{RealmName, ResolverName};

/// Returns the realms and resolvers that a policy names and that do not exist.
fn missing<'p>(configuration: &Configuration, policy: &'p Policy) -> Vec<(Column, &'p str)> {
    let ignores_realm = policy.scope.is_some_and(|scope| scope.ignored_conditions().realm);
    let realms = policy.realm().names().filter(|&name| {
        !ignores_realm
            && ![NO_REALM, ADMIN_REALM].contains(&name)
            && !configuration.realms.contains_key(&name.into())
    });
    let resolvers = policy.user().into_iter().flat_map(UserCondition::resolvers).filter(|&name| {
        name != name_from_spec(API_KEY_RESOLVER_SPEC) && !configuration.resolvers.contains_key(&name.into())
    });
    let realms = realms.map(|name| (Column::Realm, name));
    realms.chain(resolvers.map(|name| (Column::User, name))).collect()
}

/// Describes the names of a policy that are unknown after a change, unless its earlier version had that fault.
pub(super) fn unknown_names(
    before: &Configuration,
    after: &Configuration,
    policy: &Policy,
) -> Vec<(Column, String)> {
    let old = before.policies.get(&policy.name).map(|stored| missing(before, stored)).unwrap_or_default();
    let describe = |(field, name): (Column, &str)| {
        let reason = if field == Column::User {
            let hint = did_you_mean(name, after.resolvers.keys().map(ResolverName::as_str));
            format!("unknown resolver '{name}'{hint}")
        } else if let Some(realm) = after.find_realm(name) {
            format!("unknown realm '{name}'; use the name {realm} instead of an alias")
        } else {
            let hint = did_you_mean(name, after.realms.keys().map(RealmName::as_str));
            format!("unknown realm '{name}'{hint}")
        };
        (field, reason)
    };
    missing(after, policy).into_iter().filter(|name| !old.contains(name)).map(describe).collect()
}

/// Roles are left out, because they outlive their realms and resolvers.
pub(crate) fn check_policies(before: &Configuration, after: &Configuration) -> Result<(), Refusal> {
    for policy in after.policies.iter().filter(|policy| policy.role.is_none()) {
        if let Some((_, reason)) = unknown_names(before, after, policy).first() {
            return Err(Refusal::Invalid(format!("policy {} would name an {reason}", policy.name)));
        }
    }
    Ok(())
}
