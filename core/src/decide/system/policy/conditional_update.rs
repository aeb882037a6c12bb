//! Compare-and-swap policy updates. An update also fails if it would leave no administrator able to edit policies.

use super::write_access::writers;
use super::{PolicyWriter, SetPolicy};
use crate::decide::prelude::*;
use crate::decide::stored::settings::mark_modified;
use crate::policy::import_export::export;
use crate::policy::masking::masked;
use crate::user::PolicyName;

/// Updates or deletes a policy, provided that it has not changed since the caller read it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UpdatePolicy {
    pub name: String,
    /// The policy as the caller read it, in [`export`] format. Empty if it did not exist.
    pub expected: String,
    /// The new policy, or `None` to delete the existing policy.
    pub replacement: Option<SetPolicy>,
}

#[derive(Clone, Debug)]
pub enum PolicyUpdateOutcome {
    Done,
    /// The policy was modified or deleted concurrently, so nothing was written. Contains its current version.
    Conflict(Option<Arc<Policy>>),
}

/// Returns true if the texts are equal apart from line endings, which browsers rewrite.
fn eq_ignoring_line_endings(left: &str, right: &str) -> bool {
    left.replace("\r\n", "\n") == right.replace("\r\n", "\n")
}

impl Request for UpdatePolicy {
    type Reply = PolicyUpdateOutcome;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<PolicyUpdateOutcome, Stop> {
        let mut writer = PolicyWriter::new(cx);
        let name = PolicyName::from(self.name.as_str());
        let current = writer.get(&name).map(masked);
        if !eq_ignoring_line_endings(
            &current.as_deref().map_or_else(String::new, |policy| export([policy])),
            &self.expected,
        ) {
            cx.note(&format!("policy {name} was modified concurrently"));
            return Ok(PolicyUpdateOutcome::Conflict(current));
        }
        match &self.replacement {
            Some(policy) => writer.write(cx, &self.name, policy.record(&writer.configuration), false)?,
            None => {
                cx.note(&self.name);
                writer.delete(cx, &self.name, false)?;
            }
        }
        let changed = writer.changed.values().flatten().chain(&current);
        let affects_writers = changed.into_iter().any(|policy| policy.scope == Some(Scope::System));
        mark_modified(cx);
        super::check_sign_in(cx)?;
        if affects_writers {
            check_lockout(cx, &writer)?;
        }
        cx.audit.success = true;
        Ok(PolicyUpdateOutcome::Done)
    }
}

/// Checks that an existing administrator keeps write access. [`super::SetPolicy`] only checks that some policy grants
/// it.
fn check_lockout(cx: &mut Context<'_>, writer: &PolicyWriter) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let before = writers(cx)?;
    cx.view.override_configuration(Arc::new(configuration.with_policy_changes(&writer.changed)));
    let after = writers(cx)?;
    cx.view.override_configuration(configuration);
    if !after.is_empty() {
        return Ok(());
    }
    let admin_names =
        if before.unrestricted { "every administrator".to_owned() } else { before.names().join(", ") };
    Err(Refusal::Conflict(text!(error_no_administrator_would_able, admin_names)).into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_policy_for, as_root, draft_policy, exists};
    use crate::decide::test_state::TestState;
    use crate::record::Key;

    fn policy(scope: &str, action: &str, user: &str) -> SetPolicy {
        draft_policy(scope, action, user, "*")
    }

    fn update(
        state: &mut TestState,
        expected: &str,
        replacement: Option<SetPolicy>,
    ) -> Result<PolicyUpdateOutcome, Refusal> {
        state.run(&UpdatePolicy { name: "p".to_owned(), expected: expected.to_owned(), replacement })
    }

    fn stored(state: &TestState) -> String {
        let configuration = Configuration::load(state);
        export(configuration.policies.iter().map(AsRef::as_ref))
    }

    #[test]
    fn concurrent_update_returns_the_current_policy() {
        let mut state = as_root();
        let first = policy("authentication", "otppin=1", "*");
        assert!(matches!(update(&mut state, "", Some(first.clone())), Ok(PolicyUpdateOutcome::Done)));
        let expected = stored(&state);
        let conflict = update(&mut state, "", Some(first));
        assert!(
            matches!(conflict, Ok(PolicyUpdateOutcome::Conflict(Some(_)))),
            "a new policy must not overwrite an existing one"
        );
        let second = policy("authentication", "otppin=2", "*");
        assert!(matches!(
            update(&mut state, &expected.replace('\n', "\r\n"), Some(second)),
            Ok(PolicyUpdateOutcome::Done)
        ));
        let time = state.time();
        let third = policy("authentication", "otppin=3", "*");
        let Ok(PolicyUpdateOutcome::Conflict(Some(current))) = update(&mut state, &expected, Some(third))
        else {
            panic!()
        };
        assert_eq!(&*current.fields.action, "otppin=2");
        assert!(matches!(update(&mut state, &expected, None), Ok(PolicyUpdateOutcome::Conflict(Some(_)))));
        assert!(stored(&state).contains("otppin=2") && state.time() >= time);
        let expected = stored(&state);
        assert!(matches!(update(&mut state, &expected, None), Ok(PolicyUpdateOutcome::Done)));
        assert!(matches!(update(&mut state, &expected, None), Ok(PolicyUpdateOutcome::Conflict(None))));
    }

    #[test]
    fn update_cannot_lock_out_all_administrators() {
        let mut state = as_root();
        let refused = update(&mut state, "", Some(policy("system", "*", "ghost"))).unwrap_err();
        assert!(refused.to_string().contains("currently allowed: every administrator"), "{refused}");
        assert!(!exists(&state, &Key::Policy(PolicyName::from("p"))));
        assert!(matches!(
            update(&mut state, "", Some(policy("system", "*", "root"))),
            Ok(PolicyUpdateOutcome::Done)
        ));
        let expected = stored(&state);
        let refused = update(&mut state, &expected, Some(policy("system", "*", "ghost"))).unwrap_err();
        assert!(refused.to_string().contains("currently allowed: root"), "{refused}");
        assert!(
            matches!(update(&mut state, &expected, None), Ok(PolicyUpdateOutcome::Done)),
            "without a policy, all administrators have access"
        );
        add_policy(&mut state, "a", "admin", "*", "*");
        add_policy_for(&mut state, "r", "system", "read", "root");
    }
}
