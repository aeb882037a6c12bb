//! Updates the target of a forward token after a login.

use super::{CheckResult, CheckedToken, Context};
use crate::decide::directory::user::KnownUser;
use crate::decide::pin::policy_realms;
use crate::decide::policy_lookup::{PolicyTarget, is_set};
use crate::decide::token_holder::TokenHolder;
use crate::decide::usage::last_access::record_indirect_use;
use crate::decide::usage::limits::UsageLimits;
use crate::decide::usage::lockout;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::NO_FAILCOUNTER_FORWARDING;
use crate::record::key;
use crate::token::apply_resync_update;
use std::sync::Arc;

pub(crate) enum TargetUpdate {
    /// The OTP was correct. The fail counter is reset only if the login succeeded.
    Accepted { login_succeeded: bool },
    /// The OTP was wrong, and the failure counts against the forward token.
    Failed,
    /// Only the auto-resync state changes.
    ResyncOnly,
}

pub(crate) fn update_target(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    candidate: &CheckedToken,
    change: &TargetUpdate,
) -> Result<(), Stop> {
    let Some(target) = &candidate.target else { return Ok(()) };
    let keep_fail_counter = skips_fail_counter(cx, user, candidate)?;
    let rules = target.token.token_type.rules();
    // A target with an invalid limit has not been checked.
    let limits = UsageLimits::from_info(&target.token.info).unwrap_or_default();
    let before = cx.view.usage(&target.serial);
    let mut usage = before.clone();
    match (change, &candidate.result) {
        (TargetUpdate::Accepted { login_succeeded }, CheckResult::Valid { proof, .. }) => {
            let usage = Arc::make_mut(&mut usage);
            rules.advance(usage, proof.clone());
            record_indirect_use(cx, usage);
            if *login_succeeded {
                limits.count_success(usage);
                if !keep_fail_counter {
                    lockout::clear_lockout(usage);
                }
                if let Some(changed) = rules.on_success(&target.token) {
                    cx.view.put_token(&target.serial, changed);
                }
            }
        }
        (TargetUpdate::Failed, _) => {
            if !keep_fail_counter {
                // Pass no user, because the user who is logging in owns the forward token and not necessarily the
                // target token.
                lockout::record_failure(cx, None, (&target.serial, &target.token), &mut usage)?;
            }
            let usage = Arc::make_mut(&mut usage);
            limits.count_attempt(usage);
            apply_resync_update(usage, target.resync);
        }
        (TargetUpdate::ResyncOnly | TargetUpdate::Accepted { .. }, _) => {
            apply_resync_update(Arc::make_mut(&mut usage), target.resync);
        }
    }
    if usage != before {
        cx.view.put(key::Usage(target.serial.clone()), usage);
    }
    Ok(())
}

/// Returns true if a policy for the user, or for one of the forward token's realms, disables fail counter forwarding.
fn skips_fail_counter(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    candidate: &CheckedToken,
) -> Result<bool, Stop> {
    if let Some(user) = user {
        return is_set(cx, &NO_FAILCOUNTER_FORWARDING, PolicyTarget::user(user));
    }
    let holder = TokenHolder::of(cx, &NO_FAILCOUNTER_FORWARDING, &candidate.token)?;
    for realm in policy_realms(cx, std::slice::from_ref(&candidate.serial)) {
        if is_set(cx, &NO_FAILCOUNTER_FORWARDING, holder.in_realm(&realm))? {
            return Ok(true);
        }
    }
    Ok(false)
}
