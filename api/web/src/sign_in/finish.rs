//! Starts an administrator's session at the end of their sign-in.

use tessera_api_http::auth::jwt::Claims;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::oidc::browser::BrowserSessions;

/// Also ends the session whose cookie the new one overwrites, because no sign-out could find it later.
pub(super) async fn start_admin_session(call: &Call, claims: &Claims, next: &str) -> Result<Reply, Failure> {
    let reply = call.begin_admin_session(claims, |_| see_other(next)).await?;
    // A repeated last step yields the same session again.
    let admin = call.browser_sessions().admin.filter(|(_, previous)| previous.id != claims.jti);
    if admin.is_some() {
        call.run_as_action("admin/logout", BrowserSessions { admin, ..BrowserSessions::default() }).await?;
    }
    Ok(reply)
}
