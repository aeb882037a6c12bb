//! Records, when the change is made, which resolvers have replaced each other and which accounts took over whose tokens.
//!
//! The history tracks changes that are under way. A completed replacement is copied to a record of its own, where it stays.

use sha2::{Digest, Sha256};

use crate::decide::prelude::*;
use crate::record::{AccountMoveV1, MovedAccountV1, ResolverHistoryV1, SuccessionV1};
use crate::resolver::resolver_name::spec;
use crate::user::ResolverName;

type Replacements = BTreeSet<(ResolverName, ResolverName)>;

/// Records no precondition, because the history changes together with the configuration or with the tokens concerned.
pub(crate) fn read(cx: &Context<'_>) -> Option<Arc<ResolverHistoryV1>> {
    cx.view.peek(&key::ResolverHistory)
}

fn update(cx: &mut Context<'_>, change: impl FnOnce(&Context<'_>, &mut ResolverHistoryV1)) {
    cx.view.read(&Key::ResolverHistory);
    let before = read(cx).unwrap_or_default();
    let mut after = ResolverHistoryV1::clone(&before);
    change(cx, &mut after);
    let known = replacements(cx);
    let completed = completed_replacements(cx, &after);
    for (one, other) in completed.difference(&known).filter(|(one, other)| one != other) {
        cx.note_once(&format!("resolvers {one} and {other} now count as holding the same people"));
    }
    store_replacements(cx, &known | &completed);
    if after != *before {
        cx.view.put(key::ResolverHistory, after);
    }
}

/// Returns the pairs of resolvers of which one has replaced the other. One that was deleted, or pointed at another server,
/// has replaced itself.
pub(crate) fn replacements(cx: &Context<'_>) -> Replacements {
    Arc::unwrap_or_clone(cx.view.peek(&key::ResolverLinks).unwrap_or_default())
}

/// Always writes the record, which allows the transaction to be large.
pub(crate) fn record_replacement(cx: &mut Context<'_>, old: &ResolverSpec, new: &ResolverSpec) {
    cx.view.read(&Key::ResolverLinks);
    let mut pairs = replacements(cx);
    pairs.insert((old.resolver(), new.resolver()));
    cx.view.put(key::ResolverLinks, pairs);
}

pub(crate) fn store_replacements(cx: &mut Context<'_>, pairs: Replacements) {
    if !pairs.is_empty() && cx.view.get(&key::ResolverLinks).as_deref() != Some(&pairs) {
        cx.view.put(key::ResolverLinks, pairs);
    }
}

