//! `/oidc/userinfo`, with the errors of RFC 6750.

use http::header::WWW_AUTHENTICATE;
use http::{HeaderValue, StatusCode};
use tessera_core::decide::oidc::claims::GetUserInfo;

use super::protocol::{OauthError, authorization};
use crate::prelude::*;

const INVALID_TOKEN: OauthError =
    OauthError::new("invalid_token", "the access token is unknown, expired or revoked")
        .with_challenge(StatusCode::UNAUTHORIZED, "Bearer error=\"invalid_token\"");

pub(crate) const USERINFO: Doc = Doc::new(
    "Returns the claims about the user of an OpenID Connect access token.",
    &[bare_json::<OauthError>(), bare_json::<JsonObject>()],
)
.notes(
    "Always returns `sub`. The scope `profile` adds `preferred_username`, `name`, `given_name` and `family_name`, \
     `email` adds `email` and `email_verified`, and `groups` adds `groups`. The ID token has the same claims.",
)
.with_params(&[&[optional("access_token", Secret, "instead of the header; only in the body of a POST")]])
.statuses(&[
    (400, "The request has a token in its URL, or several tokens."),
    (401, "The access token is missing or invalid, or the user no longer has access."),
    (503, "The cluster or a directory is unavailable."),
]);

pub(crate) async fn userinfo(call: Call) -> Result<Reply, Failure> {
    Ok(claims(&call).await.unwrap_or_else(OauthError::reply))
}

async fn claims(call: &Call) -> Result<Reply, OauthError> {
    let malformed =
        |error: OauthError| error.with_challenge(StatusCode::BAD_REQUEST, "Bearer error=\"invalid_request\"");
    let token =
        match (authorization(call, "Bearer").map_err(malformed)?, call.params.non_empty("access_token")) {
            (Some(token), None) | (None, Some(token)) => SecretText::new(token.to_owned()),
            (Some(_), Some(_)) => {
                return Err(malformed(OauthError::invalid_request("send the access token only once")));
            }
            // A request without credentials gets no error code.
            (None, None) => {
                let reply = Reply::bare_json(&serde_json::Map::new()).status(StatusCode::UNAUTHORIZED);
                let challenge = HeaderValue::from_static("Bearer realm=\"Tessera\"");
                return Ok(reply.outcome(ReplyOutcome::Refused).header(WWW_AUTHENTICATE, challenge));
            }
        };
    Ok(Reply::bare_json(&call.run(GetUserInfo(token)).await?.ok_or(INVALID_TOKEN)?))
}
