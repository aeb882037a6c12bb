//! The `sub` claim of OpenID Connect, which stays with a person and never passes to another.
//!
//! A subject belongs to an account: a user ID in a resolver's namespace. A UUID is never reused, so its subject is
//! derived, and a restore from an older backup yields it again. Other subjects are random, because the ID's next holder
//! may share everything that they could be derived from.
//!
//! When such an account changes its login, or comes back after it or its resolver was deleted, its holder is *in
//! doubt*. A login with a token from before keeps the subject. A new token, or an OpenID Connect sign-in without that
//! proof, replaces it. So does a new token after a change of the person's name.

mod account;

pub(crate) use self::account::hash_name;
use self::account::{Account, Namespace, hash_login, successor};
use super::known_logins::last_known_login;
use super::user::KnownUser;
use crate::decide::prelude::*;
use crate::policy::catalogue::authentication::{
    DYNAMIC_EMAIL_ADDRESS, SMS_DYNAMIC_MOBILE_NUMBER, VOICE_DYNAMIC_MOBILE_NUMBER,
};
use crate::record::{OidcSubjectV1, ResolverV1, SubjectHolder};
use crate::resolver::resolver_name::{mapped_column, plain_text};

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
        match account.stored(cx) {
            Some(_) => successor(cx),
            None => account.derived_subject().unwrap_or_else(|| cx.random.bytes()),
        }
    });
    // Redundant resolvers must agree, whichever of them answers next time.
    for owner in user.owners() {
        let namespace = Namespace::of(cx, &owner.resolver);
        let account = namespace.account(&owner.user_id);
        if account.subject_of(cx, &user.login).is_none() {
            namespace.store(cx, &owner.resolver);
            account.store(cx, account.held_by(id, hash_login(&user.login), hash_name(&user.entry)));
        }
    }
    id
}

