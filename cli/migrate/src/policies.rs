//! The policies to write, validated in the same way as on the server.

use std::collections::BTreeSet;
use std::sync::Arc;

use tessera_core::decide::system::self_enrollment::PORTAL_POLICY;
use tessera_core::policy::action_syntax::{RawValue, quoted};
use tessera_core::policy::forward_server::allow_unsigned;
use tessera_core::policy::validate::normalize_policy;
use tessera_core::policy::value::ActionValue as _;
use tessera_core::policy::{ColumnError, Policy, Scope, catalogue};
use tessera_core::record::PolicyV1;

use crate::report::{Direction, Entry, Kind, Logins, Report};

/// Actions that let a user without a token log in or obtain a token, using only a password or no credentials at all.
const TOKENLESS_ACTIONS: [&str; 4] = ["passthru", "passOnNoToken", "mfa_passOnNoToken", "autoenrollment"];

#[derive(Default, derive_more::Debug)]
// Actions can contain RADIUS secrets.
#[debug("Policies({})", list.len())]
pub struct Policies {
    /// Each policy with the name of its report entry.
    list: Vec<(String, Policy)>,
    /// The scopes in which the old server restricts administrators. They must be restricted in Tessera too, even if
    /// all their policies are left out.
    pub(crate) restricted_scopes: BTreeSet<Scope>,
}

impl Policies {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Policy> {
        self.list.iter().map(|(_, policy)| policy)
    }

    pub(crate) fn add(&mut self, origin: &str, name: &str, record: PolicyV1) -> Result<(), String> {
        if self.iter().any(|policy| policy.name.as_str() == name) {
            return Err(format!("another policy is already named {name}"));
        }
        // The old servers accept RADIUS replies without a Message-Authenticator.
        let record = PolicyV1 { action: allow_unsigned(&record.action, |_| true).into(), ..record };
        let record = normalize_policy(record)?;
        let policy = Policy::compile(name.into(), Arc::new(record));
        match policy.first_error() {
            Some(ColumnError::Action(_)) => return Err("the actions cannot be parsed".to_owned()),
            Some(error) => return Err(error.to_string()),
            None => {}
        }
        if policy.fields.user.is_empty() || policy.fields.realm.is_empty() {
            return Err("the policy matches no user or no realm".to_owned());
        }
        self.list.push((origin.to_owned(), policy));
        Ok(())
    }

    /// Returns the name of the report entry that the Tessera policy `name` belongs to.
    pub fn origin<'a>(&'a self, name: &'a str) -> &'a str {
        self.list.iter().find(|(_, policy)| policy.name.as_str() == name).map_or(name, |(origin, _)| origin)
    }

    /// Omits a policy that the server has rejected.
    pub fn reject(&mut self, name: &str, reason: &str, report: &mut Report) {
        let Some(index) = self.iter().position(|policy| policy.name.as_str() == name) else { return };
        let (origin, policy) = self.list.remove(index);
        let entry = report.entry(Kind::Policy, &origin).mark_left_out(reason);
        entry.weakens_security |= policy.fields.active && policy.scope.is_some_and(is_protective);
        if decides_logins(&policy) {
            entry.affect(Direction::Either, decided_logins(&policy));
        }
        if turns_on(&policy, "authorize") {
            self.add_empty_allow_list(&origin, name, entry);
        }
    }

    /// Replaces an `authorize` policy that is left out. Without any such policy, everyone would be authorized.
    pub(crate) fn add_empty_allow_list(&mut self, origin: &str, name: &str, entry: &mut Entry) {
        let name = format!("{name}_authorize");
        match self.add(origin, &name, global_policy(Scope::Authorization, "authorize", "!*")) {
            Ok(()) => entry
                .translate_to(name)
                .note("an empty allow list takes its place, so that other users stay out"),
            Err(reason) => entry.mark_partial(reason).affect(Direction::Either, Logins::all()),
        };
    }

