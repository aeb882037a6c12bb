//! Rejects writes by which an administrator could gain permissions.
//!
//! The check looks at the writes of a decision, not at its request, so that it also covers requests added later.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::grants::{Grants, local_identity};
use super::protected_accounts::{
    limiting_grants, protected_account_error, require_all_rights, require_unprotected_tokens,
    require_unprotected_users,
};
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decision::{Refusal, Stop};
use crate::facts::Administrator;
use crate::policy::{Policy, PolicyChanges, Scope};
use crate::record::{Key, RealmV1, Record};
use crate::resolver_name::{ADMIN_REALM, is_local_admin_resolver, name_of};
use crate::user::{RealmName, ResolverSpec};

pub(crate) fn check_writes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let Some(caller) = &cx.facts.caller.administrator else { return Ok(()) };
    // When a service account submits a user's login, any token changes are made on that user's behalf, so they are
    // exempt from these checks.
    if !cx.subjects.is_empty() || !cx.changes_state() {
        return Ok(());
    }
    let policies = pending_policies(cx);
    require_closed_scopes(cx, &policies)?;
    let Some(limits) = limiting_grants(cx, caller)? else { return Ok(()) };
    let configuration = cx.view.configuration();
    for (name, after) in &policies {
        let mut versions = configuration.policies.get(name).into_iter().chain(after);
        if versions.any(|policy| affects_administrators(&configuration, policy)) {
            require_all_rights(cx, "change policies that apply to administrators")?;
        }
    }
    let (mut serials, mut invited) = (BTreeSet::new(), BTreeSet::new());
    for key in cx.view.written_keys().cloned().collect::<Vec<_>>() {
        match (key.clone(), cx.view.get(&key)) {
            (Key::Token(serial) | Key::Usage(serial), _) => serials.extend([serial]),
            (_, Some(Record::Session(link))) => invited.extend([link.owner.clone()]),
            (Key::Admin(login), _) => check_local_admin(cx, caller, &limits, login.as_str())?,
            (Key::ApiKey(_), _) => require_all_rights(cx, "manage API keys")?,
            (key, after) if defines_administrators(&configuration, &key, after.as_ref()) => {
                require_all_rights(cx, "change a resolver or realm that contains administrators")?;
            }
            _ => {}
        }
    }
    require_unprotected_users(cx, &invited)?;
    require_unprotected_tokens(cx, &Vec::from_iter(serials))
}

/// Returns the policies that the current request has written or deleted so far.
pub(crate) fn pending_policies(cx: &mut Context<'_>) -> PolicyChanges {
    let keys: Vec<Key> =
        cx.view.written_keys().filter(|key| matches!(key, Key::Policy(_))).cloned().collect();
    let change = |key: Key| match (cx.view.get(&key), key) {
        (Some(Record::Policy(record)), Key::Policy(name)) => {
            Some((name.clone(), Some(Arc::new(Policy::compile(name, record)))))
        }
        (None, Key::Policy(name)) => Some((name, None)),
        _ => None,
    };
    keys.into_iter().filter_map(change).collect()
}

/// Fails if roles exist and a scope would be left without a policy. A scope without policies is unrestricted, so every
/// role would gain access to it.
fn require_closed_scopes(cx: &mut Context<'_>, changes: &PolicyChanges) -> Result<(), Refusal> {
    if changes.is_empty() {
        return Ok(());
    }
    let configuration = cx.view.configuration();
    if !configuration.policies.has_roles() && changes.values().flatten().all(|policy| policy.role.is_none()) {
        return Ok(());
    }
    let after = configuration.policies.with_changes(changes);
    let open = after.open_permission_scopes().next().filter(|_| after.has_roles());
    open.map_or(Ok(()), |scope| {
        Err(Refusal::Other(format!(
            "scope {scope} would have no active policy, so every role would have full access to it; give another \
             administrator the Owner role first"
        )))
    })
}

fn check_local_admin(
    cx: &mut Context<'_>,
    caller: &Administrator,
    limits: &Grants,
    login: &str,
) -> Result<(), Stop> {
    if is_local_admin_resolver(&caller.resolver) && caller.login == login {
        return Ok(());
    }
    let configuration = cx.view.configuration();
    let grants = Grants::upper_bound(cx, &configuration.policies, local_identity(login))?;

    if limits.includes(&grants) { Ok(()) } else { Err(protected_account_error()) }
}

fn admin_resolvers(configuration: &Configuration) -> &[ResolverSpec] {
    configuration.realms.get(&RealmName::from(ADMIN_REALM)).map_or(&[], |realm| &realm.resolvers)
}

fn contains_administrators(configuration: &Configuration, realm: &RealmV1) -> bool {
    realm.resolvers.iter().any(|resolver| admin_resolvers(configuration).contains(resolver))
}

/// Returns true if a policy grants permissions, or governs the logins and tokens of administrators.
fn affects_administrators(configuration: &Configuration, policy: &Policy) -> bool {
    policy.scope.is_some_and(|scope| scope.applies_to_administrators() || scope == Scope::GetToken)
        || configuration.realms.iter().any(|(name, realm)| {
            policy.realm().specificity(name.as_str()).is_some()
                && contains_administrators(configuration, realm)
        })
}

/// Returns true for a resolver or realm that contains administrators before or after the write.
fn defines_administrators(configuration: &Configuration, key: &Key, after: Option<&Record>) -> bool {
    match (key, after) {
        (Key::Resolver(name), _) => {
            admin_resolvers(configuration).iter().any(|spec| name_of(spec) == name.as_str())
        }
        (_, Some(Record::Realm(realm))) if contains_administrators(configuration, realm) => true,
        (Key::Realm(name), _) => {
            configuration.realms.get(name).is_some_and(|realm| contains_administrators(configuration, realm))
        }
        _ => false,
    }
}
