//! Blocks keep a user out of a realm, whether or not they have tokens.
//!
//! A block belongs to the ID and, unless that is permanent, to the login. The ID's holder under another login is not
//! rejected, but needs a second factor, because they may be the same person. Nothing that is done to that holder passes
//! the block to them, or lifts it for its login.

use super::accounts::{Match, Person, SET_ASIDE};
use crate::decide::directory::known_logins::{accounts_named, has_changed_hands};
use crate::decide::directory::user::KnownUser;
use crate::decide::prelude::*;
use crate::record::{BlockV1, BlocksV1};

pub(crate) fn stored(cx: &mut Context<'_>, account: &Owner) -> Option<Arc<BlocksV1>> {
    // The cluster's first block may be one of this request.
    let has_any = cx.view.configuration().has_suspensions || cx.view.peek(&Key::Suspensions).is_some();
    has_any.then(|| cx.view.peek(&key::Blocks(account.key_text())))?
}

/// Returns the account's block in this realm, or in any realm.
pub(crate) fn of_account(
    cx: &mut Context<'_>,
    account: &Owner,
    realm: Option<&RealmName>,
) -> Option<BlockV1> {
    let blocks = stored(cx, account)?;
    realm.map_or_else(|| blocks.realms.values().next(), |realm| blocks.realms.get(realm)).cloned()
}

/// Returns the block that keeps the user out. One in any realm also bars an administrator's sign-in.
pub(crate) fn find(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<BlockV1>, Stop> {
    let realm = (!user.is_administrator()).then_some(&user.realm);
    Ok(blocked_accounts(cx, user)?.iter().find_map(|account| of_account(cx, account, realm)))
}

/// Returns an account that was blocked in this realm under this login, without asking a resolver.
pub(crate) fn account_named(cx: &mut Context<'_>, login: &str, realm: &RealmName) -> Option<Owner> {
    let named = cx.view.configuration().has_suspensions.then(|| accounts_named(cx, login))?;
    named.into_iter().map(|named| named.owner).find(|account| of_account(cx, account, Some(realm)).is_some())
}

/// Returns the person's accounts that are blocked somewhere. Asks resolvers only if the user's login was blocked under
/// another ID.
pub(crate) fn blocked_accounts(cx: &mut Context<'_>, user: &KnownUser) -> Result<Vec<Owner>, Stop> {
    if !cx.view.configuration().has_suspensions {
        return Ok(Vec::new());
    }
    let mut accounts: Vec<_> =
        user.owners().cloned().chain(Person::recorded(cx, &user.owner, &user.login)).collect();
    let mut named = accounts_named(cx, &user.login).into_iter();
    if named.any(|named| matches!(named.key, Key::Blocks(_)) && !accounts.contains(&named.owner))
        || user.former_accounts().any(|former| stored(cx, &former).is_some())
    {
        let found = cx.isolating_outages(|cx| Person::find(cx, user))?.0.accounts.into_iter();
        // A namesake is another person, and an outage must block nobody.
        let found = found.filter(|(_, matched)| !matches!(matched, Match::Namesake | Match::UncheckedId));
        accounts.extend(found.map(|(account, _)| account));
    }
    accounts.retain(|account| {
        stored(cx, account).is_some_and(|blocks| {
            !user.matches_owner(account) || !has_changed_hands(cx, account, &blocks.login, &user.entry)
        })
    });
    Ok(accounts)
}

pub(crate) fn store(cx: &mut Context<'_>, blocks: BlocksV1) {
    let key = key::Blocks(blocks.owner.key_text());
    match blocks.realms.is_empty() {
        true => cx.view.delete(key),
        false => cx.view.put(key, blocks),
    }
    cx.view.put(Key::Suspensions, Record::Increment);
}

/// Makes the account's blocks apply to this login, so the caller must know that it is the same person's.
pub(crate) fn record_login(cx: &mut Context<'_>, account: &Owner, login: &str) {
    let login = login.to_lowercase();
    if let Some(blocks) = stored(cx, account).filter(|blocks| *blocks.login != login) {
        store(cx, BlocksV1 { login: login.into(), ..Arc::unwrap_or_clone(blocks) });
    }
}

/// Returns the account's blocks if they were recorded for someone who may not be `holder`.
pub(crate) fn inherited(cx: &mut Context<'_>, account: &Owner, holder: &UserEntry) -> Option<Arc<BlocksV1>> {
    stored(cx, account).filter(|blocks| has_changed_hands(cx, account, &blocks.login, holder))
}

/// Keeps blocks in force for their login, whatever happens to the record of the ID that has passed to someone else.
pub(crate) fn set_aside(cx: &mut Context<'_>, blocks: &BlocksV1) {
    let user_id = format!("{SET_ASIDE}{}", blocks.login).as_str().into();
    merge(cx, BlocksV1 { owner: Owner { user_id, ..blocks.owner.clone() }, ..blocks.clone() });
}

/// Moves a resolver's blocks to their users' new accounts.
pub(crate) fn move_accounts(
    cx: &mut Context<'_>,
    from: &ResolverSpec,
    new_account: impl Fn(&Owner) -> Option<Owner>,
) {
    let first = key::Blocks(Owner { resolver: from.clone(), user_id: "".into() }.key_text());
    let all = cx.view.untracked_state().records(first);
    let mut moving: Vec<_> =
        all.filter_map(|(_, blocks)| new_account(&blocks.owner).map(|account| (blocks, account))).collect();
    // Clear all first, because one user's new ID can be another's old one.
    for (blocks, _) in &mut moving {
        // The request may have recorded a new login.
        *blocks = stored(cx, &blocks.owner).unwrap_or_else(|| blocks.clone());
        cx.view.delete(Key::Blocks(blocks.owner.key_text()));
    }
    for (blocks, owner) in moving {
        merge(cx, BlocksV1 { owner, ..Arc::unwrap_or_clone(blocks) });
    }
}

/// Stores blocks in addition to those that the account has.
pub(crate) fn merge(cx: &mut Context<'_>, mut blocks: BlocksV1) {
    blocks.realms.extend(stored(cx, &blocks.owner).into_iter().flat_map(|existing| existing.realms.clone()));
    store(cx, blocks);
}
