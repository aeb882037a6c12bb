//! `/manage/logout`.

use tessera_api_http::auth::cookie;
use tessera_api_http::auth::session::Session;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::admins::session::RevokeSession;

/// `POST /manage/logout`.
pub(crate) async fn logout(mut call: Call) -> Result<Reply, Failure> {
    let reply = see_other("/manage/login");
    let Some(Session { claims, names, .. }) = call.session.take() else { return Ok(reply) };
    let expires_at = claims.latest_expiry(call.shared.node.store().now(), call.shared.settings.lifetime());
    call.run_as_action("admin/logout", RevokeSession { jti: claims.jti, expires_at }).await?;
    Ok(cookie::clear(reply, &names))
}
