//! Blocks logins for accounts that are disabled or expired in their directory.
//!
//! Lookups still find these users, so that administrators can manage their tokens and the rules for unknown users do
//! not apply. The checks run before any token is examined, so a rejected login consumes no OTP and does not count as a
//! failure.
//!
//! Other restrictions, such as a locked account, apply only when the directory checks the password.

use std::borrow::Cow;

use super::user::KnownUser;
use super::{UserLookup, lookup_from_answer, outage, resolver_ref, user_by_login};
use crate::audit::account::account_of;
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decision::Stop;
use crate::decision::facts::{Answer, Question};
use crate::record::{Parameter, ResolverKind};
use crate::user::account::{AccountRestriction, SQL_DISABLED_FIELD, SQL_ENABLED_FIELD};
use crate::user::{Owner, ResolverSpec, Serial, UserEntry};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockReason {
    Disabled,
    Expired,
    Guest,
    /// The account no longer exists in the directory.
    Deleted,
    /// The account status is unknown because the directory did not respond.
    Unverified,
}

impl BlockReason {
    /// Evaluates the account status in a user's entry at the current time.
    pub(crate) fn from_entry(cx: &Context<'_>, entry: &UserEntry) -> Option<Self> {
        if entry.account.is_disabled {
            return Some(Self::Disabled);
        }
        if entry.account.is_excluded_guest {
            return Some(Self::Guest);
        }
        entry.account.expires_at.is_some_and(|end| end <= cx.facts.now).then_some(Self::Expired)
    }

    /// Checks every resolver that contains the user. One disabled account is enough to block the login.
    pub(crate) fn check_user(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<Self>, Stop> {
        // For an administrator's request, the user entries may have come from the user cache, so look up each account
        // again.
        if cx.may_use_cache() {
            for owner in user.owners() {
                if let Some(block_reason) = Self::check_owner(cx, owner)? {
                    return Ok(Some(block_reason));
                }
            }
            return Ok(None);
        }
        for owner in &user.aliases {
            // This lookup already ran when the user was identified, so it needs no new query.
            if reports_account_status(cx, &owner.resolver)
                && let UserLookup::Entry(entry) = user_by_login(cx, &owner.resolver, &user.submitted_login)?
                && let Some(block_reason) = Self::from_entry(cx, &entry)
            {
                return Ok(Some(block_reason));
            }
        }
        Ok(Self::from_entry(cx, &user.entry))
    }

    /// Checks a token's owner, bypassing the user cache. Resolvers without an account status are not queried.
    fn check_owner(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<Self>, Stop> {
        if !reports_account_status(cx, &owner.resolver) {
            return Ok(None);
        }
        let Some(mut resolver) = resolver_ref(cx, &owner.resolver) else { return Ok(None) };
        resolver.max_age = resolver.max_age.map(|_| 0);
        let answer = cx.ask(Question::UserById { resolver, user_id: owner.user_id.clone() })?;
        Ok(match lookup_from_answer(cx, &owner.resolver, answer)? {
            UserLookup::Entry(entry) => {
                let block_reason = Self::from_entry(cx, &entry);
                // Name the blocked user, so that a search of the audit log finds the row.
                if block_reason.is_some() && cx.audit.user.is_empty() {
                    cx.audit.user = entry.login.as_str().into();
                    cx.audit.account = account_of(owner);
                }
                block_reason
            }
            UserLookup::Absent => Some(Self::Deleted),
            UserLookup::Unavailable(_) => Some(Self::Unverified),
        })
    }

    /// Writes the reason to the audit row.
    pub(crate) fn record(self, cx: &mut Context<'_>) {
        let reason = match self {
            Self::Disabled => FailureReason::AccountDisabled,
            Self::Expired => FailureReason::AccountExpired,
            Self::Guest => FailureReason::GuestAccount,
            Self::Deleted => FailureReason::UnknownUser,
            Self::Unverified => FailureReason::ResolverUnavailable,
        };
        if !cx.audit.action_detail.ends_with(reason.sentence()) {
            cx.record_failure_reason(reason);
        }
    }

    /// Like [`Self::record`]. The sessions of a disabled or expired account end with the request, so that they do not
    /// return with the account.
    pub(crate) fn record_for(self, cx: &mut Context<'_>, accounts: impl IntoIterator<Item = Owner>) {
        self.record(cx);
        if matches!(self, Self::Disabled | Self::Expired) {
            cx.disabled_accounts.extend(accounts);
        }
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
            Some(Parameter::Plain(map)) if map.contains(SQL_ENABLED_FIELD) || map.contains(SQL_DISABLED_FIELD)
        ),
        ResolverKind::Passwd => false,
    })
}

/// Returns true if the directory allows a user to log in. If not, the audit row says why.
pub(crate) fn account_status_allows(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let Some(block_reason) = BlockReason::check_user(cx, user)? else { return Ok(true) };
    block_reason.record_for(cx, user.owners().cloned());
    Ok(false)
}

/// Like [`account_status_allows`], for the owner of a token. A token without an owner is allowed.
pub(crate) fn allows_token(cx: &mut Context<'_>, serial: &Serial) -> Result<bool, Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(true) };
    let Some(owner) = &token.owner else { return Ok(true) };
    let Some(block_reason) = BlockReason::check_owner(cx, owner)? else { return Ok(true) };
    block_reason.record_for(cx, [owner.clone()]);
    if cx.audit.serial.is_empty() {
        cx.audit.serial = serial.as_str().into();
        cx.audit.token_type = token.token_type.stored_name().into();
    }
    Ok(false)
}

/// Returns the tokens that may be used for a login, or `None` if the directory blocks all of them.
///
/// Without a user, each token's owner is checked.
pub(crate) fn allowed_tokens<'s>(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serials: &'s [Serial],
) -> Result<Option<Cow<'s, [Serial]>>, Stop> {
    let mut allowed = Cow::Borrowed(serials);
    if let Some(user) = user {
        return Ok(account_status_allows(cx, user)?.then_some(allowed));
    }
    for serial in serials {
        if !allows_token(cx, serial)? {
            allowed.to_mut().retain(|other| other != serial);
        }
    }
    Ok((serials.is_empty() || !allowed.is_empty()).then_some(allowed))
}
