//! Collects all validation errors in a policy, by field. `setPolicy` reports only the first.

use super::{NAME_BYTES_MAX, is_name};
use crate::configuration::Configuration;
use crate::policy::condition::time;
use crate::policy::validate::{check_action, written_active};
use crate::policy::{Fault, Policy, Scope};
use crate::record::PolicyV1;
use crate::user::{PolicyName, RealmName};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Text {
    Name,
    Active,
    Scope,
    /// The actions as a whole.
    Actions,
    /// One action.
    Action(Box<str>),
    Realm,
    User,
    Client,
    Time,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub text: Text,
    pub reason: String,
}

/// Normalizes a policy as far as possible and returns it with its validation errors.
///
/// An unknown realm is an error only if the realm field was changed, since the realm may have been deleted later.
pub(super) fn faults(
    configuration: &Configuration,
    name: &PolicyName,
    mut record: PolicyV1,
    is_new: bool,
) -> (PolicyV1, Vec<Problem>) {
    let stored = configuration.policies.get(name);
    let mut problems = Vec::new();
    let mut found = |text: Text, reason: String| problems.push(Problem { text, reason });
    if !is_name(name.as_str()) || name.as_str().is_empty() {
        found(Text::Name, format!("must be 1 to {NAME_BYTES_MAX} letters, digits or '_'"));
    } else if is_new && stored.is_some() {
        found(Text::Name, "a policy with this name already exists".to_owned());
    }
    match written_active(&record.active) {
        Ok(active) => record.active = active.into(),
        Err(error) => found(Text::Active, error.to_string()),
    }
    match time::written(&record.time) {
        Ok(time) => record.time = time.into(),
        Err(error) => found(Text::Time, error.to_string()),
    }
    let policy = Policy::compile(name.clone(), record.clone().into());
    for fault in policy.faults() {
        match fault {
            Fault::Action(error) => found(Text::Actions, error.to_string()),
            Fault::User(error) => found(Text::User, error.to_string()),
            Fault::Client(error) => found(Text::Client, error.to_string()),
            // The time field was validated above.
            Fault::Time(_) => {}
        }
    }
    if policy.scope.is_some() && policy.fields.user.is_empty() {
        found(Text::User, "specify a user: in this scope an empty field matches no users".to_owned());
    }
    actions(&policy, configuration.settings.validates_policy_actions(), &mut found);
    if stored.is_none_or(|stored| stored.fields.realm != policy.fields.realm) {
        realms(&policy, configuration, &mut found);
    }
    (record, problems)
}

fn actions(policy: &Policy, completely: bool, found: &mut impl FnMut(Text, String)) {
    let Some(scope) = policy.scope else {
        found(Text::Scope, format!("there is no scope '{}'", policy.fields.scope));
        return;
    };
    let Ok(items) = policy.items() else { return };
    if items.is_empty() {
        found(Text::Actions, "specify at least one action".to_owned());
    }
    if matches!(scope, Scope::Ocra | Scope::Ocra2) {
        return;
    }
    for (key, written) in items.iter() {
        if let Err(error) = check_action(scope, key, written, completely) {
            found(Text::Action(key.into()), error.to_string());
        }
    }
}

fn realms(policy: &Policy, configuration: &Configuration, found: &mut impl FnMut(Text, String)) {
    let is_ignored = policy.scope.is_some_and(|scope| scope.ignores().realm);
    if policy.fields.realm.trim().is_empty() {
        found(Text::Realm, "specify a realm, or * for all realms".to_owned());
    }
    for entry in policy.realm().written().filter(|entry| !is_ignored && *entry != "*") {
        let name = entry.trim_start_matches(['-', '!']);
        if name != crate::policy::NO_REALM && !configuration.realms.contains_key(&RealmName::from(name)) {
            found(Text::Realm, format!("there is no realm '{name}'"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_state::TestState;

    fn wrong(name: &str, record: PolicyV1) -> Vec<Text> {
        let mut state = TestState::with_users();
        state.set("policy_action_validation", "True");
        let configuration = Configuration::load(&state);
        let (_, problems) = faults(&configuration, &PolicyName::from(name), record, true);
        problems.into_iter().map(|problem| problem.text).collect()
    }

    #[test]
    fn each_fault_is_found_at_its_text() {
        let right = PolicyV1 {
            scope: "authentication".into(),
            action: "otppin=1, autosms".into(),
            realm: "Corp, -corp, *".into(),
            ..PolicyV1::default()
        };
        assert_eq!(wrong("p_1", right.clone()), []);
        let texts = |record: PolicyV1| wrong("p", record);
        assert_eq!(wrong("a.b", right.clone()), [Text::Name]);
        assert_eq!(texts(PolicyV1 { scope: "nosuch".into(), ..right.clone() }), [Text::Scope]);
        assert_eq!(texts(PolicyV1 { scope: "system".into(), ..right.clone() }).first(), Some(&Text::User));
        assert_eq!(texts(PolicyV1 { action: "".into(), ..right.clone() }), [Text::Actions]);
        assert_eq!(texts(PolicyV1 { realm: "".into(), ..right.clone() }), [Text::Realm]);
        let several = PolicyV1 {
            active: "perhaps".into(),
            action: "otppin=7, nosuch, autosms".into(),
            realm: "copr".into(),
            user: "(".into(),
            client: "10.1".into(),
            time: "* 25 * * * *".into(),
            ..right
        };
        let action = |key: &str| Text::Action(key.into());
        let expected = [
            Text::Active,
            Text::Time,
            Text::User,
            Text::Client,
            action("nosuch"),
            action("otppin"),
            Text::Realm,
        ];
        assert_eq!(texts(several), expected);
    }
}
