//! LinOTP's self-service application cannot prompt for the second factor that a change needs. Its users present one by
//! testing a token.

use super::catalogue::selfservice::VERIFY;
use super::{Policy, Scope};
use crate::record::PolicyV1;

/// Self-service actions that need a recently verified second factor. Each name is a prefix.
const CHANGES: [&str; 9] =
    ["enroll", "activate", "assign", "unassign", "enable", "delete", "reset", "setOTPPIN", "setMOTPPIN"];

/// Returns a policy, with a free name, that gives `verify` to the users whom `policy` allows changes. Returns `None` if
/// none is needed.
///
/// It has the same conditions, because that application offers only the actions of the most specific policies.
#[must_use]
pub fn verify_policy(policy: &Policy, all: &[&Policy]) -> Option<(String, PolicyV1)> {
    let is_self_service = |policy: &Policy| policy.fields.active && policy.scope == Some(Scope::Selfservice);
    let grants = |policy: &Policy, action: &str| {
        policy.parsed_actions().is_ok_and(|items| items.get(action).is_some()) && policy.grants(action)
    };
    let is_change = |name: &str| CHANGES.iter().any(|prefix| name.starts_with(prefix));
    let allows_changes =
        policy.parsed_actions().ok()?.iter().any(|(name, _)| is_change(name) && grants(policy, name));
    let provides_verify = |other: &&Policy| {
        let (own, its) = (&policy.fields, &other.fields);
        is_self_service(other)
            && grants(other, VERIFY.name)
            && [&own.realm, &own.user, &own.client, &own.time]
                == [&its.realm, &its.user, &its.client, &its.time]
    };
    if !is_self_service(policy) || !allows_changes || all.iter().any(provides_verify) {
        return None;
    }
    let mut name = format!("{}_verify", policy.name);
    while all.iter().any(|other| other.name.as_str() == name) {
        name.push('_');
    }
    Some((name, PolicyV1 { action: VERIFY.name.into(), ..PolicyV1::clone(&policy.record) }))
}
