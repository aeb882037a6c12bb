//! Administrators need a token. Only a local account that has none may use its password alone, in two cases:
//!
//! * It is the first Owner, or has just been [recovered](crate::decide::admins::recovery). That is a record of the account, so no change
//!   to the configuration brings it back.
//! * A policy names it and its realm with `mfa_login=false`, because a plugin can send only a password.

use super::factor::{confirmed_tokens, is_factor};
use crate::decide::directory::user::{KnownUser, UserLookup, user_by_login};
use crate::decide::prelude::*;
use crate::decide::rights::grants::{local_account, local_identity};
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::policy::condition::Specificity;
use crate::policy::query::{Lookup, Match, Precedence};
use crate::policy::role::Holder;
use crate::policy::{Directory, Identity, PolicySet, Subject};
use crate::record::GroupV1;
use crate::user::PolicyName;
use crate::user::group::MatchEffect;

/// The first Owner's [`Key::AdminRecovery`], which never expires.
pub(crate) const FIRST_OWNER: Record = Record::AdminRecovery(UnixMillis(u64::MAX));

/// Matches policies for a local account without waiting for a directory.
pub(crate) struct NoDirectory;

impl Directory for NoDirectory {
    fn is_in_group(&mut self, _: &Identity<'_>, _: &GroupV1, _: MatchEffect) -> Result<bool, Stop> {
        Ok(false)
    }

    fn find(&mut self, _: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(None)
    }
}

pub(crate) fn is_admin_token(token: &TokenV1) -> bool {
    is_factor(token) && token.realms.iter().any(|realm| realm.as_str() == ADMIN_REALM)
}

/// Returns true for a token that proves no administrator. A stolen password may have enrolled it, or the token that
/// confirmed its enrollment.
pub(crate) fn is_self_enrolled(cx: &Context<'_>, serial: &Serial) -> bool {
    cx.view.stored_trust(serial).is_some_and(|trust| trust.issuer.is_owner())
}

/// Disabled and locked tokens count, or a password would be enough to get rid of them.
pub(crate) fn has_token(cx: &mut Context<'_>, login: &str) -> bool {
    confirmed_tokens(cx, &local_account(login)).iter().any(|(_, token)| is_admin_token(token))
}

/// Returns true if the record of [`Key::AdminRecovery`] still lets its account use the password alone.
pub(crate) fn awaits_first_token(record: Option<&Record>, now: UnixMillis) -> bool {
    matches!(record, Some(Record::AdminRecovery(end)) if now < *end)
}

/// Returns the policy that exempts a local account. `request` has the client and the time, if they matter.
pub(crate) fn exemption(policies: &PolicySet, login: &str, request: Subject<'_>) -> Option<PolicyName> {
    let subject = Subject { user: Some(local_identity(login)), realm: Some(ADMIN_REALM), ..request };
    let lookup = Lookup { precedence: Precedence::Lazy, ..Lookup::strict(MFA_LOGIN.scope, MFA_LOGIN.name) };
    let is_exemption = |found: &Match<'_>| {
        (found.user == Some(Specificity::Exact) || *found.policy.fields.user == condition(login))
            && found.realm == Some(Specificity::Exact)
            && found.policy.explicit_value(&MFA_LOGIN) == Some(false)
    };
    let matches = policies.select(&lookup, &subject, &mut NoDirectory).ok()?;
    matches.into_iter().find(is_exemption).map(|found| found.policy.name.clone())
}

/// Returns the `user` condition that names a local account.
pub(crate) fn condition(login: &str) -> String {
    Holder::Local(login.to_owned()).condition()
}

/// Needs no precondition, because the period starts with a change to the account, which every sign-in reads.
pub(crate) fn is_in_grace_period(cx: &Context<'_>, account: &Owner) -> bool {
    let stored = || cx.view.untracked_state().stored(&Key::AdminRecovery(account.user_id.as_str().into()));
    is_local_admin_resolver(&account.resolver)
        && awaits_first_token(stored().filter(|end| *end != FIRST_OWNER).as_ref(), cx.facts.now)
}

/// Looks up an administrator in one resolver. Others may have a different user of the same name.
pub(crate) fn find_account(
    cx: &mut Context<'_>,
    resolver: &ResolverSpec,
    login: &str,
) -> Result<Option<KnownUser>, Stop> {
    let UserLookup::Entry(entry) = user_by_login(cx, resolver, login)? else { return Ok(None) };
    let owner = entry.account_in(resolver);
    Ok(Some(KnownUser::new(entry, owner, ADMIN_REALM.into(), login)))
}
