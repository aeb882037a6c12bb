//! Records which accounts belong together after tokens have moved, so that neither counts as having no token.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::resolver_history;
use crate::decide::person::accounts::has_records;
use crate::user::{Owner, ResolverSpec, UserEntry, UserId};

/// Maps old user IDs to new ones.
pub(super) type UserIdMap = BTreeMap<UserId, UserId>;

fn account(resolver: &ResolverSpec, user_id: &UserId) -> Owner {
    Owner { resolver: resolver.clone(), user_id: user_id.clone() }
}

/// Call this last, because it takes the rest of the transaction.
pub(super) fn link_moved(cx: &mut Context<'_>, from: &ResolverSpec, to: &ResolverSpec, ids: &UserIdMap) {
    let pairs: Vec<_> = ids.iter().filter(|(old, _)| has_records(cx, &account(from, old))).collect();
    resolver_history::record_move(cx, (from, to), &pairs);
}

/// Links the users whose login is not in `to` with their likely accounts there. A guess is too weak to hand over a token,
/// but is enough to keep requiring one.
pub(super) fn link_unmatched(
    cx: &mut Context<'_>,
    (from, old_users): (&ResolverSpec, &[Arc<UserEntry>]),
    (to, new_users): (&ResolverSpec, &[Arc<UserEntry>]),
    ids: &UserIdMap,
) {
    let is_unmatched = |user: &&UserEntry| {
        !ids.contains_key(&user.user_id) && has_records(cx, &account(from, &user.user_id))
    };
    let unmatched: Vec<&UserEntry> = old_users.iter().map(AsRef::as_ref).filter(is_unmatched).collect();
    let email = |user: &UserEntry| {
        user.attributes.get("email").filter(|text| !text.is_empty()).map(|text| text.to_lowercase())
    };
    let by_email: BTreeMap<_, _> =
        unmatched.iter().filter_map(|user| Some((email(user)?, &user.user_id))).collect();
    let keeps_ids = !ids.is_empty() && ids.iter().all(|(old, new)| old == new);
    let by_id: BTreeSet<_> = unmatched.iter().filter(|_| keeps_ids).map(|user| &user.user_id).collect();
    let taken: BTreeSet<_> = ids.values().collect();
    let pairs: Vec<_> = new_users
        .iter()
        .filter(|user| !taken.contains(&user.user_id))
        .filter_map(|user| {
            Some((&user.user_id, *by_id.get(&user.user_id).or_else(|| by_email.get(&email(user)?))?))
        })
        .collect();
    if !pairs.is_empty() {
        resolver_history::record_move(cx, (to, from), &pairs);
    }
}
