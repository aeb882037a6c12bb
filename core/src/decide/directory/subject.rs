//! The `sub` claim of OpenID Connect, which stays with a person and never passes to another.
//!
//! A subject belongs to an account: a user ID in a resolver's namespace. Its first value is derived without any key, so
//! that a restore from an older backup yields it again.
//!
//! A UUID is never reused, but a number may be. When such an account changes its login, or comes back after it or its
//! resolver was deleted, its holder is *in doubt*. A login with a token from before keeps the subject. A new token, or
//! an OpenID Connect sign-in without that proof, replaces it.

mod account;
mod user_ids;

use std::collections::BTreeMap;
use std::sync::Arc;

use self::account::{Account, Namespace, hash_login};
pub use self::user_ids::resolver_problem;
pub(crate) use self::user_ids::user_problem;
use crate::context::Context;
use crate::decide::directory::known_logins::last_known_login;
use crate::decide::directory::user::KnownUser;
use crate::policy::catalogue::authentication::{
    DYNAMIC_EMAIL_ADDRESS, SMS_DYNAMIC_MOBILE_NUMBER, VOICE_DYNAMIC_MOBILE_NUMBER,
};
use crate::record::{OidcSubjectV1, SubjectHolder, TokenType, TokenV1, token_info};
use crate::user::{Owner, ResolverSpec, Serial, UserEntry, UserId};

/// Uses one case, because some clients store the claim in a column that ignores case.
pub(crate) fn claim(subject: [u8; 16]) -> String {
    data_encoding::HEXLOWER.encode(&subject)
}

/// Returns `None` if the user has no subject yet, or may not be its holder.
pub(crate) fn current(cx: &mut Context<'_>, user: &KnownUser) -> Option<[u8; 16]> {
    user.owners().find_map(|owner| Account::of(cx, owner).subject_of(cx, &user.login))
}

/// Returns the subject of a user whose sign-in has just been granted.
pub(crate) fn assign(cx: &mut Context<'_>, user: &KnownUser) -> [u8; 16] {
    let id = current(cx, user).unwrap_or_else(|| {
        let account = Account::of(cx, &user.owner);
        let stored = account.stored(cx);
        stored.map_or_else(|| account.first(&user.login).id, |former| account.successor(cx, &former))
    });
    // Redundant resolvers must agree, whichever of them answers next time.
    for owner in user.owners() {
        let namespace = Namespace::of(cx, &owner.resolver);
        let account = namespace.account(&owner.user_id);
        if account.subject_of(cx, &user.login).is_none() {
            namespace.store(cx, &owner.resolver);
            account.store(cx, account.held_by(id, hash_login(&user.login)));
        }
    }
    id
}

/// Resolves a doubt in favor of a user who has verified this token. Call it before the token's login is updated.
pub(crate) fn confirm_holder(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial, token: &TokenV1) {
    let owner = token.owner.as_ref().filter(|owner| user.matches_owner(owner));
    let Some(account) = owner.and_then(|owner| Account::in_use(cx, owner)) else { return };
    let login = hash_login(&user.login);
    let former_login = last_known_login(cx, serial).filter(|former| hash_login(former) != login);
    let Some(subject) = account.stored(cx).or_else(|| Some(account.first(former_login.as_deref()?))) else {
        return;
    };
    if account.is_in_doubt(&subject, login)
        && (subject.login == login || former_login.is_some())
        && stays_with_person(cx, token)
    {
        account.store(cx, account.held_by(subject.id, login));
    }
}

