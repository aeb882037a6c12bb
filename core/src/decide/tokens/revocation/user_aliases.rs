//! Finds a user's identities in other resolvers.
//!
//! If several resolvers in a realm map a login to the same ID, they refer to the same user. A token may then be stored
//! under one resolver and a session under another.

use crate::decide::admins::stored_session::may_be_administrator;
use crate::decide::directory::{UserLookup, user_by_id};
use crate::decide::prelude::*;

/// Maximum number of owner pairs to look up per decision. Above this, equal IDs are assumed to be the same user,
/// because an unnecessary sign-out is better than a bulk change that times out.
const LOOKUPS_MAX: usize = 16;

/// Extends `owners` with their identities in other resolvers. Only identities that may have a session are looked up.
pub(super) fn add_aliases(
    cx: &mut Context<'_>,
    mut owners: BTreeSet<Owner>,
) -> Result<BTreeSet<Owner>, Stop> {
    let configuration = cx.view.configuration();
    let mut siblings: BTreeMap<&ResolverSpec, BTreeSet<&ResolverSpec>> = BTreeMap::new();
    for realm in configuration.realms.values() {
        for resolver in &realm.resolvers {
            siblings.entry(resolver).or_default().extend(&realm.resolvers);
        }
    }
    let mut pairs = Vec::new();
    for owner in &owners {
        for resolver in siblings.get(&owner.resolver).into_iter().flatten() {
            let other = owner.in_resolver(resolver);
            if !owners.contains(&other) && may_have_session(cx, &other, owners.len() <= LOOKUPS_MAX) {
                pairs.push((owner.clone(), other));
            }
        }
    }
    let should_compare = pairs.len() <= LOOKUPS_MAX;
    for (owner, other) in pairs {
        if !should_compare || !are_different_users(cx, &owner, &other)? {
            owners.insert(other);
        }
    }
    Ok(owners)
}

/// Returns true if the owner may have a session. If `track_reads` is set, the read becomes a precondition.
fn may_have_session(cx: &mut Context<'_>, owner: &Owner, track_reads: bool) -> bool {
    let index = IndexKey::SessionsOfOwner(owner.clone());
    let has_sessions = cx.view.untracked_state().index_len(&index) > 0;
    if track_reads {
        cx.view.depend_on(index);
    }
    has_sessions || may_be_administrator(cx, owner)
}

/// Returns true if the resolvers confirm that the owners are different users. Returns false if a resolver is
/// unavailable.
fn are_different_users(cx: &mut Context<'_>, owner: &Owner, other: &Owner) -> Result<bool, Stop> {
    let other = match user_by_id(cx, other)? {
        UserLookup::Entry(entry) => entry,
        UserLookup::Absent => return Ok(true),
        UserLookup::Unavailable(_) => return Ok(false),
    };
    let UserLookup::Entry(entry) = user_by_id(cx, owner)? else { return Ok(false) };
    Ok(logins(&entry).is_disjoint(&logins(&other)))
}

fn logins(entry: &UserEntry) -> BTreeSet<String> {
    let aliases = entry.values("username").unwrap_or_default();
    aliases.iter().chain([&entry.login]).map(|login| login.to_lowercase()).collect()
}
