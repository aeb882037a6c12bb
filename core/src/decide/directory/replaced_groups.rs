//! A policy may still name a group of a resolver that has been replaced. Its restriction must not lapse.

use super::links::Links;
use super::user::UserLookup;
use super::{groups, resolver_history, user_by_login};
use crate::decide::prelude::*;
use crate::policy::Identity;
use crate::record::GroupV1;
use crate::user::group::MatchEffect;

/// Fails unless the user is known to be outside a group of another resolver. The old directory can prove that, but its
/// word no longer grants anything.
pub(crate) fn rule_out(
    cx: &mut Context<'_>,
    user: &Identity<'_>,
    group: &GroupV1,
    effect: MatchEffect,
) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let find = |name: &str| configuration.sources.keys().find(|spec| name_of(spec) == name);
    let (Some(own), Some(realm)) = (user.resolver.and_then(find), user.realm) else { return Ok(()) };
    let old = find(group.resolver.as_str());
    if !effect.needs_proof(false)
        || old.is_some_and(|old| !resolver_history::has_left(cx, old, &realm.into()))
        || !Links::load(cx, &configuration.settings).has_replaced(own, group.resolver.as_str())
    {
        return Ok(());
    }
    if let Some(old) = old
        && let UserLookup::Entry(entry) = cx.isolating_outages(|cx| user_by_login(cx, old, user.login))?.0
        && !groups::matches_condition(cx, old.clone(), &entry, group, effect)?
    {
        return Ok(());
    }
    let GroupV1 { name, resolver, .. } = group;
    Err(Refusal::Conflict(text!(error_failed_apply_policy_group_name, name, resolver, own = name_of(own)))
        .into())
}

/// Fails if deleting a replaced resolver would leave a policy undecidable for everyone.
pub(crate) fn check_deletion(cx: &mut Context<'_>, resolver: &str) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let names_group = |policy: &&Arc<Policy>| {
        // A role is not evaluated for the users of other resolvers.
        policy.fields.active
            && policy.role.is_none()
            && policy
                .user()
                .is_ok_and(|users| users.groups().any(|group| group.resolver.as_str() == resolver))
    };
    let policies: Vec<_> =
        configuration.policies.iter().filter(names_group).map(|policy| policy.name.as_str()).collect();
    let links = Links::load(cx, &configuration.settings);
    if policies.is_empty() || !configuration.sources.keys().any(|other| links.has_replaced(other, resolver)) {
        return Ok(());
    }
    let text = text!(error_these_policies_still_name, resolver, policies = policies.join(", "));
    Err(Refusal::Conflict(text).into())
}