/// Returns false if the account's next holder might be able to use the token.
fn stays_with_person(cx: &mut Context<'_>, token: &TokenV1) -> bool {
    let directory_addresses = [
        (TokenType::Sms, &SMS_DYNAMIC_MOBILE_NUMBER, "dynamic_phone"),
        (TokenType::Voice, &VOICE_DYNAMIC_MOBILE_NUMBER, "dynamic_phone"),
        (TokenType::Email, &DYNAMIC_EMAIL_ADDRESS, "dynamic_email"),
    ];
    let configuration = cx.view.configuration();
    !matches!(token.token_type, TokenType::Spass | TokenType::Forward | TokenType::Remote | TokenType::Radius)
        && !directory_addresses.into_iter().any(|(kind, action, flag)| {
            kind == token.token_type
                && (configuration.policies.mentions(action.scope, action.name)
                    || token_info::text(&token.info, flag).is_some())
        })
}

/// Replaces a subject that is in doubt, because the new token must not count as one from before.
pub(crate) fn follow_new_token(cx: &mut Context<'_>, owner: &Owner, login: Option<&str>) {
    let Some(account) = Account::in_use(cx, owner) else { return };
    let Some(former) = account.stored(cx) else { return };
    let login = login.map_or(former.login, hash_login);
    if account.is_in_doubt(&former, login) {
        let id = account.successor(cx, &former);
        account.store(cx, account.held_by(id, login));
    }
}

/// Records that an account is no longer in its resolver.
pub(crate) fn follow_departure(cx: &mut Context<'_>, owner: &Owner, login: &str) {
    let Some(account) = Account::in_use(cx, owner).filter(|account| !account.is_permanent) else { return };
    if let Some(subject) = account.possibly_issued(cx, owner, login) {
        account.store(cx, OidcSubjectV1 { holder: SubjectHolder::Departed, ..subject });
    }
}

pub(crate) fn follow_deleted_resolver(cx: &mut Context<'_>, resolver: &ResolverSpec) {
    if let Some(mut namespace) = Namespace::in_use(cx, resolver) {
        namespace.epoch = namespace.epoch.saturating_add(1);
        namespace.store(cx, resolver);
    }
}

pub(crate) fn follow_renamed_resolver(cx: &mut Context<'_>, old: &ResolverSpec, new: &ResolverSpec) {
    if Namespace::in_use(cx, old).is_some() || Namespace::in_use(cx, new).is_some() {
        let mut namespace = Namespace::of(cx, old);
        namespace.store(cx, new);
        // Another resolver may take the old name.
        namespace.id = cx.random.bytes();
        namespace.store(cx, old);
    }
}

/// Moves the subjects of `users` to their new accounts. Needs a read barrier, because preconditions would not fit.
pub(crate) fn follow_migration(
    cx: &mut Context<'_>,
    (from, to): (&ResolverSpec, &ResolverSpec),
    users: &[Arc<UserEntry>],
    new_ids: &BTreeMap<UserId, UserId>,
) {
    let Some(source) = Namespace::in_use(cx, from) else { return };
    let target = Namespace::of(cx, to);
    target.store(cx, to);
    let (mut left, mut taken) = (Vec::new(), Vec::new());
    for user in users {
        let Some(new_id) = new_ids.get(&user.user_id) else { continue };
        let (old, new) = (source.account(&user.user_id), target.account(new_id));
        let owner = Owner { resolver: from.clone(), user_id: user.user_id.clone() };
        let Some(subject) = old.possibly_issued(cx, &owner, &user.login) else { continue };
        // Applications know this user only by the new account.
        if from != to && old.stored(cx).is_none() && new.stored(cx).is_some() {
            continue;
        }
        let login = hash_login(&user.login);
        let moved = if old.is_in_doubt(&subject, login) {
            OidcSubjectV1 { holder: SubjectHolder::Departed, ..subject }
        } else {
            new.held_by(subject.id, login)
        };
        left.push((old, OidcSubjectV1 { holder: SubjectHolder::Moved, ..subject }));
        taken.push((new, moved));
    }
    // In this order, because one user's new ID can be another's old one.
    for (account, subject) in left.into_iter().chain(taken) {
        account.overwrite(cx, subject);
    }
}

#[cfg(test)]
mod tests;
