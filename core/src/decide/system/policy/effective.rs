//! A user's effective policy settings: for each action, the value from the most specific matching policy.

use crate::decide::directory::user::{UserParams, identify_user};
use crate::decide::policy_lookup::{PolicyTarget, subject};
use crate::decide::prelude::*;
use crate::policy::action_syntax::RawValue;
use crate::policy::catalogue::authorization::PRIORITY;
use crate::policy::masking::action_syntax;
use crate::policy::query::{Lookup, Precedence};
use crate::settings::masking::mask;
use crate::user::PolicyName;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GetEffectiveRules {
    pub user: UserParams,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EffectiveRule {
    pub scope: Scope,
    pub action: String,
    /// The value as written, `true` for a flag, or `false` for a prohibition.
    pub value: String,
    pub policy: PolicyName,
}

const SCOPES: [Scope; 4] =
    [Scope::Authentication, Scope::Authorization, Scope::Enrollment, Scope::Selfservice];

impl Request for GetEffectiveRules {
    /// Sorted by scope and action. Empty for an unknown user.
    type Reply = Vec<EffectiveRule>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<EffectiveRule>, Stop> {
        let Some(user) = identify_user(cx, &self.user)?.into_known_user()? else { return Ok(Vec::new()) };
        let configuration = cx.view.configuration();
        let subject = subject(cx, PolicyTarget::user(&user))?;
        let mut rules = Vec::new();
        for scope in SCOPES {
            let all = Lookup { precedence: Precedence::Lazy, ..Lookup::whole_scope(scope) };
            let mut action_names: BTreeSet<Box<str>> = BTreeSet::new();
            for found in configuration.policies.select(&all, &subject, cx)? {
                if let Ok(items) = found.policy.parsed_actions() {
                    action_names.extend(items.iter().map(|(key, _)| key.into()));
                }
            }
            action_names.remove(PRIORITY.name);
            for action in action_names {
                let found = configuration.policies.effective_value(scope, &action, &subject, cx)?;
                let Some((policy, value)) = found else { continue };
                let value = match value {
                    RawValue::Text(text) => mask(&text, action_syntax(&action)),
                    RawValue::On => "true".to_owned(),
                    RawValue::Off if policy.prohibits(&action) => "false".to_owned(),
                    RawValue::Off => continue,
                };
                rules.push(EffectiveRule {
                    scope,
                    action: action.to_string(),
                    value,
                    policy: policy.name.clone(),
                });
            }
        }
        Ok(rules)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_policy_for};
    use crate::decide::test_state::TestState;

    #[test]
    fn most_specific_policy_wins() {
        let mut state = TestState::with_users();
        add_policy(&mut state, "all", "authentication", "otppin=1, passthru", "*");
        add_policy(&mut state, "corp", "enrollment", "maxtoken=3", "corp");
        add_policy_for(&mut state, "alice", "authentication", "otppin=2, !passthru", "alice");
        let mut rules = |login: &str| {
            let found = state.run(&GetEffectiveRules { user: UserParams::login(login) }).unwrap();
            let text = |rule: &EffectiveRule| {
                format!("{} {}={} {}", rule.scope, rule.action, rule.value, rule.policy)
            };
            found.iter().map(text).collect::<Vec<_>>()
        };
        assert_eq!(
            rules("alice"),
            [
                "authentication otppin=2 alice",
                "authentication passthru=false alice",
                "enrollment maxtoken=3 corp"
            ]
        );
        let bob =
            ["authentication otppin=1 all", "authentication passthru=true all", "enrollment maxtoken=3 corp"];
        assert_eq!(rules("bob"), bob);
        assert_eq!(rules("nobody"), Vec::<String>::new());
    }
}
