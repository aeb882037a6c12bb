//! What the grants of the token endpoint have in common: authenticating the client, and issuing its tokens.

use super::claims::{IdTokenClaims, UserClaims, authentication_methods};
use super::session::{OidcSession, hash};
use crate::audit::source::SourceNote;
use crate::configuration::application::{Application, hash_key};
use crate::decide::prelude::*;
use crate::decide::stored::sessions;
use crate::decision::LoginSubject;
use crate::record::{AuthorizationV1, OidcClientV1, ScopesV1, SigningAlgorithm};
use crate::text::base64url;

#[derive(Clone, Debug)]
pub struct TokenClient {
    pub id: String,
    pub secret: Option<SecretText>,
    /// The algorithm that the caller is ready to sign with. Nothing is used up if the client needs another.
    pub algorithm: SigningAlgorithm,
}

#[derive(Clone, Debug)]
pub struct IssuedTokens {
    pub access_token: SecretText,
    pub refresh_token: Option<SecretText>,
    pub expires_in: u64,
    pub scopes: ScopesV1,
    pub claims: IdTokenClaims,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenError {
    /// The reason is only for operators.
    InvalidClient {
        reason: &'static str,
        /// Whether the request had a valid code or refresh token. Anyone can send the others.
        has_grant: bool,
    },
    InvalidGrant(&'static str),
}

pub(super) type Issuance = Result<IssuedTokens, TokenError>;

/// An application, and its part for OpenID Connect.
pub(super) type Client<'a> = (&'a Arc<Application>, &'a OidcClientV1);

/// The same as for authorizations, which also write the session.
pub(super) fn queue_key(credential: &SecretText) -> Option<String> {
    credential.expose().split_once('.').map(|(session, _)| format!("o\0{session}"))
}

impl TokenClient {
    /// Runs a request. `find` locates its code or refresh token, and `exchange` gets that if the client is authentic.
    pub(super) fn serve<T>(
        &self,
        cx: &mut Context<'_>,
        find: impl FnOnce(&mut Context<'_>, Client<'_>) -> Result<(OidcSession, T), &'static str>,
        exchange: impl FnOnce(&mut Context<'_>, Client<'_>, OidcSession, T) -> Result<Issuance, Stop>,
    ) -> Result<Issuance, Stop> {
        let configuration = cx.view.configuration();
        let Some(client) =
            configuration.oidc_application(&self.id).and_then(|found| Some((found, found.oidc()?)))
        else {
            // The ID is not recorded, because it may be a misplaced secret.
            cx.note("unknown client ID");
            return Ok(Err(TokenError::InvalidClient { reason: "unknown client ID", has_grant: false }));
        };
        let found = find(cx, client).inspect(|(session, _)| sessions::audit_user(cx, &session.record.base));
        let result = match (self.objection(client), found) {
            (Some(reason), found) => Err(TokenError::InvalidClient { reason, has_grant: found.is_ok() }),
            (None, Err(reason)) => Err(TokenError::InvalidGrant(reason)),
            (None, Ok((session, found))) => exchange(cx, client, session, found)?,
        };
        cx.audit.success = result.is_ok();
        if let Err(TokenError::InvalidClient { reason, .. } | TokenError::InvalidGrant(reason)) = &result {
            cx.note(reason);
        }
        if cx.login.application().is_none() {
            cx.audit.info = SourceNote::prepend_application(client.0.name.as_str(), &cx.audit.info).into();
        }
        Ok(result)
    }

    fn objection(&self, (application, client): Client<'_>) -> Option<&'static str> {
        match &self.secret {
            None if !client.is_public => Some("missing client secret"),
            Some(_) if client.is_public => Some("a public client sent a client secret"),
            Some(secret) if !application.has_key(&hash_key(secret.expose())) => Some("wrong client secret"),
            None | Some(_) => None,
        }
    }

    /// Checks the user again, and saves the session with this access token in `authorization`.
    pub(super) fn issue(
        &self,
        cx: &mut Context<'_>,
        (application, client): Client<'_>,
        (mut session, mut authorization): (OidcSession, AuthorizationV1),
        (access_token, refresh_token): (SecretText, Option<SecretText>),
    ) -> Result<Issuance, Stop> {
        let Some(user) = session.recheck(cx, application)? else {
            return Ok(Err(TokenError::InvalidGrant("the user no longer has access")));
        };
        let (configuration, now) = (cx.view.configuration(), cx.facts.now);
        let Some(issuer) = configuration.oidc_issuer().filter(|_| client.algorithm == self.algorithm) else {
            return Err(
                Refusal::Unavailable("the public URL or the signing algorithm has changed".into()).into()
            );
        };
        let (scopes, expires_at) =
            (authorization.scopes, now.plus_seconds(client.options.token_lifetime().into()));
        let claims = IdTokenClaims {
            iss: issuer.to_owned(),
            aud: application.name.to_string(),
            iat: now.seconds(),
            exp: expires_at.seconds(),
            auth_time: session.proof.at.seconds(),
            amr: authentication_methods(&session.proof),
            sid: sid(cx, &session),
            at_hash: half_hash(access_token.expose()),
            nonce: authorization.nonce.take(),
            user: UserClaims::read(cx, application, &user, &session.proof, scopes)?,
        };
        authorization.access_token_hash = Some(hash(access_token.expose()));
        authorization.expires_at = expires_at.min(session.record.base.expires_at);
        let expires_in = authorization.expires_at.seconds().saturating_sub(now.seconds());
        session.record.authorizations.push(authorization);
        session.save(cx);
        // Exempts the write from the limit per address: one server redeems the codes of all its users.
        cx.subjects.insert(LoginSubject::User(user.owner.clone()));
        cx.verified_subject = Some(LoginSubject::User(user.owner));
        Ok(Ok(IssuedTokens { access_token, refresh_token, expires_in, scopes, claims }))
    }
}

/// Answers a second use, which shows that someone else has a copy.
pub(super) fn revoke(
    cx: &mut Context<'_>,
    mut session: OidcSession,
    code_hash: &[u8; 32],
    reason: &'static str,
) -> TokenError {
    cx.subjects.insert(LoginSubject::User(session.record.base.owner.clone()));
    session.revoke(code_hash);
    session.save(cx);
    TokenError::InvalidGrant(reason)
}

/// The `sid` of a session without a proof is a hash, which cannot be traced back.
fn sid(cx: &mut Context<'_>, session: &OidcSession) -> String {
    match sessions::proof(cx, &Key::Session(session.id.clone())) {
        Some(_) => session.id.to_string(),
        None => half_hash(&session.id),
    }
}

/// The construction of `at_hash`. Both signing algorithms use SHA-256.
fn half_hash(text: &str) -> String {
    base64url::encode(&hash(text)[..16])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_hash_follows_openid_connect_core_appendix_a() {
        assert_eq!(half_hash("jHkWEdUXMU1BwAsC4vtUsZwnNvTIxEl0z9K3vx5KF0Y"), "77QmUPtjPfzWtF2AnpK9RQ");
    }
}
