//! What is stored about the second factors of all users of one resolver.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::resolver_history;
use crate::record::{Key, Record, RequiredFactorV1};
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

/// Returns the realms in which a resolver's users may need a second factor, or `None` if none of them needs one.
pub(crate) fn possible_realms(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Option<Vec<RealmName>> {
    let served = resolver_history::realms_served(cx, resolver);
    // The history lacks deleted realms and changes by earlier versions.
    if served.is_empty() { scan_realms(cx, resolver) } else { Some(served) }
}

/// Returns the realms that a resolver's second factors name, or `None` if it has none. Reads all tokens, so a login may
/// call it only in an outage of an unused resolver.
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
