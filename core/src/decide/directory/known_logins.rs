//! The logins of users who have or need a second factor, which stay known when their directory fails or changes.

use crate::decide::prelude::*;
use crate::decision::facts::Answer;
use crate::record::{RequiredFactorV1, TokenTrustV1};

/// An account that had a login when it was last seen.
pub(crate) struct KnownAccount {
    pub(crate) owner: Owner,
    /// The key of its ownership record, required factor or block.
    pub(crate) key: Key,
    /// The realms of its factor. Empty means all.
    pub(crate) realms: Vec<RealmName>,
}

/// Records no precondition.
pub(crate) fn accounts_named(cx: &Context<'_>, login: &str) -> Vec<KnownAccount> {
    let mut accounts = all_accounts_named(cx, login);
    accounts.retain(|account| matches!(account.key, Key::TokenTrust(_)) || !account.realms.is_empty());
    accounts
}

/// Like [`accounts_named`], but includes the accounts whose need for a second factor was lifted.
pub(crate) fn all_accounts_named(cx: &Context<'_>, login: &str) -> Vec<KnownAccount> {
    if login.is_empty() {
        return Vec::new();
    }
    let state = cx.view.untracked_state();
    let read = |key: Key| {
        let source =
            if let Key::TokenTrust(serial) = &key { Key::Token(serial.clone()) } else { key.clone() };
        let record = state.stored(&source)?;
        if let Record::Token(token) = record {
            return Some(KnownAccount { owner: token.owner.clone()?, key, realms: token.realms.clone() });
        }
        if let Record::Blocks(blocks) = record {
            let realms = blocks.realms.keys().cloned().collect();
            return Some(KnownAccount { owner: blocks.owner.clone(), key, realms });
        }
        let Record::RequiredFactor(required) = record else { return None };
        let realms = [&required.removed_in[..], &required.upstream_in, &required.blocked_in].concat();
        Some(KnownAccount { owner: required.owner.clone(), key, realms })
    };
    let (_, keys) = state.index(&IndexKey::FactorsOfLogin(login.to_lowercase().into()));
    keys.into_iter().filter_map(read).collect()
}

/// Returns an account's record as it was before this request, without a precondition.
pub(crate) fn required_factor(cx: &Context<'_>, owner: &Owner) -> Option<Arc<RequiredFactorV1>> {
    cx.view.untracked_state().stored(&key::RequiredFactor(owner.key_text()))
}

pub(crate) fn required_factors(cx: &Context<'_>, resolver: &ResolverSpec) -> Vec<Arc<RequiredFactorV1>> {
    let first = key::RequiredFactor(Owner { resolver: resolver.clone(), user_id: "".into() }.key_text());
    let records = cx.view.untracked_state().records(first).map(|(_, record)| record);
    records.take_while(|record| record.owner.resolver == *resolver).collect()
}

/// Returns the users whom this request has looked up anyway.
pub(crate) fn looked_up_users(cx: &Context<'_>) -> BTreeMap<Owner, Arc<UserEntry>> {
    let mut found = BTreeMap::new();
    for (question, answer) in cx.facts.answers {
        let (resolver, entries) = match (question, answer) {
            (
                Question::UserByLogin { resolver, .. } | Question::UserById { resolver, .. },
                Answer::User(entry),
            ) => (resolver, entry.as_slice()),
            (Question::UsersById { resolver, .. }, Answer::Users(entries)) => (resolver, entries.as_slice()),
            _ => continue,
        };
        for entry in entries {
            found.insert(entry.account_in(&resolver.spec), entry.clone());
        }
    }
    found
}

/// Returns the login that was recorded for a token's owner before this request, in lower case.
pub(crate) fn recorded_login(cx: &Context<'_>, serial: &Serial) -> Option<Box<str>> {
    cx.view.stored_trust(serial)?.login.as_deref().map(Into::into)
}

/// Like [`recorded_login`], for display: `None` if the owner had already left when it was recorded.
pub(crate) fn last_known_login(cx: &Context<'_>, serial: &Serial) -> Option<String> {
    recorded_login(cx, serial).filter(|login| !login.is_empty()).map(String::from)
}

/// Returns true if `holder` has the account's ID, but may not be the person who had it under `login`.
pub(crate) fn has_changed_hands(cx: &Context<'_>, account: &Owner, login: &str, holder: &UserEntry) -> bool {
    // Another resolver of the same directory may take its logins from another attribute.
    let has_own_entry = || looked_up_users(cx).get(account).is_some_and(|own| own.has_login(login));
    !(login.is_empty()
        || holder.login.is_empty()
        || holder.has_login(login)
        || account.has_permanent_id()
        || has_own_entry())
}

/// Gives the token to this login, so the caller must know that it is the owner's.
pub(crate) fn record_token_login(cx: &mut Context<'_>, serial: &Serial, login: &str) {
    let Some(record) = cx.view.stored_trust(serial).filter(|record| record.expires_at.is_none()) else {
        return;
    };
    let login = login.to_lowercase();
    if record.login.as_deref() != Some(&login) {
        let record = TokenTrustV1 { login: Some(login.into()), ..Arc::unwrap_or_clone(record) };
        cx.view.put(key::TokenTrust(serial.clone()), record);
    }
}
