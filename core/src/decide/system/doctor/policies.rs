//! Checks the active policies. A risk is reported even if it affects only one user, because an attacker needs only one
//! account without MFA.

use super::finding::{Finding, PolicyRisk, SharedResolver};
use crate::configuration::Configuration;
use crate::policy::action_syntax::ActionMap;
use crate::policy::catalogue::{Action, authentication, enrollment, selfservice};
use crate::policy::combination::has_effect;
use crate::policy::condition::Specificity;
use crate::policy::condition::user::UserCoverage;
use crate::policy::nondefault_otp_parameters::nondefault_otp_actions;
use crate::policy::value::{ActionValue, IntOrDuration, words};
use crate::policy::{Policy, PolicySet, Scope};
use crate::user::PolicyName;

/// The `autoenrollment` values that select a token type.
const AUTOENROLL_TYPES: [&str; 5] = ["*", "sms", "email", "totp", "fido2"];
/// The permissions to enroll a static password token.
const STATIC_TOKEN_ENROLL_ACTIONS: [&str; 2] = ["enrollPW", "enrollSPASS"];

/// A risk, and the actions that cause it.
type RiskyActions<'a> = (PolicyRisk, Vec<&'a str>);

/// Returns the value that a policy sets explicitly for an action.
pub(crate) fn value<T: ActionValue>(policy: &Policy, action: &Action<T>) -> Option<T> {
    let items = policy.parsed_actions().ok().filter(|_| policy.scope == Some(action.scope))?;
    T::read(items.get(action.name)?)
}

fn is_action_enabled(policy: &Policy, action: &Action<bool>) -> bool {
    value(policy, action) == Some(true)
}

pub(crate) fn active_policies(policies: &PolicySet) -> impl Iterator<Item = &Policy> {
    policies.iter().map(|policy| &**policy).filter(|policy| policy.fields.active)
}

fn applies_to_all_clients(policy: &Policy) -> bool {
    policy.fields.client.trim() == "*"
}

fn applies_at_all_times(policy: &Policy) -> bool {
    policy.fields.time.chars().all(|letter| matches!(letter, '*' | ' ' | ';'))
}

/// Returns an unused policy name, because `policy set` would change an existing policy.
pub(crate) fn unused_name(policies: &PolicySet, stem: &str) -> PolicyName {
    let mut name = PolicyName::from(stem);
    let mut number = 1_usize;
    while policies.get(&name).is_some() {
        number += 1;
        name = PolicyName::from(format!("{stem}_{number}"));
    }
    name
}

/// Reports policies that allow a login or an enrollment with only a password, break some apps or have no effect.
pub(super) fn risky_actions(configuration: &Configuration) -> Vec<Finding> {
    let mut findings = Vec::new();
    let policies = &configuration.policies;
    let mfa_policies: Vec<&Policy> = active_policies(policies)
        .filter(|policy| is_action_enabled(policy, &selfservice::MFA_LOGIN))
        .collect();
    for policy in active_policies(policies) {
        let Ok(items) = policy.parsed_actions() else { continue };
        let mut risks = login_risks(policy, items);
        if policy.scope == Some(Scope::Selfservice) {
            let has_mfa_login = mfa_policies.iter().any(|mfa_login| covers(mfa_login, policy));
            risks.extend(selfservice_risks(policies, policy, items, has_mfa_login));
        }
        risks.extend(ineffective_actions(policy, items));
        findings.extend(risks.into_iter().map(|(risk, actions)| Finding::Policy {
            name: policy.name.clone(),
            has_no_other_actions: items.iter().count() == actions.len(),
            actions: actions.into_iter().map(Box::from).collect(),
            shared_resolver:
                ignores_other_realms(&risk).then(|| shared_resolver(configuration, policy)).flatten(),
            risk,
        }));
    }
    findings
}

fn ineffective_actions<'a>(policy: &Policy, items: &'a ActionMap) -> Option<RiskyActions<'a>> {
    let scope = policy.scope?;
    let ineffective = items.iter().filter(|(name, value)| !has_effect(scope, items, name, value));
    let names: Vec<&str> = ineffective.map(|(name, _)| name).collect();
    (!names.is_empty()).then_some((PolicyRisk::NoEffect, names))
}

