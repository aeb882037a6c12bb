//! Checks the active policies. A risk is reported even if it affects only one user, because an attacker needs only one
//! account without MFA.

use tessera_texts::Text;

use super::finding::{AffectedObject, Finding};
use crate::decide::prelude::*;
use crate::policy::action_syntax::ActionMap;
use crate::policy::catalogue::{Action, authentication, enrollment, selfservice};
use crate::policy::combination::has_effect;
use crate::policy::condition::Specificity;
use crate::policy::condition::user::UserCoverage;
use crate::policy::nondefault_otp_parameters::nondefault_otp_actions;
use crate::policy::value::{IntOrDuration, words};
use crate::text::shell::shell_quote;

/// The `autoenrollment` values that select a token type.
const AUTOENROLL_TYPES: [&str; 5] = ["*", "sms", "email", "totp", "fido2"];
/// The permissions to enroll a static password token.
const STATIC_TOKEN_ENROLL_ACTIONS: [&str; 2] = ["enrollPW", "enrollSPASS"];

fn is_action_enabled(policy: &Policy, action: &Action<bool>) -> bool {
    policy.explicit_value(action) == Some(true)
}

fn applies_to_all_clients(policy: &Policy) -> bool {
    policy.fields.client.trim() == "*"
}

/// Reports policies that allow a login or an enrollment with only a password, break some apps or have no effect.
///
/// Letting users enroll their first token with only a password is just a warning, because the exposure ends once the
/// user has a token. Allowing logins without a token is serious, because that exposure is permanent.
pub(super) fn risky_actions(configuration: &Configuration) -> Vec<Finding> {
    let mut findings = Vec::new();
    let policies = &configuration.policies;
    let mfa_policies: Vec<&Policy> =
        policies.active().filter(|policy| is_action_enabled(policy, &selfservice::MFA_LOGIN)).collect();
    for policy in policies.active() {
        let Ok(items) = policy.parsed_actions() else { continue };
        let checked = CheckedPolicy { configuration, policy, items };
        findings.extend(checked.login_risks());
        if policy.scope == Some(Scope::Selfservice) {
            let has_mfa_login = mfa_policies.iter().any(|mfa_login| covers(mfa_login, policy));
            findings.extend(checked.password_only_selfservice(has_mfa_login));
            findings.extend(checked.unsuitable_tokens());
        }
        findings.extend(checked.ineffective_actions());
    }
    findings
}

/// Returns true if the `mfa_login` policy applies whenever `policy` does. Users and realms are not compared, because
/// `mfa_login` ignores them.
fn covers(mfa_login: &Policy, policy: &Policy) -> bool {
    (applies_to_all_clients(mfa_login) || mfa_login.fields.client == policy.fields.client)
        && (!mfa_login.fields.has_time_window() || mfa_login.fields.time == policy.fields.time)
}

fn after_rollout() -> Text {
    text!(doctor_once_users_tokens)
}

struct CheckedPolicy<'a> {
    configuration: &'a Configuration,
    policy: &'a Policy,
    items: &'a ActionMap,
}

