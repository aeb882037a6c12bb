//! Updates the target of a forward token after a login.

use super::{Candidate, CheckResult, Context};
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::is_set;
use crate::decide::token_holder::applies_to_token;
use crate::decide::usage::last_access::record_indirect_use;
use crate::decide::usage::limits::UsageLimits;
use crate::decide::usage::lockout;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::NO_FAILCOUNTER_FORWARDING;
use crate::record::key;
use crate::token::apply_resync_update;
use std::sync::Arc;

/// `has_failed` says that a wrong OTP counts against the forward token. Otherwise it changes only the auto-resync state.
pub(crate) fn update_target(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    candidate: &Candidate,
    login_succeeded: bool,
    has_failed: bool,
) -> Result<(), Stop> {
    let Some(target) = &candidate.target else { return Ok(()) };
    let keep_fail_counter = applies_to_token(cx, is_set, &NO_FAILCOUNTER_FORWARDING, user, &candidate.token)?;
    let rules = target.token.token_type.rules();
    // A target with an invalid limit has not been checked.
    let limits = UsageLimits::from_info(&target.token.info).unwrap_or_default();
    let before = cx.view.usage(&target.serial);
    let mut usage = before.clone();
    match (&candidate.result, has_failed) {
        (CheckResult::Valid { proof, .. }, _) => {
            let usage = Arc::make_mut(&mut usage);
            rules.advance(usage, proof.clone());
            record_indirect_use(cx, usage);
            if login_succeeded {
                limits.count_success(usage);
                if !keep_fail_counter {
                    lockout::clear_lockout(usage);
                }
                if let Some(changed) = rules.on_success(&target.token) {
                    cx.view.put_token(&target.serial, changed);
                }
            }
        }
        (_, true) => {
            if !keep_fail_counter {
                // Pass no user, because the user who is logging in owns the forward token and not necessarily the
                // target token.
                lockout::record_failure(cx, None, (&target.serial, &target.token), &mut usage)?;
            }
            let usage = Arc::make_mut(&mut usage);
            limits.count_attempt(usage);
            apply_resync_update(usage, target.resync);
        }
        (_, false) => apply_resync_update(Arc::make_mut(&mut usage), target.resync),
    }
    if usage != before {
        cx.view.put(key::Usage(target.serial.clone()), usage);
    }
    Ok(())
}
