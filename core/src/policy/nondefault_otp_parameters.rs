//! Finds policy actions that set OTP parameters which some authenticator apps ignore.

use super::action_syntax::ActionMap;
use super::catalogue::selfservice::{HMAC_HASHLIB, HMAC_OTPLEN, TOTP_HASHLIB, TOTP_OTPLEN, TOTP_TIMESTEP};
use super::scope::Scope;
use super::value::ActionValue as _;

/// The warning shown when a policy or token uses OTP settings that some authenticator apps do not support.
pub const APP_WARNING: &str = "Microsoft Authenticator and some other apps show wrong codes unless a token uses SHA-1, \
                               6 digits and 30 seconds; Aegis, FreeOTP and 2FAS support the other values";

/// Returns the actions that select anything other than SHA-1, 6 digits and 30 seconds.
#[must_use]
pub fn nondefault_otp_actions(scope: &str, actions: &str) -> Vec<&'static str> {
    let (Some(Scope::Selfservice), Ok(items)) = (Scope::named(scope.trim()), ActionMap::parse(actions))
    else {
        return Vec::new();
    };
    [
        (TOTP_HASHLIB.name, 1),
        (TOTP_OTPLEN.name, 6),
        (TOTP_TIMESTEP.name, 30),
        (HMAC_HASHLIB.name, 1),
        (HMAC_OTPLEN.name, 6),
    ]
    .into_iter()
    .filter(|(name, default)| items.get(name).and_then(i64::read).is_some_and(|value| value > *default))
    .map(|(name, _)| name)
    .collect()
}

/// Returns a warning that lists the policy's actions that select non-default OTP parameters, or `None` if it has no
/// such actions.
#[must_use]
pub fn warning(scope: &str, actions: &str) -> Option<String> {
    let found = nondefault_otp_actions(scope, actions);
    (!found.is_empty()).then(|| format!("{}: {APP_WARNING}", found.join(", ")))
}
