//! Finds out whether the accounts that roles were assigned to still exist.

use std::collections::{BTreeMap, BTreeSet};

use super::params::find_resolver;
use crate::context::Context;
use crate::decide::directory::users_by_id;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::policy::PolicySet;
use crate::policy::role::{Assignment, Holder};
use crate::record::{BoundAccount, Key};
use crate::user::UserId;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HolderStatus {
    /// The account exists. For a group, only its resolver is checked.
    Present,
    /// The user now has this login, and keeps the role.
    Renamed(String),
    /// The role applies to no account.
    Gone,
    /// The resolver is unavailable, or the role is not bound to an ID yet.
    Unknown,
}

/// Returns the status of every role's holder, with one query per resolver.
pub(crate) fn holder_statuses(
    cx: &mut Context<'_>,
    policies: &PolicySet,
) -> Result<BTreeMap<Assignment, HolderStatus>, Stop> {
    let configuration = cx.view.configuration();
    let mut statuses = BTreeMap::new();
    let mut bound: BTreeMap<_, Vec<(&Assignment, &UserId)>> = BTreeMap::new();
    let present_if = |exists| if exists { HolderStatus::Present } else { HolderStatus::Gone };
    for (role, account) in policies.roles() {
        let status = match (&role.holder, account, find_resolver(&configuration, role.holder.resolver())) {
            (Holder::Local(login), None, _) => {
                present_if(cx.view.get(&Key::Admin(login.as_str().into())).is_some())
            }
            (Holder::ApiKey(name), None, _) => {
                present_if(cx.view.get(&Key::ApiKey(name.as_str().into())).is_some())
            }
            (_, Some(BoundAccount::Removed), _) | (_, _, Err(_)) => HolderStatus::Gone,
            (Holder::Group { .. } | Holder::Resolver(_), ..) => HolderStatus::Present,
            (Holder::User { .. }, None, _) => HolderStatus::Unknown,
            (_, Some(BoundAccount::DirectoryUser(id)), Ok(resolver)) => {
                bound.entry(resolver).or_default().push((role, id));
                HolderStatus::Unknown
            }
        };
        statuses.insert(role.clone(), status);
    }
    for (resolver, roles) in bound {
        let ids: BTreeSet<UserId> = roles.iter().map(|(_, id)| (*id).clone()).collect();
        let Availability::Available(users) =
            cx.uncached(|cx| users_by_id(cx, &resolver, Vec::from_iter(ids), None))?
        else {
            continue;
        };
        for (role, id) in roles {
            let status = match users.iter().find(|user| role.holder.is_user(id, user)) {
                Some(user) if user.login != role.holder.name() => HolderStatus::Renamed(user.login.clone()),
                user => present_if(user.is_some()),
            };
            statuses.insert(role.clone(), status);
        }
    }
    Ok(statuses)
}

/// Warns about the roles that a change adds, but whose holders are known to have been removed.
pub(crate) fn ended_role_warnings(before: &PolicySet, after: &PolicySet) -> Vec<String> {
    let existing = before.roles();
    let roles = after.roles().into_iter();
    roles
        .filter(|(role, account)| *account == Some(&BoundAccount::Removed) && !existing.contains_key(role))
        .map(|(Assignment { holder, .. }, _)| {
            format!(
                "the role of {holder} has no effect, because that account was removed; to give it to a new \
                     account of that name, run `tessera admin role set`"
            )
        })
        .collect()
}