    /// Reports a policy that is not written, because it was changed or deleted in Tessera.
    pub fn report_overridden(&self, name: &str, report: &mut Report) {
        for (origin, policy) in self.list.iter().filter(|(_, policy)| policy.name.as_str() == name) {
            let entry = report
                .entry(Kind::Policy, origin)
                .mark_partial(format!("the old server's version of {name} does not apply"));
            // Tessera's version may have any actions and conditions.
            if policy.scope.is_some_and(is_protective) {
                entry.affect(Direction::Either, Logins::all());
            }
        }
    }

    /// Reports the cluster's policies that decide logins and are not in the plan.
    pub fn report_additional(&self, existing: &[tessera_client::Policy], report: &mut Report) {
        for stored in
            existing.iter().filter(|stored| self.iter().all(|policy| policy.name.as_str() != stored.name))
        {
            let record = PolicyV1 {
                active: if stored.active { "True" } else { "False" }.into(),
                scope: stored.scope.as_str().into(),
                action: stored.action.as_str().into(),
                realm: stored.realm.as_str().into(),
                user: stored.user.as_str().into(),
                client: stored.client.as_str().into(),
                time: stored.time.as_str().into(),
            };
            let policy = Policy::compile(stored.name.as_str().into(), Arc::new(record));
            // The first run takes the migrated realms out of the portal's policy.
            if decides_logins(&policy) && !is_side_by_side(&policy) && stored.name != PORTAL_POLICY {
                report
                    .entry(Kind::Policy, &stored.name)
                    .mark_left_out("active only in Tessera; see `tessera policy delete`")
                    .affect(Direction::Either, decided_logins(&policy));
            }
        }
    }

    /// Reports the time conditions, for a cluster without a time zone. The old database does not record its own.
    pub fn report_unknown_time_zone(&self, report: &mut Report) {
        for (origin, policy) in self.list.iter().filter(|(_, policy)| has_time_window(&policy.fields.time)) {
            let entry = report.entry(Kind::Policy, origin);
            entry.note("set policy_time_zone to the old server's time zone");
            if decides_logins(policy) {
                entry.affect(Direction::Either, Logins::under_policy(&policy.fields));
            }
        }
    }

    /// Adds policies so that `operator` keeps all rights in the scopes that the migration restricts for the first time.
    pub fn keep_access(&mut self, operator: &str, existing: &[tessera_client::Policy], report: &mut Report) {
        let active = existing.iter().filter(|policy| policy.active);
        let restricted: BTreeSet<Scope> = active.filter_map(|policy| Scope::named(&policy.scope)).collect();
        let mut scopes = &self.restricted_scopes - &restricted;
        // The first administrator policy also restricts the `cluster` scope. Grant that scope too, unless the operator
        // gets full `system` rights, which include it.
        let is_first =
            !scopes.is_empty() && !restricted.iter().any(|scope| scope.applies_to_administrators());
        if is_first && !scopes.contains(&Scope::System) {
            scopes.insert(Scope::Cluster);
        }
        // Do not escape a login that contains `@`: a user condition matches such a login only by literal comparison,
        // not as a regex.
        let user = if operator.contains('@') { operator.to_owned() } else { regex::escape(operator) };
        for scope in scopes {
            let name = format!("migration_{}", scope.name().replace('.', "_"));
            let action = if scope == Scope::Audit { "view" } else { "*" };
            let entry = report.entry(Kind::Policy, &name);
            match self.add(&name, &name, global_policy(scope, action, &user)) {
                Ok(()) => entry.translate_to(&name).note(format!("added so that {operator} keeps access")),
                Err(reason) => entry.mark_left_out(reason),
            };
        }
    }

    pub fn to_request(&self) -> Vec<tessera_client::Policy> {
        let convert = |(_, Policy { name, fields, .. }): &(String, Policy)| tessera_client::Policy {
            name: name.to_string(),
            scope: fields.scope.to_string(),
            action: fields.action.to_string(),
            realm: fields.realm.to_string(),
            user: fields.user.to_string(),
            client: fields.client.to_string(),
            time: fields.time.to_string(),
            active: fields.active,
        };
        self.list.iter().map(convert).collect()
    }