/// Resolves a doubt in favor of a user who has verified this token. Call it before the token's login is updated.
pub(crate) fn confirm_holder(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial, token: &TokenV1) {
    // The session may be in a former holder's browser.
    if cx.login.is_single_sign_on {
        return;
    }
    let owner = token.owner.as_ref().filter(|owner| user.matches_owner(owner));
    let Some(account) = owner.and_then(|owner| Account::in_use(cx, owner)) else { return };
    let Some(subject) = account.held(cx) else { return };
    let (login, name) = (hash_login(&user.login), hash_name(&user.entry));
    let confirmed = account.held_by(subject.id, login, name.or(subject.name));
    if confirmed == subject {
        return;
    }
    let has_changed = account.has_changed(&subject, login, name);
    let is_from_before = subject.login == login
        || last_known_login(cx, serial).is_some_and(|former| hash_login(&former) != login);
    if has_changed && subject.has_unchecked_token {
        follow_assignment(cx, user);
    } else if !has_changed || (is_from_before && stays_with_person(cx, token)) {
        account.store(cx, confirmed);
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

/// Replaces the subject of an account that has changed, because the new token must not count as one from before.
///
/// `owners` are one user's accounts in redundant resolvers. `entry` is `None` if the request did not look up the user.
pub(crate) fn follow_new_token(cx: &mut Context<'_>, owners: &[&Owner], entry: Option<&UserEntry>) {
    let entry = entry.filter(|entry| !entry.login.is_empty());
    let mut replacement = None;
    for owner in owners {
        let Some(account) = Account::in_use(cx, owner) else { continue };
        let Some(former) = account.held(cx) else { continue };
        let login = entry.map_or(former.login, |entry| hash_login(&entry.login));
        let name = entry.and_then(hash_name);
        if account.has_changed(&former, login, name) {
            let id = *replacement.get_or_insert_with(|| successor(cx));
            account.store(cx, account.held_by(id, login, name));
        } else if entry.is_none() && !account.is_permanent {
            account.store(cx, OidcSubjectV1 { has_unchecked_token: true, ..former });
        }
    }
}

/// Giving a token to the next holder of its owner's ID may leave the token unchanged, so the writes do not show it.
pub(crate) fn follow_assignment(cx: &mut Context<'_>, user: &KnownUser) {
    follow_new_token(cx, &Vec::from_iter(user.owners()), Some(&*user.entry));
}

/// Returns the resolver's reusable user IDs that have a subject, and are not known to be gone.
pub(crate) fn reusable_ids(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Vec<UserId> {
    Namespace::of(cx, resolver).reusable_ids(cx)
}

/// Records that an account is no longer in its resolver.
pub(crate) fn follow_departure(cx: &mut Context<'_>, owner: &Owner) {
    let Some(account) = Account::in_use(cx, owner).filter(|account| !account.is_permanent) else { return };
    if let Some(subject) = account.held(cx) {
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
    if Namespace::in_use(cx, from).is_none() && Namespace::in_use(cx, to).is_none() {
        return;
    }
    let (source, target) = (Namespace::of(cx, from), Namespace::of(cx, to));
    target.store(cx, to);
    let (mut left, mut taken) = (Vec::new(), Vec::new());
    for user in users {
        let Some(new_id) = new_ids.get(&user.user_id) else { continue };
        let (old, new) = (source.account(&user.user_id), target.account(new_id));
        let owner = user.account_in(from);
        let (login, existing) = (hash_login(&user.login), new.stored(cx));
        // Applications already know this user by the new account.
        if from != to && existing.as_ref().is_some_and(|subject| !new.is_in_doubt(subject, login)) {
            continue;
        }
        let has_token = cx.view.untracked_state().index_len(&IndexKey::TokensOfOwner(owner)) > 0;
        // A restore may have lost the record of anyone who has a token.
        let derived = old.derived_subject().filter(|_| has_token).map(|id| old.held_by(id, login, None));
        let Some(subject) =
            old.stored(cx).or(derived).filter(|subject| subject.holder != SubjectHolder::Moved)
        else {
            // The tokens that arrive must not vouch for the new account's former holder.
            if has_token && existing.is_some() {
                let replacement = new.held_by(successor(cx), login, None);
                taken.push((new, replacement));
            }
            continue;
        };
        let moved = if old.has_changed(&subject, login, hash_name(user)) {
            OidcSubjectV1 { holder: SubjectHolder::Departed, ..subject }
        } else {
            // The new resolver may spell the name differently.
            new.held_by(subject.id, login, None)
        };
        left.push((old, OidcSubjectV1 { holder: SubjectHolder::Moved, ..subject }));
        taken.push((new, moved));
    }
    // In this order, because one user's new ID can be another's old one.
    for (account, subject) in left.into_iter().chain(taken) {
        account.overwrite(cx, subject);
    }
}

/// An empty `UIDTYPE` selects the DN.
const NAME_ATTRIBUTES: [&str; 9] =
    ["", "DN", "entryDN", "distinguishedName", "cn", "uid", "mail", "sAMAccountName", "userPrincipalName"];

/// Explains why none of the resolver's users can have a subject: their IDs are names, which pass to the next holder.
#[must_use]
pub fn resolver_problem(name: &str, definition: &ResolverV1) -> Option<String> {
    let uses_names = match definition.kind {
        ResolverKind::Ldap => {
            let mut names = NAME_ATTRIBUTES.into_iter().chain([plain_text(definition, "LOGINNAMEATTRIBUTE")]);
            names.any(|attribute| attribute.eq_ignore_ascii_case(plain_text(definition, "UIDTYPE").trim()))
        }
        ResolverKind::Sql => mapped_column(definition, "userid")
            .zip(mapped_column(definition, "username"))
            .is_some_and(|(id, login)| id.eq_ignore_ascii_case(&login)),
        ResolverKind::Passwd | ResolverKind::Scim | ResolverKind::Entra => false,
    };
    uses_names.then(|| describe_name_ids(name, definition.kind))
}

/// Explains why this user cannot have a subject.
pub(crate) fn user_problem(cx: &mut Context<'_>, user: &KnownUser) -> Option<String> {
    let configuration = cx.view.configuration();
    let definition = &configuration.sources.get(&user.owner.resolver)?.definition;
    // An import shows every deletion, so any ID will do.
    if definition.kind == ResolverKind::Sql && definition.readonly {
        return None;
    }
    let (name, id) = (name_of(&user.owner.resolver), user.owner.user_id.as_str());
    let is_name = id.to_lowercase() == user.login.to_lowercase()
        || user.entry.attributes.get("email").is_some_and(|email| email.eq_ignore_ascii_case(id));
    resolver_problem(name, definition).or_else(|| is_name.then(|| describe_name_ids(name, definition.kind)))
}

fn describe_name_ids(resolver: &str, kind: ResolverKind) -> String {
    let remedy = match kind {
        ResolverKind::Ldap => "set its unique ID attribute (UIDTYPE) to entryUUID, nsUniqueId or objectGUID",
        ResolverKind::Sql => "map userid to a column whose values are never reused",
        ResolverKind::Passwd | ResolverKind::Scim | ResolverKind::Entra => {
            "give each user an ID that is never reused"
        }
    };
    format!(
        "resolver {resolver} identifies users by name, so with OpenID Connect a name's next holder would inherit \
         the account; {remedy}"
    )
}

#[cfg(test)]
mod tests;
