//! Rejects the logins of users who are blocked or gone, or whose directory has disabled them.
//!
//! Lookups still find these users, so that administrators can manage their tokens and the rules for unknown users do
//! not apply. The checks run before any token is examined, so a rejected login consumes no OTP and does not count as a
//! failure.
//!
//! Other restrictions, such as a locked account, apply only when the directory checks the password.

use super::{block, departure};
use crate::audit::account::account_of;
use crate::decide::directory::known_logins::last_known_login;
use crate::decide::directory::user::{KnownUser, realms_of};
use crate::decide::directory::{
    UserLookup, is_deleted, look_up_elsewhere, outage, user_by_id, user_by_login,
};
use crate::decide::prelude::*;
use crate::decision::facts::Answer;
use crate::record::Parameter;
use crate::record::token_info::is_valid_at;
use crate::user::account::{AccountRestriction, DISABLED_FIELD, ENABLED_FIELD};

/// Evaluates the account status in a user's entry at the current time.
fn check_entry(cx: &Context<'_>, entry: &UserEntry) -> Option<FailureReason> {
    if entry.account.is_disabled {
        return Some(FailureReason::AccountDisabled);
    }
    if entry.account.is_excluded_guest {
        return Some(FailureReason::GuestAccount);
    }
    entry.account.expires_at.is_some_and(|end| end <= cx.facts.now).then_some(FailureReason::AccountExpired)
}

/// Checks the account of an administrator, which has just been looked up.
pub(crate) fn check_administrator(
    cx: &mut Context<'_>,
    account: &Owner,
    entry: &Arc<UserEntry>,
) -> Result<Option<FailureReason>, Stop> {
    let user = KnownUser::new(entry.clone(), account.clone(), ADMIN_REALM.into(), "");
    Ok(block::find(cx, &user)?.map(|_| FailureReason::UserBlocked).or_else(|| check_entry(cx, entry)))
}

/// Checks every resolver that contains the user. One disabled account is enough to block the login.
pub(crate) fn check_user(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<FailureReason>, Stop> {
    if block::find(cx, user)?.is_some() {
        return Ok(Some(FailureReason::UserBlocked));
    }
    // For an administrator's request, the user entries may have come from the user cache, so look up each account
    // again.
    if cx.may_use_cache() {
        for owner in user.owners() {
            if reports_account_status(cx, &owner.resolver) {
                let found = cx.uncached(|cx| user_by_id(cx, owner))?;
                if let Some(reason) = check_lookup(cx, &found) {
                    return Ok(Some(reason));
                }
            }
        }
        return Ok(None);
    }
    for owner in &user.aliases {
        // This lookup already ran when the user was identified, so it needs no new query.
        if reports_account_status(cx, &owner.resolver)
            && let UserLookup::Entry(entry) = user_by_login(cx, &owner.resolver, &user.submitted_login)?
            && let Some(reason) = check_entry(cx, &entry)
        {
            return Ok(Some(reason));
        }
    }
    Ok(check_entry(cx, &user.entry))
}

fn check_lookup(cx: &Context<'_>, found: &UserLookup) -> Option<FailureReason> {
    match found {
        UserLookup::Entry(entry) => check_entry(cx, entry),
        UserLookup::Absent => Some(FailureReason::UnknownUser),
        UserLookup::Unavailable(_) => Some(FailureReason::ResolverUnavailable),
    }
}

/// Checks whether a token may log `user` in, or else its owner. The user's own status is not checked.
/// A forward token also needs a target that is enabled and valid, and whose owner may log in.
pub(crate) fn check_token(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serial: &Serial,
) -> Result<Option<FailureReason>, Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(None) };
    let reason = match (&token.owner, user) {
        (None, _) => None,
        (Some(owner), Some(user)) if user.matches_owner(owner) => {
            departure::find(cx, serial, Some(&user.entry)).map(|_| FailureReason::TokenSuspended)
        }
        (Some(owner), _) => {
            let (reason, entry) = check_owner(cx, serial, &token, owner)?;
            // Name the user, so that a search of the audit log finds the row.
            if let Some(entry) = entry.filter(|_| reason.is_some() && cx.audit.user.is_empty()) {
                cx.audit.user = entry.login.as_str().into();
                cx.audit.account = account_of(owner);
            }
            reason.filter(|reason| {
                *reason != FailureReason::ResolverUnavailable || reports_account_status(cx, &owner.resolver)
            })
        }
    };
    let Some((serial, target)) = cx.view.forward_target(&token).filter(|_| reason.is_none()) else {
        return Ok(reason);
    };
    if !target.active || !is_valid_at(&target.info, cx.facts.now) {
        return Ok(Some(FailureReason::ForwardTargetStopped));
    }
    let Some(owner) = &target.owner else { return Ok(None) };
    let (reason, _) = check_owner(cx, &serial, &target, owner)?;
    Ok(reason.map(|reason| {
        if reason == FailureReason::ResolverUnavailable {
            reason
        } else {
            FailureReason::ForwardTargetStopped
        }
    }))
}

