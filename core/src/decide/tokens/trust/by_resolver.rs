//! What is stored about the second factors of all users of one resolver.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::coverage::names_realm;
use crate::context::Context;
use crate::decide::directory::resolver_history;
use crate::decide::rights::reach::placeholder_for;
use crate::record::{IndexKey, Key, Record, RequiredFactorV1};
use crate::user::{Owner, RealmName, ResolverSpec};

pub(super) fn required_factors(cx: &Context<'_>, resolver: &ResolverSpec) -> Vec<Arc<RequiredFactorV1>> {
    let first = Key::RequiredFactor(Owner { resolver: resolver.clone(), user_id: "".into() }.key_text());
    let mut records = Vec::new();
    cx.view.untracked_state().scan(&first, &mut |_, slot| {
        let Record::RequiredFactor(found) = &slot.record else { return ControlFlow::Break(()) };
        if found.owner.resolver != *resolver {
            return ControlFlow::Break(());
        }
        records.push(found.clone());
        ControlFlow::Continue(())
    });
    records
}

/// Returns whether a resolver's users may need a second factor in `realm`, or `None` if they need none anywhere.
pub(crate) fn may_cover(cx: &mut Context<'_>, resolver: &ResolverSpec, realm: &RealmName) -> Option<bool> {
    let served = resolver_history::realms_served(cx, resolver);
    let scan = || scan_realms(cx, resolver).map(|realms| names_realm(&realms, realm));
    // The history lacks changes by earlier versions, and those before a realm's last deletion.
    if served.is_empty() {
        return scan();
    }
    let has_orphans =
        cx.view.untracked_state().index_len(&IndexKey::TokensInRealm(placeholder_for(realm))) > 0;
    Some(served.contains(realm) || (has_orphans && scan() == Some(true)))
}

/// Returns the realms that a resolver's second factors name, or `None` if it has none. Reads all tokens, so a login may
/// call it only in an outage, and only if the history has no answer.
pub(super) fn scan_realms(cx: &Context<'_>, resolver: &ResolverSpec) -> Option<Vec<RealmName>> {
    let (records, mut has_tokens) = (required_factors(cx, resolver), false);
    let recorded = records.iter().flat_map(|found| found.removed_in.iter().chain(&found.upstream_in));
    let mut names: BTreeSet<_> = recorded.map(RealmName::as_str).collect();
    cx.view.untracked_state().tokens("", &mut |_, _, token, _| {
        if token.owner.is_some_and(|owner| owner.resolver == *resolver.as_str()) {
            has_tokens = true;
            names.extend(token.realms.iter().map(|realm| realm.as_str()));
        }
        ControlFlow::Continue(())
    });
    (has_tokens || !names.is_empty()).then(|| names.into_iter().map(RealmName::from).collect())
}
