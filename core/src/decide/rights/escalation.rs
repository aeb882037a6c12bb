//! Rejects writes by which an administrator could gain permissions.
//!
//! The check looks at the writes of a decision, not at its request, so that it also covers requests added later.
//!
//! A restricted administrator cannot change administrators' policies or resolvers, API keys, or the account and tokens
//! of an administrator who has a permission that they lack. Token writes need the request's permission in every realm
//! where they change who can log in (`token_effects.rs`), and never widen a token's reach as a side effect
//! (`reach.rs`).

use super::event_sinks::require_sink_rights;
use super::grants::{Grants, local_identity};
use super::protected_accounts::{
    limiting_grants, protected_account_error, require_all_rights, require_unprotected_tokens,
    require_unprotected_users,
};
use crate::decide::prelude::*;
use crate::decision::facts::Administrator;
use crate::policy::role::Holder;
use crate::policy::{Identity, PolicyChanges, PolicySet};
use crate::record::RealmV1;
use crate::settings::MODIFIED_KEY;
use crate::settings::branding::{HIDE_CHECKLIST_KEY, NAME_KEY, is_branding_key};

/// `right` is the access to the configuration that the request needs.
pub(crate) fn check_writes(cx: &mut Context<'_>, right: Option<SystemRight>) -> Result<(), Stop> {
    let Some(caller) = &cx.facts.caller.administrator else { return Ok(()) };
    // When a service account submits a user's login, any token changes are made on that user's behalf, so they are
    // exempt from these checks.
    if !cx.subjects.is_empty() || !cx.changes_state() {
        return Ok(());
    }
    if cx.view.written_keys().any(|key| matches!(key, Key::Sink(_))) {
        require_sink_rights(cx)?;
    }
    super::token_effects::check_writes(cx)?;
    let policies = pending_policies(cx);
    if !policies.is_empty() || cx.view.is_written(&Key::Realm(ADMIN_REALM.into())) {
        let after = cx.view.configuration().policies.with_changes(&policies);
        check_role_boundaries(cx, &after)?;
        super::open_scopes::check_writes(cx, &after)?;
    }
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
            (Key::Token(serial) | Key::Usage(serial) | Key::UnfamiliarFailures(serial), _) => {
                serials.extend([serial]);
            }
            (_, Some(Record::Session(link))) => invited.extend([link.owner.clone()]),
            (Key::Admin(login), _) => check_local_admin(cx, caller, &limits, login.as_str())?,
            (Key::ApiKey(_), _) => require_all_rights(cx, "manage API keys")?,
            // Other requests write only settings of their own, such as the key pair for pairing phones.
            (Key::Setting(name), _) if right != Some(SystemRight::Write) || is_cosmetic(name.as_str()) => {}
            // These decide where the codes, links and passwords of administrators are sent.
            (Key::Setting(_) | Key::Provider(..) | Key::RadiusClient(_), _) => {
                require_all_rights(cx, "change settings, message providers or RADIUS clients")?;
            }
            // An application can take over any caller, whichever realm that caller served before.
            (Key::Application(_), _) => require_all_rights(cx, "change applications")?,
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
    let keys = cx.view.written();
    let change = |key: key::Policy| {
        let policy = cx.view.get(&key).map(|record| Arc::new(Policy::compile(key.0.clone(), record)));
        (key.0, policy)
    };
    keys.into_iter().map(change).collect()
}

/// Fails if roles exist and the changes would grant permissions to users who are not named.
fn check_role_boundaries(cx: &mut Context<'_>, after: &PolicySet) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let before = &configuration.policies;
    if !before.has_roles() && !after.has_roles() {
        return Ok(());
    }
    if let Some(scope) = after.open_permission_scopes().next().filter(|_| after.has_roles()) {
        let problem = text!(error_scope_scope_would_no, scope);
        return Err(Refusal::Conflict(problem).into());
    }
    // A role for one group or user has put the whole resolver into the admin realm.
    for resolver in configuration.admin_resolvers().iter().filter(|spec| !is_local_admin_resolver(spec)) {
        let (resolver, entry) =
            (name_of(resolver), UserEntry::new("".into(), String::new(), BTreeMap::new()));
        let anyone = Identity { resolver: Some(resolver), entry: Some(&entry), ..local_identity("") };
        if after.role_of(&Holder::Resolver(resolver.to_owned())).is_none()
            && Grants::upper_bound(cx, before, anyone)?.is_empty()
            && !Grants::upper_bound(cx, after, anyone)?.is_empty()
        {
            let problem = text!(error_change_would_make_every, resolver, admin_realm = ADMIN_REALM);
            return Err(Refusal::Conflict(problem).into());
        }
    }
    Ok(())
}

/// Returns true for a setting that has no effect on how anyone is authenticated.
fn is_cosmetic(key: &str) -> bool {
    is_branding_key(key) || [NAME_KEY, MODIFIED_KEY, HIDE_CHECKLIST_KEY].contains(&key)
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

fn contains_administrators(configuration: &Configuration, realm: &RealmV1) -> bool {
    realm.resolvers.iter().any(|resolver| configuration.admin_resolvers().contains(resolver))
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
            // A user condition such as `*.staff:` also matches an administrator whose name exists in that resolver.
            let selector = format!("{name}:");
            configuration.admin_resolvers().iter().any(|spec| name_of(spec) == name.as_str())
                || configuration.policies.iter().any(|policy| {
                    policy.scope.is_some_and(Scope::applies_to_administrators)
                        && policy.fields.user.contains(&selector)
                })
        }
        (_, Some(Record::Realm(realm))) if contains_administrators(configuration, realm) => true,
        (Key::Realm(name), _) => {
            configuration.realms.get(name).is_some_and(|realm| contains_administrators(configuration, realm))
        }
        _ => false,
    }
}
