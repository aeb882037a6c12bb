//! Starts an administrator's session at the end of their sign-in.

use tessera_api_http::auth::jwt::Claims;
use tessera_api_http::auth::session;
use tessera_api_http::call::Call;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::admins::session::AuthenticatedAdmin;

pub(super) fn start_admin_session(call: &Call, admin: &AuthenticatedAdmin, next: &str) -> Reply {
    let shared = &call.shared;
    let (state, now) = (shared.node.store().view(), shared.node.store().now());
    match session::begin(&*state, &shared.node.keyring(), admin, now, shared.settings.lifetime()) {
        Ok((issued, names)) => {
            shared.settings.cookie_options().set(see_other(next), &names, &issued.token, &issued.csrf)
        }
        Err(_) => Reply::unavailable(),
    }
}

/// Turns the proof of the password into a session, which stays bound to that password.
pub(super) fn promote_proof(call: &Call, claims: &Claims, next: &str) -> Reply {
    let shared = &call.shared;
    let (state, keyring) = (shared.node.store().view(), shared.node.keyring());
    let issued =
        session::renew(&*state, &keyring, claims, shared.node.store().now(), shared.settings.lifetime());
    match (issued, session::names(&*state, &keyring)) {
        (Ok(issued), Ok(names)) => {
            shared.settings.cookie_options().set(see_other(next), &names, &issued.token, &issued.csrf)
        }
        (Err(_), _) | (_, Err(_)) => Reply::unavailable(),
    }
}
