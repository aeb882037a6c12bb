//! `/oidc/token`.

use http::header::PRAGMA;
use http::{HeaderValue, StatusCode};
use tessera_api_http::params::decode_again;
use tessera_core::decide::oidc::issue::{IssuedTokens, TokenClient, TokenError};
use tessera_core::decide::oidc::redeem::RedeemCode;
use tessera_core::decide::oidc::refresh::Refresh;
use tessera_core::decide::system::doctor::FaultKind;
use zeroize::Zeroizing;

use super::protocol::{OauthError, authorization};
use crate::prelude::*;

const CODE_GRANT: &str = "authorization_code";
const REFRESH_GRANT: &str = "refresh_token";

const INVALID_CLIENT: OauthError = OauthError::new("invalid_client", "client authentication failed")
    .with_challenge(StatusCode::UNAUTHORIZED, "Basic realm=\"Tessera\"");

pub(crate) const TOKEN: Doc = Doc::new(
    "Exchanges an OpenID Connect authorization code or refresh token for tokens.",
    &[bare_json::<OidcTokens<'static>>(), bare_json::<OauthError>()],
)
.notes("Takes no credentials in the URL. A code works once, and a second attempt revokes its tokens.")
.with_params(&[&[
    required("grant_type", OneOf(&[CODE_GRANT, REFRESH_GRANT]), "the grant type"),
    optional("code", Secret, "for `authorization_code`: the code from the redirect"),
    optional("redirect_uri", Text, "for `authorization_code`: as in the authorization request"),
    optional("refresh_token", Secret, "for `refresh_token`: the newest one"),
    optional("scope", Text, "for `refresh_token`: some of the granted scopes, to get only those"),
    optional("code_verifier", Secret, "if and only if the authorization request had a `code_challenge`"),
    optional("client_id", Text, "the application's name, unless HTTP Basic authentication is used"),
    optional("client_secret", Secret, "unless the client is public or uses HTTP Basic authentication"),
]])
.statuses(&[
    (400, "The request, code or refresh token is invalid."),
    (401, "Client authentication failed. The audit log has the reason."),
    (503, "The cluster or a directory is unavailable."),
]);

#[derive(Serialize, JsonSchema)]
struct OidcTokens<'a> {
    access_token: &'a str,
    token_type: &'static str,
    /// The access token's lifetime in seconds.
    expires_in: u64,
    scope: String,
    id_token: &'a str,
    /// Only if the application has refresh tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    refresh_token: Option<&'a str>,
}

pub(crate) async fn token(call: Call) -> Result<Reply, Failure> {
    let reply = redeem(&call).await.unwrap_or_else(OauthError::reply);
    Ok(reply.header(PRAGMA, HeaderValue::from_static("no-cache")))
}

async fn redeem(call: &Call) -> Result<Reply, OauthError> {
    let (client, grant) = parse(call)?;
    // First, so that nothing is used up without a key to sign with.
    let (signer, application) = (call.shared.node.signer(client.algorithm).await?, client.id.clone());
    let result = match grant {
        Grant::Code { code, redirect_uri, code_verifier } => {
            call.run(RedeemCode { client, code, redirect_uri, code_verifier }).await
        }
        Grant::Refresh(token) => {
            call.run(Refresh { client, token, scope: call.params.non_empty("scope").map(str::to_owned) })
                .await
        }
    };
    track(call, &application, &result);
    let IssuedTokens { access_token, refresh_token, expires_in, scopes, claims } =
        result?.map_err(|error| match error {
            TokenError::InvalidClient { .. } => INVALID_CLIENT,
            TokenError::InvalidGrant(reason) => OauthError::new("invalid_grant", reason),
        })?;
    let id_token = signer.sign(claims).await?;
    let names =
        [("openid", true), ("profile", scopes.profile), ("email", scopes.email), ("groups", scopes.groups)];
    let granted: Vec<_> =
        names.into_iter().filter_map(|(name, is_granted)| is_granted.then_some(name)).collect();
    Ok(Reply::bare_json(&OidcTokens {
        access_token: access_token.expose(),
        token_type: "Bearer",
        expires_in,
        scope: granted.join(" "),
        id_token: &id_token,
        refresh_token: refresh_token.as_ref().map(SecretText::expose),
    }))
}