/// Derives the history from a decision's writes, so that it covers every way of changing a realm or deleting a resolver.
pub(crate) fn follow_writes(cx: &mut Context<'_>) {
    if !cx.view.written_keys().any(|key| matches!(key, Key::Realm(_) | Key::Resolver(_))) {
        return;
    }
    let mut realms: BTreeSet<_> = cx.view.configuration().realms.keys().cloned().collect();
    realms.extend(cx.view.written().into_iter().map(|key::Realm(name)| name));
    realms.remove(&RealmName::from(ADMIN_REALM));
    update(cx, |cx, history| {
        for key in cx.view.written_keys() {
            match (key, cx.view.untracked_state().stored(key), cx.view.peek(key)) {
                // Roles add and remove the admin realm's resolvers, which do not replace each other.
                (Key::Realm(name), Some(Record::Realm(before)), Some(Record::Realm(after)))
                    if realms.contains(name) =>
                {
                    let before: Vec<_> =
                        before.resolvers.iter().map(|old| current_name(cx, old, &after.resolvers)).collect();
                    follow_realm(history, name, &before, &after.resolvers);
                }
                (Key::Realm(name), Some(Record::Realm(deleted)), None) => {
                    history.deleted_realms.retain(|(realm, _)| realm != name);
                    history
                        .deleted_realms
                        .extend(deleted.resolvers.iter().map(|spec| (name.clone(), spec.clone())));
                }
                (Key::Resolver(name), Some(Record::Resolver(deleted)), None)
                    if cx.renamed_resolvers.values().all(|old| old != name.as_str()) =>
                {
                    history.relocations.insert(spec(deleted.kind, name.as_str()), cx.facts.now);
                }
                _ => {}
            }
        }
        let exists = |spec: &ResolverSpec| cx.view.peek(&Key::Resolver(name_of(spec).into())).is_some();
        let uses = |name: &RealmName, spec: &ResolverSpec| {
            let realm = cx.view.peek(&key::Realm(name.clone()))?;
            Some(realm.resolvers.contains(spec))
        };
        history.removals.retain(|(realm, spec)| exists(spec) && uses(realm, spec) == Some(false));
        let deleted = history.deleted_realms.clone();
        history.deleted_realms.retain(|(realm, _)| {
            deleted.iter().any(|(name, spec)| name == realm && uses(realm, spec) != Some(true))
        });
        history.successions.retain(|SuccessionV1 { realm, old, new }| {
            let has_old_left = |realm: &RealmName| history.removals.contains(&(realm.clone(), old.clone()));
            // A resolver with a realm of its own is another tenant's, which merely shares this one.
            let is_own = |other: &RealmName| {
                uses(other, new) == Some(true) && uses(other, old) == Some(false) && !has_old_left(other)
            };
            exists(old)
                && uses(realm, new) == Some(true)
                && (has_old_left(realm) || !realms.iter().any(is_own))
        });
        for moved in &mut history.moves {
            moved.is_stale |= !exists(&moved.from);
        }
    });
}

/// Returns the name that a resolver has in `resolvers` if this request has renamed it.
fn current_name(cx: &Context<'_>, old: &ResolverSpec, resolvers: &[ResolverSpec]) -> ResolverSpec {
    let is_renamed =
        |new: &&ResolverSpec| cx.renamed_resolvers.get(name_of(new)).is_some_and(|name| name == name_of(old));
    resolvers.iter().find(is_renamed).unwrap_or(old).clone()
}

fn follow_realm(
    history: &mut ResolverHistoryV1,
    name: &RealmName,
    before: &[ResolverSpec],
    after: &[ResolverSpec],
) {
    let removed: Vec<_> = before.iter().filter(|spec| !after.contains(spec)).cloned().collect();
    let candidates = if removed.is_empty() { before } else { &removed };
    let earlier =
        history.successions.iter().filter(|found| found.realm == *name && candidates.contains(&found.new));
    let predecessors: Vec<_> = earlier.map(|found| found.old.clone()).collect();
    // Putting a predecessor back undoes a replacement.
    for new in after.iter().filter(|spec| !before.contains(spec) && !predecessors.contains(spec)) {
        let succession =
            |old: &ResolverSpec| SuccessionV1 { realm: name.clone(), old: old.clone(), new: new.clone() };
        let inherited = predecessors.iter().filter(|_| !removed.is_empty());
        history.successions.extend(candidates.iter().chain(inherited).map(succession));
    }
    history.removals.extend(removed.into_iter().map(|spec| (name.clone(), spec)));
}

pub(crate) fn follow_relocation(cx: &mut Context<'_>, resolver: &ResolverSpec) {
    update(cx, |cx, history| {
        history.relocations.insert(resolver.clone(), cx.facts.now);
    });
}