fn login_risks(policy: &Policy, items: &ActionMap) -> Vec<RiskyActions<'static>> {
    let mut risks = Vec::new();
    let passthru = authentication::PASSTHRU.name;
    // This action needs no value, so the wildcard action `*` also enables it.
    if policy.scope == Some(Scope::Authentication) && policy.grants(passthru) {
        let has_login_list =
            policy.user().is_ok_and(|users| matches!(users.coverage(), UserCoverage::Logins(_)));
        let named = items.get(passthru).map(|_| passthru);
        let actions = items.has_wildcard().then_some("*").into_iter().chain(named).collect();
        risks.push((PolicyRisk::Passthru { lists_logins: has_login_list }, actions));
    }
    for (action, risk) in [
        (&authentication::PASS_ON_NO_TOKEN, PolicyRisk::PassOnNoToken),
        (&enrollment::AUTOASSIGNMENT_WITHOUT_PASSWORD, PolicyRisk::AutoassignmentWithoutPassword),
    ] {
        if is_action_enabled(policy, action) {
            risks.push((risk, vec![action.name]));
        }
    }
    let types = value(policy, &enrollment::AUTOENROLLMENT);
    if types.is_some_and(|types| words(&types).any(|word| AUTOENROLL_TYPES.contains(&word))) {
        risks.push((PolicyRisk::Autoenrollment, vec![enrollment::AUTOENROLLMENT.name]));
    }
    if value(policy, &enrollment::PARTITION).is_some() {
        risks.push((PolicyRisk::SharedPairingKey, vec![enrollment::PARTITION.name]));
    }
    risks
}

fn selfservice_risks<'a>(
    policies: &PolicySet,
    policy: &Policy,
    items: &'a ActionMap,
    has_mfa_login: bool,
) -> Vec<RiskyActions<'a>> {
    let mut risks = Vec::new();
    if is_action_enabled(policy, &selfservice::MFA_PASS_ON_NO_TOKEN) {
        risks.push((PolicyRisk::SelfservicePassOnNoToken, vec![selfservice::MFA_PASS_ON_NO_TOKEN.name]));
    }
    let granted = || items.iter().map(|(name, _)| name).filter(|name| policy.grants(name));
    let adds_token = |name: &&str| name.starts_with("enroll") || *name == selfservice::ASSIGN.name;
    let rights: Vec<&str> = granted().filter(adds_token).collect();
    if !has_mfa_login && !rights.is_empty() {
        let new_policy = unused_name(policies, "selfservice_mfa");
        risks.push((PolicyRisk::EnrollmentWithoutMfa { new_policy }, rights));
    }
    let fresh_factor = value(policy, &selfservice::FRESH_FACTOR);
    if matches!(fresh_factor, Some(IntOrDuration::Int(0) | IntOrDuration::Seconds(0))) {
        risks.push((PolicyRisk::StepUpDisabled { has_mfa_login }, vec![selfservice::FRESH_FACTOR.name]));
    }
    let rights: Vec<&str> = granted().filter(|name| STATIC_TOKEN_ENROLL_ACTIONS.contains(name)).collect();
    if !rights.is_empty() {
        risks.push((PolicyRisk::StaticEnrollment, rights));
    }
    let actions = nondefault_otp_actions(&policy.fields.scope, &policy.fields.action);
    if !actions.is_empty() {
        risks.push((PolicyRisk::NondefaultOtpParameters, actions));
    }
    risks
}

/// Returns true if the `mfa_login` policy applies whenever `policy` does. Users and realms are not compared, because
/// `mfa_login` ignores them.
fn covers(mfa_login: &Policy, policy: &Policy) -> bool {
    (applies_to_all_clients(mfa_login) || mfa_login.fields.client == policy.fields.client)
        && (applies_at_all_times(mfa_login) || mfa_login.fields.time == policy.fields.time)
}

/// Returns true if the action also applies to users who have a token in another realm, provided that the policy names a
/// realm explicitly.
const fn ignores_other_realms(risk: &PolicyRisk) -> bool {
    match risk {
        PolicyRisk::Passthru { .. }
        | PolicyRisk::PassOnNoToken
        | PolicyRisk::Autoenrollment
        | PolicyRisk::SelfservicePassOnNoToken
        | PolicyRisk::EnrollmentWithoutMfa { .. } => true,
        PolicyRisk::AutoassignmentWithoutPassword
        | PolicyRisk::StepUpDisabled { .. }
        | PolicyRisk::StaticEnrollment
        | PolicyRisk::NondefaultOtpParameters
        | PolicyRisk::NoEffect
        | PolicyRisk::SharedPairingKey => false,
    }
}

/// Returns the first realm named by the policy that has a resolver in common with another realm.
fn shared_resolver(configuration: &Configuration, policy: &Policy) -> Option<SharedResolver> {
    let realms = &configuration.realms;
    let mut named = realms
        .iter()
        .filter(|(name, _)| policy.realm().specificity(name.as_str()) == Some(Specificity::Exact));
    named.find_map(|(name, realm)| {
        let (other, _) = realms.iter().find(|(other_name, other)| {
            *other_name != name && other.resolvers.iter().any(|resolver| realm.resolvers.contains(resolver))
        })?;
        Some(SharedResolver { policy_realm: name.clone(), other_realm: other.clone() })
    })
}
