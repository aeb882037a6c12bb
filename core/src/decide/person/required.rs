//! Users who need a second factor although they have no token here.

use super::accounts::{Match, Person};
use super::coverage;
use super::factor::is_factor;
use crate::decide::directory::known_logins::{accounts_named, required_factor as stored, required_factors};
use crate::decide::directory::user::{KnownUser, UserLookup, realms_of, tokens_of};
use crate::decide::directory::{is_deleted, look_up_elsewhere};
use crate::decide::policy_lookup::{PolicyTarget, is_on};
use crate::decide::prelude::*;
use crate::decide::rights::{GrantedRealms, granted_realms};
use crate::policy::catalogue::admin;
use crate::policy::catalogue::authentication::FORWARD_ON_NO_TOKEN;
use crate::record::RequiredFactorV1;

pub(crate) fn read(cx: &mut Context<'_>, owner: &Owner) -> RequiredFactorV1 {
    cx.view.get(&key::RequiredFactor(owner.key_text())).map_or_else(|| empty(owner), Arc::unwrap_or_clone)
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
pub(crate) fn update(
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
    if after == before {
        return false;
    }
    store(cx, after, login);
    true
}

pub(crate) fn store(cx: &mut Context<'_>, mut required: RequiredFactorV1, login: &str) {
    if !login.is_empty() {
        required.login = login.to_lowercase().into();
    }
    cx.view.put(key::RequiredFactor(required.owner.key_text()), required);
}

/// Records that a user has had a second factor, without requiring one.
pub(crate) fn remember(cx: &mut Context<'_>, owner: &Owner, login: &str) {
    if stored(cx, owner).is_none() && !is_local_admin_resolver(&owner.resolver) {
        let required = read(cx, owner);
        store(cx, required, login);
    }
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
    let mut moving: Vec<_> = required_factors(cx, from).into_iter().filter_map(with_account).collect();
    // A lifted record only denies a grace period, so it must not displace one that requires a factor.
    moving.sort_by_key(|(found, _)| found.is_lifted());
    moving.truncate(limit);
    // Clear all first, because one user's new ID can be another's old one.
    for (found, _) in &moving {
        cx.view.delete_existing(Key::RequiredFactor(found.owner.key_text()));
    }
    for (found, account) in moving {
        merge(cx, &account, &found, &found.login);
    }
}

/// Updates the logins in the records that this request has moved to `users`. They identify those users while the new
/// resolver is unavailable.
pub(crate) fn update_moved_logins(cx: &mut Context<'_>, users: &[Arc<UserEntry>]) {
    let logins: BTreeMap<_, _> = users.iter().map(|user| (&user.user_id, user.login.as_str())).collect();
    let moved = cx.view.pending_records().filter_map(|(_, record)| {
        let Record::RequiredFactor(required) = record else { return None };
        Some((RequiredFactorV1::clone(required), *logins.get(&required.owner.user_id)?))
    });
    for (required, login) in moved.collect::<Vec<_>>() {
        store(cx, required, login);
    }
}

/// Adds another account's requirements to this one's.
pub(crate) fn merge(cx: &mut Context<'_>, account: &Owner, other: &RequiredFactorV1, login: &str) {
    let existing = read(cx, account);
    store(cx, existing, login);
    update(cx, account, "", |required| {
        required.removed_in.extend_from_slice(&other.removed_in);
        required.upstream_in.extend_from_slice(&other.upstream_in);
        required.blocked_in.extend_from_slice(&other.blocked_in);
    });
}

/// Returns true if the person has left this account, so that its record may be lifted with theirs. The recorded login alone
/// proves nothing, because it may have passed to the user from another person.
fn is_vacated(
    cx: &mut Context<'_>,
    user: &KnownUser,
    account: &Owner,
    was_named: bool,
) -> Result<bool, Stop> {
    if cx.view.configuration().settings.separates(&user.owner, account) {
        return Ok(false);
    }
    let is_same_id = account.user_id == user.owner.user_id;
    if (is_same_id && account.user_id.class().is_unique)
        || (was_named && (is_same_id || is_deleted(cx, &account.resolver)))
    {
        return Ok(true);
    }
    Ok(match look_up_elsewhere(cx, account)? {
        // A realm's former directory may still list the user. Within the realm, such an entry would be a namesake.
        UserLookup::Entry(entry) => {
            user.has_login(&entry.login) && !realms_of(cx, account).contains(&user.realm)
        }
        UserLookup::Absent => was_named,
        UserLookup::Unavailable(_) => false,
    })
}

/// Returns the other accounts that have a record under this login.
fn named_records(cx: &Context<'_>, owner: &Owner, login: &str) -> Vec<Owner> {
    let named = accounts_named(cx, login).into_iter().map(|named| named.owner);
    named.filter(|account| account != owner && stored(cx, account).is_some()).collect()
}

/// Lets a user whose last token was removed on purpose count as having none in `realms`.
pub(crate) fn lift(
    cx: &mut Context<'_>,
    owner: &Owner,
    login: &str,
    realms: &[RealmName],
    may_look_up: bool,
) -> Result<(), Stop> {
    // A user cannot vouch for an account that merely had the same login.
    let named = if cx.session.is_none() { named_records(cx, owner, login) } else { Vec::new() };
    let mut accounts = Vec::from_iter(stored(cx, owner).map(|_| owner.clone()));
    for account in named {
        let mut is_theirs = account.user_id == owner.user_id;
        for realm in realms.iter().filter(|_| may_look_up) {
            let user = KnownUser::recorded(owner, login, realm.clone());
            is_theirs = is_theirs
                || (Person::find(cx, &user)?.accounts.contains_key(&account)
                    && is_vacated(cx, &user, &account, true)?);
        }
        accounts.extend(is_theirs.then_some(account));
    }
    lift_accounts(cx, owner, accounts, realms).map(drop)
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

/// Like [`lift`], when an administrator removes all of a user's tokens in a realm, even if there are none. Returns true if that
/// changes anything.
pub(crate) fn reset(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let (named, mut accounts) = (named_records(cx, &user.owner, &user.login), Vec::new());
    for account in Person::find(cx, user)?.accounts.into_keys() {
        if stored(cx, &account).is_some()
            && (user.matches_owner(&account) || is_vacated(cx, user, &account, named.contains(&account))?)
        {
            accounts.push(account);
        }
    }
    let has_changed = lift_accounts(cx, &user.owner, accounts, std::slice::from_ref(&user.realm))?;
    if has_changed {
        cx.note("the rules for users without a token apply again");
    }
    Ok(has_changed)
}

/// Remembers that a `forward_server` has verified the second factor of a user who has no token here.
pub(crate) fn record_upstream_factor(cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
    if local_factors(cx, user).is_empty() {
        // A token that was removed here must not return to the applications through a login under LinOTP's rules. A
        // requirement of the other kind would end `forward_on_no_token` for those logins too.
        let is_removed = has_lost_last_token(cx, user)
            && (read(cx, &user.owner).removed_in.contains(&user.realm)
                || !is_on(cx, &FORWARD_ON_NO_TOKEN, PolicyTarget::user(user))?);
        update(cx, &user.owner, &user.login, |required| {
            if is_removed { &mut required.removed_in } else { &mut required.upstream_in }
                .push(user.realm.clone());
        });
    }
    Ok(())
}

/// Returns true if the user's last token was removed here, so that its copy on another server must not work either.
/// Under LinOTP's rules, a user is forwarded with or without tokens.
pub(crate) fn has_lost_forwarding(cx: &mut Context<'_>, user: &KnownUser) -> bool {
    let follows_linotp = cx.login.client().is_some() && cx.login_rules().first_factor.is_none();
    !follows_linotp && has_lost_last_token(cx, user)
}

fn has_lost_last_token(cx: &mut Context<'_>, user: &KnownUser) -> bool {
    let is_loss =
        |record: Arc<RequiredFactorV1>| record.is_lifted() || record.removed_in.contains(&user.realm);
    local_factors(cx, user).is_empty() && user.owners().filter_map(|own| stored(cx, own)).any(is_loss)
}

/// Blocks or unblocks the forwarded logins of a user who has no token to disable. Returns true if that changes anything.
pub(crate) fn block_forwarding(
    cx: &mut Context<'_>,
    user: &KnownUser,
    is_blocked: bool,
) -> Result<bool, Stop> {
    if is_blocked && !(local_factors(cx, user).is_empty() && coverage::may_forward(cx, user)?) {
        return Ok(false);
    }
    let mut has_changed = false;
    let mut accounts = if is_blocked {
        [(user.owner.clone(), Match::SameId)].into()
    } else {
        Person::find(cx, user)?.accounts
    };
    accounts.retain(|_, matched| !matches!(matched, Match::UncheckedId | Match::Namesake));
    for account in accounts.into_keys() {
        has_changed |= update(cx, &account, &user.login, |required| {
            let was_blocked = required.blocked_in.contains(&user.realm);
            required.blocked_in.retain(|realm| *realm != user.realm);
            required.blocked_in.extend(is_blocked.then(|| user.realm.clone()));
            // An empty record would stand for a removed token.
            if was_blocked && required.is_lifted() {
                required.upstream_in.push(user.realm.clone());
            }
        });
    }
    if has_changed {
        cx.note(if is_blocked { "forwarded logins blocked" } else { "forwarded logins unblocked" });
    }
    Ok(has_changed)
}

/// Returns true if the user is blocked in this realm, which another server must not override.
pub(crate) fn is_forwarding_blocked(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let tokens = local_factors(cx, user);
    Ok((!tokens.is_empty() && tokens.iter().all(|token| !token.active))
        || Person::find(cx, user)?
            .accounts
            .keys()
            .any(|account| read(cx, account).blocked_in.contains(&user.realm)))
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
        for (id, removed_in) in [("a", vec![]), ("b", vec!["corp".into()])] {
            let record = RequiredFactorV1 { removed_in, ..empty(&account("old", id)) };
            state.put(Key::RequiredFactor(record.owner.key_text()), Record::RequiredFactor(Arc::new(record)));
        }
        assert_eq!(state.run(&MoveOne).unwrap(), [vec![], vec![RealmName::from("corp")]]);
    }
}
