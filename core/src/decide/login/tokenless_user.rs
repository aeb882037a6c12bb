//! Handles logins by users who have no token, or who do not exist.

use super::attempt::exempt;
use super::check_request::Check;
use super::forward_server::try_forward_without_token;
use super::verdict::Verdict;
use super::{autoassign, autoenroll};
use crate::audit::login_method;
use crate::context::assumption::{Assumption, TokenlessRule};
use crate::context::view::View;
use crate::decide::directory::outage::record_unchecked_password;
use crate::decide::directory::user::{KnownUser, RequestUser, UserLookup, UserParams, split_login};
use crate::decide::directory::{LoginMatch, NAME_BYTES_MAX, match_login, prefetch_login};
use crate::decide::password;
use crate::decide::person::account_status::record_password_failure;
use crate::decide::person::enrollment::{Enrollment, Reason, TokenOwnership};
use crate::decide::policy_lookup::{PolicyTarget, is_on, is_set, value};
use crate::decide::prelude::*;
use crate::policy::catalogue::authentication::{FORWARD_SERVER, PASS_ON_NO_TOKEN, PASSTHRU};
use crate::policy::catalogue::enrollment::AUTOASSIGNMENT;

/// Handles a login by a user who has no token in this realm. The first matching rule wins.
pub(crate) fn decide_login(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    enrollment: &Enrollment,
) -> Result<Verdict, Stop> {
    let ownership = enrollment.any;
    let follows_policies = cx.login_rules().follows_tokenless_policies;
    if follows_policies
        && ownership.permits(cx, user, &AUTOASSIGNMENT)?
        && let Some(verdict) = autoassign::try_with_password(cx, user, check)?
    {
        return Ok(verdict);
    }
    if follows_policies
        && let Some(verdict) = autoenroll::try_with_password(cx, user, check, enrollment.anywhere())?
    {
        return Ok(verdict);
    }
    // These rules apply to logins only. Self-service uses `mfa_passOnNoToken`.
    let bypass = if follows_policies && check.source.entry.rules().accepts_exemptions {
        find_bypass(cx, user, enrollment.anywhere())?
    } else {
        None
    };
    if let Some(rule) = bypass {
        cx.record_rule(rule);
        let method = if rule == TokenlessRule::NoTokenSetting {
            login_method::BY_NO_TOKEN_SETTING
        } else if rule == TokenlessRule::NoTokenPolicy {
            login_method::BY_NO_TOKEN_POLICY
        } else if autoassign::verified_password(cx, user, check)?.is_some() {
            login_method::BY_PASSTHRU
        } else {
            record_password_failure(cx, user);
            return Ok(Verdict::default());
        };
        return Ok(exempt(cx, method));
    }
    if ownership.permits(cx, user, &FORWARD_SERVER)?
        && let Some(verdict) = try_forward_without_token(cx, user, check)?
    {
        return Ok(verdict);
    }
    record_rejection(cx, enrollment);
    Ok(Verdict::default())
}

fn record_rejection(cx: &mut Context<'_>, enrollment: &Enrollment) {
    match (enrollment.reason, enrollment.resolver.as_ref().map(name_of)) {
        (Reason::LinkedToken, Some(name)) => {
            cx.note(&format!("a linked account in resolver {name} has a token"));
        }
        (Reason::Outage, name) => {
            if let Some(name) = name {
                cx.note(&format!("cannot check for a linked account in resolver {name}"));
            }
            return cx.record_failure_reason(FailureReason::ResolverUnavailable);
        }
        _ if enrollment.has_former_factor => cx.note("the user has had a second factor, and still needs one"),
        (Reason::Forwarded, _) => cx.note("the user may have a token on a forward_server"),
        (Reason::TokenElsewhere, _) => cx.note("the user has tokens in other realms only"),
        (Reason::Namesake, _) => cx.note("another user of the same name in the realm has a token"),
        _ => {}
    }
    if !record_unchecked_password(cx) {
        cx.record_failure_reason(FailureReason::UserHasNoToken);
    }
}

