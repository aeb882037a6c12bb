//! Detects policy changes that would leave no administrator able to change the configuration.

use tessera_texts::{Label, msg};

use super::scope::Scope;
use super::set::Policy;

/// Returns the reason if a change to a system policy could lock administrators out.
///
/// `changed` is the policy being written or deleted, and `others` are all remaining policies.
pub fn lockout_risk<'a, P: Iterator<Item = &'a Policy>>(
    others: P,
    changed: &'a Policy,
    is_save: bool,
) -> Option<Label> {
    let is_system = |policy: &Policy| policy.scope == Some(Scope::System);
    let may_write =
        |policy: &Policy| policy.fields.action.split(',').any(|item| matches!(item.trim(), "write" | "*"));
    let remaining = others.chain(is_save.then_some(changed));
    let mut active = remaining.filter(|policy| is_system(policy) && policy.fields.active).peekable();
    if active.peek().is_some() && !active.any(may_write) {
        return Some(msg::error_no_active_system_policy);
    }
    if !is_system(changed) {
        return None;
    }
    if changed.fields.realm.trim().is_empty() {
        return Some(msg::error_policy_no_realm);
    }
    changed.fields.user.trim().is_empty().then_some(msg::error_policy_no_user)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::record::PolicyV1;
    use crate::user::PolicyName;

    fn policy(name: &str, scope: &str, action: &str, user: &str, active: &str) -> Policy {
        let record = PolicyV1 {
            active: active.into(),
            scope: scope.into(),
            action: action.into(),
            realm: "*".into(),
            user: user.into(),
            ..PolicyV1::default()
        };
        Policy::compile(PolicyName::from(name), Arc::new(record))
    }

    #[test]
    fn detects_lockout() {
        let writer = policy("w", "system", "read, write", "admin", "True");
        let all = policy("w", "system", "*", "admin", "");
        let reader = policy("r", "system", "read", "bob", "True");
        let inactive = policy("w", "system", "write", "admin", "False");
        let other = policy("o", "admin", "*", "bob", "True");
        let no_user = policy("n", "system", "write", "", "False");
        for (others, changed, remains, expected) in [
            (vec![], &reader, true, Some(msg::error_no_active_system_policy)),
            (vec![], &writer, true, None),
            (vec![], &all, true, None),
            (vec![&writer], &reader, true, None),
            (vec![&inactive], &reader, true, Some(msg::error_no_active_system_policy)),
            (vec![&reader], &writer, false, Some(msg::error_no_active_system_policy)),
            (vec![&reader], &inactive, true, Some(msg::error_no_active_system_policy)),
            (vec![&other], &writer, false, None),
            (vec![], &writer, false, None),
            (vec![&writer], &no_user, true, Some(msg::error_policy_no_user)),
            (vec![], &no_user, false, Some(msg::error_policy_no_user)),
            (vec![&reader], &other, true, Some(msg::error_no_active_system_policy)),
            (vec![], &other, true, None),
        ] {
            let reason = lockout_risk(others.iter().copied(), changed, remains);
            assert_eq!(reason, expected, "{} {}", changed.fields.action, changed.fields.user);
        }
        let mut no_realm = writer;
        no_realm.fields.realm = " ".into();
        assert_eq!(lockout_risk([].iter().copied(), &no_realm, true), Some(msg::error_policy_no_realm));
    }
}
