//! `ANY /admin/logout`.

use tessera_api_http::auth::cookie;
use tessera_api_http::auth::session::Session;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Message, Reply};
use tessera_core::decide::admins::stored_session::EndSession;
use tessera_core::decision::Refusal;

pub(crate) const LOGOUT: Doc =
    Doc::new("Ends the session on all nodes.", &[value_with_detail::<bool, Message>()])
        .differs_from_linotp("Renewed copies of the session cookie become invalid too.");

pub(crate) async fn logout(mut call: Call) -> Result<Reply, Failure> {
    // A browser sends the cookie along when another site links here.
    if call.headers.get("sec-fetch-site").is_some_and(|site| site == "cross-site") {
        return Err(Refusal::Denied("another site cannot end the session".into()).into());
    }
    let reply = reply::success(true, 1, Some(Message::new("Logout successful")));
    // An API key has no session.
    let Some(Session { claims, names, .. }) = call.session.take() else { return Ok(reply) };
    call.run(EndSession(claims.jti)).await?;
    Ok(cookie::clear(reply, &names))
}