pub(crate) fn follow_rename(cx: &mut Context<'_>, old: &ResolverSpec, new: &ResolverSpec) {
    // The name may have been that of a deleted resolver.
    follow_new_ids(cx, new);
    let rename = |name: ResolverName| if name == old.resolver() { new.resolver() } else { name };
    let renamed = replacements(cx).into_iter().map(|(one, other)| (rename(one), rename(other))).collect();
    store_replacements(cx, renamed);
    let rename = |spec: &ResolverSpec| if spec == old { new.clone() } else { spec.clone() };
    update(cx, |_, history| {
        for pairs in [&mut history.removals, &mut history.deleted_realms] {
            *pairs = pairs.iter().map(|(realm, spec)| (realm.clone(), rename(spec))).collect();
        }
        history.successions = std::mem::take(&mut history.successions)
            .into_iter()
            .map(|found| SuccessionV1 { old: rename(&found.old), new: rename(&found.new), ..found })
            .collect();
        if let Some(time) = history.relocations.remove(old) {
            let latest = history.relocations.entry(new.clone()).or_insert(time);
            *latest = time.max(*latest);
        }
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
    cx.view.put(key::MovedAccounts(key.clone()), accounts);
    let moved = AccountMoveV1 { from: from.clone(), to: to.clone(), accounts: key, is_stale: false };
    update(cx, |_, history| {
        history.moves.retain(|earlier| *earlier != moved);
        history.moves.push(moved);
    });
}

/// Returns true if a move has handed this account's tokens to `target`.
pub(crate) fn has_moved_to(cx: &Context<'_>, account: &Owner, target: &Owner) -> bool {
    read(cx).is_some_and(|history| {
        let mut moves =
            history.moves.iter().filter(|moved| moved.from == account.resolver && !moved.is_stale);
        moves.any(|moved| destination(cx, moved, &account.user_id).as_ref() == Some(target))
    })
}

/// Returns the account that holds the second factors of this user ID after a move.
pub(crate) fn destination(cx: &Context<'_>, moved: &AccountMoveV1, user_id: &UserId) -> Option<Owner> {
    let accounts = cx.view.peek(&key::MovedAccounts(moved.accounts.clone()))?;
    let index = accounts.binary_search_by_key(&hash(user_id), |account| account.from).ok()?;
    Some(Owner { resolver: moved.to.clone(), user_id: accounts.get(index)?.to.clone() })
}

pub(crate) fn completed_replacements(cx: &Context<'_>, history: &ResolverHistoryV1) -> Replacements {
    let moves = history.moves.iter().filter(|moved| !moved.is_stale).map(|moved| (&moved.from, &moved.to));
    let has_left =
        |found: &&SuccessionV1| history.removals.contains(&(found.realm.clone(), found.old.clone()));
    let swaps = history.successions.iter().filter(has_left).map(|found| (&found.old, &found.new));
    let relocations = history.relocations.keys().map(|spec| (spec, spec));
    let mut pairs: Vec<_> =
        moves.chain(swaps).chain(relocations).map(|(old, new)| (old.clone(), new.clone())).collect();
    for (name, old) in &history.deleted_realms {
        if let Some(realm) = cx.view.peek(&key::Realm(name.clone()))
            && !realm.resolvers.contains(old)
        {
            let added = realm
                .resolvers
                .iter()
                .filter(|&new| !history.deleted_realms.contains(&(name.clone(), new.clone())));
            pairs.extend(added.map(|new| (old.clone(), new.clone())));
        }
    }
    pairs.retain(|(old, new)| !is_local_admin_resolver(old) && !is_local_admin_resolver(new));
    pairs.into_iter().map(|(old, new)| (old.resolver(), new.resolver())).collect()
}

/// Returns true if an existing resolver was taken out of a realm, or if the realm was re-created without it.
pub(crate) fn has_left(cx: &mut Context<'_>, resolver: &ResolverSpec, realm: &RealmName) -> bool {
    let (configuration, pair) = (cx.view.configuration(), (realm.clone(), resolver.clone()));
    read(cx).is_some_and(|history| history.removals.contains(&pair) || history.deleted_realms.contains(&pair))
        && configuration.sources.contains_key(resolver)
        && configuration.realms.get(realm).is_some_and(|realm| !realm.resolvers.contains(resolver))
}

/// Returns the realms that use or have used a resolver.
pub(crate) fn realms_served(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Vec<RealmName> {
    let configuration = cx.view.configuration();
    let served = configuration
        .realms
        .iter()
        .filter(|&(name, realm)| realm.resolvers.contains(resolver) || has_left(cx, resolver, name));
    served.map(|(name, _)| name.clone()).collect()
}
