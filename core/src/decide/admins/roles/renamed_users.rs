//! Finds the roles of renamed users, which are still listed under the former login.

use super::params::find_resolver;
use super::{bindings, groups, store};
use crate::decide::directory::{user_by_id, user_by_login};
use crate::decide::prelude::*;
use crate::policy::PolicySet;
use crate::policy::role::{Assignment, Holder};
use crate::record::BoundAccount;

fn bound_roles<'p>(policies: &'p PolicySet, resolver: &str) -> Vec<(&'p Assignment, &'p UserId)> {
    let roles = policies.roles().into_iter().filter(|(role, _)| role.holder.resolver() == resolver);
    roles
        .filter_map(|(role, account)| match account? {
            BoundAccount::DirectoryUser(id) => Some((role, id)),
            BoundAccount::Removed => None,
        })
        .collect()
}

fn listed_names(policies: &PolicySet, resolver: &str, user: &UserEntry) -> BTreeSet<Holder> {
    let roles = bound_roles(policies, resolver).into_iter();
    roles.filter(|(role, id)| role.holder.is_user(id, user)).map(|(role, _)| role.holder.clone()).collect()
}

/// Returns every name under which a user has a role, including those that a file has written and nothing has bound yet.
pub(super) fn all_names(policies: &PolicySet, resolver: &str, user: &UserEntry) -> BTreeSet<Holder> {
    let unbound = bindings::unbound_roles(policies).into_iter().map(|role| role.holder);
    let own = unbound.filter(|holder| holder.resolver() == resolver && holder.has_login_of(user));
    own.chain(listed_names(policies, resolver, user)).collect()
}

/// Like [`super::identify`], for a user whom a file names by account.
pub(crate) fn identify(
    cx: &mut Context<'_>,
    holder: &Holder,
    account: &BoundAccount,
) -> Result<(Holder, BTreeSet<Holder>), Stop> {
    let BoundAccount::DirectoryUser(id) = account else { return Ok((holder.clone(), BTreeSet::new())) };
    let configuration = cx.view.configuration();
    let owner = Owner { resolver: find_resolver(&configuration, holder.resolver())?, user_id: id.clone() };
    let user = cx.uncached(|cx| user_by_id(cx, &owner))?.answered_by(holder.resolver())?;
    let Some(user) = user.filter(|user| holder.is_user(id, user)) else {
        let holder = format!("{holder} with the ID {id}");
        return Err(Refusal::NotFound(text!(error_holder_not_found, holder)).into());
    };
    let found = Holder::User { resolver: holder.resolver().to_owned(), login: user.login.clone() };
    Ok((found, all_names(&configuration.policies, holder.resolver(), &user)))
}

/// Returns the names under which a holder's roles are listed. A listed name is not looked up, so that its role can be
/// removed during an outage and after the user has left.
pub(super) fn names_of(cx: &mut Context<'_>, holder: &Holder) -> Result<BTreeSet<Holder>, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    if let Holder::Group { resolver, group, id: None } = holder
        && policies.for_holder(holder).next().is_none()
    {
        return groups::names_of(cx, resolver, group);
    }
    if !matches!(holder, Holder::User { .. })
        || policies.for_holder(holder).next().is_some()
        || bound_roles(policies, holder.resolver()).is_empty()
    {
        let bound = bound_roles(policies, holder.resolver());
        let is_same = |id: &UserId| {
            id.class().is_unique
                && !id.class().is_name
                && bound.iter().any(|(role, own)| role.holder == *holder && *own == id)
        };
        let others = bound.iter().filter(|(_, id)| is_same(id)).map(|(role, _)| role.holder.clone());
        return Ok(others.chain([holder.clone()]).collect());
    }
    let Ok(resolver) = find_resolver(&configuration, holder.resolver()) else { return Ok(BTreeSet::new()) };
    let user = user_by_login(cx, &resolver, holder.name())?.answered_by(holder.resolver())?;
    Ok(user.map(|user| all_names(policies, holder.resolver(), &user)).unwrap_or_default())
}

/// Prepares for giving `user` a role under the name `holder`: removes the user's roles under former logins, and moves
/// the role of a renamed user who had this login before.
pub(super) fn make_room(cx: &mut Context<'_>, holder: &Holder, user: &UserEntry) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let (policies, resolver) = (&configuration.policies, holder.resolver());
    let own_names = all_names(policies, resolver, user);
    for name in own_names.iter().filter(|name| *name != holder) {
        store::remove(cx, name)?;
    }
    for (role, id) in bound_roles(policies, resolver) {
        if role.holder != *holder || *id == user.user_id {
            continue;
        }
        let account = Owner { resolver: find_resolver(&configuration, resolver)?, user_id: id.clone() };
        let login = match user_by_id(cx, &account)?.answered_by(resolver)? {
            Some(entry) if holder.is_user(id, &entry) && entry.login != user.login => entry.login.clone(),
            Some(_) | None => continue,
        };
        let moved =
            Assignment { holder: Holder::User { resolver: resolver.to_owned(), login }, role: role.role };
        if policies.for_holder(&moved.holder).next().is_some() && !own_names.contains(&moved.holder) {
            let problem = text!(error_role_listed_for_login, holder = moved.holder);
            return Err(Refusal::Conflict(problem).into());
        }
        for policy in policies.iter().filter(|policy| policy.role.as_ref() == Some(role)) {
            store::move_policy(cx, policy, &moved);
        }
        bindings::set(cx, &moved, Some(BoundAccount::DirectoryUser(id.clone())));
    }
    Ok(())
}
