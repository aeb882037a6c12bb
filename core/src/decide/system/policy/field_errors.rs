//! Collects all validation errors in a policy, by field. `setPolicy` reports only the first.

use tessera_texts::Text;

use super::names::resolve_names;
use super::unknown_names::unknown_names;
use super::{NAME_BYTES_MAX, has_new_actions, is_valid_name};
use crate::decide::prelude::*;
use crate::policy::ColumnError;
use crate::policy::condition::time;
use crate::policy::query::Column;
use crate::policy::validate::{check_action, normalize_active};
use crate::record::PolicyV1;
use crate::user::PolicyName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PolicyField {
    Name,
    Active,
    Scope,
    Actions,
    Action(Box<str>),
    Realm,
    User,
    Client,
    Time,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyFieldError {
    pub field: PolicyField,
    pub reason: Text,
}

/// Like [`validate_policy`], after looking up the names of groups and RADIUS clients.
pub(super) fn validate_draft(
    cx: &mut Context<'_>,
    name: &PolicyName,
    record: PolicyV1,
    is_new: bool,
) -> Result<(PolicyV1, Vec<PolicyFieldError>), Stop> {
    let configuration = cx.view.configuration();
    let reason = match resolve_names(cx, name.as_str(), record.clone(), true) {
        Ok(resolved) => return Ok(validate_policy(&configuration, name, resolved, is_new)),
        Err(Stop::Refuse(Refusal::InvalidParameter { problem, .. } | Refusal::Unavailable(problem))) => {
            problem
        }
        Err(stop) => return Err(stop),
    };
    let (record, mut problems) = validate_policy(&configuration, name, record, is_new);
    problems.retain(|problem| !matches!(problem.field, PolicyField::User | PolicyField::Client));
    problems.push(PolicyFieldError { field: PolicyField::User, reason });
    Ok((record, problems))
}

/// Normalizes a policy as far as possible and returns it with its validation errors.
fn validate_policy(
    configuration: &Configuration,
    name: &PolicyName,
    mut record: PolicyV1,
    is_new: bool,
) -> (PolicyV1, Vec<PolicyFieldError>) {
    let stored = configuration.policies.get(name);
    let mut problems = Vec::new();
    let mut report = |field: PolicyField, reason: Text| problems.push(PolicyFieldError { field, reason });
    if !is_valid_name(name.as_str()) || name.as_str().is_empty() {
        report(PolicyField::Name, text!(error_must_1_name_bytes, name_bytes_max = NAME_BYTES_MAX));
    } else if is_new && stored.is_some() {
        report(PolicyField::Name, text!(error_policy_with_name_already));
    }
    match normalize_active(&record.active) {
        Ok(active) => record.active = active.into(),
        Err(error) => report(PolicyField::Active, error.into()),
    }
    match time::normalize(&record.time) {
        Ok(time) => record.time = time.into(),
        Err(error) => report(PolicyField::Time, error),
    }
    let policy = Policy::compile(name.clone(), record.clone().into());
    for cause in policy.errors() {
        match cause {
            ColumnError::Action(error) => report(PolicyField::Actions, error.clone()),
            ColumnError::User(error) => report(PolicyField::User, error.clone()),
            ColumnError::Client(error) => report(PolicyField::Client, error.clone()),
            // The time field was validated above.
            ColumnError::Time(_) => {}
        }
    }
    if policy.scope.is_some() && policy.fields.user.is_empty() {
        report(PolicyField::User, text!(error_specify_user_in_scope));
    }
    if policy.fields.realm.trim().is_empty() {
        report(PolicyField::Realm, text!(error_specify_realm_or_for));
    }
    if has_new_actions(configuration, &policy) {
        validate_actions(&policy, &mut report);
    }
    for (column, reason) in unknown_names(configuration, configuration, &policy) {
        let field = match column {
            Column::User => PolicyField::User,
            Column::Realm => PolicyField::Realm,
            Column::Action | Column::Client | Column::Time | Column::Priority => PolicyField::Actions,
        };
        report(field, reason.into());
    }
    (record, problems)
}

fn validate_actions(policy: &Policy, report: &mut impl FnMut(PolicyField, Text)) {
    let Some(scope) = policy.scope else {
        report(PolicyField::Scope, text!(error_unknown_scope_scope, scope = policy.fields.scope));
        return;
    };
    let Ok(items) = policy.parsed_actions() else { return };
    if items.is_empty() {
        report(PolicyField::Actions, text!(error_specify_at_least_one));
    }
    if matches!(scope, Scope::Ocra | Scope::Ocra2) {
        return;
    }
    for (key, written) in items.iter() {
        if let Err(error) = check_action(scope, key, written) {
            report(PolicyField::Action(key.into()), (&error).into());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::test_state::TestState;

    fn invalid_fields(name: &str, record: PolicyV1) -> Vec<PolicyField> {
        let configuration = Configuration::load(&TestState::with_users());
        let (_, problems) = validate_policy(&configuration, &PolicyName::from(name), record, true);
        problems.into_iter().map(|problem| problem.field).collect()
    }

    #[test]
    fn errors_are_reported_by_field() {
        let valid = PolicyV1 {
            scope: "authentication".into(),
            action: "otppin=1, autosms".into(),
            realm: "Corp, -corp, *".into(),
            ..PolicyV1::default()
        };
        assert_eq!(invalid_fields("p_1", valid.clone()), []);
        let fields_of = |record: PolicyV1| invalid_fields("p", record);
        assert_eq!(invalid_fields("a.b", valid.clone()), [PolicyField::Name]);
        assert_eq!(fields_of(PolicyV1 { scope: "nosuch".into(), ..valid.clone() }), [PolicyField::Scope]);
        assert_eq!(
            fields_of(PolicyV1 { scope: "system".into(), ..valid.clone() }).first(),
            Some(&PolicyField::User)
        );
        assert_eq!(fields_of(PolicyV1 { action: "".into(), ..valid.clone() }), [PolicyField::Actions]);
        assert_eq!(fields_of(PolicyV1 { realm: "".into(), ..valid.clone() }), [PolicyField::Realm]);
        let several = PolicyV1 {
            active: "perhaps".into(),
            action: "otppin=7, nosuch, autosms".into(),
            realm: "copr".into(),
            user: "(".into(),
            client: "10.1".into(),
            time: "* 25 * * * *".into(),
            ..valid
        };
        let action = |key: &str| PolicyField::Action(key.into());
        let expected = [
            PolicyField::Active,
            PolicyField::Time,
            PolicyField::User,
            PolicyField::Client,
            action("nosuch"),
            action("otppin"),
            PolicyField::Realm,
        ];
        assert_eq!(fields_of(several), expected);
    }
}
