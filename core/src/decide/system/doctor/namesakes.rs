//! Finds users without a token who share a token owner's login, where no setting says whether they are one person.

use std::collections::BTreeSet;

use tessera_texts::text;

use super::finding::{AffectedObject, Finding};
use super::resolvers::unchecked;
use crate::context::Context;
use crate::decide::directory::known_logins::{KnownAccount, accounts_named};
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::record::{IndexKey, Key};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::resolver::roster::{Freshness, Roster};
use crate::settings::organizations::{Organizations, organization_key};
use crate::user::{Owner, ResolverName, ResolverSpec};

pub(super) fn check(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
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
                && configuration.settings.compare_organizations(resolver, &owner.resolver) == Organizations::Unknown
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