/// Tells the doctor about failures that only an operator can mend.
fn track(call: &Call, application: &str, result: &Result<Result<IssuedTokens, TokenError>, Failure>) {
    let (faults, kind) = (call.shared.node.faults(), FaultKind::TokenRequests);
    match result {
        Ok(Ok(_)) => faults.clear(kind, application),
        Ok(Err(TokenError::InvalidClient { reason, has_grant: true })) => {
            faults.record(kind, application, reason);
        }
        Err(Failure::Refused { refusal, .. }) => faults.record(kind, application, &refusal.to_string()),
        Ok(Err(_)) | Err(_) => {}
    }
}

enum Grant {
    Code { code: SecretText, redirect_uri: String, code_verifier: Option<SecretText> },
    Refresh(SecretText),
}

fn parse(call: &Call) -> Result<(TokenClient, Grant), OauthError> {
    let basic =
        authorization(call, "Basic")?.map(|text| decode_basic(text).ok_or(INVALID_CLIENT)).transpose()?;
    let text = |name: &str| call.params.non_empty(name).map(str::to_owned);
    let require =
        |name: &str, problem: &'static str| text(name).ok_or_else(|| OauthError::invalid_request(problem));
    let grant_type = require("grant_type", "grant_type is missing")?;
    if ![CODE_GRANT, REFRESH_GRANT].contains(&grant_type.as_str()) {
        return Err(OauthError::new(
            "unsupported_grant_type",
            "only authorization_code and refresh_token are supported",
        ));
    }
    let (client_id, client_secret) =
        match (basic, text("client_id"), text("client_secret").map(SecretText::new)) {
            (None, id, secret) => (id.ok_or(INVALID_CLIENT)?, secret),
            (Some(basic), id, None) if id.as_ref().is_none_or(|id| *id == basic.0) => basic,
            (Some(_), ..) => {
                return Err(OauthError::invalid_request("use only one client authentication method"));
            }
        };
    let configuration = call.shared.node.configuration();
    let client = configuration.oidc_application(&client_id).and_then(|application| application.oidc());
    let grant = match grant_type == CODE_GRANT {
        true => Grant::Code {
            code: SecretText::new(require("code", "code is missing")?),
            redirect_uri: require("redirect_uri", "redirect_uri is missing")?,
            code_verifier: text("code_verifier").map(SecretText::new),
        },
        false => Grant::Refresh(SecretText::new(require("refresh_token", "refresh_token is missing")?)),
    };
    let algorithm = client.map(|client| client.algorithm).unwrap_or_default();
    Ok((TokenClient { id: client_id, secret: client_secret, algorithm }, grant))
}

/// Both parts are form-encoded (RFC 6749 section 2.3.1). Some public clients send an empty secret.
fn decode_basic(encoded: &str) -> Option<(String, Option<SecretText>)> {
    let bytes = Zeroizing::new(data_encoding::BASE64.decode(encoded.as_bytes()).ok()?);
    let (id, secret) = std::str::from_utf8(&bytes).ok()?.split_once(':')?;
    let secret = if secret.is_empty() { None } else { Some(decode_again(secret, true)?) };
    Some((decode_again(id, true)?.expose().to_owned(), secret))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn basic_credentials_are_form_decoded() {
        let decode = |text: &str| decode_basic(&data_encoding::BASE64.encode(text.as_bytes()));
        let (id, secret) = decode("my%2Dwiki:a%5Fb+c:d").unwrap();
        assert_eq!((id.as_str(), secret.unwrap().expose()), ("my-wiki", "a_b c:d"));
        assert!(decode("wiki:").unwrap().1.is_none());
        assert!(decode("wiki").is_none() && decode("wiki:%ff").is_none());
    }
}
