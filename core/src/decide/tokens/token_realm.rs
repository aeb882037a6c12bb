//! `admin/tokenrealm`: sets the realms of a token.

use super::undo_journal;
use crate::decide::directory::user::{UserParams, queue_key};
use crate::decide::enrollment::policies::{EnrollmentScope, check_realm_limits};
use crate::decide::prelude::*;
use crate::decide::rights::permitted_token;
use crate::decide::stored::tokens::change_token;
use crate::policy::NO_REALM;
use crate::policy::catalogue::admin;
use crate::record::UndoAction;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetTokenRealms {
    pub serial: Option<String>,
    /// Comma-separated realm names, or empty to clear the realms. Unknown realms are ignored.
    pub realms: Option<String>,
}

impl Request for SetTokenRealms {
    type Reply = ();

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&UserParams::default(), self.serial.as_deref()))
    }

    /// Requires permission in all of the token's old and new realms. A token without a realm is valid everywhere, so
    /// that case requires permission in all realms.
    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let serial = Serial::from(required(self.serial.as_deref(), "serial")?);
        let requested = self.realms.as_deref().ok_or(Refusal::MissingParameter("realms"))?;
        let configuration = cx.view.configuration();
        let mut realms: Vec<RealmName> =
            requested.split(',').map(|name| configuration.canonical_realm(name)).collect();
        realms.retain(|realm| configuration.realms.contains_key(realm));
        realms.sort_unstable();
        realms.dedup();
        let token = permitted_token(cx, &admin::MANAGE_TOKEN, &serial)?;
        // A misspelled realm must not mean all realms.
        let means_all = requested.split(',').all(|name| matches!(name.trim(), "" | "*" | NO_REALM));
        let names: Vec<&str> = realms.iter().map(RealmName::as_str).collect();
        cx.audit.realm = names.join(",").into();
        if token.active {
            let added_realms: Vec<RealmName> =
                realms.iter().filter(|realm| !token.realms.contains(realm)).cloned().collect();
            let scope = EnrollmentScope::for_token(cx, &token)?;
            check_realm_limits(cx, &scope, &BTreeSet::from([serial.clone()]), &added_realms)?;
        }
        cx.intent = if means_all && realms.is_empty() { Intent::AllRealms } else { Intent::Removal };
        change_token(cx, &serial, |token| token.realms = realms);
        undo_journal::record(cx, UndoAction::SetRealms);
        cx.audit.success = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token, root_admin};
    use crate::decide::test_state::TestState;

    fn set_realms_request(serial: &str, realms: &str) -> SetTokenRealms {
        SetTokenRealms { serial: Some(serial.to_owned()), realms: Some(realms.to_owned()) }
    }

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        state
    }

    #[track_caller]
    fn check(state: &TestState, expected: &[&str]) {
        let realms = state.token("A1").realms.clone();
        assert_eq!(realms.iter().map(RealmName::as_str).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn realms_are_replaced() {
        let mut state = state();
        assert_eq!(state.run(&set_realms_request("A1", "LAB, corp,nowhere")), Ok(()));
        check(&state, &["corp", "lab"]);
        assert_eq!(state.run(&set_realms_request("A1", "")), Ok(()));
        check(&state, &[]);
        assert_eq!(state.run(&set_realms_request("X", "lab")), Err(Refusal::UnknownSerial("X".into())));
        let missing = SetTokenRealms { realms: None, ..set_realms_request("A1", "") };
        assert_eq!(state.run(&missing), Err(Refusal::MissingParameter("realms")));
    }

    #[test]
    fn requires_permission_in_old_and_new_realms() {
        let mut state = state();
        state.caller.administrator = Some(root_admin());
        add_policy(&mut state, "p", "admin", "manageToken", "corp");
        let is_denied = |result| matches!(result, Err(Refusal::NotAllowed(_)));
        assert!(is_denied(state.run(&set_realms_request("A1", "corp,lab"))));
        assert_eq!(state.run(&set_realms_request("A1", "corp")), Ok(()));
        add_policy(&mut state, "p", "admin", "manageToken", "lab");
        assert!(is_denied(state.run(&set_realms_request("A1", "lab"))));
        add_policy(&mut state, "p", "admin", "manageToken", "corp, lab");
        assert_eq!(state.run(&set_realms_request("A1", "lab")), Ok(()));
        add_token(&mut state, "A1", None, &[]);
        assert!(
            is_denied(state.run(&set_realms_request("A1", "lab"))),
            "a token without a realm requires permission in all realms"
        );
    }
}
