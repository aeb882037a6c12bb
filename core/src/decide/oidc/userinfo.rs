//! The `UserInfo` endpoint.

use super::claims::UserClaims;
use super::session::OidcSession;
use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::secret::{SecretText, constant_time_eq};

/// Returns the current claims for an access token, or `None` if it is not valid.
#[derive(Clone, Debug)]
pub struct GetUserInfo(pub SecretText);

impl Request for GetUserInfo {
    type Reply = Option<UserClaims>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let Some((session, hash)) = OidcSession::find(cx, self.0.expose()) else { return Ok(None) };
        let Some(authorization) = session.record.authorizations.iter().find(|found| {
            found.access_token_hash.is_some_and(|own| constant_time_eq(&own, &hash))
                && cx.facts.now < found.expires_at
        }) else {
            return Ok(None);
        };
        let configuration = cx.view.configuration();
        let Some(application) = configuration
            .oidc_application(authorization.application.as_str())
            .filter(|found| found.oidc().is_some_and(|client| client.instance == authorization.instance))
        else {
            return Ok(None);
        };
        let Some(user) = session.recheck(cx, application)? else { return Ok(None) };
        UserClaims::read(cx, application, &user, &session.proof, authorization.scopes).map(Some)
    }
}
