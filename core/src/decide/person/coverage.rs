//! The realms in which a second factor counts after its realms or its owner's resolver have changed.
//!
//! There it rules out even the exemptions that name the realm. That does not make a token valid for logins.
//!
//! A second factor may also be on a `forward_server`, in the realms whose logins a policy could forward.

use crate::decide::directory::known_logins::required_factors;
use crate::decide::directory::user::{KnownUser, UserLookup, realms_of};
use crate::decide::directory::{is_deleted, look_up_elsewhere, resolver_history};
use crate::decide::prelude::*;
use crate::decide::rights::reach::placeholder_for;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::{Identity, NO_REALM, Subject};
use crate::record::RequiredFactorV1;

/// Returns true if `realms` has this realm, or a deleted one of the same name.
fn names_realm(realms: &[RealmName], realm: &RealmName) -> bool {
    realms.contains(realm) || realms.contains(&placeholder_for(realm))
}

/// Returns true if a token with these realms was valid in `realm` before its resolver left or the realm was deleted.
pub(super) fn was_valid_in(realms: &[RealmName], realm: &RealmName) -> bool {
    realms.is_empty() || names_realm(realms, realm)
}

/// Returns the realms that use or have used the account's resolver, or one from which it has received tokens.
pub(super) fn related_realms(cx: &mut Context<'_>, account: &Owner) -> Vec<RealmName> {
    let history = resolver_history::read(cx).unwrap_or_default();
    let mut resolvers = BTreeSet::from([&account.resolver]);
    for moved in history.moves.iter().rev() {
        if resolvers.contains(&moved.to) {
            resolvers.insert(&moved.from);
        }
    }
    resolvers.into_iter().flat_map(|spec| resolver_history::realms_served(cx, spec)).collect()
}

/// Returns the realms that keep needing a second factor when an account loses a token without a realm.
pub(crate) fn implied_realms(cx: &mut Context<'_>, account: &Owner) -> Vec<RealmName> {
    let mut realms = related_realms(cx, account);
    realms.retain(|realm| realm.as_str() != ADMIN_REALM);
    realms
}

/// A token that names none of its owner's realms counts in all of them, so that moving it never exempts the owner.
pub(super) fn token_covers(cx: &mut Context<'_>, owner: &Owner, token: &TokenV1, realm: &RealmName) -> bool {
    if realm.as_str() == ADMIN_REALM {
        return token.is_valid_in(realm);
    }
    let current = realms_of(cx, owner);
    let served = if current.contains(realm) { current } else { related_realms(cx, owner) };
    names_realm(&token.realms, realm)
        || (token.realms.is_empty() && served.is_empty())
        || (served.contains(realm) && !token.realms.iter().any(|named| served.contains(named)))
}

/// Returns true if a token that the account has lost was meant for this realm.
pub(super) fn loss_covers(cx: &mut Context<'_>, required: &RequiredFactorV1, realm: &RealmName) -> bool {
    let had_no_realm = required.removed_in.iter().any(|named| named.as_str() == NO_REALM);
    names_realm(&required.removed_in, realm)
        || (had_no_realm && implied_realms(cx, &required.owner).contains(realm))
}

/// Returns whether a resolver's users may need a second factor in `realm`, or `None` if they need none anywhere.
pub(super) fn resolver_covers(
    cx: &mut Context<'_>,
    resolver: &ResolverSpec,
    realm: &RealmName,
) -> Option<bool> {
    let served = resolver_history::realms_served(cx, resolver);
    let scan = || scan_realms(cx, resolver).map(|realms| names_realm(&realms, realm));
    // The history may lack a resolver, and has nothing from before a realm's last deletion.
    if served.is_empty() {
        return scan();
    }
    let has_orphans =
        cx.view.untracked_state().index_len(&IndexKey::TokensInRealm(placeholder_for(realm))) > 0;
    Some(served.contains(realm) || (has_orphans && scan() == Some(true)))
}

/// Returns the realms that a resolver's second factors name, or `None` if it has none. Reads all tokens, so a login may
/// call it only in an outage.
pub(super) fn scan_realms(cx: &Context<'_>, resolver: &ResolverSpec) -> Option<Vec<RealmName>> {
    let (records, mut has_tokens) = (required_factors(cx, resolver), false);
    let recorded = records.iter().flat_map(|found| found.removed_in.iter().chain(&found.upstream_in));
    let mut names: BTreeSet<_> = recorded.map(RealmName::as_str).collect();
    cx.view.untracked_state().for_each_token(|_, token| {
        if token.owner.is_some_and(|owner| owner.resolver == *resolver.as_str()) {
            has_tokens = true;
            names.extend(token.realms.iter().map(|realm| realm.as_str()));
        }
    });
    (has_tokens || !names.is_empty()).then(|| names.into_iter().map(RealmName::from).collect())
}

/// Returns true if a resolver has handed over its tokens and realms, so that its directory may be shut down.
pub(super) fn is_retired(cx: &mut Context<'_>, resolver: &ResolverSpec) -> bool {
    let history = resolver_history::read(cx).unwrap_or_default();
    let last = history.moves.iter().rfind(|moved| moved.from == *resolver || moved.to == *resolver);
    is_deleted(cx, resolver)
        || (last.is_some_and(|moved| moved.from == *resolver && !moved.is_stale)
            && cx.view.configuration().realms.values().all(|realm| !realm.resolvers.contains(resolver)))
}

/// Returns the realms in which a policy could forward the logins of one of a user's accounts, from any client and at any time.
pub(super) fn forwarded_realms(
    cx: &mut Context<'_>,
    user: &KnownUser,
    account: &Owner,
) -> Result<Vec<RealmName>, Stop> {
    let candidates = forwarding_realms(cx, &account.resolver)?;
    let entry = match (!candidates.is_empty() && *account != user.owner)
        .then(|| look_up_elsewhere(cx, account))
        .transpose()?
    {
        None => user.entry.clone(),
        Some(UserLookup::Entry(entry)) => entry,
        Some(UserLookup::Absent) => return Ok(Vec::new()),
        Some(UserLookup::Unavailable(_)) => return Ok(candidates),
    };
    let mut realms = Vec::new();
    for realm in candidates {
        if may_forward(cx, &KnownUser::new(entry.clone(), account.clone(), realm.clone(), &user.login))? {
            realms.push(realm);
        }
    }
    Ok(realms)
}

/// Returns the realms in which a policy could forward the logins of any of a resolver's users.
pub(super) fn forwarding_realms(
    cx: &mut Context<'_>,
    resolver: &ResolverSpec,
) -> Result<Vec<RealmName>, Stop> {
    let (configuration, mut realms) = (cx.view.configuration(), Vec::new());
    if is_local_admin_resolver(resolver)
        || !configuration.policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name)
    {
        return Ok(realms);
    }
    for (name, realm) in &configuration.realms {
        if name.as_str() != ADMIN_REALM && realm.resolvers.contains(resolver) && has_policy(cx, None, name)? {
            realms.push(name.clone());
        }
    }
    Ok(realms)
}

pub(crate) fn may_forward(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    has_policy(cx, Some(user.identity()), &user.realm)
}

fn has_policy(cx: &mut Context<'_>, user: Option<Identity<'_>>, realm: &RealmName) -> Result<bool, Stop> {
    let subject = Subject { user, realm: Some(realm.as_str()), ..Subject::default() };
    match cx.view.configuration().policies.all_values(&FORWARD_SERVER, &subject, cx) {
        Ok(servers) => Ok(!servers.is_empty()),
        // An invalid policy might apply.
        Err(Stop::Refuse(_)) => Ok(true),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}
