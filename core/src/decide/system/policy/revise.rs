//! Compare-and-swap updates of a policy. They also fail if no administrator would be left who can edit policies.

use std::sync::Arc;

use super::writers::writers;
use super::{SetPolicy, Writer};
use crate::context::{Context, Request};
use crate::decide::stored::settings::stamp;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::SystemRight;
use crate::policy::exchange::export;
use crate::policy::{Policy, Scope};
use crate::user::PolicyName;

/// Updates or deletes a policy, provided that it has not changed since the caller read it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RevisePolicy {
    pub name: String,
    /// The policy as the caller read it, in [`export`] format. Empty if it did not exist.
    pub seen: String,
    /// The new policy, or `None` to delete it.
    pub becomes: Option<SetPolicy>,
}

#[derive(Clone, Debug)]
pub enum Revised {
    Done,
    /// The policy was modified or deleted concurrently, so nothing was written. Contains its current version.
    Overtaken(Option<Arc<Policy>>),
}

/// Compares ignoring line endings, which browsers rewrite.
fn is_same(one: &str, other: &str) -> bool {
    one.replace("\r\n", "\n") == other.replace("\r\n", "\n")
}

impl Request for RevisePolicy {
    type Reply = Revised;
    const RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Revised, Stop> {
        let mut writer = Writer::new(cx);
        let name = PolicyName::from(self.name.as_str());
        let now = writer.get(&name).cloned();
        if !is_same(&now.as_deref().map_or_else(String::new, |policy| export([policy])), &self.seen) {
            cx.note(&format!("policy {name} was modified concurrently"));
            return Ok(Revised::Overtaken(now));
        }
        match &self.becomes {
            Some(policy) => writer.write(cx, &self.name, policy.record(), false)?,
            None => {
                cx.note(&self.name);
                writer.delete(cx, &self.name, false)?;
            }
        }
        let changed = writer.changed.values().flatten().chain(&now);
        let decides_writers = changed.into_iter().any(|policy| policy.scope == Some(Scope::System));
        stamp(cx);
        if decides_writers {
            refuse_lockout(cx, &writer)?;
        }
        cx.audit.success = true;
        Ok(Revised::Done)
    }
}

/// Checks that an actual administrator keeps write access. [`super::SetPolicy`] only checks that some policy grants it.
fn refuse_lockout(cx: &mut Context<'_>, writer: &Writer) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let today = writers(cx)?;
    cx.view.suppose(Arc::new(configuration.supposing(&writer.changed)));
    let then = writers(cx)?;
    cx.view.suppose(configuration);
    if !then.is_nobody() {
        return Ok(());
    }
    let who = if today.everybody { "every administrator".to_owned() } else { today.names().join(", ") };
    Err(Refusal::Other(format!("no administrator would be able to change policies; currently allowed: {who}")).into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::{add_admins, add_policy, add_policy_for, exists, root};
    use crate::record::Key;
    use crate::state::StateRead as _;
    use crate::test_state::TestState;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_admins(&mut state);
        state.caller.administrator = Some(root());
        state
    }

    fn policy(scope: &str, action: &str, user: &str) -> SetPolicy {
        let some = |text: &str| Some(text.to_owned());
        SetPolicy {
            name: some("p"),
            scope: some(scope),
            action: some(action),
            user: some(user),
            realm: some("*"),
            ..SetPolicy::default()
        }
    }

    fn revise(state: &mut TestState, seen: &str, becomes: Option<SetPolicy>) -> Result<Revised, Refusal> {
        state.run(&RevisePolicy { name: "p".to_owned(), seen: seen.to_owned(), becomes })
    }

    fn stored(state: &TestState) -> String {
        let configuration = crate::configuration::Configuration::load(state);
        export(configuration.policies.iter().map(AsRef::as_ref))
    }

    #[test]
    fn the_second_of_two_changes_is_shown_the_first() {
        let mut state = state();
        let first = policy("authentication", "otppin=1", "*");
        assert!(matches!(revise(&mut state, "", Some(first.clone())), Ok(Revised::Done)));
        let seen = stored(&state);
        let overtaken = revise(&mut state, "", Some(first));
        assert!(matches!(overtaken, Ok(Revised::Overtaken(Some(_)))), "a new policy must not overwrite an existing one");
        let second = policy("authentication", "otppin=2", "*");
        assert!(matches!(revise(&mut state, &seen.replace('\n', "\r\n"), Some(second)), Ok(Revised::Done)));
        let time = state.time();
        let third = policy("authentication", "otppin=3", "*");
        let Ok(Revised::Overtaken(Some(now))) = revise(&mut state, &seen, Some(third)) else { panic!() };
        assert_eq!(&*now.fields.action, "otppin=2");
        assert!(matches!(revise(&mut state, &seen, None), Ok(Revised::Overtaken(Some(_)))));
        assert!(stored(&state).contains("otppin=2") && state.time() >= time);
        let seen = stored(&state);
        assert!(matches!(revise(&mut state, &seen, None), Ok(Revised::Done)));
        assert!(matches!(revise(&mut state, &seen, None), Ok(Revised::Overtaken(None))));
    }

    #[test]
    fn somebody_always_keeps_the_right_to_write() {
        let mut state = state();
        let refused = revise(&mut state, "", Some(policy("system", "*", "ghost"))).unwrap_err();
        assert!(refused.to_string().contains("currently allowed: every administrator"), "{refused}");
        assert!(!exists(&state, &Key::Policy(PolicyName::from("p"))));
        assert!(matches!(revise(&mut state, "", Some(policy("system", "*", "root"))), Ok(Revised::Done)));
        let seen = stored(&state);
        let refused = revise(&mut state, &seen, Some(policy("system", "*", "ghost"))).unwrap_err();
        assert!(refused.to_string().contains("currently allowed: root"), "{refused}");
        assert!(
            matches!(revise(&mut state, &seen, None), Ok(Revised::Done)),
            "without a policy, all administrators have access"
        );
        add_policy(&mut state, "a", "admin", "*", "*");
        add_policy_for(&mut state, "r", "system", "read", "root");
    }
}
