//! Checks the active policies. A risk is reported even if it affects only one user, because an attacker needs only one
//! account without MFA.

use super::finding::{AffectedObject, Finding};
use crate::configuration::Configuration;
use crate::policy::action_syntax::ActionMap;
use crate::policy::catalogue::{Action, authentication, enrollment, selfservice};
use crate::policy::combination::has_effect;
use crate::policy::condition::Specificity;
use crate::policy::condition::user::UserCoverage;
use crate::policy::nondefault_otp_parameters::nondefault_otp_actions;
use crate::policy::value::{IntOrDuration, words};
use crate::policy::{Policy, Scope};
use crate::text::localized::{Text, text};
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

fn applies_at_all_times(policy: &Policy) -> bool {
    policy.fields.time.chars().all(|letter| matches!(letter, '*' | ' ' | ';'))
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
        && (applies_at_all_times(mfa_login) || mfa_login.fields.time == policy.fields.time)
}

fn after_rollout() -> Text {
    text!(" once its users have tokens", ", sobald ihre Benutzer Token haben")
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
            let effect = text!(
                "lets users without a token log in with their password alone",
                "erlaubt Benutzern ohne Token die Anmeldung allein mit dem Passwort"
            );
            let finding = self.removal("passthru", &effect, &actions, Some(after_rollout()));
            findings.push(self.across_realms(finding.serious_if(!has_login_list)));
        }
        if is_action_enabled(policy, &authentication::PASS_ON_NO_TOKEN) {
            let effect = text!(
                "lets users without a token log in with any password",
                "erlaubt Benutzern ohne Token die Anmeldung mit beliebigem Passwort"
            );
            let actions = [authentication::PASS_ON_NO_TOKEN.name];
            let finding = self.removal("pass_on_no_token", &effect, &actions, None);
            findings.push(self.across_realms(finding.serious_if(true)));
        }
        if is_action_enabled(policy, &enrollment::AUTOASSIGNMENT_WITHOUT_PASSWORD) {
            let effect = text!(
                "lets anyone with an OTP from an unassigned token log in as any user without a token",
                "erlaubt jedem mit dem OTP eines freien Tokens die Anmeldung als beliebiger Benutzer ohne Token"
            );
            let actions = [enrollment::AUTOASSIGNMENT_WITHOUT_PASSWORD.name];
            let finding = self.removal("autoassignment_without_password", &effect, &actions, None);
            findings.push(finding.serious_if(true));
        }
        let types = policy.explicit_value(&enrollment::AUTOENROLLMENT);
        if types.is_some_and(|types| words(&types).any(|word| AUTOENROLL_TYPES.contains(&word))) {
            let effect = text!(
                "requires only a password to enroll a user's first token",
                "verlangt zum Einrichten des ersten Tokens nur das Passwort"
            );
            let actions = [enrollment::AUTOENROLLMENT.name];
            let finding = self.removal("autoenrollment", &effect, &actions, Some(after_rollout()));
            findings.push(self.across_realms(finding));
        }
        if policy.explicit_value(&enrollment::PARTITION).is_some() {
            let effect = text!(
                "makes qr and push tokens share one server key, so pairing is protected only by the serial",
                "verwendet für QR- und Push-Token denselben Serverschlüssel, sodass nur die Seriennummer eine Kopplung schützt"
            );
            findings.push(self.removal("shared_pairing_key", &effect, &[enrollment::PARTITION.name], None));
        }
        findings
    }

    fn password_only_selfservice(&self, has_mfa_login: bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        if is_action_enabled(self.policy, &selfservice::MFA_PASS_ON_NO_TOKEN) {
            let effect = text!(
                "lets users without a token sign in to self-service with their password alone",
                "erlaubt Benutzern ohne Token die Anmeldung am Self-Service allein mit dem Passwort"
            );
            let actions = [selfservice::MFA_PASS_ON_NO_TOKEN.name];
            let finding =
                self.removal("selfservice_pass_on_no_token", &effect, &actions, Some(after_rollout()));
            findings.push(self.across_realms(finding));
        }
        let adds_token = |name: &str| name.starts_with("enroll") || name == selfservice::ASSIGN.name;
        if !has_mfa_login && self.granted().any(adds_token) {
            let effect = text!(
                "lets users enroll their first token with only a password, because self-service asks for no second factor",
                "verlangt für das erste Token nur das Passwort, weil der Self-Service keinen zweiten Faktor abfragt"
            );
            let fix = text!(
                "Require a second factor for self-service, and send new users a link with `tessera token invite`.",
                "Verlangen Sie im Self-Service einen zweiten Faktor, und senden Sie neuen Benutzern mit \
                 `tessera token invite` einen Link."
            );
            let new_policy = self.configuration.policies.unused_name("selfservice_mfa");
            let command = format!("tessera policy set {new_policy} --scope selfservice --action mfa_login");
            let finding = self.warning("selfservice_without_mfa", &effect, fix).with_command(command);
            findings.push(self.across_realms(finding));
        }
        let fresh_factor = self.policy.explicit_value(&selfservice::FRESH_FACTOR);
        if matches!(fresh_factor, Some(IntOrDuration::Int(0) | IntOrDuration::Seconds(0))) {
            let effect = match has_mfa_login {
                true => text!(
                    "lets an open self-service session change tokens without recent verification",
                    "erlaubt Token-Änderungen im Self-Service ohne erneute Abfrage des zweiten Faktors"
                ),
                false => text!(
                    "lets users change their tokens with only a password",
                    "lässt Benutzer ihre Token allein mit dem Passwort ändern"
                ),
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
            let effect = text!(
                "lets users enroll a static password as a token",
                "lässt Benutzer ein Token einrichten, das nur aus einem festen Passwort besteht"
            );
            findings.push(self.removal("static_token_enrollment", &effect, &actions, None).serious_if(true));
        }
        let actions = nondefault_otp_actions(&self.policy.fields.scope, &self.policy.fields.action);
        if !actions.is_empty() {
            let effect = text!(
                "creates tokens for which Microsoft Authenticator and some other apps show wrong codes",
                "erzeugt Token, für die Microsoft Authenticator und einige andere Apps falsche Codes anzeigen"
            );
            let condition = text!(
                " unless all users have an app such as Aegis, FreeOTP or 2FAS",
                ", sofern nicht alle Benutzer eine App wie Aegis, FreeOTP oder 2FAS haben"
            );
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
        let effect = text!(
            "has values that neither allow nor prohibit anything",
            "enthält Werte, die nichts erlauben und nichts verbieten"
        );
        // Never suggest deleting such a policy: its author meant to allow or withhold something.
        let fix = text!(
            "Correct or remove `{actions}`. To withhold an action, exclude the users from the policies that \
             turn it on, as in `*, !bob`.",
            "Korrigieren oder entfernen Sie `{actions}`. Um eine Aktion zu entziehen, nehmen Sie die Benutzer \
             aus den Richtlinien aus, die sie einschalten, etwa mit `*, !bob`."
        );
        Some(self.warning("policy_without_effect", &effect, fix))
    }

    fn granted(&self) -> impl Iterator<Item = &str> {
        self.items.iter().map(|(name, _)| name).filter(|name| self.policy.grants(name))
    }

    /// `effect` completes the sentence "Policy X ...".
    fn warning(&self, code: &'static str, effect: &Text, fix: Text) -> Finding {
        let name = &self.policy.name;
        let message = text!("Policy {name} {effect}.", "Die Richtlinie {name} {effect}.", effect);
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
            let fix =
                text!("Delete the policy{condition}.", "Löschen Sie die Richtlinie{condition}.", condition);
            let command = format!("tessera policy delete {}", shell_quote(self.policy.name.as_str()));
            return self.warning(code, effect, fix).with_command(command);
        }
        let actions = actions.join(", ");
        let fix = text!(
            "Remove `{actions}` from the policy's actions{condition}.",
            "Entfernen Sie `{actions}` aus den Aktionen der Richtlinie{condition}.",
            condition
        );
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
        let message = text!(
            "{risk} It refers to realm {policy_realm}, so it also applies to users whose token is in realm {other}.",
            "{risk} Sie bezieht sich auf den Realm {policy_realm} und gilt daher auch für Benutzer, die ihr Token im Realm {other} haben.",
            risk
        );
        Finding { message, ..finding }.serious_if(true)
    }
}
