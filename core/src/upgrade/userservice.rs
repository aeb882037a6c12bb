//! Lets users present a second factor to `/userservice`, where `security.userservice_factor` was off and it needed none.
//!
//! Up to 0.4.0, the password alone also opened self-service wherever `mfa_login` was off. LinOTP's clients may rely on
//! that, so the users of such a policy get `mfa_login=false`, which 0.4.0 ignores.

use std::sync::Arc;

use super::batch::Batch;
use super::switches::was_off;
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decision::Stop;
use crate::policy::step_up::{Addition, password_policy, verify_policy};
use crate::record::{Key, key};
use crate::state::StateRead;

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    if was_off(state, "security.userservice_factor") { find_policies(state) } else { Vec::new() }
}

pub(super) fn find_policies(state: &dyn StateRead) -> Vec<Key> {
    Configuration::load(state).policies.iter().map(|policy| Key::Policy(policy.name.clone())).collect()
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    add(cx, batch, verify_policy)
}

pub(super) fn keep_passwords(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    add(cx, batch, password_policy)
}

fn add(cx: &mut Context<'_>, batch: &Batch, addition: Addition) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let all: Vec<_> = configuration.policies.iter().map(Arc::as_ref).collect();
    for policy in all.iter().filter(|policy| batch.keys.contains(&Key::Policy(policy.name.clone()))) {
        if let Some((name, record)) = addition(policy, &all) {
            cx.view.put(key::Policy(name.as_str().into()), record);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_policy;
    use crate::decide::test_state::TestState;
    use crate::upgrade::progress::Complete;

    #[test]
    fn users_who_could_make_changes_with_a_password_may_verify_a_token() {
        for (setting, is_converted, expected) in
            [(None, false, 1), (Some("False"), false, 1), (Some("True"), false, 0), (None, true, 0)]
        {
            let mut state = TestState::with_users();
            state.delete(Key::Upgrades);
            add_policy(&mut state, "change", "selfservice", "enrollHMAC, history", "corp");
            add_policy(&mut state, "look", "selfservice", "history, !delete", "lab");
            add_policy(&mut state, "has_it", "selfservice", "delete, verify", "*");
            if let Some(value) = setting {
                state.set("security.userservice_factor", value);
            }
            if is_converted {
                state.run(&Complete("switches")).unwrap();
            }
            assert_eq!(
                [(); 2].map(|()| state.run(&Batch::new(convert, find(&state))).unwrap().0),
                [expected, 0]
            );
            let configuration = Configuration::load(&state);
            let added = configuration.policies.get(&"change_verify".into());
            let added = added.map(|policy| (&*policy.record.action, &*policy.record.realm));
            assert_eq!(added, (expected == 1).then_some(("verify", "corp")));
        }
    }
}