/// Checks the first factor of a user whom an application's grace period covers. Without a token there is no PIN, so the
/// password takes its place.
pub(super) fn log_in_during_grace(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Verdict, Stop> {
    let Some(entered) = check.form.password().or(check.pass.as_ref()) else {
        return Ok(Verdict::rejected(cx, FailureReason::MissingPass));
    };
    if cx.login_rules().delegates_first_factor() || password::verify(cx, user, entered.expose())?.is_correct()
    {
        return Ok(exempt(cx, login_method::BY_GRACE));
    }
    record_password_failure(cx, user);
    Ok(Verdict::default())
}

/// Returns the first rule that lets the user log in without an OTP. `passthru` accepts the resolver password, and the
/// other two any input.
fn find_bypass(
    cx: &mut Context<'_>,
    user: &KnownUser,
    ownership: TokenOwnership,
) -> Result<Option<TokenlessRule>, Stop> {
    let target = PolicyTarget::user(user);
    if ownership.is_tokenless(user)
        && cx.view.configuration().settings.allows_users_without_token()
        && value(cx, &PASS_ON_NO_TOKEN, target)? != Some(false)
    {
        return Ok(Some(TokenlessRule::NoTokenSetting));
    }
    if is_set(cx, &PASSTHRU, target)? && ownership.permits(cx, user, &PASSTHRU)? {
        return Ok(Some(TokenlessRule::Passthru));
    }
    let is_enabled =
        is_on(cx, &PASS_ON_NO_TOKEN, target)? && ownership.permits(cx, user, &PASS_ON_NO_TOKEN)?;
    Ok(is_enabled.then_some(TokenlessRule::NoTokenPolicy))
}

/// Returns true if the user has no token, and an exemption would accept this input once nothing is forwarded.
pub(super) fn is_explained_by_exemption(
    cx: &mut Context<'_>,
    user: &KnownUser,
    pass: &str,
) -> Result<bool, Stop> {
    let enrollment = Enrollment::without_forwarding(cx, user)?;
    Ok(match find_bypass(cx, user, enrollment.anywhere())? {
        Some(TokenlessRule::NoTokenSetting | TokenlessRule::NoTokenPolicy) => true,
        Some(_) => password::verify(cx, user, pass)?.is_correct(),
        None => false,
    })
}

/// Returns true if a rule other than forwarding applies to a user without a token. A dry run tries them.
pub(super) fn has_local_rule(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    enrollment: &Enrollment,
) -> Result<bool, Stop> {
    if !cx.login_rules().accepts_exemptions {
        return Ok(false);
    }
    let view = View::new(cx.view.untracked_state(), cx.view.configuration());
    let dry_run = &mut Context::assuming(view, cx.facts, Assumption::default());
    (dry_run.nas, dry_run.simulated_client) = (cx.nas, cx.simulated_client.clone());
    autoassign::try_with_otp(dry_run, user, check)?;
    decide_login(dry_run, user, check, enrollment)?;
    Ok(dry_run
        .assumption()
        .is_some_and(|seen| seen.rules.iter().any(|rule| *rule != TokenlessRule::Forwarding)))
}

const SEPARATORS: [char; 2] = ['@', '\\'];
/// Maximum number of domain separators in a login name. Names with more are never accepted, which bounds the number of
/// lookups.
const SEPARATORS_MAX: usize = 2;

/// Returns true if `PassOnUserNotFound` accepts this user.
///
/// A client such as a VPN gateway may treat `CORP\anna` as `anna`, whether or not the domain names a realm. A name with
/// a domain or in an unknown realm is therefore accepted only if no realm has that user, with or without the domain.
pub(super) fn accepts_unknown_user(
    cx: &mut Context<'_>,
    params: &UserParams,
    user: &RequestUser,
) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    let separators = params.user.matches(SEPARATORS).count();
    if !configuration.settings.accepts_unknown_users()
        || cx.resolver_unavailable
        || user.realm.as_ref().is_some_and(|realm| realm.as_str() == ADMIN_REALM)
        || separators > SEPARATORS_MAX
        // No resolver was asked, and one may ignore the padding of a name.
        || params.user.len() > NAME_BYTES_MAX
    {
        return Ok(false);
    }
    if separators == 0 && user.realm.as_ref().is_some_and(|realm| configuration.realms.contains_key(realm)) {
        return Ok(true);
    }
    let resolvers: BTreeSet<&ResolverSpec> =
        configuration.realms.values().flat_map(|realm| &realm.resolvers).collect();
    let resolvers: Vec<&ResolverSpec> =
        resolvers.into_iter().filter(|spec| !is_local_admin_resolver(spec)).collect();
    for spelling in name_variants(&params.user) {
        prefetch_login(cx, &resolvers, spelling)?;
        for spec in &resolvers {
            if match_login(cx, spec, spelling)? != LoginMatch::One(UserLookup::Absent) {
                cx.note(&format!(
                    "PassOnUserNotFound does not apply, because the name may refer to '{spelling}'"
                ));
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Returns the variants of a login name: unchanged, with one domain part removed, and with both domain parts removed.
fn name_variants(name: &str) -> BTreeSet<&str> {
    let without_prefix = name.split_once('\\').map_or(name, |(_, login)| login);
    [name, without_prefix, split_login(name).0]
        .into_iter()
        .flat_map(|name| [name.trim(), split_login(name).0.trim()])
        .filter(|name| !name.is_empty())
        .collect()
}
