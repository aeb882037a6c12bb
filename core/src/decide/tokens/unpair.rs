//! `admin/unpair`: unpairs a token from the app that holds its key.

use crate::decide::prelude::*;
use crate::decide::rights::require_permission_for_selection;
use crate::decide::rights::token_selection::{Selection, audit_tokens};
use crate::policy::catalogue::admin;

/// Unpairs a token. The selection must match exactly one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unpair {
    pub selection: Selection,
}

impl Request for Unpair {
    type Reply = ();
    /// A read barrier is needed because a wildcard serial requires scanning the tokens.
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let selected = self.selection.resolve(cx)?;
        require_permission_for_selection(cx, &admin::UNPAIR, &self.selection, &selected)?;
        let [serial] = selected.serials.as_slice() else {
            let text = format!("expected exactly one token, but {} matched", selected.serials.len());
            return Err(Refusal::Invalid(text.into()).into());
        };
        let token = cx.view.token(serial).ok_or_else(|| Refusal::UnknownSerial(serial.to_string()))?;
        let rules = token.token_type.rules();
        let token_type = rules.profile().name;
        let Some(unpaired) = rules.unpair(&token) else {
            return Err(Refusal::Unsupported { operation: "unpair", token_type }.into());
        };
        audit_tokens(cx, std::slice::from_ref(serial))?;
        cx.view.put_token(serial, unpaired);
        cx.audit.success = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_token;
    use crate::decide::test_state::TestState;

    #[test]
    fn requires_exactly_one_pairable_token() {
        let mut state = TestState::with_users();
        for serial in ["A1", "A2"] {
            add_token(&mut state, serial, None, &[]);
        }
        let mut refused = |serial: &str| {
            state.run(&Unpair { selection: Selection::serial(serial) }).unwrap_err().to_string()
        };
        assert_eq!(refused("A1"), "unpair is not supported by tokens of type hmac");
        assert_eq!(refused("A*"), "expected exactly one token, but 2 matched");
        assert_eq!(refused("X"), "expected exactly one token, but 0 matched");
    }
}
