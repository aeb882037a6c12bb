//! CSRF protection for pages: only form submissions may trigger actions.

use tessera_core::secret::constant_time_eq;

use crate::call::Call;

/// Returns true if the request carries the session's CSRF token. Links never include the CSRF token, so following a
/// link in an email cannot delete an OTP token.
pub fn has_valid_token(call: &Call) -> bool {
    let submitted = call.params.control().csrf_token.as_deref().unwrap_or_default();
    let expected = call.session.as_ref().map(|session| session.claims.csrf.as_str()).unwrap_or_default();
    !expected.is_empty() && constant_time_eq(submitted.as_bytes(), expected.as_bytes())
}

/// Removes the `action` parameter unless the CSRF token is valid.
pub(crate) fn strip_forged_action(mut call: Call) -> Call {
    if !has_valid_token(&call) {
        call.params.remove("action");
    }
    call
}
