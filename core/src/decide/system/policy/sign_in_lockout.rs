//! Keeps `authorize` policies from barring the administrators who could change them again.
//!
//! A change that would end the caller's own session is refused, and so is a prohibition for all local Owners. An allow list
//! without them only gets a warning, because scripts build one a policy at a time.

use crate::decide::admins::roles::store::resulting_policies;
use crate::decide::login::grant::admin_sign_in_holds;
use crate::decide::person::administrator::find_account;
use crate::decide::policy_lookup::{PolicyTarget, subject};
use crate::decide::prelude::*;
use crate::decide::rights::escalation::pending_policies;
use crate::decide::rights::grants::{Grants, local_admins, local_identity};
use crate::decision::facts::is_api_key;
use crate::decision::unless_refused;
use crate::policy::catalogue::access::WRITE;
use crate::policy::catalogue::authorization::AUTHORIZE;
use crate::policy::query::Authorization;
use crate::policy::{PolicySet, Subject};
use crate::user::PolicyName;

pub const SIGN_IN_WARNING: &str = "this change bars you or every local Owner from signing in from your address; \
    check the authorize policies for linotp_admins";

#[derive(PartialEq, Eq)]
enum Access {
    Allowed,
    NotListed,
    Prohibited(PolicyName),
}

/// Checks the result of all policy changes of the request.
pub(crate) fn check_sign_in(cx: &mut Context<'_>) -> Result<(), Stop> {
    let (before, changes) = (cx.view.configuration(), pending_policies(cx));
    let mut versions = changes.iter().flat_map(|(name, new)| new.iter().chain(before.policies.get(name)));
    if !versions.any(|policy| policy.scope == Some(AUTHORIZE.scope)) {
        return Ok(());
    }
    let after = resulting_policies(cx);
    if let Access::Prohibited(name) = owner_access(cx, &after)?
        && !matches!(owner_access(cx, &before.policies)?, Access::Prohibited(_))
    {
        return Err(Refusal::Conflict(text!(error_policy_name_administrators_might_lock, name)).into());
    }
    if ends_own_session(cx, Arc::new(before.with_policy_changes(&changes)))? {
        return Err(Refusal::Conflict(text!(error_administrators_might_lock_themselves_out)).into());
    }
    Ok(())
}

fn ends_own_session(cx: &mut Context<'_>, after: Arc<Configuration>) -> Result<bool, Stop> {
    let (Some(admin), Some(session)) = (&cx.facts.caller.administrator, &cx.facts.caller.session) else {
        return Ok(false);
    };
    let (before, audit, login) = (cx.view.configuration(), cx.audit.clone(), std::mem::take(&mut cx.login));
    cx.view.override_configuration(after);
    let holds = find_account(cx, &admin.resolver, &admin.login).and_then(|user| {
        user.map_or(Ok(true), |user| admin_sign_in_holds(cx, &user, session.token.as_ref()))
    });
    cx.view.override_configuration(before);
    (cx.audit, cx.login) = (audit, login);
    // Contradicting policies reject the sign-in too.
    Ok(unless_refused(holds)? != Some(true))
}

/// Returns true if the caller, or the last local Owner, can sign in now but could not under the new policies.
pub(crate) fn loses_sign_in(
    cx: &mut Context<'_>,
    before: &PolicySet,
    after: &PolicySet,
) -> Result<bool, Stop> {
    if !after.may_set(AUTHORIZE.scope, AUTHORIZE.name) {
        return Ok(false);
    }
    if let Some(caller) = cx.facts.caller.administrator.as_ref().filter(|caller| !is_api_key(caller)) {
        let caller =
            Subject { realm: Some(ADMIN_REALM), ..subject(cx, PolicyTarget::administrator(caller))? };
        let mut is_allowed = |policies| access(cx, policies, &caller).map(|found| found == Access::Allowed);
        if !is_allowed(after)? && is_allowed(before)? {
            return Ok(true);
        }
    }
    Ok(owner_access(cx, after)? != Access::Allowed && owner_access(cx, before)? == Access::Allowed)
}

/// Returns whether any local Owner can sign in from the caller's address.
fn owner_access(cx: &mut Context<'_>, policies: &PolicySet) -> Result<Access, Stop> {
    let mut found = None;
    for login in local_admins(cx) {
        let subject = Subject {
            user: Some(local_identity(login.as_str())),
            realm: Some(ADMIN_REALM),
            client: cx.facts.caller.address(),
            ..Subject::default()
        };
        if !Grants::for_subject(cx, policies, &subject)?.has(&WRITE) {
            continue;
        }
        match access(cx, policies, &subject)? {
            Access::Allowed => return Ok(Access::Allowed),
            Access::NotListed => found = found.or(Some(Access::NotListed)),
            prohibited @ Access::Prohibited(_) => found = Some(prohibited),
        }
    }
    // Without a local Owner, `authorize` has nobody to bar.
    Ok(found.unwrap_or(Access::Allowed))
}

fn access(cx: &mut Context<'_>, policies: &PolicySet, subject: &Subject<'_>) -> Result<Access, Stop> {
    match policies.authorize(subject, true, cx) {
        // An invalid policy must stay repairable.
        Ok(Authorization::Allowed) | Err(Stop::Refuse(_)) => Ok(Access::Allowed),
        Ok(Authorization::NotListed) => Ok(Access::NotListed),
        Ok(Authorization::Prohibited(policy)) => Ok(Access::Prohibited(policy.name.clone())),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}