    pub(crate) fn allows_tokenless_users(&self) -> bool {
        let active =
            self.iter().filter(|policy| policy.fields.active && policy.scope != Some(Scope::Notification));
        let mut actions = active.filter_map(|policy| policy.parsed_actions().ok());
        actions.any(|actions| TOKENLESS_ACTIONS.iter().any(|name| actions.get(name).is_some()))
    }
}

/// Returns an active policy for all realms, clients and times.
pub(crate) fn global_policy(scope: Scope, action: &str, user: &str) -> PolicyV1 {
    PolicyV1 {
        scope: scope.name().into(),
        action: action.into(),
        realm: "*".into(),
        user: user.into(),
        ..PolicyV1::default()
    }
}

pub(crate) fn format_action(name: &str, value: &RawValue) -> String {
    match value {
        RawValue::On => name.to_owned(),
        RawValue::Off => format!("{name}=false"),
        RawValue::Text(text) => format!("{name}={}", quoted(text)),
    }
}

/// Returns true if the policies of this scope can deny a login or restrict users.
pub(crate) const fn is_protective(scope: Scope) -> bool {
    matches!(scope, Scope::Authentication | Scope::Authorization | Scope::Enrollment | Scope::Selfservice)
}

/// Authentication and authorization actions that only change the text of a message or a reply.
const COSMETIC_ACTIONS: [&str; 9] = [
    "smstext",
    "enforce_smstext",
    "emailtext",
    "emailsubject",
    "voice_message",
    "voice_language",
    "detail_on_success",
    "detail_on_fail",
    "qrtoken_pairing_cert",
];

/// Returns true unless the action is known to leave the result of every login alone.
pub(crate) fn can_change_verdict(scope: Scope, action: &str) -> bool {
    if scope == Scope::Enrollment {
        return action.contains("auto")
            || action == "purge_rollout_token"
            || catalogue::find(scope, action).is_none();
    }
    (scope == Scope::Selfservice && action.starts_with("mfa_"))
        || (matches!(scope, Scope::Authentication | Scope::Authorization)
            && !COSMETIC_ACTIONS.contains(&action))
}

pub(crate) fn decides_logins(policy: &Policy) -> bool {
    let (Some(scope), Ok(actions)) = (policy.scope, policy.parsed_actions()) else { return false };
    policy.fields.active && actions.iter().any(|(name, _)| can_change_verdict(scope, name))
}

/// An allow list also decides the logins that it does not match.
fn decided_logins(policy: &Policy) -> Logins {
    if turns_on(policy, "authorize") { Logins::all() } else { Logins::under_policy(&policy.fields) }
}

/// Returns true if the policy only lets the old server decide.
fn is_side_by_side(policy: &Policy) -> bool {
    turns_on(policy, "forward_learn")
        && policy
            .parsed_actions()
            .is_ok_and(|actions| actions.iter().all(|(name, _)| name.starts_with("forward_")))
}

/// Returns the value of an action, unless the policy is inactive.
pub(crate) fn active_value<'a>(policy: &'a Policy, action: &str) -> Option<&'a RawValue> {
    policy.parsed_actions().ok()?.get(action).filter(|_| policy.fields.active)
}

pub(crate) fn active_text<'a>(policy: &'a Policy, action: &str) -> Option<&'a str> {
    if let RawValue::Text(text) = active_value(policy, action)? { Some(text.trim()) } else { None }
}

/// Returns true if every action that decides logins concerns only users without a token.
pub(crate) fn is_only_for_tokenless_users(policy: &Policy) -> bool {
    let (Some(scope), Ok(actions)) = (policy.scope, policy.parsed_actions()) else { return false };
    actions.iter().all(|(name, _)| TOKENLESS_ACTIONS.contains(&name) || !can_change_verdict(scope, name))
}

pub(crate) fn turns_on(policy: &Policy, action: &str) -> bool {
    active_value(policy, action).and_then(bool::read) == Some(true)
}

pub(crate) fn has_time_window(condition: &str) -> bool {
    condition.contains(char::is_numeric)
}
