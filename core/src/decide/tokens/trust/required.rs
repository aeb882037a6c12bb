//! Users who need a second factor although they have no token here.

use std::sync::Arc;

use super::aliases::{is_same_person, look_up_elsewhere};
use super::coverage::{related_realms, was_valid_in};
use super::linked_accounts::{LinkedAccounts, has_unique_id, is_separate};
use super::{by_resolver, confirmed_tokens, is_factor, linked_accounts, upstream};
use crate::context::Context;
use crate::decide::directory::known_logins::{KnownAccount, accounts_named, all_accounts_named};
use crate::decide::directory::user::{KnownUser, UserLookup, realms_of, tokens_of};
use crate::decide::directory::{is_deleted, resolver_history};
use crate::decide::rights::{GrantedRealms, granted_realms};
use crate::decision::Stop;
use crate::policy::catalogue::admin;
use crate::record::Feature;
use crate::record::{Key, Record, RequiredFactorV1, TokenV1};
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::user::{Owner, RealmName, ResolverSpec, UserEntry};

pub(super) fn stored(cx: &Context<'_>, owner: &Owner) -> Option<Arc<RequiredFactorV1>> {
    let slot = cx.view.untracked_state().record(&Key::RequiredFactor(owner.key_text()))?;
    if let Record::RequiredFactor(required) = slot.record { Some(required) } else { None }
}

fn read(cx: &mut Context<'_>, owner: &Owner) -> RequiredFactorV1 {
    match cx.supports(Feature::Trust).then(|| cx.view.get(&Key::RequiredFactor(owner.key_text()))).flatten() {
        Some(Record::RequiredFactor(required)) => Arc::unwrap_or_clone(required),
        _ => empty(owner),
    }
}

fn empty(owner: &Owner) -> RequiredFactorV1 {
    RequiredFactorV1 {
        owner: owner.clone(),
        login: "".into(),
        removed_in: Vec::new(),
        upstream_in: Vec::new(),
        blocked_in: Vec::new(),
    }
}

/// Returns true if the record has changed. An empty `login` leaves the stored one.
pub(super) fn update(
    cx: &mut Context<'_>,
    owner: &Owner,
    login: &str,
    change: impl FnOnce(&mut RequiredFactorV1),
) -> bool {
    let before = read(cx, owner);
    let mut after = before.clone();
    change(&mut after);
    for realms in [&mut after.removed_in, &mut after.upstream_in, &mut after.blocked_in] {
        realms.sort_unstable();
        realms.dedup();
    }
    if after == before || !cx.supports(Feature::Trust) {
        return false;
    }
    store(cx, after, login);
    true
}

pub(super) fn store(cx: &mut Context<'_>, mut required: RequiredFactorV1, login: &str) {
    if !login.is_empty() {
        required.login = login.to_lowercase().into();
    }
    cx.view.put(Key::RequiredFactor(required.owner.key_text()), Record::RequiredFactor(Arc::new(required)));
}

/// Records that a user has had a second factor, without requiring one.
pub(crate) fn remember(cx: &mut Context<'_>, owner: &Owner, login: &str) {
    if stored(cx, owner).is_none() && !is_local_admin_resolver(&owner.resolver) {
        let required = read(cx, owner);
        store(cx, required, login);
    }
}

