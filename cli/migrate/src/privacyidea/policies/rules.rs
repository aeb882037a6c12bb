//! Turns a policy's actions into rules that apply when the old server applied them.

mod differences;

use tessera_core::policy::Scope;
use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::validate::check_action;
use tessera_core::record::PolicyV1;

use super::name_lists::is_unrestricted;
use super::old_server::{OldServer, Version};
use super::source::SourcePolicy;
use super::{actions, losses};
use crate::report::{Direction, Entry, Logins};

/// Scopes without a counterpart in privacyIDEA. Administrators who may write policies are granted every right in these
/// scopes.
pub(super) const OWNER_SCOPES: [Scope; 3] = [Scope::Tools, Scope::Monitoring, Scope::ReportingAccess];

/// The order in which the old server chooses how a push login is confirmed, whatever the policies' priorities.
pub(super) enum PushRank {
    Wait = 1,
    Presence,
    Code,
    Default,
}

/// One of Tessera's actions.
#[derive(Clone)]
pub(super) struct Rule<'a> {
    pub(super) policy: &'a SourcePolicy<'a>,
    pub(super) scope: Scope,
    pub(super) name: String,
    pub(super) value: RawValue,
    pub(super) conditions: PolicyV1,
    pub(super) priority: Option<i64>,
}

impl<'a> Rule<'a> {
    fn new(policy: &'a SourcePolicy<'a>, scope: Scope, name: &str, value: &str) -> Self {
        let value = match value {
            "" => RawValue::On,
            "false" => RawValue::Off,
            _ => RawValue::Text(value.into()),
        };
        let conditions = policy.conditions.record.clone();
        Self { policy, scope, name: name.to_owned(), value, conditions, priority: Some(policy.priority) }
    }
}

struct Translator<'a> {
    policy: &'a SourcePolicy<'a>,
    all: &'a [SourcePolicy<'a>],
    old: &'a OldServer<'a>,
}

pub(super) fn translate<'a>(
    policy: &'a SourcePolicy<'a>,
    all: &'a [SourcePolicy<'a>],
    old: &'a OldServer<'a>,
    entry: &mut Entry,
) -> Vec<Rule<'a>> {
    let (translator, conditions) = (Translator { policy, all, old }, &policy.conditions);
    let (mut rules, mut lost, mut reasons) = (Vec::new(), Vec::new(), Vec::new());
    for (name, value) in &policy.actions {
        if conditions.never_match() && name != "serial" {
            reasons.push("the policy matches no user, realm or time".to_owned());
        } else if conditions.unsupported.is_some() && !translator.only_restricts(name, value) {
            losses::announce(policy, name, value, entry);
        } else if let Some(found) = translator.action(name, value) {
            translator.announce_differences(name, value, entry);
            rules.extend(found);
        } else {
            losses::announce(policy, name, value, entry);
            lost.push(name.as_str());
        }
    }
    if rules.iter().any(|rule| rule.name != "serial") {
        translator.announce_case(entry);
    }
    if !conditions.failing_resolvers.is_empty() {
        let logins = Logins { resolvers: conditions.failing_resolvers.clone(), ..policy.logins() };
        let reason =
            "the old server's request failed if a condition's attribute was missing or of the wrong type";
        policy.announce(entry, reason, Direction::MayAccept, logins);
    }
    reasons.extend(conditions.unsupported.clone());
    reasons.extend((!lost.is_empty()).then(|| format!("no equivalent for {}", lost.join(", "))));
    for reason in reasons {
        if rules.is_empty() {
            entry.mark_left_out(reason)
        } else {
            entry.mark_partial(reason)
        };
    }
    rules
}

impl<'a> Translator<'a> {
    /// Counts how often active policies set these actions.
    fn uses(&self, actions: &[&str]) -> usize {
        let names =
            self.all.iter().filter(|policy| policy.is_active).flat_map(|policy| policy.actions.keys());
        names.filter(|name| actions.contains(&name.as_str())).count()
    }

    /// Returns true if the action admits no one, even when it applies to more requests than before.
    fn only_restricts(&self, name: &str, value: &str) -> bool {
        match name {
            "authorized" => value == "deny_access",
            "push_require_presence" | "disabled_token_types" => true,
            // A second list would add to the first.
            "tokentype" | "serial" => self.uses(&[name]) == 1,
            _ => false,
        }
    }

    /// eduMFA has some actions once for each of its two push types. The type that is in use counts.
    fn is_for_other_push_type(&self, name: &str) -> bool {
        let (has_legacy, has_new) = (self.old.has_tokens("push"), self.old.has_tokens("edupush"));
        match name {
            "push_wait" if has_legacy != has_new => has_new,
            "push_wait" | "push_registration_url" => self.policy.actions.contains_key(&format!("edu{name}")),
            "edupush_wait" => has_legacy && !has_new,
            _ => false,
        }
    }

    fn action(&self, name: &str, value: &str) -> Option<Vec<Rule<'a>>> {
        let policy = self.policy;
        let translated = match name {
            "passOnNoUser" if policy.accepts_all_unknown_users() => return Some(Vec::new()),
            // The old server asks `passOnNoToken` first, and Tessera `passthru`.
            "passthru" if policy.has("passOnNoToken", "") => return Some(Vec::new()),
            _ if self.is_for_other_push_type(name) => return Some(Vec::new()),
            // Tessera cannot restrict this right to specific realms.
            "auditlog" if policy.scope == "admin" && !is_unrestricted(&policy.conditions.record.realm) => {
                return None;
            }
            "disabled_token_types" if self.uses(&[name, "tokentype"]) > 1 => return None,
            _ => actions::translate(policy.scope, name, value, self.old.servers)?,
        };
        let mut rules = Vec::new();
        for (scope, new_name, value) in translated {
            let mut rule = Rule::new(policy, scope, &new_name, &value);
            check_action(scope, &new_name, &rule.value).ok()?;
            match name {
                // The old server looks this action up without a user or realm.
                "serial" => (rule.conditions.realm, rule.conditions.user) = ("*".into(), "*".into()),
                "push_require_presence" => rule.priority = Some(PushRank::Presence as i64),
                "push_code_to_phone" => rule.priority = Some(PushRank::Code as i64),
                // The old server ignores a user's tokens in other realms. Tessera does so only in named realms.
                "passthru" | "passOnNoToken" | "autoassignment"
                    if &*rule.conditions.realm == "*" && self.old.directory.realms.len() > 1 =>
                {
                    rule.conditions.realm = self.old.realm_list().into();
                }
                _ => {}
            }
            rules.push(rule);
        }
        let implied = |name, value, priority| Rule {
            priority: Some(priority),
            ..Rule::new(policy, Scope::Authentication, name, value)
        };
        match name {
            "passOnNoToken" if self.uses(&["passthru"]) > 0 => rules.push(implied("passthru", "false", 0)),
            "push_wait"
                if self.old.version == Version::Since3_14
                    && value != "0"
                    && self.uses(&["push_require_presence", "push_code_to_phone"]) > 0 =>
            {
                rules.push(implied("push_confirmation", "plain", PushRank::Wait as i64));
            }
            "policywrite" => rules.extend(OWNER_SCOPES.map(|scope| Rule::new(policy, scope, "*", ""))),
            _ => {}
        }
        Some(rules)
    }
}
