//! Updates the target of a forward token after a login.

use super::{CheckResult, CheckedToken, Context};
use crate::decide::directory::user::KnownUser;
use crate::decide::pin::realms_concerned;
use crate::decide::policies::{Who, is_set};
use crate::decide::usage::lock;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::NO_FAILCOUNTER_FORWARDING;
use crate::record::{Key, Record};
use crate::token::remember;
use std::sync::Arc;

pub(crate) enum Change {
    /// The OTP was correct. The fail counter is reset only if the login succeeded.
    Accepted {
        alone: bool,
    },
    /// The OTP was wrong, and the failure counts against the forward token.
    Blamed,
    /// Only the auto-resync state changes.
    Seen,
}

/// Updates the candidate's target, if it has one.
pub(crate) fn settle(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    candidate: &CheckedToken,
    change: &Change,
) -> Result<(), Stop> {
    let Some(target) = &candidate.target else { return Ok(()) };
    let spares_failures = leaves_failures(cx, user, candidate)?;
    let rules = target.token.token_type.rules();
    let before = cx.view.usage(&target.serial);
    let mut usage = before.clone();
    match (change, &candidate.result) {
        (Change::Accepted { alone }, CheckResult::Valid { proof, .. }) => {
            let usage = Arc::make_mut(&mut usage);
            rules.advance(usage, proof.clone());
            if *alone {
                if !spares_failures {
                    lock::clear(usage);
                }
                if let Some(changed) = rules.accepted(&target.token) {
                    cx.view.put_token(&target.serial, changed);
                }
            }
        }
        (Change::Blamed, _) => {
            if !spares_failures {
                // The user logging in is the owner of the forward token.
                lock::fail(cx, None, (&target.serial, &target.token), &mut usage)?;
            }
            let usage = Arc::make_mut(&mut usage);
            remember(usage, target.memory);
        }
        (Change::Seen | Change::Accepted { .. }, _) => remember(Arc::make_mut(&mut usage), target.memory),
    }
    if usage != before {
        cx.view.put(Key::Usage(target.serial.clone()), Record::Usage(usage));
    }
    Ok(())
}

/// Returns true if a policy for the user, or for one of the forward token's realms, disables fail counter forwarding.
fn leaves_failures(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    candidate: &CheckedToken,
) -> Result<bool, Stop> {
    if let Some(user) = user {
        return is_set(cx, &NO_FAILCOUNTER_FORWARDING, Who::user(user));
    }
    for realm in realms_concerned(cx, std::slice::from_ref(&candidate.serial)) {
        if is_set(cx, &NO_FAILCOUNTER_FORWARDING, Who::realm(&realm))? {
            return Ok(true);
        }
    }
    Ok(false)
}
