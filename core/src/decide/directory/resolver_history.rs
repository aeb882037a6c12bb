//! Remembers which resolvers have replaced each other, and which accounts took over whose tokens.

use std::collections::BTreeSet;
use std::sync::Arc;

use sha2::{Digest, Sha256};

use crate::context::{Context, TRUST_LEVEL};
use crate::record::{AccountMoveV1, Key, MovedAccountV1, Record, ResolverHistoryV1};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver, name_of};
use crate::user::{Owner, RealmName, ResolverSpec, UserId};

/// Records no precondition, because the history changes together with the configuration or with the tokens concerned.
pub(crate) fn read(cx: &Context<'_>) -> Option<Arc<ResolverHistoryV1>> {
    if let Record::ResolverHistory(history) = cx.view.peek(&Key::ResolverHistory)? {
        Some(history)
    } else {
        None
    }
}

/// Ignores a level that this request sets.
fn is_supported(cx: &mut Context<'_>) -> bool {
    matches!(
        cx.view.read(&Key::FormatLevel).map(|slot| slot.record),
        Some(Record::FormatLevel(TRUST_LEVEL..))
    )
}

fn update(cx: &mut Context<'_>, change: impl FnOnce(&Context<'_>, &mut ResolverHistoryV1)) {
    if !is_supported(cx) {
        return;
    }
    cx.view.read(&Key::ResolverHistory);
    let before = read(cx).unwrap_or_default();
    let mut after = ResolverHistoryV1::clone(&before);
    change(cx, &mut after);
    if after != *before {
        cx.view.put(Key::ResolverHistory, Record::ResolverHistory(Arc::new(after)));
    }
}

/// Derives the history from a decision's writes, so that it covers every way of changing a realm or deleting a resolver.
pub(crate) fn follow_writes(cx: &mut Context<'_>) {
    if !cx.view.written_keys().any(|key| matches!(key, Key::Realm(_) | Key::Resolver(_))) {
        return;
    }
    update(cx, |cx, history| {
        for key in cx.view.written_keys() {
            // Roles add and remove the admin realm's resolvers, which do not replace each other.
            if let Key::Realm(name) = key
                && name.as_str() != ADMIN_REALM
                && let Some(Record::Realm(before)) =
                    cx.view.untracked_state().record(key).map(|slot| slot.record)
            {
                history.removals.extend(before.resolvers.iter().map(|spec| (name.clone(), spec.clone())));
            }
        }
        let exists = |spec: &ResolverSpec| cx.view.peek(&Key::Resolver(name_of(spec).into())).is_some();
        history.removals.retain(|(name, spec)| {
            let realm = cx.view.peek(&Key::Realm(name.clone()));
            exists(spec) && matches!(realm, Some(Record::Realm(realm)) if !realm.resolvers.contains(spec))
        });
        for moved in &mut history.moves {
            moved.is_stale |= !exists(&moved.from);
        }
    });
}

pub(crate) fn follow_rename(cx: &mut Context<'_>, old: &ResolverSpec, new: &ResolverSpec) {
    // The name may have been that of a deleted resolver.
    follow_new_ids(cx, new);
    let rename = |spec: &ResolverSpec| if spec == old { new.clone() } else { spec.clone() };
    update(cx, |_, history| {
        history.removals =
            history.removals.iter().map(|(realm, spec)| (realm.clone(), rename(spec))).collect();
        for moved in &mut history.moves {
            (moved.from, moved.to) = (rename(&moved.from), rename(&moved.to));
        }
    });
}

pub(crate) fn follow_new_ids(cx: &mut Context<'_>, resolver: &ResolverSpec) {
    update(cx, |_, history| {
        for moved in &mut history.moves {
            moved.is_stale |= moved.from == *resolver || moved.to == *resolver;
        }
    });
}

fn hash(user_id: &UserId) -> [u8; 8] {
    Sha256::digest(user_id.as_str()).first_chunk().copied().unwrap_or_default()
}

/// Stores as many pairs of IDs as the transaction has room for. Any other users are still recognized by their login.
pub(crate) fn record_move(
    cx: &mut Context<'_>,
    (from, to): (&ResolverSpec, &ResolverSpec),
    ids: &[(&UserId, &UserId)],
) {
    if !is_supported(cx) {
        return;
    }
    let (mut room, mut accounts, mut digest) = (cx.view.spare_bytes(), Vec::new(), Sha256::new());
    for &(old, new) in ids {
        let account = MovedAccountV1 { from: hash(old), to: new.clone() };
        let Some(rest) = room.checked_sub(account.from.len() + 3 + new.as_str().len()) else {
            cx.note(&format!("accounts linked only by login: {}", ids.len() - accounts.len()));
            break;
        };
        room = rest;
        digest.update([account.from, hash(new)].as_flattened());
        accounts.push(account);
    }
    accounts.sort_unstable();
    // Derived from the content, so that repeating a move stores nothing new.
    let key: Arc<str> = data_encoding::HEXLOWER.encode(&digest.finalize()).into();
    cx.view.put(Key::MovedAccounts(key.clone()), Record::MovedAccounts(accounts.into()));
    let moved = AccountMoveV1 { from: from.clone(), to: to.clone(), accounts: key, is_stale: false };
    update(cx, |_, history| {
        history.moves.retain(|earlier| *earlier != moved);
        history.moves.push(moved);
    });
}

/// Returns the account that holds the second factors of this user ID after a move.
pub(crate) fn destination(cx: &Context<'_>, moved: &AccountMoveV1, user_id: &UserId) -> Option<Owner> {
    let Record::MovedAccounts(accounts) = cx.view.peek(&Key::MovedAccounts(moved.accounts.clone()))? else {
        return None;
    };
    let index = accounts.binary_search_by_key(&hash(user_id), |account| account.from).ok()?;
    Some(Owner { resolver: moved.to.clone(), user_id: accounts.get(index)?.to.clone() })
}

/// Returns, in both orders, the pairs of resolvers of which one may have replaced the other.
pub(crate) fn links(
    cx: &mut Context<'_>,
    history: &ResolverHistoryV1,
) -> BTreeSet<(ResolverSpec, ResolverSpec)> {
    let configuration = cx.view.configuration();
    let moves = history.moves.iter().filter(|moved| !moved.is_stale).map(|moved| (&moved.from, &moved.to));
    let removals = history.removals.iter().flat_map(|(name, removed)| {
        let current = configuration.realms.get(name).into_iter().flat_map(|realm| &realm.resolvers);
        current.map(move |spec| (removed, spec))
    });
    moves
        .chain(removals)
        .filter(|(one, other)| !is_local_admin_resolver(one) && !is_local_admin_resolver(other))
        .flat_map(|(one, other)| [(one.clone(), other.clone()), (other.clone(), one.clone())])
        .collect()
}

/// Returns the realms that use or have used a resolver.
pub(crate) fn realms_served(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Vec<RealmName> {
    let (configuration, history) = (cx.view.configuration(), read(cx).unwrap_or_default());
    let served = configuration.realms.iter().filter(|&(name, realm)| {
        realm.resolvers.contains(resolver) || history.removals.contains(&(name.clone(), resolver.clone()))
    });
    served.map(|(name, _)| name.clone()).collect()
}
