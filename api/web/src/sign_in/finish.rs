//! Starts an administrator's session at the end of their sign-in.

use tessera_api_http::auth::jwt::{Claims, InvalidToken};
use tessera_api_http::auth::session::{self, IssuedSession};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::admins::session::AuthenticatedAdmin;
use tessera_core::decide::oidc::browser::BrowserSessions;

pub(super) async fn start_admin_session(
    call: &Call,
    admin: &AuthenticatedAdmin,
    next: &str,
) -> Result<Reply, Failure> {
    let (node, lifetime) = (&call.shared.node, call.shared.settings.lifetime());
    let issued = session::begin(&*node.store().view(), &node.keyring(), admin, node.store().now(), lifetime);
    replace_session(call, issued.map(|(issued, _)| issued), next).await
}

/// Turns the proof of the password into a session, which stays bound to that password.
pub(super) async fn promote_proof(call: &Call, claims: &Claims, next: &str) -> Result<Reply, Failure> {
    let (node, lifetime) = (&call.shared.node, call.shared.settings.lifetime());
    let issued = session::renew(&*node.store().view(), &node.keyring(), claims, node.store().now(), lifetime);
    replace_session(call, issued, next).await
}

/// Ends the session whose cookie the new one overwrites, because no sign-out could find it later.
async fn replace_session(
    call: &Call,
    issued: Result<IssuedSession, InvalidToken>,
    next: &str,
) -> Result<Reply, Failure> {
    let node = &call.shared.node;
    let names = session::names(&*node.store().view(), &node.keyring());
    let (Ok(issued), Ok(names)) = (issued, names) else { return Ok(Reply::unavailable()) };
    // A repeated last step yields the same session again.
    let admin = call.browser_sessions().admin.filter(|(_, previous)| previous.jti != issued.id);
    if admin.is_some() {
        call.run_as_action("admin/logout", BrowserSessions { admin, ..BrowserSessions::default() }).await?;
    }
    Ok(call.shared.settings.cookie_options().set(see_other(next), &names, &issued.token, &issued.csrf))
}
