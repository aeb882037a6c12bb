//! Only a form may do anything.

use tessera_core::secret::equal;

use crate::call::Call;

/// Whether one of our forms sent the request. It has the session's secret, which no link has: whoever follows one from an
/// e-mail must not delete a token by that.
pub fn has_valid_token(call: &Call) -> bool {
    let sent = call.params.control().csrf_token.as_deref().unwrap_or_default();
    let expected = call.session.as_ref().map(|session| session.claims.csrf.as_str()).unwrap_or_default();
    !expected.is_empty() && equal(sent.as_bytes(), expected.as_bytes())
}

/// The call of a page as its handler gets it: with an action only if a form sent it.
pub(crate) fn strip_forged_action(mut call: Call) -> Call {
    if !has_valid_token(&call) {
        drop(call.params.take_secret("action"));
    }
    call
}
