//! Finds the realms in which a person's second factor may be on a `forward_server`.

use crate::context::Context;
use crate::decide::directory::look_up_elsewhere;
use crate::decide::directory::user::{KnownUser, UserLookup};
use crate::decision::Stop;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::{Identity, Subject};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::user::{Owner, RealmName, ResolverSpec};

/// Returns the realms in which a policy could forward the logins of one of a user's accounts, from any client and at any time.
pub(super) fn forwarded_realms(
    cx: &mut Context<'_>,
    user: &KnownUser,
    account: &Owner,
) -> Result<Vec<RealmName>, Stop> {
    let candidates = forwarding_realms(cx, &account.resolver)?;
    let entry = match (!candidates.is_empty() && *account != user.owner)
        .then(|| look_up_elsewhere(cx, account))
        .transpose()?
    {
        None => user.entry.clone(),
        Some(UserLookup::Entry(entry)) => entry,
        Some(UserLookup::Absent) => return Ok(Vec::new()),
        Some(UserLookup::Unavailable(_)) => return Ok(candidates),
    };
    let mut realms = Vec::new();
    for realm in candidates {
        if may_forward(cx, &KnownUser::new(entry.clone(), account.clone(), realm.clone(), &user.login))? {
            realms.push(realm);
        }
    }
    Ok(realms)
}

/// Returns the realms in which a policy could forward the logins of any of a resolver's users.
pub(super) fn forwarding_realms(
    cx: &mut Context<'_>,
    resolver: &ResolverSpec,
) -> Result<Vec<RealmName>, Stop> {
    let (configuration, mut realms) = (cx.view.configuration(), Vec::new());
    if is_local_admin_resolver(resolver)
        || !configuration.policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name)
    {
        return Ok(realms);
    }
    for (name, realm) in &configuration.realms {
        if name.as_str() != ADMIN_REALM && realm.resolvers.contains(resolver) && has_policy(cx, None, name)? {
            realms.push(name.clone());
        }
    }
    Ok(realms)
}

pub(crate) fn may_forward(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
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
