//! What a login changes in the token behind a forward token.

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

/// What a login changes in a target.
pub(crate) enum Change {
    /// Its OTP was right; only a successful login clears its failures.
    Accepted {
        /// Whether the login succeeded.
        alone: bool,
    },
    /// Its OTP was wrong and the forward token was blamed.
    Blamed,
    /// Only what a resynchronisation remembers.
    Seen,
}

/// Changes the target of a candidate, if it has one.
///
/// # Errors
/// As a policy look-up.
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

/// Whether a policy leaves the target's fail counter alone: one for the user, or for a realm of the forward token.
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
