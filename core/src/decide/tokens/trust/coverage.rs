//! The realms in which a second factor counts after its realms or its owner's resolver have changed.
//!
//! There it rules out even the exemptions that name the realm. That does not make a token valid for logins.

use std::collections::BTreeSet;

use crate::context::Context;
use crate::decide::directory::resolver_history;
use crate::decide::rights::reach::placeholder_for;
use crate::policy::NO_REALM;
use crate::record::{RequiredFactorV1, TokenV1};
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::user::{Owner, RealmName};

/// Returns true if `realms` has this realm, or a deleted one of the same name.
pub(super) fn names_realm(realms: &[RealmName], realm: &RealmName) -> bool {
    realms.contains(realm) || realms.contains(&placeholder_for(realm))
}

/// Returns true if a token with these realms was valid in `realm` before its resolver left or the realm was deleted.
pub(super) fn was_valid_in(realms: &[RealmName], realm: &RealmName) -> bool {
    realms.is_empty() || names_realm(realms, realm)
}

/// Returns the realms that use or have used the account's resolver, or one from which it has received tokens.
pub(crate) fn related_realms(cx: &mut Context<'_>, account: &Owner) -> Vec<RealmName> {
    let history = resolver_history::read(cx).unwrap_or_default();
    let mut resolvers = BTreeSet::from([&account.resolver]);
    for moved in history.moves.iter().rev() {
        if resolvers.contains(&moved.to) {
            resolvers.insert(&moved.from);
        }
    }
    resolvers.into_iter().flat_map(|spec| resolver_history::realms_served(cx, spec)).collect()
}

/// Returns the realms that keep needing a second factor when an account loses a token without a realm.
pub(super) fn implied_realms(cx: &mut Context<'_>, account: &Owner) -> Vec<RealmName> {
    let mut realms = related_realms(cx, account);
    realms.retain(|realm| realm.as_str() != ADMIN_REALM);
    realms
}

/// Returns true if another account's token was valid in this realm before a replacement, or will be after it.
pub(crate) fn token_covers(cx: &mut Context<'_>, owner: &Owner, token: &TokenV1, realm: &RealmName) -> bool {
    let served = related_realms(cx, owner);
    // A token that names none of its owner's realms counts in all of them.
    names_realm(&token.realms, realm)
        || (served.contains(realm) && !token.realms.iter().any(|named| served.contains(named)))
}

/// Returns true if a token that the account has lost was meant for this realm.
pub(crate) fn loss_covers(cx: &mut Context<'_>, required: &RequiredFactorV1, realm: &RealmName) -> bool {
    let had_no_realm = required.removed_in.iter().any(|named| named.as_str() == NO_REALM);
    names_realm(&required.removed_in, realm)
        || (had_no_realm && implied_realms(cx, &required.owner).contains(realm))
}
