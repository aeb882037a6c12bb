//! Detects pairing URLs that point to an endpoint that the app cannot use.

use crate::decision::Refusal;

/// The pairing endpoint for LinOTP's app.
pub(in crate::token) const LINOTP_PAIRING_PATH: &str = "/validate/pair";
/// The only endpoint that the privacyIDEA Authenticator uses.
pub(in crate::token) const PRIVACYIDEA_PAIRING: &str = "/ttype/push";
pub(in crate::token) const QR_RESPONSE_PATH: &str = "/validate/check_t";

/// The endpoints that are likely to be entered as a callback URL.
const KNOWN_ENDPOINTS: [&str; 9] = [
    LINOTP_PAIRING_PATH,
    PRIVACYIDEA_PAIRING,
    "/validate/accept_transaction",
    "/validate/reject_transaction",
    "/validate/check",
    "/validate/check_s",
    QR_RESPONSE_PATH,
    "/validate/check_status",
    "/validate/simplecheck",
];

/// Fails if `url` names a known endpoint other than `expected`. Unknown paths are allowed, because a reverse proxy may
/// rewrite them.
pub(in crate::token) fn check(action: &str, url: Option<&str>, expected: &str) -> Result<(), Refusal> {
    let without_query = url.and_then(|url| url.split(['?', '#']).next()).unwrap_or_default();
    let normalized = without_query.trim_end_matches('/').to_ascii_lowercase();
    match KNOWN_ENDPOINTS.into_iter().find(|endpoint| normalized.ends_with(endpoint)) {
        Some(found) if found != expected => Err(Refusal::Conflict(format!(
            "policy action {action}: this token's app must pair at {expected}, but the URL points to {found}"
        ).into())),
        Some(_) | None => Ok(()),
    }
}
