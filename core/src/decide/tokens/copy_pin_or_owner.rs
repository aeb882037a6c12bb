//! `admin/copyTokenPin` and `admin/copyTokenUser`: copy the PIN or the owner of one token to another.

use super::losttoken::copy_pin;
use crate::decide::prelude::*;
use crate::decide::rights::require_permission_for_tokens;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::stored::tokens::change_token;
use crate::policy::catalogue::{Action, admin};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopyParams {
    pub from: Option<String>,
    pub to: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopyPin(pub CopyParams);

/// Copies one token's owner and realms to another token. Requires permission in each realm that is added or removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopyUser(pub CopyParams);

impl CopyParams {
    /// Returns both serials after checking that the tokens exist and that the caller may manage them.
    fn serials(&self, cx: &mut Context<'_>, right: &Action<bool>) -> Result<[Serial; 2], Stop> {
        let from = required(self.from.as_deref(), "from")?;
        let to = required(self.to.as_deref(), "to")?;
        let serials = [Serial::from(from), Serial::from(to)];
        require_permission_for_tokens(cx, right, &serials)?;
        for serial in &serials {
            cx.existing_token(serial)?;
        }
        audit_tokens(cx, &serials)?;
        Ok(serials)
    }
}

impl Request for CopyPin {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let [from, to] = self.0.serials(cx, &admin::COPY_TOKEN_PIN)?;
        let source = cx.existing_token(&from)?;
        let pin = copy_pin(cx, &from, &source, &to)?;
        change_token(cx, &to, |token| token.pin = pin);
        cx.audit.success = true;
        Ok(())
    }
}

impl Request for CopyUser {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let [from, to] = self.0.serials(cx, &admin::COPY_TOKEN_USER)?;
        let source = cx.existing_token(&from)?;
        cx.intent = Intent::AllRealms;
        change_token(cx, &to, |token| {
            token.owner.clone_from(&source.owner);
            token.realms.clone_from(&source.realms);
        });
        cx.audit.success = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token, root_admin};
    use crate::decide::test_state::TestState;
    use crate::decision::Refusal;
    use crate::secret::SecretText;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
        add_token(&mut state, "H2", None, &[]);
        state
    }

    fn pair(from: &str, to: &str) -> CopyParams {
        CopyParams { from: Some(from.to_owned()), to: Some(to.to_owned()) }
    }

    #[test]
    fn copies_owner_and_realms() {
        let mut state = state();
        state.run(&CopyUser(pair("H1", "H2"))).unwrap();
        let (from, to) = (state.token("H1"), state.token("H2"));
        assert!(to.owner.is_some());
        assert_eq!((&to.owner, &to.realms), (&from.owner, &from.realms));
        assert_eq!(&*state.last_audit().serial, "H1 H2");
        add_token(&mut state, "H3", None, &[]);
        state.run(&CopyUser(pair("H3", "H2"))).unwrap();
        assert_eq!((&state.token("H2").owner, state.token("H2").realms.len()), (&None, 0));
    }

    #[test]
    fn copy_requires_permission_in_all_affected_realms() {
        let mut state = state();
        state.caller.administrator = Some(root_admin());
        add_token(&mut state, "BOTH", None, &["corp", "lab"]);
        add_token(&mut state, "H3", None, &["corp"]);
        add_policy(&mut state, "p", "admin", "copytokenuser", "corp");
        for (from, to) in [("H1", "BOTH"), ("BOTH", "H1")] {
            let refusal = format!(
                "you do not have the 'copytokenuser' permission for realm lab, where token {to} is valid"
            );
            assert_eq!(
                state.run(&CopyUser(pair(from, to))),
                Err(Refusal::NotAllowed(refusal.into())),
                "{from} to {to}"
            );
        }
        assert_eq!(state.run(&CopyUser(pair("H1", "H3"))), Ok(()));
        add_policy(&mut state, "p", "admin", "copytokenuser", "corp, lab");
        assert_eq!(state.run(&CopyUser(pair("H1", "BOTH"))), Ok(()));
        assert_eq!(state.token("BOTH").realms, state.token("H1").realms);
    }

    #[test]
    fn copies_the_pin() {
        let mut state = state();
        let pin = SecretText::from("1234");
        let set = super::super::lifecycle::Unassign { serial: Some("H1".to_owned()), pin: Some(pin) };
        state.run(&set).unwrap();
        assert_ne!(state.token("H1").pin, state.token("H2").pin);
        state.run(&CopyPin(pair("H1", "H2"))).unwrap();
        assert_eq!(state.token("H1").pin, state.token("H2").pin);
    }

    #[test]
    fn both_tokens_must_exist() {
        let unknown = |serial: &str| Err(Refusal::UnknownSerial(serial.to_owned()));
        assert_eq!(state().run(&CopyPin(pair("H9", "H2"))), unknown("H9"));
        assert_eq!(state().run(&CopyUser(pair("H1", "H9"))), unknown("H9"));
        assert_eq!(state().run(&CopyUser(pair("H1", ""))), Err(Refusal::MissingParameter("to")));
        assert_eq!(state().run(&CopyPin(CopyParams::default())), Err(Refusal::MissingParameter("from")));
    }
}
