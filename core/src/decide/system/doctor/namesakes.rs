//! Finds users without a token who share a token owner's login, where no setting says whether they are one person.

use std::collections::BTreeSet;

use super::finding::LoginProblem;
use crate::context::Context;
use crate::decide::directory::known_logins::{KnownAccount, accounts_named};
use crate::decide::directory::roster_search::{prefetch_rosters, roster};
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::record::{IndexKey, Key};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::resolver::roster::{Freshness, Roster};
use crate::settings::organizations::Organizations;
use crate::user::{Owner, ResolverSpec};

pub(super) fn check(cx: &mut Context<'_>) -> Result<Vec<LoginProblem>, Stop> {
    let configuration = cx.view.configuration();
    let realms = configuration.realms.iter().filter(|(name, _)| name.as_str() != ADMIN_REALM);
    let used = realms.flat_map(|(_, realm)| &realm.resolvers);
    let resolvers: BTreeSet<_> = used.filter(|spec| !is_local_admin_resolver(spec)).collect();
    prefetch_rosters(cx, resolvers.iter().copied(), Freshness::BestEffort)?;
    let mut problems = Vec::new();
    for resolver in resolvers {
        let Availability::Available(roster) = roster(cx, resolver, Freshness::BestEffort)? else {
            problems.push(LoginProblem::Unchecked(resolver.resolver()));
            continue;
        };
        problems.extend(roster.is_truncated.then(|| LoginProblem::Unchecked(resolver.resolver())));
        problems.extend(check_resolver(cx, resolver, &roster));
    }
    Ok(problems)
}

fn check_resolver(cx: &mut Context<'_>, resolver: &ResolverSpec, roster: &Roster) -> Option<LoginProblem> {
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
    (users > 0).then(|| LoginProblem::Namesakes {
        resolver: resolver.resolver(),
        others: others.into_iter().collect(),
        users,
    })
}