/// Looks up and checks a token's owner. A block in any of the token's realms counts.
fn check_owner(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &TokenV1,
    owner: &Owner,
) -> Result<(Option<FailureReason>, Option<Arc<UserEntry>>), Stop> {
    let has_status = reports_account_status(cx, &owner.resolver);
    let found = match is_deleted(cx, &owner.resolver) {
        true => UserLookup::Absent,
        false => {
            cx.uncached(|cx| if has_status { user_by_id(cx, owner) } else { look_up_elsewhere(cx, owner) })?
        }
    };
    let mut reason = check_lookup(cx, &found);
    let entry = if let UserLookup::Entry(entry) = found { Some(entry) } else { None };
    if reason.is_some_and(|reason| has_status || reason != FailureReason::ResolverUnavailable) {
        return Ok((reason, entry));
    }
    reason = departure::find(cx, serial, entry.as_deref()).map(|_| FailureReason::TokenSuspended).or(reason);
    if cx.view.configuration().has_suspensions {
        let login = entry.as_ref().map(|entry| entry.login.clone()).or_else(|| last_known_login(cx, serial));
        for realm in if token.realms.is_empty() { realms_of(cx, owner) } else { token.realms.clone() } {
            let user = KnownUser::recorded(owner, login.as_deref().unwrap_or_default(), realm);
            if token.is_valid_in(&user.realm) && block::find(cx, &user)?.is_some() {
                reason = Some(FailureReason::UserBlocked);
            }
        }
    }
    Ok((reason, entry))
}

/// Writes the reason to the audit row.
pub(crate) fn record_once(cx: &mut Context<'_>, reason: FailureReason) {
    if !cx.audit.action_detail.ends_with(reason.sentence()) {
        cx.record_failure_reason(reason);
    }
}

/// Like [`record_once`]. The sessions of a disabled or expired account end with the request, so that they do not
/// return with the account.
pub(crate) fn record_for(
    cx: &mut Context<'_>,
    reason: FailureReason,
    accounts: impl IntoIterator<Item = Owner>,
) {
    record_once(cx, reason);
    if matches!(reason, FailureReason::AccountDisabled | FailureReason::AccountExpired) {
        cx.disabled_accounts.extend(accounts);
    }
}

/// Returns the restriction that the directory reported when it checked a password for this request.
pub(crate) fn reported_restriction(cx: &Context<'_>) -> Option<AccountRestriction> {
    cx.facts.answers.iter().find_map(|(_, answer)| {
        if let Answer::PasswordRefused(restriction) = answer { Some(*restriction) } else { None }
    })
}

/// Returns the reason to record when a login with the user's password has failed.
pub(crate) fn password_failure(cx: &Context<'_>, user: Option<&KnownUser>) -> FailureReason {
    // Report a locked account even if the password was not checked. Otherwise, the failure reason would reveal whether
    // the OTP was correct.
    let lock = user
        .and_then(|user| user.entry.account.restriction)
        .filter(|restriction| *restriction == AccountRestriction::Locked);
    reported_restriction(cx).or(lock).map_or(FailureReason::WrongPassword, AccountRestriction::reason)
}

/// Records why a login that depends on the user's password alone has failed.
pub(crate) fn record_password_failure(cx: &mut Context<'_>, user: &KnownUser) {
    if !outage::record_unchecked_password(cx) {
        cx.record_failure_reason(password_failure(cx, Some(user)));
    }
}

fn reports_account_status(cx: &mut Context<'_>, spec: &ResolverSpec) -> bool {
    cx.view.configuration().sources.get(spec).is_some_and(|source| match source.definition.kind {
        ResolverKind::Ldap | ResolverKind::Scim | ResolverKind::Entra => true,
        ResolverKind::Sql => matches!(
            source.definition.parameters.get("Map"),
            Some(Parameter::Plain(map)) if map.contains(ENABLED_FIELD) || map.contains(DISABLED_FIELD)
        ),
        ResolverKind::Passwd => false,
    })
}

/// Returns true if the directory allows a user to log in. If not, the audit row says why.
pub(crate) fn account_status_allows(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let Some(reason) = check_user(cx, user)? else { return Ok(true) };
    record_for(cx, reason, user.owners().cloned());
    Ok(false)
}

/// Like [`account_status_allows`], for a token that a login names without a user.
pub(crate) fn allows_token(cx: &mut Context<'_>, serial: &Serial) -> Result<bool, Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(true) };
    let Some(reason) = check_token(cx, None, serial)? else { return Ok(true) };
    record_for(cx, reason, token.owner.clone());
    if cx.audit.serial.is_empty() {
        cx.audit.serial = serial.as_str().into();
        cx.audit.token_type = token.token_type.stored_name().into();
    }
    Ok(false)
}