impl CheckedPolicy<'_> {
    fn login_risks(&self) -> Vec<Finding> {
        let Self { policy, items, .. } = *self;
        let mut findings = Vec::new();
        let passthru = authentication::PASSTHRU.name;
        // This action needs no value, so the wildcard action `*` also enables it.
        if policy.scope == Some(Scope::Authentication) && policy.grants(passthru) {
            let has_login_list =
                policy.user().is_ok_and(|users| matches!(users.coverage(), UserCoverage::Logins(_)));
            let named = items.get(passthru).map(|_| passthru);
            let actions: Vec<&str> = items.has_wildcard().then_some("*").into_iter().chain(named).collect();
            let effect = text!(doctor_lets_users_without_token);
            let finding = self.removal("passthru", &effect, &actions, Some(after_rollout()));
            findings.push(self.across_realms(finding.serious_if(!has_login_list)));
        }
        if is_action_enabled(policy, &authentication::PASS_ON_NO_TOKEN) {
            let effect = text!(doctor_lets_users_without_token_log);
            let actions = [authentication::PASS_ON_NO_TOKEN.name];
            let finding = self.removal("pass_on_no_token", &effect, &actions, None);
            findings.push(self.across_realms(finding.serious_if(true)));
        }
        if is_action_enabled(policy, &enrollment::AUTOASSIGNMENT_WITHOUT_PASSWORD) {
            let effect = text!(doctor_lets_anyone_with_otp);
            let actions = [enrollment::AUTOASSIGNMENT_WITHOUT_PASSWORD.name];
            let finding = self.removal("autoassignment_without_password", &effect, &actions, None);
            findings.push(finding.serious_if(true));
        }
        let types = policy.explicit_value(&enrollment::AUTOENROLLMENT);
        if types.is_some_and(|types| words(&types).any(|word| AUTOENROLL_TYPES.contains(&word))) {
            let effect = text!(doctor_requires_only_password_enroll);
            let actions = [enrollment::AUTOENROLLMENT.name];
            let finding = self.removal("autoenrollment", &effect, &actions, Some(after_rollout()));
            findings.push(self.across_realms(finding));
        }
        if policy.explicit_value(&enrollment::PARTITION).is_some() {
            let effect = text!(doctor_makes_qr_and_push);
            findings.push(self.removal("shared_pairing_key", &effect, &[enrollment::PARTITION.name], None));
        }
        findings
    }

    fn password_only_selfservice(&self, has_mfa_login: bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        if is_action_enabled(self.policy, &selfservice::MFA_PASS_ON_NO_TOKEN) {
            let effect = text!(doctor_lets_users_without_token_sign);
            let actions = [selfservice::MFA_PASS_ON_NO_TOKEN.name];
            let finding =
                self.removal("selfservice_pass_on_no_token", &effect, &actions, Some(after_rollout()));
            findings.push(self.across_realms(finding));
        }
        let adds_token = |name: &str| name.starts_with("enroll") || name == selfservice::ASSIGN.name;
        if !has_mfa_login && self.granted().any(adds_token) {
            let effect = text!(doctor_lets_users_enroll_their);
            let fix = text!(doctor_require_second_factor_for);
            let new_policy = self.configuration.policies.unused_name("selfservice_mfa");
            let command = format!("tessera policy set {new_policy} --scope selfservice --action mfa_login");
            let finding = self.warning("selfservice_without_mfa", &effect, fix).with_command(command);
            findings.push(self.across_realms(finding));
        }
        let fresh_factor = self.policy.explicit_value(&selfservice::FRESH_FACTOR);
        if matches!(fresh_factor, Some(IntOrDuration::Int(0) | IntOrDuration::Seconds(0))) {
            let effect = match has_mfa_login {
                true => text!(doctor_lets_open_self_service),
                false => text!(doctor_lets_users_change_their),
            };
            let finding = self.removal("fresh_factor_off", &effect, &[selfservice::FRESH_FACTOR.name], None);
            findings.push(finding.serious_if(!has_mfa_login));
        }
        findings
    }

    fn unsuitable_tokens(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        let actions: Vec<&str> =
            self.granted().filter(|name| STATIC_TOKEN_ENROLL_ACTIONS.contains(name)).collect();
        if !actions.is_empty() {
            let effect = text!(doctor_lets_users_enroll_static);
            findings.push(self.removal("static_token_enrollment", &effect, &actions, None).serious_if(true));
        }
        let actions = nondefault_otp_actions(&self.policy.fields.scope, &self.policy.fields.action);
        if !actions.is_empty() {
            let effect = text!(doctor_creates_tokens_for_which);
            let condition = text!(doctor_unless_all_users_app);
            findings.push(self.removal("nondefault_otp_parameters", &effect, &actions, Some(condition)));
        }
        findings
    }

    fn ineffective_actions(&self) -> Option<Finding> {
        let scope = self.policy.scope?;
        let ineffective =
            self.items.iter().filter(|(name, value)| !has_effect(scope, self.items, name, value));
        let names: Vec<&str> = ineffective.map(|(name, _)| name).collect();
        if names.is_empty() {
            return None;
        }
        let actions = names.join(", ");
        let effect = text!(doctor_values_neither_allow_nor);
        // Never suggest deleting such a policy: its author meant to allow or withhold something.
        let fix = text!(doctor_correct_or_remove_actions, actions);
        Some(self.warning("policy_without_effect", &effect, fix))
    }

    fn granted(&self) -> impl Iterator<Item = &str> {
        self.items.iter().map(|(name, _)| name).filter(|name| self.policy.grants(name))
    }

    /// `effect` completes the sentence "Policy X ...".
    fn warning(&self, code: &'static str, effect: &Text, fix: Text) -> Finding {
        let name = &self.policy.name;
        let message = text!(doctor_policy_name_effect, name, effect);
        Finding::warning(code, message, fix).about(AffectedObject::Policy, &[name])
    }

    /// Returns a warning whose fix is to remove `actions`, or the policy if it has no others.
    fn removal(
        &self,
        code: &'static str,
        effect: &Text,
        actions: &[&str],
        condition: Option<Text>,
    ) -> Finding {
        let condition = condition.unwrap_or_default();
        if self.items.iter().count() == actions.len() {
            let fix = text!(doctor_delete_policy_condition, condition);
            let command = format!("tessera policy delete {}", shell_quote(self.policy.name.as_str()));
            return self.warning(code, effect, fix).with_command(command);
        }
        let actions = actions.join(", ");
        let fix = text!(doctor_remove_actions_from_policys, actions, condition);
        self.warning(code, effect, fix)
    }

    /// For actions that ignore tokens in other realms. Makes the finding serious if the policy names a realm that has a
    /// resolver in common with another.
    fn across_realms(&self, finding: Finding) -> Finding {
        let realms = &self.configuration.realms;
        let mut named = realms
            .iter()
            .filter(|(name, _)| self.policy.realm().specificity(name.as_str()) == Some(Specificity::Exact));
        let shared = named.find_map(|(name, realm)| {
            let (other, _) = realms.iter().find(|(other_name, other)| {
                *other_name != name
                    && other.resolvers.iter().any(|resolver| realm.resolvers.contains(resolver))
            })?;
            Some((name, other))
        });
        let Some((policy_realm, other)) = shared else { return finding };
        let risk = &finding.message;
        let message = text!(doctor_risk_refers_realm_policy, risk, policy_realm, other);
        Finding { message, ..finding }.serious_if(true)
    }
}