/// Returns true if this person has a record, even one that no longer requires anything.
pub(crate) fn is_remembered(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    if find(cx, user)?.iter().any(|found| stored(cx, &found.owner).is_some()) {
        return Ok(true);
    }
    for account in all_accounts_named(cx, &user.login) {
        if matches!(account.key, Key::RequiredFactor(_)) {
            // A lifted record names no realms, so those of its resolver stand in.
            let realms =
                if account.realms.is_empty() { realms_of(cx, &account.owner) } else { account.realms };
            if is_earlier_account(cx, user, &KnownAccount { realms, ..account })? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Moves up to `limit` of a resolver's records to their users' new accounts. Any others are still found by login.
pub(crate) fn move_accounts(
    cx: &mut Context<'_>,
    from: &ResolverSpec,
    limit: usize,
    new_account: impl Fn(&Owner) -> Option<Owner>,
) {
    let with_account =
        |found: Arc<RequiredFactorV1>| new_account(&found.owner).map(|account| (found, account));
    let mut moving: Vec<_> =
        by_resolver::required_factors(cx, from).into_iter().filter_map(with_account).collect();
    // A lifted record only denies a grace period, so it must not displace one that requires a factor.
    moving.sort_by_key(|(found, _)| is_lifted(found));
    moving.truncate(limit);
    // Clear all first, because one user's new ID can be another's old one.
    for (found, _) in &moving {
        let key = Key::RequiredFactor(found.owner.key_text());
        if cx.view.get(&key).is_some() {
            cx.view.delete(key);
        }
    }
    for (found, account) in moving {
        let existing = read(cx, &account);
        store(cx, existing, &found.login);
        update(cx, &account, "", |required| {
            required.removed_in.extend_from_slice(&found.removed_in);
            required.upstream_in.extend_from_slice(&found.upstream_in);
            required.blocked_in.extend_from_slice(&found.blocked_in);
        });
    }
}

fn find(cx: &mut Context<'_>, user: &KnownUser) -> Result<Vec<RequiredFactorV1>, Stop> {
    let linked = linked_accounts::find(cx, user)?;
    find_with(cx, user, &linked)
}

/// Returns what is recorded for this person. A token that an earlier account of theirs left behind counts as removed.
pub(crate) fn find_with(
    cx: &mut Context<'_>,
    user: &KnownUser,
    linked: &LinkedAccounts,
) -> Result<Vec<RequiredFactorV1>, Stop> {
    let mut found: Vec<_> = user.owners().map(|owner| read(cx, owner)).collect();
    if is_local_admin_resolver(&user.owner.resolver) {
        return Ok(found);
    }
    for resolver in cx.view.configuration().sources.keys() {
        let account = Owner { resolver: resolver.clone(), user_id: user.owner.user_id.clone() };
        if let Some(record) = stored(cx, &account)
            && (has_unique_id(&account) || is_under_former_login(cx, user, &record)?)
        {
            found.push(Arc::unwrap_or_clone(record));
        }
    }
    found.extend(linked.accounts.iter().map(|account| read(cx, account)));
    for account in &linked.former_namesakes {
        let tokens = confirmed_tokens(cx, account);
        if tokens.iter().any(|(_, token)| is_factor(token) && was_valid_in(&token.realms, &user.realm)) {
            found.push(RequiredFactorV1 { removed_in: vec![user.realm.clone()], ..empty(account) });
        }
    }
    for account in accounts_named(cx, &user.login) {
        if user.matches_owner(&account.owner) || !is_earlier_account(cx, user, &account)? {
            continue;
        }
        let Key::TokenTrust(serial) = &account.key else {
            found.push(read(cx, &account.owner));
            continue;
        };
        if cx.view.token(serial).is_some_and(|token| is_factor(&token)) {
            let removed_in =
                if account.realms.is_empty() { vec![user.realm.clone()] } else { account.realms };
            found.push(RequiredFactorV1 { removed_in, ..empty(&account.owner) });
        }
    }
    Ok(found)
}

/// Returns true if a requirement for the user's ID in another resolver may be theirs, although it bears another login.
fn is_under_former_login(
    cx: &mut Context<'_>,
    user: &KnownUser,
    record: &RequiredFactorV1,
) -> Result<bool, Stop> {
    if is_lifted(record)
        || user.matches_owner(&record.owner)
        || is_local_admin_resolver(&record.owner.resolver)
        || *record.login == user.login.to_lowercase()
    {
        return Ok(false);
    }
    Ok(match look_up_elsewhere(cx, &record.owner)? {
        UserLookup::Entry(entry) => is_same_person(&user.entry, &entry),
        UserLookup::Absent => false,
        UserLookup::Unavailable(_) => true,
    })
}

const fn is_lifted(record: &RequiredFactorV1) -> bool {
    record.removed_in.is_empty() && record.upstream_in.is_empty() && record.blocked_in.is_empty()
}

/// Returns true if an account with the user's login may be theirs, from before a move in or between directories.
fn is_earlier_account(cx: &mut Context<'_>, user: &KnownUser, account: &KnownAccount) -> Result<bool, Stop> {
    let KnownAccount { owner, realms, .. } = account;
    let is_token = matches!(account.key, Key::TokenTrust(_));
    let is_in_this_realm = realms.contains(&user.realm)
        || (is_token
            && was_valid_in(realms, &user.realm)
            && resolver_history::has_left(cx, &owner.resolver, &user.realm));
    // A token in this very realm counts in any case, so that a mistyped organization cannot waive it.
    let is_token_here = is_in_this_realm && is_token;
    if is_local_admin_resolver(&owner.resolver)
        || (!is_token_here && is_separate(&cx.view.configuration().settings, user, owner))
    {
        return Ok(false);
    }
    if owner.user_id == user.owner.user_id {
        // The tokens of an existing resolver are found by this ID.
        let is_found_by_id = is_token && cx.view.configuration().sources.contains_key(&owner.resolver);
        return Ok(is_in_this_realm || !is_found_by_id);
    }
    let may_have_moved = match owner.resolver == user.owner.resolver {
        true => has_changeable_id(owner),
        false => {
            is_in_this_realm
                || realms.is_empty()
                || realms_of(cx, &user.owner).iter().any(|realm| realms.contains(realm))
        }
    };
    if !may_have_moved {
        return Ok(false);
    }
    Ok(match look_up_elsewhere(cx, owner)? {
        UserLookup::Entry(entry) => {
            // The factor is meant for one of the user's realms, in which its own account cannot log in.
            let (own, theirs) = (realms_of(cx, &user.owner), realms_of(cx, owner));
            let is_stranded = (realms.is_empty() && related_realms(cx, owner).is_empty())
                || realms.iter().any(|realm| own.contains(realm) && !theirs.contains(realm));
            (is_in_this_realm || is_stranded)
                && entry.login.to_lowercase() == user.login.to_lowercase()
                && !user.precedes(&cx.view.configuration(), &owner.resolver)
        }
        UserLookup::Absent | UserLookup::Unavailable(_) => true,
    })
}

/// A DN changes when the entry moves. Any other new ID means a new person, unless the resolver has an organization.
fn has_changeable_id(owner: &Owner) -> bool {
    owner.user_id.as_str().contains('=')
}

/// Returns the user's other accounts that have a record. The recorded login alone proves nothing, because it may have
/// passed to this user from another person. Leaves out the accounts that cannot be checked.
fn earlier_accounts(
    cx: &mut Context<'_>,
    owner: &Owner,
    login: &str,
    realms: &[RealmName],
    may_look_up: bool,
) -> Result<Vec<Owner>, Stop> {
    let (configuration, mut accounts) = (cx.view.configuration(), Vec::new());
    for KnownAccount { owner: account, .. } in accounts_named(cx, login) {
        let may_have_moved = match account.resolver == owner.resolver {
            true => {
                has_changeable_id(&account) || configuration.settings.organization(&owner.resolver).is_some()
            }
            false => !configuration.settings.separates(owner, &account),
        };
        if account == *owner || !may_have_moved || stored(cx, &account).is_none() {
            continue;
        }
        if account.user_id == owner.user_id || is_deleted(cx, &account.resolver) {
            accounts.push(account);
            continue;
        }
        match may_look_up.then(|| look_up_elsewhere(cx, &account)).transpose()? {
            Some(UserLookup::Absent) => accounts.push(account),
            Some(UserLookup::Entry(entry)) if is_left_behind(cx, &account, &entry, login, realms) => {
                accounts.push(account);
            }
            Some(UserLookup::Entry(_) | UserLookup::Unavailable(_)) | None => {}
        }
    }
    Ok(accounts)
}

/// A realm's former directory may still list the user. Within the realm, such an entry would be a namesake.
fn is_left_behind(
    cx: &mut Context<'_>,
    account: &Owner,
    entry: &UserEntry,
    login: &str,
    realms: &[RealmName],
) -> bool {
    entry.login.to_lowercase() == login.to_lowercase()
        && realms_of(cx, account).iter().all(|realm| !realms.contains(realm))
}

/// Like [`earlier_accounts`], for the accounts whose records may bear an outdated login.
fn renamed_accounts(cx: &mut Context<'_>, user: &KnownUser) -> Result<Vec<Owner>, Stop> {
    let (realms, mut accounts) = (std::slice::from_ref(&user.realm), Vec::new());
    for RequiredFactorV1 { owner: account, .. } in find(cx, user)? {
        if stored(cx, &account).is_none() || is_separate(&cx.view.configuration().settings, user, &account) {
            continue;
        }
        let is_theirs = user.matches_owner(&account)
            || (account.user_id == user.owner.user_id && has_unique_id(&account))
            || match look_up_elsewhere(cx, &account)? {
                UserLookup::Entry(entry) => is_left_behind(cx, &account, &entry, &user.login, realms),
                UserLookup::Absent | UserLookup::Unavailable(_) => false,
            };
        accounts.extend(is_theirs.then_some(account));
    }
    Ok(accounts)
}

/// Lets a user count as having no token in `realms` again. Returns true if that changes anything.
pub(super) fn lift(
    cx: &mut Context<'_>,
    owner: &Owner,
    login: &str,
    realms: &[RealmName],
    may_look_up: bool,
) -> Result<bool, Stop> {
    // A user cannot vouch for an account that merely had the same login.
    let mut accounts = if cx.session.is_none() {
        earlier_accounts(cx, owner, login, realms, may_look_up)?
    } else {
        Vec::new()
    };
    accounts.extend(stored(cx, owner).map(|_| owner.clone()));
    lift_accounts(cx, owner, accounts, realms)
}

fn lift_accounts(
    cx: &mut Context<'_>,
    owner: &Owner,
    accounts: Vec<Owner>,
    realms: &[RealmName],
) -> Result<bool, Stop> {
    let mut has_changed = false;
    for account in accounts {
        // No one could name a deleted realm to lift its requirement.
        let lifts_deleted =
            cx.session.is_none() && granted_realms(cx, &[admin::REMOVE.name])? == GrantedRealms::Everywhere;
        let configuration = cx.view.configuration();
        let existing = if account == *owner {
            realms_of(cx, owner)
        } else {
            configuration.realms.keys().cloned().collect()
        };
        let stays =
            |realm: &RealmName| !realms.contains(realm) && (!lifts_deleted || existing.contains(realm));
        has_changed |= update(cx, &account, "", |required| {
            required.removed_in.retain(stays);
            required.upstream_in.retain(stays);
        });
    }
    Ok(has_changed)
}

/// Like [`lift`], when an administrator removes all of a user's tokens in a realm, even if there are none.
pub(crate) fn reset(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let (realms, renamed) = (std::slice::from_ref(&user.realm), renamed_accounts(cx, user)?);
    let mut has_changed = lift(cx, &user.owner, &user.login, realms, true)?;
    has_changed |= lift_accounts(cx, &user.owner, renamed, realms)?;
    if has_changed {
        cx.note("the rules for users without a token apply again");
    }
    Ok(has_changed)
}

/// Remembers that a `forward_server` has verified the second factor of a user who has no token here.
pub(crate) fn record_upstream_factor(cx: &mut Context<'_>, user: &KnownUser) {
    if local_factors(cx, user).is_empty() {
        update(cx, &user.owner, &user.login, |required| required.upstream_in.push(user.realm.clone()));
    }
}

/// Blocks or unblocks the forwarded logins of a user who has no token to disable. Returns true if that changes anything.
pub(crate) fn set_blocked(cx: &mut Context<'_>, user: &KnownUser, is_blocked: bool) -> Result<bool, Stop> {
    if is_blocked && !(local_factors(cx, user).is_empty() && upstream::may_forward(cx, user)?) {
        return Ok(false);
    }
    let mut has_changed = false;
    for record in if is_blocked { vec![empty(&user.owner)] } else { find(cx, user)? } {
        // In an outage, a record that shares only a short ID may be another person's.
        if record.owner.user_id == user.owner.user_id
            && !has_unique_id(&record.owner)
            && is_under_former_login(cx, user, &record)?
            && matches!(look_up_elsewhere(cx, &record.owner)?, UserLookup::Unavailable(_))
        {
            continue;
        }
        has_changed |= update(cx, &record.owner, &user.login, |required| {
            required.blocked_in.retain(|realm| *realm != user.realm);
            required.blocked_in.extend(is_blocked.then(|| user.realm.clone()));
        });
    }
    if has_changed {
        cx.note(if is_blocked { "forwarded logins blocked" } else { "forwarded logins unblocked" });
    }
    Ok(has_changed)
}

/// Returns true if the user is blocked in this realm, which another server must not override.
pub(crate) fn is_blocked(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let tokens = local_factors(cx, user);
    Ok((!tokens.is_empty() && tokens.iter().all(|token| !token.active))
        || find(cx, user)?.iter().any(|required| required.blocked_in.contains(&user.realm)))
}

fn local_factors(cx: &mut Context<'_>, user: &KnownUser) -> Vec<Arc<TokenV1>> {
    tokens_of(cx, user)
        .iter()
        .filter_map(|serial| cx.view.token(serial))
        .filter(|token| is_factor(token))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::Request;
    use crate::decide::test_state::TestState;

    fn account(resolver: &str, id: &str) -> Owner {
        Owner { resolver: TestState::spec(resolver), user_id: id.into() }
    }

    #[derive(Debug)]
    struct MoveOne;

    impl Request for MoveOne {
        /// What the accounts `a` and `b` of the new resolver require.
        type Reply = [Vec<RealmName>; 2];

        fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
            move_accounts(cx, &TestState::spec("old"), 1, |old| Some(account("staff", old.user_id.as_str())));
            Ok(["a", "b"].map(|id| read(cx, &account("staff", id)).removed_in))
        }
    }

    #[test]
    fn requirements_move_before_lifted_records() {
        let mut state = TestState::with_users();
        state.set_format_level(6);
        for (id, removed_in) in [("a", vec![]), ("b", vec!["corp".into()])] {
            let record = RequiredFactorV1 { removed_in, ..empty(&account("old", id)) };
            state.put(Key::RequiredFactor(record.owner.key_text()), Record::RequiredFactor(Arc::new(record)));
        }
        assert_eq!(state.run(&MoveOne).unwrap(), [vec![], vec![RealmName::from("corp")]]);
    }
}
