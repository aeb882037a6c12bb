//! LinOTP's self-service application cannot prompt for the second factor that a change needs. Its users sign in with
//! their password, and present one by testing a token.

use super::catalogue::{self, selfservice::MFA_LOGIN, selfservice::VERIFY};
use super::value::ValueType;
use super::{Policy, Scope};
use crate::record::PolicyV1;

/// Self-service actions that need a recently verified second factor. Each name is a prefix.
const CHANGES: [&str; 9] =
    ["enroll", "activate", "assign", "unassign", "enable", "delete", "reset", "setOTPPIN", "setMOTPPIN"];

/// Derives an additional policy and its name from one of several.
pub type Addition = fn(&Policy, &[&Policy]) -> Option<(String, PolicyV1)>;

/// Returns a policy, with a free name, that gives `verify` to the users whom `policy` allows changes. Returns `None` if
/// none is needed.
///
/// It has the same conditions, because that application offers only the actions of the most specific policies.
#[must_use]
pub fn verify_policy(policy: &Policy, all: &[&Policy]) -> Option<(String, PolicyV1)> {
    let is_change = |name: &str| CHANGES.iter().any(|prefix| name.starts_with(prefix));
    let is_needed = grants(policy, is_change)
        && !all
            .iter()
            .any(|other| has_same_conditions(policy, other) && grants(other, |name| name == VERIFY.name));
    is_needed.then(|| companion(policy, all, "verify", VERIFY.name))
}

/// Like [`verify_policy`], for the policy that lets its users sign in with their password alone, as they do in LinOTP
/// unless `mfa_login` is on.
#[must_use]
pub fn password_policy(policy: &Policy, all: &[&Policy]) -> Option<(String, PolicyV1)> {
    let is_flag = |name: &str| {
        catalogue::find(Scope::Selfservice, name).is_some_and(|found| found.kind == ValueType::Bool)
    };
    let settles_it = |other: &&Policy| {
        let is_unconditional = [&other.fields.client, &other.fields.time]
            .iter()
            .all(|text| text.chars().all(|c| "* ;".contains(c)));
        let names_action = other.raw_value(MFA_LOGIN.name).is_some();
        // Of several policies with the same conditions, the first gets the addition.
        (is_unconditional && grants(other, |name| name == MFA_LOGIN.name))
            || (has_same_conditions(policy, other)
                && (names_action || (other.name < policy.name && grants(other, is_flag))))
    };
    (grants(policy, is_flag) && !all.iter().any(settles_it))
        .then(|| companion(policy, all, "password", "mfa_login=false"))
}

fn is_self_service(policy: &Policy) -> bool {
    policy.fields.active && policy.scope == Some(Scope::Selfservice)
}

fn grants(policy: &Policy, is_wanted: impl Fn(&str) -> bool) -> bool {
    is_self_service(policy)
        && policy
            .parsed_actions()
            .is_ok_and(|items| items.iter().any(|(name, _)| is_wanted(name) && policy.grants(name)))
}

fn has_same_conditions(policy: &Policy, other: &Policy) -> bool {
    let (own, its) = (&policy.fields, &other.fields);
    is_self_service(other)
        && [&own.realm, &own.user, &own.client, &own.time] == [&its.realm, &its.user, &its.client, &its.time]
}

fn companion(policy: &Policy, all: &[&Policy], suffix: &str, action: &str) -> (String, PolicyV1) {
    let mut name = format!("{}_{suffix}", policy.name);
    while all.iter().any(|other| other.name.as_str() == name) {
        name.push('_');
    }
    (name, PolicyV1 { action: action.into(), ..PolicyV1::clone(&policy.record) })
}
