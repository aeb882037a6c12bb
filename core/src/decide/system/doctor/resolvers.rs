//! Checks resolvers, and finds namesakes in them of whom no setting says whether they are one person.

use super::finding::{AffectedObject, Finding};
use crate::decide::directory::known_logins::{KnownAccount, accounts_named};
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decide::prelude::*;
use crate::decide::users::resolver_overview::GetResolverOverview;
use crate::record::Parameter;
use crate::resolver::roster::{Freshness, Roster};
use crate::settings::organizations::organization_key;
use crate::user::ResolverName;

/// The values of `UIDTYPE` that select the DN.
const DN_NAMES: [&str; 4] = ["", "DN", "entryDN", "distinguishedName"];

pub(super) fn unstable_user_ids(configuration: &Configuration) -> impl Iterator<Item = Finding> {
    let directories =
        configuration.resolvers.iter().filter(|(_, resolver)| resolver.kind == ResolverKind::Ldap);
    directories
        .filter(|(_, resolver)| match resolver.parameters.get("UIDTYPE") {
            Some(Parameter::Plain(id)) => DN_NAMES.iter().any(|name| name.eq_ignore_ascii_case(id.trim())),
            Some(Parameter::Secret(_)) => false,
            None => true,
        })
        .map(|(name, _)| user_id_is_dn(name))
}

pub(super) fn user_id_is_dn(name: &ResolverName) -> Finding {
    let message = text!(doctor_resolver_name_identifies_users, name);
    let fix = text!(doctor_set_resolvers_unique_id);
    Finding::warning("user_id_is_dn", message, fix).about(AffectedObject::Resolver, &[name])
}

pub(super) fn unavailable(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let failed = GetResolverOverview::default().decide(cx)?.unavailable_resolvers.into_keys();
    let used = failed.filter(|spec| {
        configuration.settings.organization(spec).is_some()
            || configuration.realms.values().any(|realm| realm.resolvers.contains(spec))
    });
    Ok(used.map(|spec| resolver_unavailable(name_of(&spec))).collect())
}

pub(super) fn resolver_unavailable(name: &str) -> Finding {
    let message = text!(doctor_resolver_name_unavailable_on, name);
    let fix = text!(doctor_test_resolver_see_cause);
    Finding::warning("resolver_unavailable", message, fix).about(AffectedObject::Resolver, &[name])
}

/// Reports that a check needed all users and groups of a resolver.
pub(super) fn unchecked(resolver: &ResolverName) -> Finding {
    let message = text!(doctor_resolver_resolver_did_not, resolver);
    let fix = text!(doctor_if_persists_test_resolver);
    Finding::warning("logins_unchecked", message, fix).about(AffectedObject::Resolver, &[resolver])
}

/// Finds users without a token who share a token owner's login.
pub(super) fn check_namesakes(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let realms = configuration.realms.iter().filter(|(name, _)| name.as_str() != ADMIN_REALM);
    let used = realms.flat_map(|(_, realm)| &realm.resolvers);
    let resolvers: BTreeSet<_> = used.filter(|spec| !is_local_admin_resolver(spec)).collect();
    prefetch_rosters(cx, resolvers.iter().copied(), Freshness::BestEffort)?;
    let mut findings = Vec::new();
    for resolver in resolvers {
        let Availability::Available(roster) = roster(cx, resolver, Freshness::BestEffort)? else {
            findings.push(unchecked(&resolver.resolver()));
            continue;
        };
        findings.extend(roster.is_truncated.then(|| unchecked(&resolver.resolver())));
        findings.extend(check_resolver(cx, resolver, &roster));
    }
    Ok(findings)
}

fn check_resolver(cx: &mut Context<'_>, resolver: &ResolverSpec, roster: &Roster) -> Option<Finding> {
    let configuration = cx.view.configuration();
    let (mut users, mut others) = (0, BTreeSet::new());
    for user in roster.users() {
        let account = Owner { resolver: resolver.clone(), user_id: user.user_id.clone() };
        if cx.view.untracked_state().index_len(&IndexKey::TokensOfOwner(account)) > 0 {
            continue;
        }
        let mut namesakes = accounts_named(cx, &user.login);
        namesakes.retain(|KnownAccount { owner, key, .. }| {
            owner.user_id != user.user_id
                && !is_local_admin_resolver(&owner.resolver)
                // Reusing the login of a user whose tokens are gone is routine.
                && (owner.resolver != *resolver || matches!(key, Key::TokenTrust(_)))
                && configuration.settings.is_same_organization(resolver, &owner.resolver).is_none()
        });
        users += usize::from(!namesakes.is_empty());
        others.extend(namesakes.iter().map(|namesake| namesake.owner.resolver.resolver()));
    }
    (users > 0).then(|| organization_unset(&resolver.resolver(), &others, users))
}

pub(super) fn organization_unset(
    name: &ResolverName,
    others: &BTreeSet<ResolverName>,
    users: usize,
) -> Finding {
    let resolvers = others.iter().filter(|other| *other != name).chain([name]);
    let keys = resolvers.map(|resolver| format!("`{}`", organization_key(resolver.as_str())));
    let keys = keys.collect::<Vec<_>>().join(", ");
    let fix = if others.iter().all(|other| other == name) {
        text!(doctor_reassign_or_delete_tokens, keys)
    } else {
        text!(doctor_set_these_one_name, keys)
    };
    let others = others.iter().map(ResolverName::as_str).collect::<Vec<_>>().join(", ");
    let message = text!(doctor_resolver_name_users_without, name, users, others);
    Finding::warning("resolver_organization_unset", message, fix).about(AffectedObject::Resolver, &[name])
}
