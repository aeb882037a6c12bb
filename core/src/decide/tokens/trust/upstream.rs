//! Finds the realms in which a person's second factor may be on a `forward_server`.

use std::sync::Arc;

use super::aliases::{is_same_person, look_up_elsewhere};
use super::linked_accounts::LinkedAccounts;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, UserLookup};
use crate::decision::Stop;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::{Identity, Subject};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::user::{Owner, RealmName, ResolverSpec, UserEntry};

/// Returns the realms in which a policy could forward one of the person's logins, from any client and at any time.
pub(crate) fn forwarded_realms(
    cx: &mut Context<'_>,
    user: &KnownUser,
    linked: &LinkedAccounts,
) -> Result<Vec<RealmName>, Stop> {
    let mut realms = forwarded_realms_by_id(cx, &user.owner, &user.entry)?;
    for account in &linked.accounts {
        realms.extend(forwarded_realms_of(cx, account)?);
    }
    for resolver in &linked.unchecked {
        realms.extend(forwarding_realms(cx, resolver)?);
    }
    Ok(realms)
}

fn forwarded_realms_by_id(
    cx: &mut Context<'_>,
    owner: &Owner,
    entry: &Arc<UserEntry>,
) -> Result<Vec<RealmName>, Stop> {
    let (configuration, mut realms) = (cx.view.configuration(), Vec::new());
    if !configuration.policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name) {
        return Ok(realms);
    }
    for (name, realm) in &configuration.realms {
        if name.as_str() == ADMIN_REALM || !has_policy(cx, None, name)? {
            continue;
        }
        for resolver in realm.resolvers.iter().filter(|spec| !is_local_admin_resolver(spec)) {
            let account = Owner { resolver: resolver.clone(), user_id: owner.user_id.clone() };
            let found = if account == *owner {
                UserLookup::Entry(entry.clone())
            } else {
                look_up_elsewhere(cx, &account)?
            };
            let is_forwarded = match found {
                UserLookup::Entry(other) if is_same_person(entry, &other) => {
                    may_forward(cx, &KnownUser::new(other, account, name.clone(), &entry.login))?
                }
                UserLookup::Entry(_) | UserLookup::Absent => false,
                UserLookup::Unavailable(_) => true,
            };
            if is_forwarded {
                realms.push(name.clone());
                break;
            }
        }
    }
    Ok(realms)
}

/// Like [`forwarded_realms_by_id`], for an account that has not been looked up.
fn forwarded_realms_of(cx: &mut Context<'_>, account: &Owner) -> Result<Vec<RealmName>, Stop> {
    let candidates = forwarding_realms(cx, &account.resolver)?;
    if candidates.is_empty() {
        return Ok(candidates);
    }
    match look_up_elsewhere(cx, account)? {
        UserLookup::Entry(entry) => forwarded_realms_by_id(cx, account, &entry),
        UserLookup::Absent => Ok(Vec::new()),
        UserLookup::Unavailable(_) => Ok(candidates),
    }
}

/// Returns the realms in which a policy could forward the logins of any of a resolver's users.
fn forwarding_realms(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Result<Vec<RealmName>, Stop> {
    let mut realms = Vec::new();
    for (name, realm) in &cx.view.configuration().realms {
        if name.as_str() != ADMIN_REALM && realm.resolvers.contains(resolver) && has_policy(cx, None, name)? {
            realms.push(name.clone());
        }
    }
    Ok(realms)
}

pub(super) fn may_forward(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    has_policy(cx, Some(user.identity()), &user.realm)
}

fn has_policy(cx: &mut Context<'_>, user: Option<Identity<'_>>, realm: &RealmName) -> Result<bool, Stop> {
    let subject = Subject { user, realm: Some(realm.as_str()), ..Subject::default() };
    match cx.view.configuration().policies.all_values(&FORWARD_SERVER, &subject, cx) {
        Ok(servers) => Ok(!servers.is_empty()),
        // An invalid policy might apply.
        Err(Stop::Refuse(_)) => Ok(true),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}
